/**
 * Decides whether an attempt that a stop has interrupted is given back. The rule is the same for a
 * runner's shutdown and for the library's `stop`, `drain` and `deliver`:
 *
 * - The attempt is not counted, and its message goes behind the other due ones. Otherwise long
 *   attempts would fill the slots again after every stop, and no other message would start.
 * - After `MOST_REFUNDS` in a row, further interruptions count as failed attempts, so that a
 *   message that hangs is dead-lettered in the end.
 * - A message with a limit of one attempt gets no refund, because it must not start twice.
 *
 * Only the caller's `refund` overrides the last two rules. The column `refunds` has the count. A
 * claim also copies it into its metadata, where runners of 0.13.0 read it.
 */
import type { Claim } from "./claim.ts";
import type { Outcome } from "./dispatch.ts";
import { isTimeout } from "./stored_text.ts";

/** How many interrupted attempts in a row are given back (docs/reference/limits.md#delivery). */
export const MOST_REFUNDS = 3;

const EXIT_AFTER_SIGTERM = 143;

/**
 * Marks the outcome of a command that a SIGTERM has ended while its runner was stopping. Many
 * supervisors send that signal to all processes of a service.
 */
export function duringStop(outcome: Outcome): Outcome {
  if (outcome.kind !== "failed" || isTimeout(outcome.error)) return outcome;
  const { signal, exit } = outcome.report;
  const wasTerminated = signal === "SIGTERM" || exit === EXIT_AFTER_SIGTERM;
  return wasTerminated ? { ...outcome, isInterrupted: true } : outcome;
}

/** Turns the failure of an interrupted attempt into a refund, if the message may have one. */
export function withRefund(
  outcome: Outcome,
  { max_attempts, refunds = 0 }: Pick<Claim, "max_attempts" | "refunds">,
): Outcome {
  // A receiver that is rate limiting must still get its pause.
  if (outcome.kind !== "failed" || !outcome.isInterrupted || outcome.throttled) return outcome;

  const mayStartAgain = max_attempts > 1 && refunds < MOST_REFUNDS;
  const isRefunded = outcome.refund ?? mayStartAgain;
  if (!isRefunded) return outcome;
  const waitMs = outcome.retryAfterMs ?? 0;
  return { kind: "refunded", error: outcome.error, waitMs };
}

/** Returns the refunds in a row after this outcome. An attempt that ends by itself resets them. */
export function refundsAfter(outcome: Outcome, { refunds = 0 }: Pick<Claim, "refunds">): number {
  switch (outcome.kind) {
    case "refunded":
      return refunds + 1;
    case "failed":
      return outcome.isInterrupted ? refunds : 0;
    // These attempts never started.
    case "released":
    case "fault":
    case "unresolvable":
      return refunds;
    case "ok":
    case "rejected":
    case "snoozed":
      return 0;
    default:
      return outcome satisfies never;
  }
}
