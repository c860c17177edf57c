/** A transport that calls a function in this process. */
import type { Clock } from "../core/clock.ts";
import { type Dispatch, plainReport, type Report } from "../core/dispatch.ts";
import type { Transport } from "./transport.ts";

/**
 * An attempt succeeds if the handler returns, and fails if it throws. A function cannot be killed:
 * a timeout only aborts its signal, and the attempt lasts until the handler ends.
 * @param onError receives the thrown value, of which the outcome keeps only the text
 */
export function handlerTransport(
  handler: (input: { dispatch: Dispatch; signal: AbortSignal }) => unknown,
  clock: Clock,
  onError?: (error: unknown) => void,
): Transport {
  return {
    mayOutliveTimeout: true,
    check: () => null,
    async send(dispatch, { abort, timeoutMs }) {
      const signal =
        timeoutMs === Infinity ? abort : AbortSignal.any([abort, AbortSignal.timeout(timeoutMs)]);
      const startMs = clock.monotonicMs();
      const report = (): Report => plainReport(Math.round(clock.monotonicMs() - startMs));
      try {
        await handler({ dispatch, signal });
        return { kind: "ok", report: report() };
      } catch (thrown) {
        onError?.(thrown);
        const error = messageOf(thrown) || "failed with no error message";
        return { kind: "failed", report: report(), error, retryAfterMs: null };
      }
    },
  };
}

function messageOf(thrown: unknown): string {
  try {
    return String(thrown instanceof Error ? thrown.message : thrown)
      .replaceAll("\0", "")
      .toWellFormed();
  } catch {
    return ""; // an object without `toString` is still only a failed attempt
  }
}
