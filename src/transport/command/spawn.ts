/**
 * Runs one command and reads its output. The command is over when it exits, even if its pipes stay
 * open. Its streams are read to their end, and only a bounded part is kept.
 */
import type { Outcome } from "../../core/dispatch.ts";
import type { Clock } from "../../core/clock.ts";
import { type Excerpt, hideInOutput } from "../hide_secrets.ts";
import { createCapture } from "./capture.ts";
import { endGroup } from "./group.ts";
import { type Child, type Job, start } from "./start.ts";
import { type Stopped, verdict } from "./verdict.ts";

/**
 * How long to read output after the exit. A process that was left behind may hold the pipe open for
 * ever.
 */
const DRAIN_MS = 200;

/**
 * Collects garbage after this many commands with stdin, or this many bytes of stdin. Bun keeps each
 * stdin open, as a file in memory, until the process object is collected. Left alone, Bun collected
 * only after 140 commands (measured, Bun 1.4.5).
 */
const COLLECT_COMMANDS = 64;
const COLLECT_BYTES = 16 * 1_048_576;

/**
 * Yields to the event loop after this many bytes of a stream. Bun reads on while there is output,
 * so on a busy machine a flood would hold up every timer, including the command's own timeout.
 */
const YIELD_BYTES = 1_048_576;

/** How many turns of the event loop the exit of a killed command may take to arrive. */
const EXIT_TURNS = 50;

/** The reason for `abort`. Without one, each call creates an exception and its stack trace. */
const DONE = "done";

/**
 * Runs one command until it ends. Never rejects: every failure is an outcome.
 * @param kill ends the process group when it aborts: SIGTERM, and SIGKILL 2 s later. The outcome
 *   is an interrupted attempt, because the command did start.
 * @param now sends SIGKILL at once to a group that is being ended. It does not end a group by
 *   itself.
 */
export type Spawn = (job: Job, kill: AbortSignal, now: AbortSignal) => Promise<Outcome>;

/** All routes of a process share one `Spawn`, because they share its memory and descriptors. */
export function createSpawn(clock: Clock): Spawn {
  let commands = 0;
  let bytes = 0;
  const collect = (): void => {
    commands = bytes = 0;
    Bun.gc(true);
  };
  const count = (stdin: Uint8Array): void => {
    if (stdin.length === 0) return;
    commands += 1;
    bytes += stdin.length;
    if (commands >= COLLECT_COMMANDS || bytes >= COLLECT_BYTES) collect();
  };

  return async (job, kill, now) => {
    if (kill.aborted)
      return {
        kind: "released",
        error: "the runner stopped before the command started",
        exhausted: false,
      };

    const startedAt = clock.monotonicMs();
    let child = start(job);
    if (lacksRoom(child) && commands > 0) {
      // Earlier commands may still hold memory and descriptors. Frees them and tries again.
      collect();
      child = start(job);
    }
    if ("kind" in child) return child;

    count(job.stdin);
    return attend({ child, job, startedAt, kill, now }, clock);
  };
}

/** Whether the machine had no room for another process. */
function lacksRoom(child: Child | Outcome): boolean {
  return "kind" in child && child.kind === "released" && child.exhausted;
}

/** A command that has started, and the signals that end it from outside. See `Spawn`. */
interface Running {
  readonly child: Child;
  readonly job: Job;
  readonly startedAt: number;
  readonly kill: AbortSignal;
  readonly now: AbortSignal;
}

async function attend(running: Running, clock: Clock): Promise<Outcome> {
  const { child, job, startedAt } = running;
  const capture = createCapture(job.outputLimit);
  const stdout = child.stdout.getReader();
  const stderr = child.stderr.getReader();
  const drained = new AbortController();
  const reading = [read(stdout, capture.stdout, clock), read(stderr, capture.stderr, clock)];
  void Promise.all(reading).then(() => drained.abort(DONE));

  const stopped = await untilEnded(running, clock);
  const durationMs = Math.round(clock.monotonicMs() - startedAt);

  await clock.sleep(DRAIN_MS, drained.signal);
  if (!drained.signal.aborted)
    for (const reader of [stdout, stderr]) void reader.cancel().catch(() => {});
  child.unref();

  const captured = capture.captured(await withoutSecrets(capture.excerpts(), job));
  return verdict(
    {
      ...captured,
      exit: child.exitCode,
      signal: child.signalCode === null ? null : String(child.signalCode),
      stopped,
      durationMs,
      endedAt: clock.now(),
    },
    job,
  );
}

function withoutSecrets(excerpts: readonly Excerpt[], job: Job): Promise<string[]> {
  // These two have secret names, but are IDs of the message.
  const env = { ...job.env, OUTBOX_DEDUP_KEY: undefined, OUTBOX_ORDERING_KEY: undefined };
  return hideInOutput(excerpts, { env, cwd: job.cwd }, job.template);
}

/** Waits until the command has ended. Returns null if it ended by itself, else why we ended it. */
async function untilEnded(running: Running, clock: Clock): Promise<Stopped | null> {
  const { child, job, startedAt, kill, now } = running;
  const woken = new AbortController();
  const wake = (): void => woken.abort(DONE);
  void child.exited.then(wake, wake);
  kill.addEventListener("abort", wake, { once: true });

  // A timer may fire early, so the clock decides.
  const left = (): number => startedAt + job.timeoutMs - clock.monotonicMs();
  while (!woken.signal.aborted && left() > 0) await clock.sleep(left(), woken.signal);
  // After the event loop was blocked, timers run before the event of an exit. One more turn lets
  // that event arrive.
  if (!hasEnded(child)) await clock.sleep(1);
  kill.removeEventListener("abort", wake);
  if (hasEnded(child)) return null;

  const stopped = kill.aborted ? "kill" : "timeout";
  await endGroup(child.pid, () => now.aborted, clock);
  // The command may be seen as a zombie before the event arrives that says how it ended.
  for (let turn = 0; turn < EXIT_TURNS && !hasEnded(child); turn += 1) await clock.sleep(1);
  return stopped;
}

function hasEnded(child: Child): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}

/**
 * The one method of a stream's reader that is used. Bun and DOM declare the whole type differently.
 */
interface Reader {
  read(): Promise<{ readonly done: boolean; readonly value?: Uint8Array | undefined }>;
}

/** Reads a stream until it ends, breaks, or its reader is cancelled. */
async function read(
  reader: Reader,
  take: (chunk: Uint8Array) => void,
  clock: Clock,
): Promise<void> {
  let bytesSinceYield = 0;
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done || value === undefined) return;
      take(value);

      bytesSinceYield += value.length;
      if (bytesSinceYield < YIELD_BYTES) continue;
      bytesSinceYield = 0;
      await clock.sleep(0);
    }
  } catch {
    // A broken stream is not a failure: the exit code decides the outcome.
  }
}
