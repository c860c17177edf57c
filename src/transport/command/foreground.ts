/**
 * Runs a command in the foreground, for `inbox run`. The command has this process's streams,
 * terminal, process group, directory and environment, as if a shell had started it.
 */
import { isInForeground } from "../../platform/foreground.ts";
import { find } from "./look_up.ts";
import { notStarted } from "./start.ts";

export type Signal = "SIGINT" | "SIGTERM" | "SIGHUP";

export type Foreground =
  /** `code` is what a shell reports: the exit code, or 128 plus the number of the fatal signal. */
  | { readonly kind: "ended"; readonly code: number }
  /**
   * `code` is what a shell reports: 127 if there is no such command, 126 if it cannot be executed.
   */
  | { readonly kind: "not started"; readonly code: 126 | 127; readonly error: string }
  /** The machine has no room for another process now. */
  | { readonly kind: "exhausted"; readonly error: string };

export interface ForegroundOptions {
  /** Element 0 is the program: a path, or a name to look up in PATH. */
  readonly argv: readonly string[];
  /** The environment of the command. Its PATH finds the program. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Whether `env` differs from the environment of this process. */
  readonly isEnvChanged?: boolean;
  /** The descriptors above 2 that this process has inherited, as for `flock 9` or `<(…)`. */
  readonly descriptors?: readonly number[];
  /** Registers a listener for every later signal to this process. */
  readonly onSignal: (listener: (signal: Signal) => void) => void;
  /** Whether this process ignores SIGHUP, as under `nohup`. The command then ignores it too. */
  readonly ignoresHangup: boolean;
}

/** What a child gets as each of its descriptors, from 0 on. */
export type ChildDescriptors = [
  "inherit",
  number | "inherit",
  number | "inherit",
  ...(number | "ignore")[],
];

/** Returns a child's descriptors from 3 on, so that each inherited one keeps its number. */
export function passedOn(inherited: readonly number[]): (number | "ignore")[] {
  const numbers = Array.from({ length: Math.max(2, ...inherited) - 2 }, (_, at) => at + 3);
  return numbers.map((descriptor) => (inherited.includes(descriptor) ? descriptor : "ignore"));
}

/**
 * Returns the start of a shell script whose commands ignore these signals. Bun resets all signals
 * to their defaults when it starts a command.
 */
export function ignoring(signals: readonly NodeJS.Signals[]): string {
  return signals.map((signal) => `trap '' ${signal.slice("SIG".length)}; `).join("");
}

const WITHOUT_HANGUP = ["/bin/sh", "-c", `${ignoring(["SIGHUP"])}exec "$@"`, "sh"];

/** Runs the command until it exits, even if processes that it started are left. Never rejects. */
export async function runForeground({
  argv,
  env,
  isEnvChanged = false,
  descriptors = [],
  onSignal,
  ignoresHangup,
}: ForegroundOptions): Promise<Foreground> {
  const [name = "", ...rest] = argv;
  const found = find(name, env);
  if (found.kind !== "found")
    return { kind: "not started", code: found.kind === "missing" ? 127 : 126, error: found.error };

  const stdio: ChildDescriptors = ["inherit", "inherit", "inherit", ...passedOn(descriptors)];
  let child: Bun.Subprocess;
  try {
    // Without `env`, the command inherits the original environment, including values that are not
    // UTF-8.
    const options = isEnvChanged ? { stdio, env } : { stdio };
    child = ignoresHangup
      ? Bun.spawn([...WITHOUT_HANGUP, found.path, ...rest], options)
      : Bun.spawn([found.path, ...rest], { argv0: name, ...options });
  } catch (thrown) {
    // Never E2BIG: this process received the same arguments and environment, and more.
    const { kind, error } = notStarted(thrown, found.path);
    if (kind === "released") return { kind: "exhausted", error };
    return { kind: "not started", code: 126, error };
  }

  onSignal((signal) => {
    if (signal === "SIGTERM" || !terminalReached(child)) child.kill(signal);
  });
  return { kind: "ended", code: await child.exited };
}

/**
 * Whether a signal that a terminal can send counts as coming from ours. A terminal sends Ctrl-C and
 * its own hangup to every process of its foreground group.
 */
export function terminalSentIt(): boolean {
  return isInForeground(process.pid) === true;
}

/**
 * Whether the terminal sent such a signal to the command too. If we forwarded Ctrl-C, the command
 * would get it twice, which many programs take for "stop at once". The terminal misses a command
 * that has made a process group of its own, as `timeout` does.
 */
export function terminalReached({ pid }: Bun.Subprocess): boolean {
  return terminalSentIt() && isInForeground(pid) !== false;
}
