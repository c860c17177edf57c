/**
 * Recognizes a dead-lettered or expired message that somebody has retried since a preview counted
 * it, even if it has ended in the same way again. Only a retry updates such a message, so the
 * preview remembers when each was last updated. That time is only compared with itself, so it does
 * not matter whose clock wrote it, or whether that clock was right.
 */
import type { Dispatch } from "../core/dispatch.js";
import type { Status } from "../core/lifecycle.js";
/** SQL: `updated_at` in milliseconds. Unlike a fraction, a whole number stays exact in JSON. */
export declare const UPDATED_MS = "CAST(updated_at * 1000 AS bigint)";
declare const LOST: readonly ["dead_letter", "expired"];
type LostStatus = (typeof LOST)[number];
/** For each status, the `UPDATED_MS` of its messages by their `seq`. */
export type CountedLosses = Readonly<Record<LostStatus, Map<number, number>>>;
/** A message at one point of its history. */
export interface MessageVersion extends Pick<Dispatch, "seq" | "status"> {
    readonly updated_ms: number;
}
export declare function isLostStatus(status: Status): status is LostStatus;
export declare function noLosses(): CountedLosses;
export declare function rememberIfLost(losses: CountedLosses, message: MessageVersion): void;
/** Returns the status that a message was counted in if it has been retried since, and else null. */
export declare function retriedFrom(losses: CountedLosses, current: MessageVersion): Status | null;
export {};
