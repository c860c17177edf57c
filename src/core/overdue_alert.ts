/**
 * A job's overdue alert is written in advance, so its text is true only once it is due. Until then
 * it is armed, and belongs to its job, whose next success replaces it.
 */
import type { Dispatch } from "./dispatch.ts";
import { PENDING_FILTERS } from "./filters.ts";
import { shortReason } from "./lifecycle.ts";
import { isJobKey, OVERDUE_KEY_END } from "./stored_text.ts";

type Message = Pick<Dispatch, "status" | "reason_code" | "attempt" | "next_attempt_at"> &
  Partial<Pick<Dispatch, "dedup_key">>;

/** `disarmed`: it was cancelled or replaced before any attempt, so it may never have been true. */
export type AlertState = "armed" | "disarmed";

/** Returns null for an alert that has come due, and for any other message. */
export function alertStateOf(message: Message, now: number): AlertState | null {
  const { dedup_key = null, status, attempt, next_attempt_at } = message;
  if (!isOverdueAlertKey(dedup_key)) return null;

  const reason = shortReason(message.reason_code);
  if (status === "expired") return attempt === 0 && reason !== "deadline" ? "disarmed" : null;
  const isUntried = status === "pending" && PENDING_FILTERS.scheduled.some((it) => it === reason);
  return isUntried && next_attempt_at > now ? "armed" : null;
}

export function isOverdueAlertKey(dedupKey: string | null): boolean {
  return dedupKey?.endsWith(OVERDUE_KEY_END) === true && isJobKey(dedupKey);
}
