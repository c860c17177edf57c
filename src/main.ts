#!/usr/bin/env bun
/**
 * Connects the command line to the process: arguments, signals and exit code. No other file touches
 * these.
 */
import { runCommandLine } from "./cli/command_line.ts";
import { hasTerminal } from "./cli/terminal/descriptor.ts";
import type { Interrupts, RawSignals } from "./cli/terminal/io.ts";
import { Stdio } from "./cli/terminal/stdio.ts";
import { ignoredAmong } from "./platform/libc.ts";

const rawSignals: RawSignals = {
  on: (signal, listener) => void process.on(signal, listener),
  dieOf: (signal) => void process.removeAllListeners(signal).kill(process.pid, signal),
};

resetChildSignal();
const io = new Stdio(handleSignals, rawSignals);
// A top-level await would keep a processor core busy for ever if the promise never settled.
void runCommandLine(process.argv.slice(2), io).then(async (code) => {
  await io.drained();
  // Without this, a remaining timer would keep the process alive.
  process.exit(code);
});

/**
 * A parent may leave SIGCHLD ignored, and the system then discards the exit code of every child.
 * Removing the last listener restores the default action, which is cheaper than asking libc for it.
 */
function resetChildSignal(): void {
  process.on("SIGCHLD", () => undefined).removeAllListeners("SIGCHLD");
}

function handleSignals(): Interrupts {
  const stop = new AbortController();
  const now = new AbortController();
  const ignoresHangup = ignoredAmong(["SIGHUP"]).length > 0;
  const hadTerminal = hasTerminal();
  let reload: (() => void) | null = null;

  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => (stop.signal.aborted ? now : stop).abort(signal));
  }
  process.on("SIGHUP", () => {
    const isTerminalGone = hadTerminal && !hasTerminal();
    if (reload !== null && (ignoresHangup || !isTerminalGone)) reload();
    // SIGHUP never aborts `now`: if a terminal is closed, both the system and the shell send one.
    else if (!ignoresHangup) stop.abort("SIGTERM");
  });

  return {
    stop: stop.signal,
    now: now.signal,
    ignoresHangup,
    onReload: (listener) => void (reload = listener),
    onContinue: (listener) => rawSignals.on("SIGCONT", listener),
    onSignal: (listener) => {
      for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
        if (signal !== "SIGHUP" || !ignoresHangup) process.on(signal, () => listener(signal));
    },
  };
}
