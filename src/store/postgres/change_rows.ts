/**
 * The statements with which operators change dispatches, any number at once. The caller locks the
 * dispatches, then reads them and decides.
 */
import { keptByTrigger, type Operable, type Operation, type RetryTerms } from "../objections.ts";
import type { Queries } from "./queries.ts";

/** True for the dispatches in `$seqs`. The subquery makes the server parse the list only once. */
export const AMONG_SEQS = `seq = ANY ((SELECT $seqs::bigint[])::bigint[])`;

/** Locks dispatches until the commit. Returns the time after the wait, epoch seconds. */
export function lockDispatches(db: Queries, seqs: readonly number[]): Promise<number> {
  return db.value(`SELECT outbox.lock_dispatches($seqs::bigint[])`, { seqs });
}

export function seqsOf(rows: readonly { readonly seq: number }[]): number[] {
  return rows.map(({ seq }) => seq);
}

/** A dispatch to put back, with its own times. */
export type Retried = Pick<Operable, "seq" | "status"> & Pick<RetryTerms, "dueAt" | "expiresAt">;

/**
 * Makes dispatches pending again, with all their attempts. They keep their places in their ordering
 * keys, so this locks no key and waits for no program.
 */
export async function putBack(
  db: Queries,
  rows: readonly Retried[],
  { now, actor, force = false }: Operation,
  error: "clear the error" | "keep the error",
): Promise<void> {
  if (rows.length === 0) return;
  // The lifecycle cannot reset the attempts of a claimed dispatch. So it first expires.
  const claimed = rows.filter(({ status }) => status === "delivering");
  await cancelAll(db, seqsOf(claimed), { now, actor, force });
  await db.run(
    `UPDATE outbox.dispatch_outbox
     SET status = 'pending', reason_code = 'dispatch.pending.operator_retry',
       reason_summary = CASE
         WHEN status = 'pending' THEN 'all attempts again, by an operator'
         ELSE 'put back by an operator from ' || status END,
       attempt = 0, unresolved = 0, expires_at = coalesce(r.expiry, expires_at),
       next_attempt_at = CASE
         WHEN r.due IS NOT NULL THEN r.due
         WHEN status = 'pending' THEN least(next_attempt_at, $now::float8)
         ELSE least($now::float8, coalesce(r.expiry, expires_at)) END,
       ready = ordering_key IS NULL, is_later = coalesce(r.due > $now::float8, false),
       last_error = CASE WHEN $keep::boolean THEN last_error END, updated_at = $now::float8,
       source = 'operator', actor = $actor, metadata = '{}'
     FROM unnest($seqs::bigint[], $dues::float8[], $expiries::float8[]) r (retried, due, expiry)
     WHERE seq = r.retried AND ${AMONG_SEQS}`,
    {
      seqs: seqsOf(rows),
      dues: rows.map(({ dueAt }) => dueAt ?? null),
      expiries: rows.map(({ expiresAt }) => expiresAt ?? null),
      keep: error === "keep the error",
      now,
      actor,
    },
  );
}

/** Ends dispatches as cancelled. */
export async function cancelAll(
  db: Queries,
  seqs: readonly number[],
  { now, actor, force }: Operation,
): Promise<void> {
  if (seqs.length === 0) return;
  // The lifecycle trigger rejects the transition while the lease lasts.
  if (force === true)
    await db.run(
      `UPDATE outbox.dispatch_outbox SET next_attempt_at = $now::float8
       WHERE ${AMONG_SEQS} AND (status = 'delivering') IS TRUE`,
      { seqs, now },
    );
  await db.run(
    `UPDATE outbox.dispatch_outbox
     SET status = 'expired', reason_code = 'dispatch.expired.cancelled',
       reason_summary = 'cancelled by an operator', next_attempt_at = $now::float8,
       lock_token = NULL, holder = NULL, updated_at = $now::float8, source = 'operator',
       actor = $actor, metadata = '{"attempt":' || attempt || '}'
     WHERE ${AMONG_SEQS}`,
    { seqs, now, actor },
  );
}

/**
 * Deletes dispatches, their history, and their last errors in audit rows.
 * @throws OutboxError `io` if a trigger of others keeps a dispatch
 */
export async function remove(db: Queries, seqs: readonly number[]): Promise<void> {
  if (seqs.length === 0) return;
  const kept = await db.value<number | null>(
    `SELECT min(seq) FROM (
       SELECT unnest($seqs::bigint[])
       EXCEPT SELECT unnest(outbox.remove_dispatches($seqs::bigint[]))) kept (seq)`,
    { seqs },
  );
  if (kept !== null) throw keptByTrigger(kept);
}
