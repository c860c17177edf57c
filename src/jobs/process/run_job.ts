/**
 * Runs the command of `outbox exec`. The job shares the stdin, descriptors, terminal and process
 * group of outbox. Its output goes through a relay, so that a report can quote it.
 */
import type { Clock } from "../../core/clock.ts";
import { refusedWords } from "../../core/errors.ts";
import { ignoredAmong } from "../../platform/libc.ts";
import {
  type ChildDescriptors,
  passedOn,
  terminalReached,
  terminalSentIt,
} from "../../transport/command/foreground.ts";
import { isAssignment, startLikeShell } from "./like_shell.ts";
import { type OpenWriter, Relay, type RelayedOutput } from "./relay.ts";
import { hasControllingTerminal } from "./streams.ts";

const FORWARDED = [
  "SIGHUP",
  "SIGINT",
  "SIGQUIT",
  "SIGTERM",
  "SIGALRM",
  "SIGUSR1",
  "SIGUSR2",
] as const satisfies readonly NodeJS.Signals[];

export interface JobOptions {
  readonly argv: readonly string[];
  /** The descriptors above 2 that this process has inherited, as for `flock 9` or `<(…)`. */
  readonly descriptors: readonly number[];
  readonly clock: Clock;
  readonly openWriter: OpenWriter;
  /** Replaces the default action of a signal to this process. */
  readonly onSignal: (signal: NodeJS.Signals, listener: () => void) => void;
  readonly warn: (text: string) => void;
}

export interface JobRun extends RelayedOutput {
  /** What a shell reports: the exit code, 128 plus the number of the signal, 126 or 127. */
  readonly code: number;
  /** The signal that killed the job. */
  readonly signal: string | null;
  /** Why no process was started; null if one was. It does not name the command. */
  readonly startError: string | null;
  readonly durationS: number;
  /** Epoch seconds. */
  readonly endedAt: number;
  /** Whether Ctrl-C was pressed while the job ran. */
  readonly isInterrupted: boolean;
  /** Whether outbox had a controlling terminal when the job ended. */
  readonly hasTerminal: boolean;
}

/** 128 plus the number of SIGINT. */
const INTERRUPTED_CODE = 130;

const NOT_RELAYED: RelayedOutput = { tails: () => [], writeError: null, isReaderGone: false };

/** Runs the job until it exits. */
export async function runJob(options: JobOptions): Promise<JobRun> {
  const { argv, clock } = options;
  const inherited = passedOn(options.descriptors);

  const relay = openRelay(options);
  const [stdout, stderr] = relay?.jobDescriptors ?? (["inherit", "inherit"] as const);

  // The listeners come first, so that no signal ends us between the job's start and them.
  const ignored = ignoredAmong(FORWARDED);
  const received = new Set<NodeJS.Signals>();
  for (const signal of FORWARDED.filter((each) => !ignored.includes(each)))
    options.onSignal(signal, () => {
      received.add(signal);
      if (child === null) return;
      const hasKey = signal === "SIGINT" || signal === "SIGQUIT";
      if (!hasKey || !terminalReached(child)) child.kill(signal);
    });

  const startedAt = clock.now();
  const { child, exited, startError } = start(
    argv,
    ["inherit", stdout, stderr, ...inherited],
    ignored,
  );
  const ended = exited.then(() => clock.now());
  const isStopping = (): boolean => received.has("SIGINT") || received.has("SIGTERM");
  const output = (await relay?.copyUntil(exited, clock, isStopping)) ?? NOT_RELAYED;
  const endedAt = await ended;
  await clock.sleep(0); // lets pending signals arrive

  const signal = child?.signalCode?.toString() ?? null;
  const code = await exited;
  const isInterrupted = isCtrlC(received.has("SIGINT"), code, signal);
  const durationS = Math.max(0, endedAt - startedAt);
  const hasTerminal = hasControllingTerminal();
  return { ...output, code, signal, startError, durationS, endedAt, isInterrupted, hasTerminal };
}

/**
 * In the foreground of a terminal, SIGINT is a key press. Elsewhere it may come from a supervisor,
 * or be a Ctrl-C that `docker run` passes on, so it counts only if the job ends as interrupted.
 */
function isCtrlC(hasReceivedSigint: boolean, jobCode: number, jobSignal: string | null): boolean {
  if (hasReceivedSigint) return terminalSentIt() || jobCode === INTERRUPTED_CODE;

  // sudo gives its command a terminal of its own, so that Ctrl-C reaches only the job.
  return jobSignal === "SIGINT" && terminalSentIt();
}

/** Returns null if there can be no relay. The job then writes directly to our streams. */
function openRelay({ openWriter, warn }: JobOptions): Relay | null {
  try {
    return new Relay(openWriter);
  } catch (error) {
    warn(`a report cannot quote the job's output: ${refusedWords(error)}`);
    return null;
  }
}

function start(
  argv: readonly string[],
  stdio: ChildDescriptors,
  ignored: readonly NodeJS.Signals[],
): { child: Bun.Subprocess | null; exited: Promise<number>; startError: string | null } {
  const [word = ""] = argv;
  try {
    const child = startLikeShell(argv, stdio, ignored);
    if (child !== null) return { child, exited: child.exited, startError: null };

    return { child, exited: Promise.resolve(127), startError: notFoundReason(word) };
  } catch (error) {
    const startError = `cannot start a process: ${refusedWords(error)}`;
    return { child: null, exited: Promise.resolve(126), startError };
  }
}

function notFoundReason(word: string): string {
  if (isAssignment(word)) return "command not found; to set a variable, use -- env NAME=VALUE CMD";
  return `command not found${word.includes("/") ? "" : ` in PATH (${process.env["PATH"]})`}`;
}
