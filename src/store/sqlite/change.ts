/**
 * Changes of one dispatch by an operator: retry, cancel and purge. Each writes one audit row in the
 * same transaction.
 */
import { cancelEntry, purgeEntry, retryEntry } from "../audit.ts";
import {
  againstCancel,
  againstPurge,
  againstRetry,
  isLive,
  keptByTrigger,
  type Operable,
  type Operation,
  type PurgeTerms,
  type RetryTerms,
} from "../objections.ts";
import type { OperatorOutcome } from "../operations.ts";
import type { Dispatch, DispatchRef } from "../../core/dispatch.ts";
import { record } from "./audit.ts";
import { byRef } from "./read.ts";
import { type Handle, statement } from "./sqlite.ts";

/**
 * Makes a dispatch pending again, with all its attempts and without its error
 * (docs/decisions.md#operator-commands). It keeps its place in its ordering key. If its destination
 * has a cooldown, this ends, and the dispatch is the probe. With `dueAt` the cooldown stays.
 */
export function retry(db: Handle, ref: DispatchRef, terms: RetryTerms): OperatorOutcome {
  const row = byRef(db, ref);
  if (row === null) return { outcome: "not_found" };
  const objection = againstRetry(row, terms);
  if (objection !== null) return { outcome: objection, row };
  if (terms.dryRun === true) return { outcome: "changed", row };
  const first = terms.dueAt === undefined ? becomeProbe(db, row, terms.now) : null;
  putBack(db, row, first === null ? terms : { ...terms, dueAt: first }, "clear the error");
  record(db, retryEntry(row, terms), terms);
  return { outcome: "changed", row };
}

/**
 * Makes a dispatch pending again, without an audit row. A change of many dispatches keeps their
 * errors, so that people can still see what they had in common.
 */
export function putBack(
  db: Handle,
  row: Operable,
  terms: RetryTerms,
  error: "clear the error" | "keep the error",
): void {
  // The lifecycle cannot reset the attempts of a claimed dispatch. So it first expires.
  if (row.status === "delivering") end(db, row, terms);
  statement(
    db,
    `UPDATE main.dispatch_outbox
     SET status = 'pending', reason_code = 'dispatch.pending.operator_retry',
       reason_summary = CASE
         WHEN status = 'pending' THEN 'all attempts again, by an operator'
         ELSE 'put back by an operator from ' || status END,
       attempt = 0, unresolved = 0, expires_at = $expires,
       next_attempt_at = CASE
         WHEN $due IS NOT NULL THEN $due
         WHEN status = 'pending' THEN min(next_attempt_at, $now)
         ELSE min($now, coalesce($expires, $now)) END,
       last_error = CASE WHEN $keep = 1 THEN last_error END, updated_at = $now,
       source = 'operator', actor = $actor, metadata = '{}'
     WHERE seq = $seq AND status IN ('pending', 'dead_letter', 'expired')`,
  ).run({
    seq: row.seq,
    due: terms.dueAt ?? null,
    expires: terms.expiresAt ?? row.expires_at,
    keep: error === "keep the error" ? 1 : 0,
    now: terms.now,
    actor: terms.actor,
  });
}

/**
 * Ends the cooldown of a destination, so that this dispatch is the probe. The circuit stays open.
 * Does nothing if a hold or an earlier dispatch of its key keeps this one back.
 * @returns the due time that puts it before all others for its destination; null if no cooldown
 *   ended
 */
function becomeProbe(db: Handle, { seq, deliver_to }: Dispatch, now: number): number | null {
  const { changes } = statement(
    db,
    `UPDATE main.dispatch_destinations
     SET open_until = $now
     WHERE deliver_to = $to
       AND open_until > $now
       AND (SELECT t.may_go FROM main.dispatch_turn t WHERE t.seq = $seq)`,
  ).run({ to: deliver_to, seq, now });
  if (changes === 0) return null;
  const first = statement<{ at: number | null }>(
    db,
    `SELECT min(next_attempt_at) AS at
     FROM main.dispatch_outbox INDEXED BY dispatch_ready
     WHERE deliver_to = $to AND status IN ('pending', 'delivering') AND ready = 1`,
  ).get({ to: deliver_to });
  return Math.min(now, (first?.at ?? now) - 0.001);
}

/** Ends a pending dispatch, or one whose runner vanished, as expired. */
export function cancel(db: Handle, ref: DispatchRef, terms: Operation): OperatorOutcome {
  const row = byRef(db, ref);
  if (row === null) return { outcome: "not_found" };
  const objection = againstCancel(row, terms, isMoving(db, row));
  if (objection !== null) return { outcome: objection, row };
  if (terms.dryRun === true) return { outcome: "changed", row };
  end(db, row, terms);
  record(db, cancelEntry(row, terms), terms);
  return { outcome: "changed", row };
}

export function end(db: Handle, row: Operable, terms: Operation): void {
  // The lifecycle trigger rejects the transition while the lease lasts.
  if (terms.force === true && isLive(row, terms.now))
    statement(db, `UPDATE main.dispatch_outbox SET next_attempt_at = $now WHERE seq = $seq`).run({
      seq: row.seq,
      now: terms.now,
    });
  statement(
    db,
    `UPDATE main.dispatch_outbox
     SET status = 'expired', reason_code = 'dispatch.expired.cancelled',
       reason_summary = 'cancelled by an operator', next_attempt_at = $now, lock_token = NULL,
       holder = NULL, updated_at = $now, source = 'operator', actor = $actor,
       metadata = json_object('attempt', attempt)
     WHERE seq = $seq
       AND (status = 'pending' OR (status = 'delivering' AND next_attempt_at <= $now))`,
  ).run({ seq: row.seq, now: terms.now, actor: terms.actor });
}

/**
 * Deletes a dispatch and its history, so that its dedup key is free again. If nothing else waits
 * for its destination, that is forgotten too. The audit row stays.
 */
export function purge(db: Handle, ref: DispatchRef, terms: PurgeTerms): OperatorOutcome {
  const row = byRef(db, ref);
  if (row === null) return { outcome: "not_found" };
  const objection = againstPurge(row, terms, isMoving(db, row));
  if (objection !== null) return { outcome: objection, row };
  if (terms.dryRun === true) return { outcome: "changed", row };
  removeDispatch(db, row);
  forgetDestinations(db, [row.deliver_to]);
  record(db, purgeEntry(row, terms.force === true), terms);
  return { outcome: "changed", row };
}

/** Whether it is on its way to another database. */
export function isMoving(db: Handle, { seq }: Operable): boolean {
  const sql = `SELECT 1 FROM main.dispatch_moving WHERE seq = $seq`;
  return statement(db, sql).get({ seq }) !== null;
}

/**
 * Deletes a dispatch, its history, and its last error in audit rows.
 * @throws OutboxError `io` if a trigger of others keeps the dispatch
 */
export function removeDispatch(
  db: Handle,
  { seq, id }: { readonly seq: number; readonly id: string },
): void {
  const gone = statement(db, `DELETE FROM main.dispatch_outbox WHERE seq = $seq RETURNING seq`);
  if (gone.get({ seq }) === null) throw keptByTrigger(seq);
  statement(
    db,
    `DELETE FROM main.status_transitions WHERE entity_id = $id AND entity_type = 'dispatch'`,
  ).run({ id });
  statement(
    db,
    `UPDATE main.admin_events
     SET details = json_remove(details, '$.last_error')
     WHERE target_id = $id AND details ->> '$.last_error' IS NOT NULL`,
  ).run({ id });
  statement(db, `DELETE FROM main.dispatch_moving WHERE seq = $seq`).run({ seq });
}

/**
 * Deletes the record, the circuit and the notices of each of these destinations for which no
 * dispatch waits any more.
 */
export function forgetDestinations(db: Handle, destinations: readonly string[]): void {
  const idle = statement<{ deliver_to: string }>(
    db,
    `SELECT d.deliver_to
     FROM json_each($destinations) gone
     JOIN main.dispatch_destinations d ON d.deliver_to = gone.value
     WHERE d.flight = 0
       AND d.due_at IS NULL
       AND d.deliver_to NOT IN (
         SELECT deliver_to FROM main.dispatch_outbox INDEXED BY dispatch_due
         WHERE status IN ('pending', 'delivering'))`,
  ).all({ destinations: JSON.stringify(destinations) });
  for (const { deliver_to } of idle) {
    statement(db, `DELETE FROM main.dispatch_destinations WHERE deliver_to = $deliver_to`).run({
      deliver_to,
    });
    statement(
      db,
      `DELETE FROM main.dispatch_told
       WHERE topic LIKE 'circuit %'
         AND substr(topic, -length($deliver_to) - 1) = ' ' || $deliver_to`,
    ).run({ deliver_to });
  }
}
