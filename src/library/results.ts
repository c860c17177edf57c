/**
 * Turns the value that a handler returned into the result that its message keeps. The kind's schema
 * checks the value itself, and its output is stored as JSON, so fields that it strips are never
 * stored. The job has succeeded by then, so every problem only becomes the `result_error`.
 */
import type { StoredResult } from "../core/dispatch.ts";
import { DEFAULT_LIMITS } from "../core/request.ts";
import { setTimer } from "../platform/timers.ts";
import { REACTION_MS } from "../transport/handler.ts";
import { onAbort } from "./abort_listeners.ts";
import type { BodySchema } from "./api.ts";
import { bad, hasMethods } from "./arguments.ts";
import { jsonWithin, problemText } from "./handler_values.ts";
import { issuesText } from "./kinds.ts";

/** How long a schema may go on after the signal has aborted. It ends before a stop abandons it. */
const AFTER_ABORT_MS = REACTION_MS / 2;

/**
 * Never rejects.
 * @param signal that of the attempt, which limits the time of an asynchronous schema
 */
export async function resultToStore(
  value: unknown,
  schema: BodySchema,
  signal: AbortSignal,
): Promise<StoredResult> {
  let step = "the schema of the result has failed";
  try {
    const checking = schema["~standard"].validate(value);
    const checked = isThenable(checking) ? await untilAborted(checking, signal) : checking;
    if (checked.issues !== undefined)
      return await withoutResult("the result is invalid", issuesText(checked.issues));

    step = "the result cannot be stored";
    return { result: jsonOf(checked.value), result_error: null };
  } catch (thrown) {
    return withoutResult(step, thrown);
  }
}

/** A promise of another realm, as under Jest, is no `instanceof Promise`. */
function isThenable<T>(value: T | Promise<T>): value is Promise<T> {
  return hasMethods<Promise<T>>(value, "then");
}

function untilAborted<T>(checking: Promise<T>, signal: AbortSignal): Promise<T> {
  const { promise: tooLate, reject } = Promise.withResolvers<never>();
  let cancelTimer: (() => void) | undefined;
  const stopListening = onAbort(signal, () => {
    const giveUp = (): void => reject(bad("it was still running when the attempt was aborted"));
    cancelTimer = setTimer(giveUp, AFTER_ABORT_MS);
  });

  return Promise.race([checking, tooLate]).finally(() => {
    stopListening();
    cancelTimer?.();
  });
}

/** Returns null for `undefined`, which a handler returns if it has no result. */
function jsonOf(value: unknown): string | null {
  return value === undefined ? null : jsonWithin(DEFAULT_LIMITS.payloadBytes, value, "result");
}

async function withoutResult(problem: string, cause: unknown): Promise<StoredResult> {
  return { result: null, result_error: await problemText(problem, cause) };
}
