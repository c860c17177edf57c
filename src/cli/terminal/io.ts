/**
 * The interface of a command to its process: environment, streams, terminal, clock, signals.
 * `stdio.ts` implements it, and tests pass their own.
 */
import { Aborted, type HostProcess } from "../../app/context.ts";

export interface Io extends HostProcess {
  /**
   * Writes the whole text to stdout, and blocks until a reader has taken it.
   * @throws StdoutClosed if nobody reads any more
   * @throws OutboxError `io` if the text cannot be written, for example on a full disk
   */
  out(text: string): void;
  /**
   * Writes the whole text to stdout while timers, signals and commands continue. Starts to write at
   * once.
   * @throws as `out`; also OutboxError `io` if a signal comes before somebody has read the text
   */
  outAsync(text: string): Promise<void>;
  /**
   * Writes one line to stderr as soon as there is room for it. Waits for no reader and never
   * throws.
   * @param gapLine returns the line that replaces lines without room
   */
  err(line: string, gapLine?: (lines: number) => string): void;
  /** Returns the pieces of stdin as they arrive. */
  stdin(): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /**
   * Waits for bytes on stdin, and puts them into the buffer from `offset` on. It allocates nothing,
   * so that gigabytes take no more memory than a line.
   * @returns their number; 0 at the end
   */
  readStdin(buffer: Uint8Array, offset: number): number;
  /** Whether stdin is a pipe or a file, rather than a terminal or /dev/null. */
  isStdinRedirected?(): boolean;
  /** Says what stdin is connected to. Consumes nothing. */
  stdinType?(): StdinType;
  /** Says what would be lost if the command did not read stdin. Consumes nothing. */
  unreadStdin?(): UnreadStdin;
  /** Whether stdin and stderr are terminals, so that a person can answer `ask`. */
  canAsk?(): boolean;
  /**
   * Asks each question on stderr, and yields the answer, which the terminal does not show. Ends
   * early at Ctrl-D.
   */
  ask?(questions: readonly string[]): AsyncIterable<string>;
  terminal(): Terminal;
  /**
   * Starts a progress line on stderr, which appears after a second. Writing to stdout removes it.
   * @returns a function that changes its text, or undefined if stderr is not a terminal
   */
  progress?(text?: string): Promise<ShowProgress | undefined>;
  /**
   * Handles SIGINT, SIGTERM and SIGHUP from the first call on. Before it, a signal ends the program
   * at once. The first signal aborts `stop`, and the second one aborts `now`. The abort reason is
   * the name of the signal. SIGHUP counts as a first SIGTERM, and is ignored under `nohup`.
   */
  interrupts(): Interrupts;
  readonly rawSignals?: RawSignals;
  /** Lists the descriptors above 2 that outbox was started with. Call it before opening a file. */
  inheritedDescriptors?(): Promise<readonly number[]>;
}

/**
 * - `pipe`: a pipe or a socket.
 * - `delivery`: the input that a runner gives to a delivery command.
 * - `device`: a terminal, /dev/null or the like.
 */
export type StdinType = "pipe" | "file" | "delivery" | "device";

/**
 * - `data`: a pipe with data, or a file of which nothing has been read.
 * - `rest`: the rest of a file that another command is reading, such as a loop.
 * - `open`: a pipe that has no data yet.
 */
export type UnreadStdin = "data" | "rest" | "open" | "none";

/** Handles single signals, without the rules of `Io.interrupts`. */
export interface RawSignals {
  /** Calls the listener instead of the signal's default action. */
  readonly on: (signal: NodeJS.Signals, listener: () => void) => void;
  /** Ends the process by the signal's default action, so that its parent sees the signal. */
  readonly dieOf: (signal: NodeJS.Signals) => void;
}

export type ShowProgress = (text: string) => void;

/** Which streams are terminals, and what stdout can show. */
export interface Terminal {
  readonly stdout: boolean;
  readonly stderr: boolean;
  /** Width of stdout in columns. Null if stdout is no terminal; then no line is cut. */
  readonly columns: number | null;
  /** Height of stdout in lines. Null if stdout is no terminal. */
  readonly rows: number | null;
  /** Whether stdout shows colours: it is a terminal, without NO_COLOR and TERM=dumb. */
  readonly color: boolean;
}

export interface Interrupts {
  readonly stop: AbortSignal;
  readonly now: AbortSignal;
  /**
   * Makes SIGHUP call this listener and not end the program. SIGHUP still ends the program if the
   * terminal in which it started is closed.
   */
  readonly onReload: (listener: () => void) => void;
  /** Calls this listener at every SIGINT, SIGTERM and SIGHUP that is not ignored. */
  readonly onSignal: (listener: (signal: "SIGINT" | "SIGTERM" | "SIGHUP") => void) => void;
  /** Calls this listener when the program goes on after a pause, for example after Ctrl-Z. */
  readonly onContinue: (listener: () => void) => void;
  /** Whether the program was started under `nohup` or a similar tool. */
  readonly ignoresHangup: boolean;
}

/**
 * The reader of stdout has closed it. A list then ends quietly. A command whose answer is lost
 * reports that.
 */
export class StdoutClosed extends Aborted {
  override readonly name = "StdoutClosed";
}
