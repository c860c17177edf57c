/** Stores for how long each series has been failing. src/core/series.ts has the rule. */
import type { AlertOptions } from "../core/alert.ts";
import type { Dispatch } from "../core/dispatch.ts";
import type { CheckedRequest } from "../core/request.ts";
import {
  afterFailure,
  continues,
  dayOf,
  type DecidedAttempt,
  type FailingSeries,
  type FailingSeriesList,
  hasFailed,
  isTooLong,
  seriesOf,
  type StoredSeries,
} from "../core/series.ts";
import { seriesAlertOf } from "../core/series_reports.ts";
import { RUNNER_KEY } from "../core/stored_text.ts";
import { beginNotice, notices } from "./notices.ts";
import { type Sql, wait, type Work } from "./sql.ts";

const DAY_S = 86_400;

export interface NotedSeries extends FailingSeries {
  /** Whether this failure is the first of a day on which the series has failed for too long. */
  readonly isNews: boolean;
}

/**
 * Notes an attempt in the series of its message, if it has one. Call it before the outcome is
 * written, so that the next message of the series finds the result. It is safe to call it again for
 * the same attempt.
 * @returns the series if it has failed for too long, and otherwise null
 */
export function* noteInSeries(db: Sql, attempt: DecidedAttempt): Work<NotedSeries | null> {
  const { claim, outcome, move } = attempt;
  const id = seriesOf(claim);
  if (id === null) return null;

  const table = `${db.schema}.dispatch_failing_series`;
  const key = { key: id.dedup_key };
  if (outcome.kind === "ok") yield* db.run(`DELETE FROM ${table} WHERE dedup_key = $key`, key);
  if (!hasFailed(attempt)) return null;

  const stored = yield* db.get<StoredSeries>(
    `SELECT dedup_key, down_since, first_seq, last_seq, failing_s, failed_at, limit_s,
       (SELECT first_due_at FROM ${db.schema}.dispatch_outbox WHERE seq = CAST($seq AS bigint))
         AS first_due_at
     FROM ${table} WHERE dedup_key = $key`,
    { ...key, seq: claim.seq },
  );
  const now = yield* db.now();
  const before = stored !== null && continues(id, stored, now) ? stored : null;
  const series = afterFailure(id, before, attempt, now);

  // An attempt that has lost its claim does not count. Nor does the last attempt of a message that
  // nothing has replaced, because its dead letter ends the series, and is reported itself.
  const changed = yield* db.run(
    `INSERT INTO ${table} (dedup_key, down_since, first_seq, last_seq, failing_s, failed_at, limit_s)
     SELECT $dedup_key, CAST($down_since AS float8), CAST($first_seq AS bigint), seq,
       CAST($failing_s AS float8), CAST($failed_at AS float8), CAST($limit_s AS float8)
     FROM ${db.schema}.dispatch_outbox WHERE seq = CAST($last_seq AS bigint) AND lock_token = $token
       AND ($status <> 'dead_letter' OR replaced_by IS NOT NULL)
     ON CONFLICT (dedup_key) DO UPDATE
     SET (down_since, first_seq, last_seq, failing_s, failed_at, limit_s) = (excluded.down_since,
       excluded.first_seq, excluded.last_seq, excluded.failing_s, excluded.failed_at, excluded.limit_s)`,
    { ...series, token: claim.lock_token, status: move.to },
  );
  if (changed === 0 || !isTooLong(series)) return null;

  const wasReportedToday =
    before !== null && isTooLong(before) && dayOf(before.failed_at) === dayOf(now);
  return {
    message: { ...claim, last_error: move.lastError },
    failing_s: series.failing_s,
    isNews: !wasReportedToday,
  };
}

/**
 * Raises the alert for a series, unless its kind has raised one within a day. A notice has that
 * time, so that it outlasts a purge of the alert.
 */
export function* alertOfSeries(
  db: Sql,
  series: FailingSeries,
  options: AlertOptions,
  enqueue: (alert: CheckedRequest) => unknown,
): Work<void> {
  const { on = ["dead_letter"] } = options;
  if (!on.includes("dead_letter")) return;

  const now = yield* db.now();
  const topic = `series alerted ${series.message.kind}`;
  const alertedAt = Number((yield* notices(db, topic)).get(topic) ?? -Infinity);
  // The time lies in the future if the clock was set back.
  if (Math.abs(now - alertedAt) < DAY_S) return;

  // If the runner dies between these two writes, the alert's dedup key prevents a second one.
  yield* wait(enqueue(seriesAlertOf(series, now, options)));
  yield* beginNotice(db, topic, String(now));
}

const COLUMNS_OF_HEIRS = ["dedup_key", "dedup_released", "replaced_by", "first_due_at"];

/**
 * Returns the series that have failed for too long, and have not ended. A series lasts while the
 * message that failed last is unfinished, or an unfinished message has taken its place.
 * @returns null if the caller's role may not read that
 */
export function* failingSeries(db: Sql, atMost: number): Work<FailingSeriesList | null> {
  const table = `${db.schema}.dispatch_failing_series`;
  const rights = [
    db.mayRead("dispatch_failing_series", "limit_s"),
    ...COLUMNS_OF_HEIRS.map((column) => db.mayRead("dispatch_outbox", column)),
  ];
  if ((yield* db.get(`SELECT 1 WHERE ${rights.join(" AND ")}`)) === null) return null;

  // The heir of a running first attempt inherits no due time, so that attempt speaks for it.
  const followsAttempt = `EXISTS (
    SELECT 1 FROM ${db.by("dispatch_withdrawn", "dispatch_outbox older")}
    WHERE older.status = 'delivering' AND older.replaced_by IS NOT NULL
      AND older.dedup_key = f.dedup_key AND older.first_due_at <= f.failed_at)`;
  const hasHeir = `EXISTS (
    SELECT 1 FROM ${db.by("dispatch_dedup", "dispatch_outbox heir")}
    WHERE heir.dedup_key = f.dedup_key AND heir.dedup_released IN (0, ${RUNNER_KEY})
      AND (heir.status IN ('pending', 'delivering')) IS TRUE
      AND (coalesce(heir.first_due_at, heir.next_attempt_at) <= f.failed_at OR ${followsAttempt}))`;
  const lasts = `(
    SELECT latest.status IN ('pending', 'delivering') OR latest.replaced_by IS NOT NULL AND ${hasHeir}
    FROM ${db.by(null, "dispatch_outbox latest")} WHERE latest.seq = f.last_seq)`;
  const found = yield* db.all<{ seq: number; failing_s: number; count: number }>(
    `SELECT f.last_seq AS seq, f.failing_s, count(*) OVER () AS count
     FROM ${table} f WHERE f.failing_s >= f.limit_s AND ${lasts}
     ORDER BY f.failing_s DESC, f.last_seq LIMIT ${Math.max(1, atMost)}`,
  );

  const longest = [];
  for (const { seq, failing_s } of found.slice(0, atMost)) {
    const sql = `SELECT * FROM ${db.whole} o WHERE seq = CAST($seq AS bigint)`;
    const message = yield* db.get<Dispatch>(sql, { seq });
    if (message !== null) longest.push({ message, failing_s });
  }
  return { count: found[0]?.count ?? 0, longest };
}
