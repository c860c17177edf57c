/** Pauses a circuit whose receiver is rate limiting. See schema/tables.sql for the columns. */
import type { Dispatch } from "../../core/dispatch.ts";
import { circuitKey } from "../../core/circuit_key.ts";
import { ACCEPTED_TO_RESUME, type LastPause } from "../../core/transition.ts";
import { type Handle, statement } from "./sqlite.ts";

/** A claim. `route` is its kind if that kind has its own circuits, otherwise null. */
type AtCircuit = Pick<Dispatch, "deliver_to" | "updated_at"> & { readonly route: string | null };

const AFTER_PAUSE = `deliver_to = $key AND throttled_until <= $updated_at`;

/** Starts a pause. A longer one that is already running is kept. */
export function throttle(db: Handle, at: AtCircuit, pauseS: number, now: number): void {
  statement(
    db,
    `INSERT INTO main.dispatch_destinations (deliver_to, route, throttled_at, throttled_until)
     VALUES ($key, $route, $now, $now + $pause)
     ON CONFLICT (deliver_to) DO UPDATE
     SET throttled_at = $now, throttled_until = max(coalesce(throttled_until, 0), $now + $pause),
       accepted = NULL`,
  ).run({ key: circuitKey(at.deliver_to, at.route), route: at.route, now, pause: pauseS });
}

/**
 * Records an attempt that was not rate limited. The attempt counts only if it began after the pause
 * ended. The pause is remembered for the first few successes, unless nothing else is due.
 */
export function unthrottle(db: Handle, at: AtCircuit, isSuccess: boolean, now: number): void {
  const probe = { key: circuitKey(at.deliver_to, at.route), updated_at: at.updated_at };
  const isResuming =
    isSuccess &&
    statement(
      db,
      `UPDATE main.dispatch_destinations SET accepted = coalesce(accepted, 0) + 1
       WHERE ${AFTER_PAUSE} AND coalesce(accepted, 0) + 1 < ${ACCEPTED_TO_RESUME}
         AND (SELECT due_at FROM main.dispatch_destinations WHERE deliver_to = $to) <= $now
       RETURNING 1`,
    ).get({ ...probe, to: at.deliver_to, now }) !== null;
  if (isResuming) return;

  statement(
    db,
    `UPDATE main.dispatch_destinations SET throttled_at = NULL, throttled_until = NULL
     WHERE ${AFTER_PAUSE}`,
  ).run(probe);
}

/** Returns the pause that this attempt followed, if any. */
export function lastPause(db: Handle, at: AtCircuit): LastPause | undefined {
  const pause = statement<LastPause>(
    db,
    `SELECT round((throttled_until - throttled_at) * 1000) AS ms, coalesce(accepted, 0) AS accepted,
       round(($updated_at - throttled_until) * 1000) AS lateMs
     FROM main.dispatch_destinations WHERE ${AFTER_PAUSE}`,
  ).get({ key: circuitKey(at.deliver_to, at.route), updated_at: at.updated_at });
  return pause ?? undefined;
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
    `UPDATE main.dispatch_destinations INDEXED BY dispatch_throttled_since
     SET throttled_until = $now + throttled_until - throttled_at, throttled_at = $now
     WHERE throttled_until > $now AND throttled_at > $now + 1`,
  ).run({ now });
}
