/**
 * The statuses of a message and the moves between them, as data. The database holds the same moves,
 * and a trigger refuses all others. docs/reference/guarantees.md is printed from here.
 * `transition.ts` decides which move follows an outcome.
 */
export declare const STATUSES: readonly ["pending", "delivering", "delivered", "acked", "dead_letter", "expired"];
export type Status = (typeof STATUSES)[number];
/** All moves (docs/internals/decisions.md#lifecycle). A new row has `from: null`. */
export declare const EDGES: readonly [{
    readonly from: null;
    readonly to: "pending";
    readonly reason: "dispatch.pending.enqueued";
    readonly by: "system";
}, {
    readonly from: "pending";
    readonly to: "delivering";
    readonly reason: "dispatch.delivering.attempt";
    readonly by: "scheduler";
}, {
    readonly from: "delivering";
    readonly to: "delivering";
    readonly reason: "dispatch.delivering.attempt";
    readonly by: "scheduler";
}, {
    readonly from: "delivering";
    readonly to: "delivered";
    readonly reason: "dispatch.delivered.transport_ok";
    readonly by: "scheduler";
}, {
    readonly from: "delivering";
    readonly to: "pending";
    readonly reason: "dispatch.delivered.transport_ok";
    readonly by: "scheduler";
}, {
    readonly from: "delivering";
    readonly to: "pending";
    readonly reason: "dispatch.pending.retry_backoff";
    readonly by: "scheduler";
}, {
    readonly from: "delivering";
    readonly to: "pending";
    readonly reason: "dispatch.pending.released";
    readonly by: "scheduler";
}, {
    readonly from: "delivering";
    readonly to: "pending";
    readonly reason: "dispatch.pending.config_fault";
    readonly by: "scheduler";
}, {
    readonly from: "delivering";
    readonly to: "dead_letter";
    readonly reason: "dispatch.dead_letter.max_attempts";
    readonly by: "scheduler";
}, {
    readonly from: "delivering";
    readonly to: "dead_letter";
    readonly reason: "dispatch.dead_letter.unresolvable";
    readonly by: "scheduler";
}, {
    readonly from: "delivering";
    readonly to: "dead_letter";
    readonly reason: "dispatch.dead_letter.rejected";
    readonly by: "scheduler";
}, {
    readonly from: "pending";
    readonly to: "dead_letter";
    readonly reason: "dispatch.dead_letter.ack_timeout";
    readonly by: "scheduler";
}, {
    readonly from: "pending";
    readonly to: "dead_letter";
    readonly reason: "dispatch.dead_letter.max_attempts";
    readonly by: "scheduler";
}, {
    readonly from: "pending";
    readonly to: "expired";
    readonly reason: "dispatch.expired.deadline";
    readonly by: "scheduler";
}, {
    readonly from: "delivering";
    readonly to: "expired";
    readonly reason: "dispatch.expired.deadline";
    readonly by: "scheduler";
}, {
    readonly from: "pending";
    readonly to: "expired";
    readonly reason: "dispatch.expired.cancelled";
    readonly by: "operator";
}, {
    readonly from: "delivering";
    readonly to: "expired";
    readonly reason: "dispatch.expired.cancelled";
    readonly by: "operator";
}, {
    readonly from: "pending";
    readonly to: "expired";
    readonly reason: "dispatch.expired.replaced";
    readonly by: "system";
}, {
    readonly from: "delivering";
    readonly to: "expired";
    readonly reason: "dispatch.expired.replaced";
    readonly by: "scheduler";
}, {
    readonly from: "pending";
    readonly to: "acked";
    readonly reason: "dispatch.acked.consumer";
    readonly by: "consumer";
}, {
    readonly from: "delivering";
    readonly to: "acked";
    readonly reason: "dispatch.acked.consumer";
    readonly by: "consumer";
}, {
    readonly from: "pending";
    readonly to: "pending";
    readonly reason: "dispatch.pending.operator_retry";
    readonly by: "operator";
}, {
    readonly from: "dead_letter";
    readonly to: "pending";
    readonly reason: "dispatch.pending.operator_retry";
    readonly by: "operator";
}, {
    readonly from: "expired";
    readonly to: "pending";
    readonly reason: "dispatch.pending.operator_retry";
    readonly by: "operator";
}];
export type Reason = (typeof EDGES)[number]["reason"];
/** Every reason once, in the order of `EDGES`. */
export declare const REASONS: readonly Reason[];
/**
 * Returns the last word of a reason code. People read and type this word.
 * @example shortReason("dispatch.dead_letter.max_attempts") === "max_attempts"
 */
export declare function shortReason(reason: string): string;
/**
 * Returns why a message was dead-lettered.
 * @param reason the last word of its reason code
 */
export declare function deadLetterReason(reason: string): string;
/** The `reason_summary` of an acknowledged message. */
export declare const ACKNOWLEDGED: string;
