/** Changes of one dispatch: retry, cancel, purge and acknowledge. */
import type { Dispatch, DispatchRef } from "../../core/dispatch.ts";
import { cancelEntry, purgeEntry, retryEntry } from "../audit.ts";
import { againstAck, type Operation, type PurgeTerms, type RetryTerms } from "../objections.ts";
import type { AckOutcome } from "../operations.ts";
import { record } from "./audit.ts";
import { dueAsProbe, endCooldown, forgetDestinations } from "./change_circuits.ts";
import { cancelAll, putBack, remove } from "./change_rows.ts";
import type { Queries } from "./queries.ts";

export interface Target {
  readonly row: Dispatch;
  readonly isMoving: boolean;
  /** The time after the wait for the lock, epoch seconds. */
  readonly now: number;
}

/** Reads a dispatch; null if there is none. Except in a dry run, it first locks the dispatch. */
export async function targetOf(
  db: Queries,
  ref: DispatchRef,
  { dryRun }: { readonly dryRun: boolean },
): Promise<Target | null> {
  const where = "id" in ref ? `id = $id` : `seq = $seq::bigint`;
  const lock = `SELECT seq FROM outbox.dispatch_outbox WHERE ${where} FOR UPDATE`;
  if (!dryRun && (await db.get(lock, ref)) === null) return null;
  const found = await db.get<Dispatch & { is_moving: boolean; now: number }>(
    `SELECT *, outbox.clock() AS now,
       (SELECT moving_hold IS NOT NULL FROM outbox.dispatch_outbox WHERE seq = o.seq) AS is_moving
     FROM outbox.dispatch_whole o WHERE ${where}`,
    ref,
  );
  if (found === null) return null;
  const { is_moving: isMoving, now, ...row } = found;
  return { row, isMoving, now };
}

/** Without `dueAt`, a cooldown of its destination ends, and the dispatch is the probe. */
export async function retry(db: Queries, row: Dispatch, terms: RetryTerms): Promise<void> {
  const first = terms.dueAt === undefined ? await dueAsProbe(db, row, terms.now) : null;
  const times = first === null ? terms : { ...terms, dueAt: first };
  await putBack(db, [{ ...row, ...times }], terms, "clear the error");
  await record(db, [retryEntry(row, terms)], terms);
  if (first !== null) await endCooldown(db, row.deliver_to, terms.now);
}

export async function cancel(db: Queries, row: Dispatch, terms: Operation): Promise<void> {
  await cancelAll(db, [row.seq], terms);
  await record(db, [cancelEntry(row, terms)], terms);
}

export async function purge(db: Queries, row: Dispatch, terms: PurgeTerms): Promise<void> {
  await remove(db, [row.seq]);
  await record(db, [purgeEntry(row, terms.force === true)], terms);
  await forgetDestinations(db, [row]);
}

/** Acknowledges a dispatch (docs/decisions.md#acknowledgement). */
export async function ack(db: Queries, ref: DispatchRef, token: string): Promise<AckOutcome> {
  const target = await targetOf(db, ref, { dryRun: false });
  if (target === null) return "not_found";
  const { row, now } = target;
  const objection = againstAck(row, token);
  if (objection !== null) return objection;
  const changed = await db.run(
    `UPDATE outbox.dispatch_outbox
     SET status = 'acked', reason_code = 'dispatch.acked.consumer',
       reason_summary = 'acknowledged by the consumer', next_attempt_at = $now::float8,
       last_error = NULL, lock_token = NULL, holder = NULL, updated_at = $now::float8,
       source = 'consumer', actor = 'ack', metadata = '{"attempt":' || attempt || '}'
     WHERE seq = $seq::bigint`,
    { seq: row.seq, now },
  );
  // The next dispatch of its key may go, and no audit row wakes the runners.
  if (row.ordering_key !== null) {
    const wake = `SELECT pg_notify($schema, '') FROM outbox.dispatch_sleepers LIMIT 1`;
    await db.run(wake, { schema: db.schema });
  }
  return changed === 1 ? "acked" : "lost_race";
}
