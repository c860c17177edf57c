/** What the library prints, and the hints that it gives in place of those of the command line. */
import type { Dispatch } from "../core/dispatch.ts";
import { OutboxError } from "../core/errors.ts";
import { escapeControls } from "../core/text.ts";
import { traceOf } from "../transport/thrown.ts";

/** Emits a process warning. */
export function warn(problem: unknown): void {
  process.emitWarning(escapeControls(withHint(problem)), "OutboxWarning");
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
export function log(line: string, thrown?: unknown): void {
  const trace = thrown === undefined ? [] : traceOf(thrown).split("\n");
  console.error([`outbox: ${line}`, ...trace].map(escapeControls).join("\n  "));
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
