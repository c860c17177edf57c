/**
 * Copies a job's output to our own stdout and stderr, and keeps its end for the report.
 *
 * The job writes into one pipe for each stream, or into a single pipe if both streams lead to the
 * same file, which keeps their order. One loop polls the pipes. It reads a pipe only after the
 * previous chunk has been written, so a slow reader slows the job instead of filling our memory.
 * When the job has exited, each pipe is emptied once more. A daemon may still be writing then, and
 * would die of SIGPIPE without a reader. So each pipe has a standby: a shell that sleeps until we
 * finish or are killed, and then copies in our place.
 */
import type { Clock } from "../../core/clock.ts";
import { refusedCode, refusedWords } from "../../core/errors.ts";
import { type AwaitedDescriptor, openPipes, type Pipe } from "../../platform/pipes.ts";
import { nodeFs } from "../../platform/system.ts";
import type { EarlierLines } from "./earlier_lines.ts";
import { OutputTail } from "./output_tail.ts";
import { areStreamsMerged, isStdoutLog } from "./streams.ts";

/** Returns a function that writes what fits into stdout (1) or stderr (2), and returns its size. */
export type OpenWriter = (descriptor: 1 | 2) => (bytes: Uint8Array) => number;

export interface Tail {
  readonly text: string;
  /** What is kept of the output before `text`. */
  readonly earlier: EarlierLines;
  /** Whether binary data was left out of `text`. */
  readonly hadBinary: boolean;
  /** False for a stdout that goes to a pipe or file of its own, and so is probably data. */
  readonly isLog: boolean;
}

export interface RelayedOutput {
  /** The end of stdout and of stderr, or a single one if the streams were merged. */
  readonly tails: () => readonly Tail[];
  /** Why some output could not be written, such as a full disk; null if nothing was lost. */
  readonly writeError: string | null;
  /** Whether a reader has closed its pipe early, as `head` does. */
  readonly isReaderGone: boolean;
}

/** The largest pipe that Linux gives an ordinary user, so that one read empties any pipe. */
const CHUNK_BYTES = 1_048_576;
/** The longest time for which polling keeps the event loop from reporting the job's exit. */
const POLL_MS = 100;
/** How long processes such as the `tee` of `exec > >(tee log)` get to finish after the job. */
const LINGER_MS = 100;
/** How long a reader that takes nothing can keep us from stopping after a signal. */
const STALLED_MS = 1_000;

/**
 * Descriptor 3 reaches its end when we close the lifeline or die. If `cat` fails without a signal,
 * as on a closed terminal, the rest is discarded, so that the daemon survives that error.
 */
const STANDBY = "read _ <&3; cat || [ $? -gt 128 ] || exec cat >/dev/null";

export class Relay {
  private readonly pipes = openPipes();
  private readonly lifeline = this.pipes.create();
  private readonly streams: readonly RelayedStream[];

  /** @throws if the system has no room for the pipes or their standbys */
  constructor(openWriter: OpenWriter) {
    const targets = areStreamsMerged() ? ([1] as const) : ([1, 2] as const);
    this.streams = targets.map(
      (target) => new RelayedStream(target, this.pipes.create(), this.lifeline, openWriter),
    );
  }

  /** The descriptors that the job gets as its stdout and stderr. */
  get jobDescriptors(): readonly [number, number] {
    const [stdout = 1, stderr = stdout] = this.streams.map(({ pipe }) => pipe.writeEnd);
    return [stdout, stderr];
  }

  /**
   * Copies until the job has exited and its output is written. Call it after starting the job.
   * @param isStopping whether a signal has asked this process to stop
   */
  async copyUntil(
    exited: Promise<unknown>,
    clock: Clock,
    isStopping: () => boolean,
  ): Promise<RelayedOutput> {
    const { streams } = this;
    for (const { pipe } of streams) nodeFs().closeSync(pipe.writeEnd);
    let exitedMs = Infinity;
    void exited.then(() => (exitedMs = clock.monotonicMs()));

    let movedMs = 0;
    for (let open = streams; open.length > 0; open = open.filter(({ isDone }) => !isDone)) {
      const isJobOver = clock.monotonicMs() - exitedMs >= LINGER_MS;
      const result = this.advance(open, isJobOver);
      if (result === "moved") movedMs = clock.monotonicMs();

      const isStalled = clock.monotonicMs() - Math.max(movedMs, exitedMs) >= STALLED_MS;
      if (isStalled && isStopping()) for (const stream of open) stream.abandon();

      // Signals and the job's exit are noticed here.
      await clock.sleep(result === "refused" ? 5 : 0);
    }

    nodeFs().closeSync(this.lifeline.writeEnd);
    await Promise.all([exited, ...streams.map(({ standbyKilled }) => standbyKilled)]);
    return {
      tails: () => streams.map((stream) => stream.end()),
      writeError: streams.find(({ writeError }) => writeError !== null)?.writeError ?? null,
      isReaderGone: streams.some(({ isReaderGone }) => isReaderGone),
    };
  }

  /**
   * Waits for the streams, and moves what is ready.
   * @returns `refused` if a target claimed to have room but took nothing, as a hung terminal does
   */
  private advance(
    streams: readonly RelayedStream[],
    isJobOver: boolean,
  ): "moved" | "waited" | "refused" {
    const awaited = streams.map((stream) => stream.awaited());
    const isLastLook = isJobOver && awaited.some(({ until }) => until === "readable");
    const ready = this.pipes.poll(awaited, isLastLook ? 0 : POLL_MS);
    if (ready === null) return "waited";

    const moved = streams.map((stream, at) => stream.advance(ready[at] === true, isJobOver));
    if (moved.includes(true)) return "moved";
    return ready.includes(true) ? "refused" : "waited";
  }
}

/** One pipe from the job, and the stream of ours that it is copied to. */
class RelayedStream {
  readonly pipe: Pipe;
  writeError: string | null = null;
  isReaderGone = false;
  /** Resolves once a standby that is not needed has exited, so that it leaves no zombie. */
  standbyKilled: Promise<unknown> = Promise.resolve();

  private readonly tail = new OutputTail();
  private readonly target: 1 | 2;
  private readonly standby: Bun.Subprocess;
  private readonly openWriter: OpenWriter;
  private writer: ReturnType<OpenWriter> | undefined;
  private readonly buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  private unwritten = this.buffer.subarray(0, 0);
  private hasReadAll = false;

  constructor(target: 1 | 2, pipe: Pipe, lifeline: Pipe, openWriter: OpenWriter) {
    this.target = target;
    this.pipe = pipe;
    this.openWriter = openWriter;
    // In a session of its own, the standby survives Ctrl-C and a hangup.
    this.standby = Bun.spawn(["/bin/sh", "-c", STANDBY], {
      stdio: [pipe.readEnd, target, "ignore", lifeline.readEnd],
      env: { PATH: `/usr/bin:/bin:${process.env["PATH"] ?? ""}` },
      cwd: "/",
      detached: true,
    });
  }

  get isDone(): boolean {
    return this.hasReadAll && this.unwritten.length === 0;
  }

  end(): Tail {
    const { tail, target } = this;
    const earlier = tail.earlierLines();
    const hasErrors = target === 2 || areStreamsMerged();
    if (hasErrors) {
      const rest = tail.textAfterBinary();
      return { text: rest ?? tail.text(), earlier, hadBinary: rest !== null, isLog: true };
    }

    const hadBinary = tail.isBinary();
    return { text: hadBinary ? "" : tail.text(), earlier, hadBinary, isLog: isStdoutLog() };
  }

  awaited(): AwaitedDescriptor {
    return this.unwritten.length > 0
      ? { descriptor: this.target, until: "writable" }
      : { descriptor: this.pipe.readEnd, until: "readable" };
  }

  /**
   * Writes the rest of the previous chunk, or copies the next one. Returns whether anything moved.
   * @param isReady whether the awaited descriptor is ready
   */
  advance(isReady: boolean, isJobOver: boolean): boolean {
    if (this.unwritten.length > 0) return isReady && this.write();

    // The rest of the job's own output is in the pipe by now. Anything later is a daemon's.
    if (isJobOver) this.hasReadAll = true;
    if (!isReady) return false;

    const length = nodeFs().readSync(this.pipe.readEnd, this.buffer);
    if (length === 0) {
      this.close();
      return true;
    }

    this.unwritten = this.buffer.subarray(0, length);
    this.tail.add(this.unwritten);
    this.write();
    return true;
  }

  /** Gives up on output that its reader has not taken. */
  abandon(): void {
    if (this.unwritten.length === 0) return;
    this.writeError ??= "interrupted while its reader was blocked";
    this.close();
  }

  private write(): boolean {
    try {
      const written = (this.writer ??= this.openWriter(this.target))(this.unwritten);
      this.unwritten = this.unwritten.subarray(written);
      return written > 0;
    } catch (error) {
      // The job meets a closed pipe as it would without us. After any other error, it goes on.
      this.unwritten = this.buffer.subarray(0, 0);
      this.isReaderGone = ["EPIPE", "ECONNRESET"].includes(refusedCode(error));
      if (this.isReaderGone) this.close();
      else this.writeError ??= refusedWords(error);
      return true;
    }
  }

  /** Closes the pipe for good, so that a further write to it fails. */
  private close(): void {
    this.hasReadAll = true;
    this.unwritten = this.buffer.subarray(0, 0);
    this.standby.kill("SIGKILL");
    this.standbyKilled = this.standby.exited;
    nodeFs().closeSync(this.pipe.readEnd);
  }
}
