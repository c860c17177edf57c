/**
 * Deletes what has been kept for long enough. A sweep is a series of small transactions, so that it
 * does not delay claims. SQLite uses the freed pages again, so the file stops growing.
 *
 * A message outlives its retention period until its dedup window ends. The first sweep that meets
 * it sets its `kept_until`, which moves it within the index, so that later sweeps do not read it.
 */
import type { RetentionOptions, Swept } from "../delivery.ts";
import { IS_IN_WINDOW, PAST_RETENTION, pastParams } from "../retention.ts";
import type { Reason, Status } from "../../core/lifecycle.ts";
import { keptByTrigger } from "../operations.ts";
import { TOPIC_OF_RUNNER } from "../runners.ts";
import { record } from "./audit.ts";
import { removeDispatch } from "./change.ts";
import { forget as forgetEntries, type OldEntries } from "./inbox.ts";
import type { LeaseMoment } from "./lease_clock.ts";
import { ROUTE_MARK } from "../../core/circuit_key.ts";
import { READY_BY_KIND } from "./kinds.ts";
import { column, type Handle, payloadBytes, statement } from "./sqlite.ts";
import { accountSweep } from "./sweep_audit.ts";

/**
 * The shorter of the times for which finished messages are kept, in seconds. Infinity if all are
 * kept for ever, which the settings write as 0.
 */
export function shortest({ deliveredS, deadLetterS }: RetentionOptions): number {
  return Math.min(deliveredS || Number.POSITIVE_INFINITY, deadLetterS || Number.POSITIVE_INFINITY);
}

/** Records in the audit that copies of the database were deleted. */
export function noteRemoved(db: Handle, copies: readonly string[], now: number): void {
  const entry = { action: "dispatch.copies", target: null, details: { removed: copies } };
  record(db, entry, { now, actor: "retention" });
}

export interface SweepOptions extends LeaseMoment {
  readonly windows: RetentionOptions;
  /** Whether the transaction has lasted so long that it should end. */
  readonly isLate: () => boolean;
  /** Holders of inbox entries whose process does not run on this host. */
  readonly unseen: ReadonlySet<string>;
  /** How far the sweep has come; null in its first transaction. */
  readonly progress: SweepProgress | null;
  /** Deletes only these messages, by `seq`. An empty list deletes only inbox entries. */
  readonly only?: readonly number[] | undefined;
}

/** The state of a sweep between two of its transactions. */
export interface SweepProgress {
  /** The sweep's own audit row; null while it has deleted no dead letter. */
  readonly auditId: number | null;
  /** How many of the oldest inbox entries the sweep has kept, and need not read again. */
  readonly kept: number;
}

/**
 * The most that one transaction deletes or keeps. Bytes count too: a row may have 1 MiB, and SQLite
 * overwrites what it deletes.
 */
const AT_ONCE = { rows: 200, bytes: 1_048_576 };
/**
 * How long to remember a destination without messages after its last failure, and a topic after
 * it was last logged. In seconds.
 */
const FORGET_AFTER_S = { destination: 86_400, topic: 7 * 86_400 };

/** Dead letters go first, so that the first batch shows whether a sweep needs its own audit row. */
const KEPT: readonly (readonly [ending: Status | Reason, window: keyof RetentionOptions])[] = [
  ["dead_letter", "deadLetterS"],
  ["delivered", "deliveredS"],
  ["acked", "deliveredS"],
  ["dispatch.expired.deadline", "deadLetterS"],
  ["dispatch.expired.cancelled", "deadLetterS"],
  ["dispatch.expired.replaced", "deliveredS"],
];

interface Removed {
  readonly seq: number;
  readonly id: string;
  readonly status: Status;
  readonly bytes: number;
}

/** A message whose retention period is over. */
interface Old extends Removed {
  /** 1 if its dedup window has not ended. */
  readonly is_in_window: number;
}

/**
 * Deletes one batch, in the caller's transaction. That transaction also raises the counts in the
 * audit log, so they are right after a crash too.
 */
export function sweep(
  db: Handle,
  options: SweepOptions,
): Swept & { readonly progress: SweepProgress } {
  const removed: Removed[] = [];
  const written = { rows: 0, bytes: 0 };
  const isFull = (): boolean =>
    written.rows >= AT_ONCE.rows ||
    written.bytes >= AT_ONCE.bytes ||
    (written.rows > 0 && options.isLate());

  const { only } = options;
  for (const row of only === undefined ? oldMessages(db, options) : named(db, only, options)) {
    if (isFull()) break;
    if (row.is_in_window === 1) keepForWindow(db, row.seq);
    else {
      removeDispatch(db, row);
      removed.push(row);
    }
    written.rows += 1;
    written.bytes += row.bytes;
  }

  const before = options.progress ?? { auditId: null, kept: 0 };
  const entries = isFull() ? null : removeEntries(db, before.kept, options);
  const inbox = entries?.removed ?? 0;

  // Only deleted messages leave unused destinations. An idle outbox must not write at each tick.
  if (removed.length > 0) forget(db, options.now);

  const countOf = (status: Status): number => removed.filter((row) => row.status === status).length;
  const statuses = ["delivered", "acked", "dead_letter", "expired"] as const;
  const counts = Object.fromEntries(statuses.map((status) => [status, countOf(status)]));
  const auditId =
    removed.length + inbox === 0
      ? before.auditId
      : accountSweep(db, before.auditId, { ...counts, inbox }, options.now);

  return {
    removed: removed.length + inbox,
    deadLetters: countOf("dead_letter"),
    more: entries?.more ?? true,
    progress: { auditId, kept: before.kept + (entries?.kept ?? 0) },
  };
}

/** Selects the inbox entries for the next batch. */
export function oldEntries({ inboxS }: RetentionOptions, now: number, skip: number): OldEntries {
  return { before: now - inboxS, skip, limit: AT_ONCE.rows };
}

function removeEntries(
  db: Handle,
  skip: number,
  { windows, only = [], ...options }: SweepOptions,
): { readonly kept: number; readonly removed: number; readonly more: boolean } {
  if (windows.inboxS === 0 || only.length > 0) return { kept: 0, removed: 0, more: false };
  const old = oldEntries(windows, options.now, skip);
  const { kept, removed } = forgetEntries(db, { ...options, ...old });
  return { kept, removed, more: kept + removed === AT_ONCE.rows };
}

export function pastRetention(db: Handle, kept: RetentionOptions, now: number): number[] {
  const sql = `SELECT seq FROM main.dispatch_outbox INDEXED BY dispatch_finished WHERE ${PAST_RETENTION}`;
  return column(db, sql, pastParams(kept, now));
}

/** Returns those of these messages that are still past their retention. */
function named(db: Handle, seqs: readonly number[], { windows, now }: SweepOptions): Old[] {
  return statement<Old>(
    db,
    `SELECT seq, id, status, ${payloadBytes(db)} AS bytes, 0 AS is_in_window
     FROM main.dispatch_outbox NOT INDEXED
     WHERE seq IN (SELECT value FROM json_each($seqs)) AND ${PAST_RETENTION}`,
  ).all({ ...pastParams(windows, now), seqs: JSON.stringify(seqs) });
}

/**
 * Yields the messages whose retention period is over. The caller must delete or keep each one
 * before it takes the next. For each ending, those that were kept for a dedup window come first,
 * and then the oldest. A SELECT looks for them, because a DELETE that finds nothing costs as much
 * as one that deletes.
 */
function* oldMessages(db: Handle, { windows, now }: SweepOptions): Generator<Old> {
  const bytes = payloadBytes(db);
  // Without the `+`, SQLite would compile the query again on every call.
  const searches = ["kept_until <= $now", "kept_until IS NULL"].map(
    (condition) =>
      `SELECT seq, id, status, ${bytes} AS bytes, ${IS_IN_WINDOW} AS is_in_window
       FROM main.dispatch_outbox INDEXED BY dispatch_retention
       WHERE status <> 'pending' AND status <> 'delivering'
         AND CASE status WHEN 'expired' THEN reason_code ELSE status END = +$ending
         AND ${condition} AND updated_at <= $before
       ORDER BY kept_until, updated_at
       LIMIT 1`,
  );

  for (const [ending, window] of KEPT) {
    if (windows[window] === 0) continue;
    const params = { ending, now, before: now - windows[window] };
    for (const sql of searches) {
      const next = (): Old | null => statement<Old>(db, sql).get(params);
      for (let row = next(); row !== null; row = next()) yield row;
    }
  }
}

/** Hides a message from sweeps until its dedup window ends. */
function keepForWindow(db: Handle, seq: number): void {
  const sql = `UPDATE main.dispatch_outbox SET kept_until = dedup_until WHERE seq = $seq RETURNING seq`;
  if (statement(db, sql).get({ seq }) === null) throw keptByTrigger(seq);
}

/**
 * Deletes destinations without unfinished messages whose failures, circuit and pace no longer
 * matter, and topics that were not logged for long.
 */
function forget(db: Handle, now: number): void {
  statement(
    db,
    `DELETE FROM main.dispatch_destinations
     WHERE deliver_to IN (
       SELECT d.deliver_to FROM main.dispatch_destinations d INDEXED BY dispatch_wake
       WHERE d.flight = 0
         AND d.next_at IS NULL
         AND (d.failures = 0 OR d.failed_at <= $before)
         AND (d.open_until IS NULL OR d.open_until <= $before)
         AND (d.paced_until IS NULL OR d.paced_until <= $before)
         AND (d.throttled_until IS NULL OR d.throttled_until <= $before)
         AND NOT EXISTS (
           SELECT 1 FROM main.dispatch_outbox o INDEXED BY dispatch_flight
           WHERE o.status = 'delivering' AND o.deliver_to = d.deliver_to)
         AND (d.route IS NULL OR NOT EXISTS (
           SELECT 1 ${READY_BY_KIND} AND o.kind = d.route
             AND o.deliver_to = substr(d.deliver_to, 1, instr(d.deliver_to, '${ROUTE_MARK}') - 1)))
       LIMIT $at_once + 0)`,
  ).run({ before: now - FORGET_AFTER_S.destination, at_once: AT_ONCE.rows });

  statement(db, `DELETE FROM main.dispatch_lanes WHERE paced_until <= $before`).run({
    before: now - FORGET_AFTER_S.destination,
  });

  const unlist = `DELETE FROM main.dispatch_aside_lanes
    WHERE kind NOT IN (SELECT kind FROM main.dispatch_aside_lanes WHERE wakes_at > $now)`;
  statement(db, unlist).run({ now });

  const forget = `DELETE FROM main.dispatch_told WHERE told_at <= $before
    AND topic NOT IN (SELECT ${TOPIC_OF_RUNNER} FROM main.dispatch_runners)`;
  statement(db, forget).run({ before: now - FORGET_AFTER_S.topic });
}
