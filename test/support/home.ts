/**
 * Runs the built program like a shell, with its own home, an explicit environment and all three
 * streams. A test must name all expected output. `scripts/suites/check.ts` builds dist/outbox
 * first.
 */
import { expect } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Terminal } from "../../src/cli/terminal/io.ts";
import type { Clock } from "../../src/core/clock.ts";
import { inProcess } from "./in_process.ts";

export const BINARY = join(import.meta.dir, "../../dist/outbox");

export interface Result {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * The expected result. A string must be equal, and a pattern must match. By default the streams are
 * empty and the code is 0.
 */
export interface Expected {
  readonly code?: number;
  readonly stdout?: string | RegExp;
  readonly stderr?: string | RegExp;
}

export interface Given {
  readonly stdin?: string | Uint8Array;
  readonly env?: Readonly<Record<string, string>>;
  /** The terminal of a command line that runs in this process. */
  readonly terminal?: Partial<Terminal>;
  /** The clock of a command line that runs in this process. */
  readonly clock?: Clock;
}

/** A temporary home directory. `using` removes it. */
export class TestHome implements Disposable {
  readonly home = mkdtempSync(join(tmpdir(), "outbox-cli-"));
  /** The database that is used if no flag names one. */
  readonly database = join(this.home, ".local/state/outbox/outbox.db");

  env(more: Readonly<Record<string, string>> = {}): Record<string, string> {
    return { HOME: this.home, PATH: "/usr/bin:/bin", TZ: "Europe/Berlin", ...more };
  }

  /** Starts the program and waits for its end. */
  async runUnchecked(args: readonly string[], given: Given = {}): Promise<Result> {
    const child = Bun.spawn([BINARY, ...args], {
      cwd: this.home,
      env: this.env(given.env),
      stdin: given.stdin === undefined ? "ignore" : new Blob([given.stdin]),
      stdout: "pipe",
      stderr: "pipe",
    });
    const [stdout, stderr] = await Promise.all([child.stdout.text(), child.stderr.text()]);
    await child.exited;
    return { code: child.exitCode, stdout, stderr };
  }

  /** Runs the program and checks its result. Returns stdout without the last newline. */
  async run(args: readonly string[], expected: Expected = {}, given: Given = {}): Promise<string> {
    return checked(await this.runUnchecked(args, given), expected);
  }

  /**
   * The same in the process of the test. Use it to prepare or look up something, and to check texts
   * and exit codes.
   */
  async runInProcess(
    args: readonly string[],
    expected: Expected = {},
    given: Given = {},
  ): Promise<string> {
    return checked(
      await inProcess(args, { ...given, cwd: this.home, env: this.env(given.env) }),
      expected,
    );
  }

  /** Returns what `--json` prints, in the process of the test. */
  async jsonInProcess(
    args: readonly string[],
    expected: Expected = {},
  ): Promise<readonly Record<string, unknown>[]> {
    return linesOf(
      await this.runInProcess([...args, "--json"], { stdout: JSON_LINES, ...expected }),
    );
  }

  /** Runs a line of sh, in which `outbox` is the program. */
  async sh(line: string): Promise<Result> {
    const child = Bun.spawn(["/bin/sh", "-c", line], {
      cwd: this.home,
      env: this.env({ PATH: `${join(BINARY, "..")}:/usr/bin:/bin` }),
      stdin: "ignore",
      stdout: "pipe",
      stderr: "pipe",
    });
    const [stdout, stderr] = await Promise.all([child.stdout.text(), child.stderr.text()]);
    await child.exited;
    return { code: child.exitCode, stdout, stderr };
  }

  /** Runs the program with `--json`, and returns what it prints. */
  async json(
    args: readonly string[],
    expected: Expected = {},
    given: Given = {},
  ): Promise<readonly Record<string, unknown>[]> {
    return linesOf(await this.run([...args, "--json"], { stdout: JSON_LINES, ...expected }, given));
  }

  [Symbol.dispose](): void {
    rmSync(this.home, { recursive: true, force: true });
  }
}

const JSON_LINES = /^(\{.*\}\n)*$/;

function linesOf(text: string): readonly Record<string, unknown>[] {
  return text === ""
    ? []
    : text.split("\n").map((line) => JSON.parse(line) as Record<string, unknown>);
}

function checked(result: Result, expected: Expected): string {
  const asked = {
    code: expected.code ?? 0,
    stdout: expected.stdout ?? "",
    stderr: expected.stderr ?? "",
  };
  const matches = (text: string, wanted: string | RegExp): boolean =>
    typeof wanted === "string" ? text === wanted : wanted.test(text);
  const right =
    result.code === asked.code &&
    matches(result.stdout, asked.stdout) &&
    matches(result.stderr, asked.stderr);
  // A single comparison also shows the other stream when a test fails.
  expect(right ? asked : result).toEqual(asked as Result);
  return result.stdout.replace(/\n$/, "");
}

export const ID = /^[0-9a-f]{32}\n$/;
