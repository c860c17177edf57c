/**
 * What operators do to circuits. The claims of all hosts may wait for the row of a destination, so
 * each change here must be the last statement of its transaction.
 */
import type { Dispatch } from "../../core/dispatch.ts";
import type { Queries } from "./queries.ts";

/** Ends the notices of the `closed` circuits. `circuitTopic` makes their topics. */
const END_NOTICES = `DELETE FROM outbox.dispatch_told
  WHERE substring(topic FROM '^circuit [^ ]+ (.*)') IN (SELECT deliver_to FROM closed)`;

/** Neither a hold nor an earlier dispatch of its key keeps dispatch `o` back. */
const MAY_GO = `o.moving_hold IS NULL
  AND outbox.hold_on(o.deliver_to, o.kind, o.ordering_key, $now::float8) IS NULL
  AND o.seq <= coalesce(outbox.first_of_key(o.ordering_key), o.seq)`;

/**
 * Returns the due time that makes a dispatch the probe of its destination. Null if there is no
 * cooldown, or if a hold or an earlier dispatch of its key keeps this one back.
 */
export async function dueAsProbe(
  db: Queries,
  { seq }: Dispatch,
  now: number,
): Promise<number | null> {
  const probe = await db.get<{ due_at: number }>(
    `SELECT least($now::float8, (
       SELECT coalesce(min(next_attempt_at), $now::float8) - 0.001
       FROM (
         SELECT next_attempt_at
         FROM (
           SELECT seq, deliver_to, kind, ordering_key, moving_hold, next_attempt_at
           FROM outbox.dispatch_outbox
           WHERE to_key = d.to_key AND status IN ('pending', 'delivering')
           ORDER BY next_attempt_at OFFSET 0) o
         WHERE ${MAY_GO} LIMIT 1) first)) AS due_at
     FROM outbox.dispatch_outbox o JOIN outbox.dispatch_destinations d ON d.to_key = o.to_key
     WHERE o.seq = $seq::bigint AND d.open_until > $now::float8 AND ${MAY_GO}`,
    { seq, now },
  );
  return probe?.due_at ?? null;
}

/** Lets a probe go. The circuit stays open. */
export async function endCooldown(db: Queries, to: string, now: number): Promise<void> {
  await db.run(
    `UPDATE outbox.dispatch_destinations SET open_until = $now::float8
     WHERE to_key = outbox.short_key($to) AND open_until > $now::float8`,
    { to, now },
  );
}

export function isCircuitOpen(db: Queries, to: string): Promise<boolean> {
  return db.value(
    `SELECT EXISTS (
       SELECT FROM outbox.dispatch_destinations
       WHERE to_key = outbox.short_key($to) AND open_until IS NOT NULL)`,
    { to },
  );
}

/** Closes a circuit. If it opens again, people are told again. */
export async function closeCircuit(db: Queries, to: string): Promise<void> {
  await db.run(
    `WITH closed AS (
       UPDATE outbox.dispatch_destinations
       SET failures = 0, failed_at = NULL, opened_at = NULL, open_until = NULL
       WHERE to_key = outbox.short_key($to) AND open_until IS NOT NULL
       RETURNING deliver_to)
     ${END_NOTICES}`,
    { to },
  );
}

/**
 * Deletes the record, the circuit and the notices of each of these destinations for which no
 * dispatch waits any more. One that a runner has locked is in use, and stays.
 */
export async function forgetDestinations(
  db: Queries,
  purged: readonly Pick<Dispatch, "deliver_to">[],
): Promise<void> {
  await db.run(
    `WITH closed AS (
       DELETE FROM outbox.dispatch_destinations
       WHERE to_key = ANY (ARRAY(
         SELECT to_key FROM outbox.dispatch_destinations d
         WHERE to_key IN (SELECT outbox.short_key(unnest($destinations::text[])))
           AND NOT EXISTS (
             SELECT FROM outbox.dispatch_outbox
             WHERE to_key = d.to_key AND status IN ('pending', 'delivering'))
         FOR UPDATE SKIP LOCKED))
       RETURNING deliver_to)
     ${END_NOTICES}`,
    { destinations: [...new Set(purged.map(({ deliver_to }) => deliver_to))] },
  );
}
