/**
 * Recognizes a dead-lettered or expired message that somebody has retried since a preview counted
 * it, even if it has ended in the same way again. Only a retry updates such a message, so the
 * preview remembers when each was last updated. That time is only compared with itself, so it does
 * not matter whose clock wrote it, or whether that clock was right.
 */
import type { Dispatch } from "../core/dispatch.ts";
import type { Status } from "../core/lifecycle.ts";

/** SQL: `updated_at` in milliseconds. Unlike a fraction, a whole number stays exact in JSON. */
export const UPDATED_MS = "CAST(updated_at * 1000 AS bigint)";

const LOST = ["dead_letter", "expired"] as const;
type LostStatus = (typeof LOST)[number];

/** For each status, the `UPDATED_MS` of its messages by their `seq`. */
export type CountedLosses = Readonly<Record<LostStatus, Map<number, number>>>;

/** A message at one point of its history. */
export interface MessageVersion extends Pick<Dispatch, "seq" | "status"> {
  readonly updated_ms: number;
}

export function isLostStatus(status: Status): status is LostStatus {
  return LOST.some((each) => each === status);
}

export function noLosses(): CountedLosses {
  return { dead_letter: new Map(), expired: new Map() };
}

export function rememberIfLost(losses: CountedLosses, message: MessageVersion): void {
  if (isLostStatus(message.status)) losses[message.status].set(message.seq, message.updated_ms);
}

/** Returns the status that a message was counted in if it has been retried since, and else null. */
export function retriedFrom(losses: CountedLosses, current: MessageVersion): Status | null {
  const counted = LOST.find((status) => losses[status].has(current.seq));
  if (counted === undefined) return null;

  const isUntouched =
    current.status === counted && current.updated_ms === losses[counted].get(current.seq);
  return isUntouched ? null : counted;
}
