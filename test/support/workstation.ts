/**
 * What most tests of commands need besides a home: settings, command lines, the rows of the
 * database, and a runner in the background.
 */
import { Database } from "bun:sqlite";
import { expect } from "bun:test";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { Terminal } from "../../src/cli/terminal/io.ts";
import type { Dispatch, Transition } from "../../src/core/dispatch.ts";
import { hostClock } from "../../src/platform/host.ts";
import { BINARY, TestHome } from "./home.ts";
import { inProcess } from "./in_process.ts";

/**
 * Returns a template that runs a shell script. `{id}` and `{attempt}` are $1 and $2, and the
 * envelope is on stdin.
 */
export function sh(script: string): readonly string[] {
  return ["/bin/sh", "-c", script, "sh", "{id}", "{attempt}"];
}

/** Appends a line to `log`, and ends after `release()`. */
export const WAITS = sh('echo >> "$HOME/log"; read -r _ < "$HOME/go"; exit 0');

/** Notes the id of each message in `sent`. Rejects those to `bad`. */
export const DISPATCH = {
  notify_template: sh('[ "$OUTBOX_DELIVER_TO" != bad ] || exit 9; echo "$1" >> sent'),
  permanent_exit_codes: [9],
};

export const TERMINAL = { stdout: true, stderr: true, columns: 160 };

interface LineOptions {
  /** The expected exit code; 0 by default. */
  readonly code?: number | "any";
  readonly env?: Readonly<Record<string, string>>;
  readonly stdin?: string;
  readonly terminal?: Partial<Terminal>;
}

type Streams =
  | { readonly stdout: "ignore" | number; readonly stderr: "ignore" | number | Bun.BunFile }
  | { readonly terminal: Bun.TerminalOptions };

/** A home with a settings file and direct access to its database. */
export class Workstation extends TestHome {
  readonly #children: Bun.Subprocess[] = [];
  readonly settingsFile = join(this.home, ".config/outbox/settings.yaml");
  /** By how many seconds the clock of `runLine` is ahead of the real one. */
  aheadS = 0;

  /** Writes the settings file. JSON is YAML. */
  settings(settings: Readonly<Record<string, unknown>>): this {
    return this.settingsText(JSON.stringify(settings));
  }

  /**
   * Writes any text as the settings file. Replaces the file in one step, because a runner may read
   * it at any time.
   */
  settingsText(text: string): this {
    mkdirSync(join(this.settingsFile, ".."), { recursive: true, mode: 0o700 });
    writeFileSync(`${this.settingsFile}.new`, text, { mode: 0o600 });
    renameSync(`${this.settingsFile}.new`, this.settingsFile);
    return this;
  }

  /** Runs a line without quotes in this process. Checks its exit code, and returns all output. */
  async runLine(
    line: string,
    { code = 0, env = {}, ...streams }: LineOptions = {},
  ): Promise<string> {
    const clock = { ...hostClock, now: () => hostClock.now() + this.aheadS };
    const result = await inProcess(line.split(" "), {
      cwd: this.home,
      env: this.env(env),
      clock,
      ...streams,
    });
    const text = `${result.stdout}${result.stderr}`.trimEnd();
    if (code !== "any") expect({ line, text, code: result.code }).toEqual({ line, text, code });
    return text;
  }

  /** Returns one field of each message, the oldest first. */
  async listField(field: string, flags = "--limit 0"): Promise<unknown[]> {
    const lines = (await this.runLine(`ls --oldest --json ${flags}`)).split("\n");
    return lines
      .filter((line) => line.startsWith("{"))
      .map((line) => (JSON.parse(line) as Record<string, unknown>)[field]);
  }

  /** Enqueues messages in a single batch, in the process of the test. */
  async enqueue(...requests: readonly Readonly<Record<string, unknown>>[]): Promise<void> {
    const stdin = requests
      .map((request) => `${JSON.stringify({ kind: "ping", deliver_to: "seat-1", ...request })}\n`)
      .join("");
    await this.runInProcess(["enqueue", "--batch", "-"], { stdout: /./ }, { stdin });
  }

  /** Reads or changes the database with SQL. */
  sql<Row>(text: string): Row[] {
    const db = new Database(this.database, { readwrite: true, create: false });
    try {
      db.run("PRAGMA busy_timeout = 10000");
      return db.query<Row, []>(text).all();
    } finally {
      db.close();
    }
  }

  rows(): Dispatch[] {
    return this.sql("SELECT * FROM dispatch_outbox ORDER BY seq");
  }

  row(seq: number): Dispatch {
    const found = this.rows().find((row) => row.seq === seq);
    if (found === undefined) throw new Error(`no row ${seq}`);
    return found;
  }

  history(): Transition[] {
    return this.sql("SELECT * FROM status_transitions WHERE entity_type = 'dispatch' ORDER BY id");
  }

  /** Ends every lease. The runners that had them must be gone. */
  ageLeases(): void {
    this.sql(
      "UPDATE dispatch_outbox SET next_attempt_at = next_attempt_at - 3600, lease_ends_s = lease_ends_s - 3600 WHERE status = 'delivering'",
    );
  }

  /** Makes every pending row due. */
  ageWaits(): void {
    this.sql("UPDATE dispatch_outbox SET next_attempt_at = created_at WHERE status = 'pending'");
  }

  /** Returns the path of a file in the home. */
  file(name: string): string {
    return join(this.home, name);
  }

  /** Returns the lines of a file to which scripts append. */
  lines(name: string): string[] {
    return existsSync(this.file(name))
      ? readFileSync(this.file(name), "utf8").split("\n").filter(Boolean)
      : [];
  }

  /** Makes the pipe that `WAITS` reads. */
  makeWaitPipe(): this {
    Bun.spawnSync(["mkfifo", this.file("go")]);
    return this;
  }

  /** Lets one waiting command end. */
  release(): void {
    writeFileSync(this.file("go"), "\n");
  }

  /** Starts `outbox` with these streams, or at a terminal. */
  spawn(args: readonly string[], streams: Streams): Bun.Subprocess {
    const child = Bun.spawn([BINARY, ...args], {
      cwd: this.home,
      env: this.env(),
      stdin: "ignore",
      ...streams,
    });
    this.#children.push(child);
    return child;
  }

  /** Starts `outbox` in the background. */
  background(...args: readonly string[]): Background {
    const stderr = this.file(`stderr-${crypto.randomUUID()}`);
    appendFileSync(stderr, "");
    const child = this.spawn(args, { stdout: "ignore", stderr: Bun.file(stderr) });
    return {
      pid: child.pid,
      exited: child.exited.then(() => child.exitCode),
      hasExited: () => child.exitCode !== null || child.signalCode !== null,
      readStderr: () => readFileSync(stderr, "utf8"),
      kill: (signal) => child.kill(signal),
    };
  }

  /** Kills all runners, because a failed test may have left some. */
  override [Symbol.dispose](): void {
    for (const child of this.#children) child.kill("SIGKILL");
    super[Symbol.dispose]();
  }

  /** Runs what is due, and returns the counts. Nothing may be printed on stderr. */
  async drain(): Promise<Readonly<Record<string, number>>> {
    return JSON.parse(
      await this.run(["run", "--once", "--json"], { stdout: /^\{.*\}\n$/ }),
    ) as Readonly<Record<string, number>>;
  }
}

export interface Background {
  readonly pid: number;
  readonly exited: Promise<number | null>;
  hasExited(): boolean;
  /** What it has printed on stderr so far. */
  readStderr(): string;
  kill(signal: NodeJS.Signals): void;
}

/** Waits for a condition. If it never comes, the time limit of the test ends the wait. */
export async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  // The pauses grow, because a check may open a database or start a program beside other tests.
  for (let pauseMs = 20; !(await condition()); pauseMs = Math.min(100, pauseMs * 1.1))
    await hostClock.sleep(pauseMs);
}

/**
 * Waits until a process has handled all signals that it was sent: none is pending, and all its
 * threads sleep.
 */
export async function untilSignalsHandled(pid: number): Promise<void> {
  const isPending = (): boolean =>
    /^(?:Shd|Sig)Pnd:\s*0*[1-9a-f]/m.test(readFileSync(`/proc/${pid}/status`, "utf8"));
  const isBusy = (): boolean =>
    readdirSync(`/proc/${pid}/task`).some(
      (thread) => !isAsleep(`/proc/${pid}/task/${thread}/stat`),
    );
  await until(() => !isPending() && !isBusy());
}

function isAsleep(stat: string): boolean {
  try {
    return /\) [SI] /.test(readFileSync(stat, "utf8"));
  } catch {
    return true; // this thread has just ended
  }
}
