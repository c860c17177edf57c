/** Pauses a destination whose receiver is rate limiting. See migration 0010 for the columns. */
import type { Dispatch } from "../../core/dispatch.ts";
import { type Handle, statement } from "./sqlite.ts";

/** Starts a pause. A longer one that is already running is kept. */
export function throttle(db: Handle, deliverTo: string, pauseS: number, now: number): void {
  statement(
    db,
    `UPDATE main.dispatch_destinations
     SET throttled_at = $now, throttled_until = max(coalesce(throttled_until, 0), $now + $pause)
     WHERE deliver_to = $to`,
  ).run({ to: deliverTo, now, pause: pauseS });
}

/** Records an attempt that was not rate limited. It proves nothing unless it followed the pause. */
export function unthrottle(db: Handle, { deliver_to, updated_at }: Dispatch): void {
  statement(
    db,
    `UPDATE main.dispatch_destinations SET throttled_at = NULL, throttled_until = NULL
     WHERE deliver_to = $deliver_to AND throttled_until <= $updated_at`,
  ).run({ deliver_to, updated_at });
}

/** Whether any destination is paused, or limited to one attempt after a pause. */
export function hasThrottled(db: Handle): boolean {
  const sql = `SELECT 1 FROM main.dispatch_destinations INDEXED BY dispatch_throttled
    WHERE throttled_until IS NOT NULL LIMIT 1`;
  return statement(db, sql).get({}) !== null;
}

/** Restarts pauses that began in the future, because the clock has been set back since. */
export function alignThrottles(db: Handle, now: number): void {
  statement(
    db,
    `UPDATE main.dispatch_destinations INDEXED BY dispatch_throttled
     SET throttled_until = $now + throttled_until - throttled_at, throttled_at = $now
     WHERE throttled_until > $now AND throttled_at > $now + 1`,
  ).run({ now });
}
