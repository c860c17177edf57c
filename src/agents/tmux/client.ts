/** Talks to a tmux server. Every call has a timeout and none blocks, so a runner can use it. */
import { basename } from "node:path";
import { OutboxError } from "../../core/errors.ts";
import { hostEntropy } from "../../platform/host.ts";
import type { Process } from "../../platform/linux.ts";
import { find } from "../../transport/command/look_up.ts";
import { parseScreen, type Screen } from "../screen/screen.ts";
import { parseProcesses, PS } from "./receiver.ts";

export type Env = Readonly<Record<string, string | undefined>>;

/**
 * The timeout is longer once the server has answered, because a ping may be half typed by then. The
 * limits are in docs/reference/limits.md#agents.
 */
const TIMEOUT_S = { first: 5, later: 20 };
/** The format of the line before the rows that `parseScreen` reads. */
const HEADER =
  "#{pane_width} #{cursor_x} #{cursor_y} #{cursor_flag} #{pane_height} #{alternate_on} #{pane_title}";
/** The limit is in docs/reference/limits.md#agents. */
const HISTORY_ROWS = 300;
/** tmux refuses a command of more than 16 KiB. */
const PANES_PER_CALL = 40;
const OPTIONS_PER_CALL = 25;
/** What a client prints if the server does not speak its version of the protocol. */
const OTHER_VERSION = /server exited|protocol version mismatch|server version is too old/;

interface Result {
  readonly output: string;
  /** Null if the program has succeeded. */
  readonly error: string | null;
}

export class Tmux {
  /** Set once a call has timed out. Later calls then fail at once. */
  timeout: OutboxError | null = null;
  private timeoutS: number = TIMEOUT_S.first;
  private program = "tmux";
  private readonly env: Env;
  private hasAnswered = false;
  private readonly prefix: string;

  /** @param prefix begins each error */
  constructor(env: Env, prefix = "") {
    this.env = env;
    this.prefix = prefix;
  }

  failure(reason: string): OutboxError {
    return new OutboxError("no", this.prefix + reason);
  }

  /**
   * Runs a tmux command, and returns its output and error. It passes -u, without which tmux prints
   * "_" for non-ASCII characters.
   * @throws OutboxError `no` if tmux is missing, hangs, or does not fit the server
   */
  async attempt(words: readonly string[], input?: string): Promise<Result> {
    const call = (): Promise<Result> => this.spawn(this.program, ["-u", ...words], input);
    const isRefused = ({ error }: Result): boolean => OTHER_VERSION.test(error ?? "");
    let result = await call();
    if (this.hasAnswered) return result;

    // After a version mismatch, try each tmux in PATH. That includes the first one again, because a
    // server that is shutting down gives the same error.
    for (const program of isRefused(result) ? this.programs() : []) {
      this.program = program;
      result = await call();
      if (!isRefused(result)) break;
    }

    if (isRefused(result))
      throw this.failure(
        `${this.programs().join(", ")} cannot reach the tmux server (${result.error}), which may be of another version; add the server's tmux to PATH, or restart the server`,
      );
    this.hasAnswered = true;
    return result;
  }

  /** Whether this tmux can run at all. No server is contacted. */
  async starts(): Promise<boolean> {
    return (await this.spawn(this.program, ["-V"]).catch(nullIfRefused))?.error === null;
  }

  /** Returns each tmux in PATH. */
  private programs(): string[] {
    const directories = new Set((this.env["PATH"] ?? "").split(":"));
    return [...directories]
      .map((PATH) => find("tmux", { PATH }))
      .flatMap((found) => (found.kind === "found" ? found.path : []));
  }

  /** @throws OutboxError `no`, also if the command fails */
  async run(words: readonly string[], input?: string): Promise<string> {
    const { output, error } = await this.attempt(words, input);
    if (error !== null) throw this.failure(error);
    return output.replace(/\n$/, "");
  }

  format(pane: string, format: string): Promise<string> {
    return this.run(["display-message", "-p", "-t", pane, format]);
  }

  /** Sets an option of a pane, or unsets it. The pane may have closed. */
  async set(pane: string, option: string, value: string | null): Promise<void> {
    const change = value === null ? ["-u", option] : [option, value];
    await this.spawn(this.program, ["set-option", "-p", "-t", pane, ...change]);
  }

  /** Like `set` for many panes, with few calls. Each value may have up to 500 bytes. */
  async setAll(
    option: string,
    values: readonly (readonly [pane: string, value: string])[],
  ): Promise<void> {
    for (let at = 0; at < values.length; at += OPTIONS_PER_CALL) {
      // Without -q, a pane that has closed would abort the call.
      const words = values
        .slice(at, at + OPTIONS_PER_CALL)
        .flatMap(([pane, value]) => [";", "set-option", "-pq", "-t", pane, option, value]);
      await this.spawn(this.program, words.slice(1));
    }
  }

  async capture(pane: string): Promise<Screen> {
    return parseScreen(await this.run(captureWords(pane, HISTORY_ROWS)));
  }

  /** Yields each pane that is still open, with its screen. */
  async *captureAll(
    panes: readonly string[],
    historyRows: number = HISTORY_ROWS,
  ): AsyncGenerator<readonly [string, Screen]> {
    const end = hostEntropy.id();
    const between = [";", "display-message", "-p", end, ";"];
    for (let rest = panes; rest.length > 0;) {
      const words = rest
        .slice(0, PANES_PER_CALL)
        .flatMap((pane, at) => [...(at === 0 ? [] : between), ...captureWords(pane, historyRows)]);

      const { output, error } = await this.attempt(words);
      const screens = output.split(`${end}\n`).map((screen) => screen.replace(/\n$/, ""));
      if (error !== null) screens.pop();
      for (const [at, screen] of screens.entries()) yield [rest[at] ?? "", parseScreen(screen)];
      // tmux aborts the call at a pane that has closed, so the next call begins after that pane.
      rest = rest.slice(error === null ? PANES_PER_CALL : screens.length + 1);
    }
  }

  /** For systems without /proc. */
  async listedByPs(): Promise<readonly Process[]> {
    const { output, error } = await this.spawn("ps", PS);
    if (error === null) return parseProcesses(output);
    throw this.failure(
      `cannot tell what the pane runs, because ps failed: ${error.split("\n")[0]}`,
    );
  }

  private async spawn(program: string, words: readonly string[], input?: string): Promise<Result> {
    if (this.timeout !== null) throw this.timeout;
    const found = find(program, this.env);
    if (found.kind !== "found")
      throw this.failure(`${found.reason}; install it, or add it to PATH`);

    const env = { ...this.env, LC_ALL: "C" };
    const stdin = input === undefined ? "ignore" : Buffer.from(input);
    const child = Bun.spawn([found.path, ...words], { env, cwd: "/", stdin, stderr: "pipe" });

    // A hung server keeps the pipes of its client open, so killing the client does not end them.
    const readers = [child.stdout.getReader(), child.stderr.getReader()];
    const timer = setTimeout(() => {
      this.timeout = this.failure(`${basename(program)} did not answer within ${this.timeoutS}s`);
      child.kill("SIGKILL");
      for (const reader of readers) void reader.cancel();
    }, this.timeoutS * 1_000);

    const [output = "", error = ""] = await Promise.all(readers.map(textOf));
    const code = await child.exited;
    clearTimeout(timer);
    if (this.timeout !== null) throw this.timeout;
    this.timeoutS = TIMEOUT_S.later;
    return { output, error: code === 0 ? null : error.trim() };
  }
}

/** One call gets the cursor and the rows, so that both belong to the same picture. */
function captureWords(pane: string, historyRows: number): string[] {
  const capture = ["capture-pane", "-pe", "-S", String(-historyRows), "-t", pane];
  return ["display-message", "-p", "-t", pane, HEADER, ";", ...capture];
}

async function textOf(reader: {
  read(): Promise<{ value?: Uint8Array | undefined }>;
}): Promise<string> {
  const chunks = [];
  for (let next = await reader.read(); next.value !== undefined; next = await reader.read())
    chunks.push(next.value);
  return Buffer.concat(chunks).toString();
}

/** Turns an `OutboxError` into null, for a step that may fail without harm. */
export function nullIfRefused(error: unknown): null {
  if (error instanceof OutboxError) return null;
  throw error;
}
