/** What the library prints, and the hints that it gives in place of those of the command line. */
import type { Dispatch } from "../core/dispatch.ts";
import { OutboxError } from "../core/errors.ts";
import { escapeControls } from "../core/text.ts";
import { LAST_ERROR_LIMIT } from "../core/transition.ts";
import { hostClock } from "../platform/host.ts";
import { orNull } from "../platform/system.ts";
import { loadHider, thisProcess } from "../transport/hide_secrets.ts";
import { startsWithin } from "../transport/shared_room.ts";

/** Emits a process warning. */
export function warn(problem: unknown): void {
  process.emitWarning(escapeControls(withHint(problem)), "OutboxWarning");
}

/** A warning is printed in a later tick. Await this if the application may exit before that. */
export function warningsPrinted(): Promise<void> {
  return hostClock.sleep(0);
}

/** Warns of an error from the application's own code, which may have secrets. */
export async function warnOfThrown(thrown: unknown): Promise<void> {
  const text = orNull(() => withHint(thrown)) ?? "an error that has no text";
  const hide = await loadHider(thisProcess());
  warn(hide(startsWithin([text], LAST_ERROR_LIMIT)).join(""));
}

/** False if Node runs with `--no-warnings`, and the application has no listener for warnings. */
export function areWarningsShown(): boolean {
  return process.listenerCount("warning") > 0;
}

export function withHint(problem: unknown): string {
  const hint = problem instanceof OutboxError && problem.hint !== "" ? `; ${problem.hint}` : "";
  return `${String(problem)}${hint}`;
}

/** Prints a line and an error's stack. The stack is indented, so it cannot forge a log line. */
export function log(line: string, trace?: string): void {
  const frames = trace?.split("\n") ?? [];
  console.error([`outbox: ${line}`, ...frames].map(escapeControls).join("\n  "));
}

/** @example "message 019b7a… (kind email)" */
export function messageName({ id, kind }: Dispatch): string {
  return `message ${id} (kind ${kind})`;
}

/** Replaces a hint that names flags or settings which the library lacks. */
export function withLibraryHint<T>(error: T): T {
  if (!(error instanceof OutboxError) || error.libraryHint === undefined) return error;
  return Object.assign(error, { hint: error.libraryHint });
}
