/** Lets the code of the commands work for the page. */
import type { Io } from "../cli/terminal/io.ts";

/** Returns the process of the server without its streams. What is printed goes to the listeners. */
export function pageIo(
  io: Omit<Io, "out" | "outAsync" | "err" | "stdin" | "terminal">,
  { out, err }: Pick<Io, "out" | "err"> = { out: () => undefined, err: () => undefined },
): Io {
  return {
    env: io.env,
    cwd: io.cwd,
    uid: io.uid,
    isForPage: true,
    clock: io.clock,
    entropy: io.entropy,
    zone: io.zone,
    out,
    outAsync: async (text) => out(text),
    err,
    stdin: () => new Blob([]).stream(),
    terminal: () => ({ stdout: false, stderr: false, columns: null, rows: null, color: false }),
    interrupts: () => io.interrupts(),
    isInterrupted: () => io.isInterrupted?.() ?? false,
  };
}
