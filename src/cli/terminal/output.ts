/** Diagnostics on stderr, and terminal colours. */
import type { Io } from "./io.ts";
import { createLog } from "./log.ts";

/** Prints one line on stderr: `outbox: TEXT`. */
export function warn(io: Pick<Io, "err">, text: string): void {
  const log = createLog(
    { level: "warn", format: "plain" },
    () => 0,
    (line) => io.err(line),
  );
  log({ level: "warn", text, fields: {} });
}

export function bold(text: string): string {
  return `\u001b[1m${text}\u001b[22m`;
}

export function dim(text: string): string {
  return `\u001b[2m${text}\u001b[22m`;
}

export function red(text: string): string {
  return `\u001b[31m${text}\u001b[39m`;
}

export function yellow(text: string): string {
  return `\u001b[33m${text}\u001b[39m`;
}
