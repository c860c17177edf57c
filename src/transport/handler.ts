/** A transport that calls a function in this process. */
import type { Clock } from "../core/clock.ts";
import { type Dispatch, type Outcome, plainReport, type Report } from "../core/dispatch.ts";
import { timeoutError } from "../core/stored_text.ts";
import { OutboxError } from "../core/errors.ts";
import { Permanent, RetryAfter } from "./handler_errors.ts";
import type { Transport } from "./transport.ts";

export interface HandlerTransport extends Transport {
  /** Aborts the signal of the attempt with this lock token, if it is running. */
  leaseLost(lockToken: string): void;
}

/** How many characters of a stack trace are stored. */
const STACK_LIMIT = 8_192;
const MAX_CAUSE_DEPTH = 4;
const MAX_TIMER_MS = 2 ** 31 - 1;

/**
 * An attempt succeeds if the handler returns, and fails if it throws. A function cannot be killed:
 * a timeout only aborts its signal, and the attempt lasts until the handler ends.
 * @param onError receives the thrown value, of which the outcome keeps only the text
 */
export function handlerTransport(
  handler: (input: { dispatch: Dispatch; signal: AbortSignal }) => unknown,
  clock: Clock,
  onError?: (error: unknown, dispatch: Dispatch) => void,
): HandlerTransport {
  const running = new Map<string | null, AbortController>();
  let shutdown: AbortSignal | undefined;
  const abortAll = (): void => running.forEach((each) => each.abort(shutdown?.reason));
  return {
    mayOutliveTimeout: true,
    check: () => null,
    leaseLost: (lockToken) =>
      running.get(lockToken)?.abort(new OutboxError("no", "lost the lease on this message")),
    async send(dispatch, { abort, timeoutMs }) {
      const controller = new AbortController();
      running.set(dispatch.lock_token, controller);
      // All attempts share one listener, because Node warns about more than ten.
      if (shutdown !== abort) (shutdown = abort).addEventListener("abort", abortAll);
      if (abort.aborted) abortAll();
      let timeout: string | null = null;
      const onTimeout = (): void => {
        timeout = timeoutError(timeoutMs);
        controller.abort(new DOMException(timeout, "TimeoutError"));
      };
      const timer = timeoutMs > MAX_TIMER_MS ? undefined : setTimeout(onTimeout, timeoutMs);
      const startMs = clock.monotonicMs();
      const report = (): Report => plainReport(Math.round(clock.monotonicMs() - startMs));
      try {
        await handler({ dispatch, signal: controller.signal });
        return { kind: "ok", report: report() };
      } catch (thrown) {
        onError?.(thrown, dispatch);
        const head = storable(() => traceOf(thrown, MAX_CAUSE_DEPTH).slice(0, STACK_LIMIT));
        return failureOf(thrown, { ...report(), head }, timeout);
      } finally {
        clearTimeout(timer);
        running.delete(dispatch.lock_token);
      }
    },
  };
}

function failureOf(thrown: unknown, report: Report, timeout: string | null): Outcome {
  const error = storable(() => messageOf(thrown)) || "failed with no error message";
  if (thrown instanceof Permanent) return { kind: "rejected", report, error };
  const retryAfterMs = thrown instanceof RetryAfter && thrown.delay_ms > 0 ? thrown.delay_ms : null;
  return { kind: "failed", report, error: timeout ?? error, retryAfterMs };
}

function messageOf(thrown: unknown): string {
  if (thrown instanceof Error) return thrown.message;
  const text = String(thrown);
  return text === "[object Object]" ? JSON.stringify(thrown) : text;
}

/** Returns the stack of an error and of its causes, where `fetch` puts the actual reason. */
function traceOf(thrown: unknown, depth: number): string {
  if (!(thrown instanceof Error)) return storable(() => messageOf(thrown));
  const causes: unknown[] = thrown instanceof AggregateError ? thrown.errors : [thrown.cause];
  const shown = causes.filter((cause) => cause !== undefined).slice(0, depth);
  const { stack = "" } = thrown;
  const own =
    stack !== "" && stack.includes(thrown.message) ? stack : `${String(thrown)}\n${stack}`;
  return [own, ...shown.map((cause) => traceOf(cause, depth - 1))].join("\nCaused by: ");
}

function storable(text: () => string): string {
  try {
    return text().replaceAll("\0", "").toWellFormed();
  } catch {
    return ""; // an object without `toString` is still only a failed attempt
  }
}
