/**
 * The statuses of a message and the moves between them, as data. The database holds the same moves,
 * and a trigger refuses all others. docs/reference/guarantees.md is printed from here.
 * `transition.ts` decides which move follows an outcome.
 */

export const STATUSES = [
  "pending",
  "delivering",
  "delivered",
  "acked",
  "dead_letter",
  "expired",
] as const;
export type Status = (typeof STATUSES)[number];

function edge<From extends Status | null, To extends Status, Why extends string, By extends string>(
  from: From,
  to: To,
  reason: Why,
  by: By,
): { readonly from: From; readonly to: To; readonly reason: Why; readonly by: By } {
  return { from, to, reason, by };
}

/** All moves (docs/internals/decisions.md#lifecycle). A new row has `from: null`. */
export const EDGES = [
  edge(null, "pending", "dispatch.pending.enqueued", "system"),
  edge("pending", "delivering", "dispatch.delivering.attempt", "scheduler"),
  edge("delivering", "delivering", "dispatch.delivering.attempt", "scheduler"),
  edge("delivering", "delivered", "dispatch.delivered.transport_ok", "scheduler"),
  edge("delivering", "pending", "dispatch.delivered.transport_ok", "scheduler"),
  edge("delivering", "pending", "dispatch.pending.retry_backoff", "scheduler"),
  edge("delivering", "pending", "dispatch.pending.released", "scheduler"),
  edge("delivering", "pending", "dispatch.pending.config_fault", "scheduler"),
  edge("delivering", "dead_letter", "dispatch.dead_letter.max_attempts", "scheduler"),
  edge("delivering", "dead_letter", "dispatch.dead_letter.unresolvable", "scheduler"),
  edge("delivering", "dead_letter", "dispatch.dead_letter.rejected", "scheduler"),
  edge("pending", "dead_letter", "dispatch.dead_letter.ack_timeout", "scheduler"),
  edge("pending", "dead_letter", "dispatch.dead_letter.max_attempts", "scheduler"),
  edge("pending", "expired", "dispatch.expired.deadline", "scheduler"),
  edge("delivering", "expired", "dispatch.expired.deadline", "scheduler"),
  edge("pending", "expired", "dispatch.expired.cancelled", "operator"),
  edge("delivering", "expired", "dispatch.expired.cancelled", "operator"),
  edge("pending", "expired", "dispatch.expired.replaced", "system"),
  edge("delivering", "expired", "dispatch.expired.replaced", "scheduler"),
  edge("pending", "acked", "dispatch.acked.consumer", "consumer"),
  edge("delivering", "acked", "dispatch.acked.consumer", "consumer"),
  edge("pending", "pending", "dispatch.pending.operator_retry", "operator"),
  edge("dead_letter", "pending", "dispatch.pending.operator_retry", "operator"),
  edge("expired", "pending", "dispatch.pending.operator_retry", "operator"),
] as const;

export type Reason = (typeof EDGES)[number]["reason"];

/** Every reason once, in the order of `EDGES`. */
export const REASONS: readonly Reason[] = [...new Set(EDGES.map((edge) => edge.reason))];

/**
 * Returns the last word of a reason code. People read and type this word.
 * @example shortReason("dispatch.dead_letter.max_attempts") === "max_attempts"
 */
export function shortReason(reason: string): string {
  return reason.slice(reason.lastIndexOf(".") + 1);
}

const DEAD_LETTER_REASONS: Readonly<Record<string, string>> = {
  max_attempts: "all attempts failed",
  rejected: "permanently rejected",
  ack_timeout: "never acknowledged",
  unresolvable: "no command for this kind",
};

/**
 * Returns why a message was dead-lettered.
 * @param reason the last word of its reason code
 */
export function deadLetterReason(reason: string): string {
  return DEAD_LETTER_REASONS[reason] ?? reason;
}

/** The `reason_summary` of an acknowledged message. */
export const ACKNOWLEDGED: string = "acknowledged by the consumer";
