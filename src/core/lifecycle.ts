/**
 * The statuses of a message and the moves between them, as data. The database holds the same
 * moves, and a trigger refuses all others. docs/reference/guarantees.md is printed from here.
 * `move.ts` decides which move follows an outcome.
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

/** All moves (docs/internals/decisions.md#lifecycle). A new row has `from: null`. */
export const EDGES = [
  { from: null, to: "pending", reason: "dispatch.pending.enqueued", by: "system" },
  { from: "pending", to: "delivering", reason: "dispatch.delivering.attempt", by: "scheduler" },
  { from: "delivering", to: "delivering", reason: "dispatch.delivering.attempt", by: "scheduler" },
  {
    from: "delivering",
    to: "delivered",
    reason: "dispatch.delivered.transport_ok",
    by: "scheduler",
  },
  { from: "delivering", to: "pending", reason: "dispatch.delivered.transport_ok", by: "scheduler" },
  { from: "delivering", to: "pending", reason: "dispatch.pending.retry_backoff", by: "scheduler" },
  { from: "delivering", to: "pending", reason: "dispatch.pending.released", by: "scheduler" },
  { from: "delivering", to: "pending", reason: "dispatch.pending.config_fault", by: "scheduler" },
  {
    from: "delivering",
    to: "dead_letter",
    reason: "dispatch.dead_letter.max_attempts",
    by: "scheduler",
  },
  {
    from: "delivering",
    to: "dead_letter",
    reason: "dispatch.dead_letter.unresolvable",
    by: "scheduler",
  },
  {
    from: "delivering",
    to: "dead_letter",
    reason: "dispatch.dead_letter.rejected",
    by: "scheduler",
  },
  {
    from: "pending",
    to: "dead_letter",
    reason: "dispatch.dead_letter.ack_timeout",
    by: "scheduler",
  },
  {
    from: "pending",
    to: "dead_letter",
    reason: "dispatch.dead_letter.max_attempts",
    by: "scheduler",
  },
  { from: "pending", to: "expired", reason: "dispatch.expired.deadline", by: "scheduler" },
  { from: "delivering", to: "expired", reason: "dispatch.expired.deadline", by: "scheduler" },
  { from: "pending", to: "expired", reason: "dispatch.expired.cancelled", by: "operator" },
  { from: "delivering", to: "expired", reason: "dispatch.expired.cancelled", by: "operator" },
  { from: "pending", to: "expired", reason: "dispatch.expired.replaced", by: "system" },
  { from: "delivering", to: "expired", reason: "dispatch.expired.replaced", by: "scheduler" },
  { from: "pending", to: "acked", reason: "dispatch.acked.consumer", by: "consumer" },
  { from: "delivering", to: "acked", reason: "dispatch.acked.consumer", by: "consumer" },
  { from: "pending", to: "pending", reason: "dispatch.pending.operator_retry", by: "operator" },
  { from: "dead_letter", to: "pending", reason: "dispatch.pending.operator_retry", by: "operator" },
  { from: "expired", to: "pending", reason: "dispatch.pending.operator_retry", by: "operator" },
] as const satisfies readonly { from: Status | null; to: Status; reason: string; by: string }[];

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
