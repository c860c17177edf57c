/**
 * Circuits. If attempts for a destination keep failing, its circuit opens, and nothing is sent
 * there during a cooldown. After that, one claim at a time may try. A success closes the circuit,
 * and a failure starts another cooldown.
 */
import type { Circuit, Failing } from "../view.ts";
import type { CircuitChange, CircuitOptions } from "../delivery.ts";
import { type Handle, statement } from "./sqlite.ts";

/**
 * Records that a command for a destination failed. Enough failures in a row open the circuit. A
 * failure after the cooldown starts a new one. A failure during the cooldown does not make it
 * longer.
 */
export function noteFailure(
  db: Handle,
  deliverTo: string,
  options: CircuitOptions,
  now: number,
): CircuitChange {
  // The new row has a closed circuit. The trigger that counts open circuits sees only updates.
  statement(
    db,
    `INSERT INTO main.dispatch_destinations (deliver_to, failing_since) VALUES ($to, $now)
     ON CONFLICT (deliver_to) DO UPDATE SET failing_since = $now WHERE failing_since IS NULL`,
  ).run({ to: deliverTo, now });
  if (options.failures === 0) return null;
  const before = circuitOf(db, deliverTo);
  const row = statement<{ open_until: number | null }>(
    db,
    `UPDATE main.dispatch_destinations
     SET failures = failures + 1, failed_at = $now,
       open_until = CASE
         WHEN open_until > $now THEN open_until
         WHEN failures + 1 >= $limit OR open_until IS NOT NULL THEN $now + $cooldown END
     WHERE deliver_to = $to
     RETURNING open_until`,
  ).get({ to: deliverTo, now, limit: options.failures, cooldown: options.cooldownS });
  if (row?.open_until == null) return null;
  return before === null ? "opened" : "still open";
}

/** Records a success for a destination, which closes its circuit. */
export function noteSuccess(db: Handle, deliverTo: string): CircuitChange {
  const before = circuitOf(db, deliverTo);
  statement(
    db,
    `UPDATE main.dispatch_destinations
     SET failures = 0, failing_since = NULL, failed_at = NULL, open_until = NULL
     WHERE deliver_to = $to
       AND (failures > 0 OR failing_since IS NOT NULL OR open_until IS NOT NULL)`,
  ).run({ to: deliverTo });
  return before === null ? null : "closed";
}

/**
 * The end of the cooldown of destination `d`: at most one cooldown of the current settings after
 * the last failure. Older settings, or a clock that was set back, cannot make it longer.
 */
const OPEN_UNTIL = `min(d.open_until, min(d.failed_at, $now) + $cooldown)`;

/** Applies the current settings to circuits that are open already. Writes only what changes. */
export function applyCircuitOptions(db: Handle, options: CircuitOptions, now: number): void {
  if (options.failures === 0) return closeAll(db);
  // A clock that went back by less than a second is ignored, because every write wakes all runners.
  statement(
    db,
    `UPDATE main.dispatch_destinations AS d
     SET open_until = ${OPEN_UNTIL}
     WHERE deliver_to IN (
       SELECT l.deliver_to FROM main.dispatch_destinations l INDEXED BY dispatch_cooldown
       WHERE l.open_until IS NOT NULL AND l.open_until - l.failed_at > $cooldown + 0.001
       UNION ALL
       SELECT a.deliver_to FROM main.dispatch_destinations a INDEXED BY dispatch_open
       WHERE a.open_until IS NOT NULL AND a.open_until > $now + $cooldown + 1)`,
  ).run({ now, cooldown: options.cooldownS });
}

/** Closes all circuits, for settings without circuits. */
export function closeAll(db: Handle): void {
  statement(
    db,
    `UPDATE main.dispatch_destinations INDEXED BY dispatch_open
     SET open_until = NULL, failures = 0, failed_at = NULL
     WHERE open_until IS NOT NULL`,
  ).run({});
}

/**
 * Returns the open circuits, including those whose cooldown is over, in the order in which they
 * opened.
 * @param atMost the most circuits to return; all by default
 */
export function openCircuits(db: Handle, atMost = -1): Circuit[] {
  return statement<Circuit>(
    db,
    `SELECT deliver_to, failures, coalesce(failing_since, opened_at) AS failing_since, failed_at,
       opened_at, open_until
     FROM main.dispatch_destinations INDEXED BY dispatch_opened
     WHERE open_until IS NOT NULL
     ORDER BY opened_at, deliver_to
     LIMIT $at_most + 0`,
  ).all({ at_most: atMost });
}

/** Returns the destinations whose latest attempt failed, even if their circuits are closed. */
export function failing(db: Handle): Failing[] {
  return statement<Failing>(
    db,
    `SELECT deliver_to, failing_since FROM main.dispatch_destinations
     WHERE failing_since IS NOT NULL ORDER BY failing_since, deliver_to`,
  ).all({});
}

function circuitOf(db: Handle, deliverTo: string): number | null {
  return (
    statement<{ open_until: number | null }>(
      db,
      `SELECT open_until FROM main.dispatch_destinations WHERE deliver_to = $to`,
    ).get({
      to: deliverTo,
    })?.open_until ?? null
  );
}

/** Closes a circuit and ends a rate limit pause, for an operator. Returns whether there was one. */
export function closeCircuit(db: Handle, deliverTo: string): boolean {
  const { changes } = statement(
    db,
    `UPDATE main.dispatch_destinations
     SET failures = 0, failed_at = NULL, open_until = NULL,
       throttled_at = NULL, throttled_until = NULL
     WHERE deliver_to = $to AND coalesce(open_until, throttled_until) IS NOT NULL`,
  ).run({ to: deliverTo });
  return changes === 1;
}
