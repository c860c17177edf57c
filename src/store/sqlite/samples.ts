/**
 * Tells how much happened in the last hour, day and week.
 *
 * Triggers keep running totals, which never fall. For each minute in which a total rises, one row
 * stores the totals from before that minute. The difference between two rows is what happened in
 * the minute of the first one, even if no runner was there for long afterwards.
 */
import { COARSE_S, DAY_S, MINUTE_S, NOTHING, type Sample, samplesOf, WEEK_S } from "../samples.ts";
import type { Happened, Samples } from "../view.ts";
import { forgetAhead } from "./deaths.ts";
import { type Handle, statement } from "./sqlite.ts";

type Totals = Omit<Sample, "at">;

/**
 * Runs a body that may raise the totals, in the caller's transaction. If this is the first rise in
 * a minute, it stores the totals from before. Looking for that row takes 2 µs each time.
 * @param now epoch seconds
 */
export function sampled<T>(db: Handle, now: number, body: () => T): T {
  const minute = Math.floor(now / MINUTE_S) * MINUTE_S;
  const { at, changes } = latest(db);
  const before = at === minute ? null : totals(db);
  const answer = body();
  if (before !== null) {
    if (!hasRisen(before, totals(db))) return answer;
    keep(db, minute, before);
    forgetAhead(db, now);
  }
  // Each move writes the page of the figures anyway. A body that changed nothing writes nothing.
  statement(
    db,
    `UPDATE main.dispatch_figures SET pending_sampled = pending
     WHERE one = 1 AND pending_sampled <> pending AND total_changes() > $changes`,
  ).run({ changes });
  return answer;
}

/** @param now epoch seconds */
export function samples(db: Handle, now: number): Samples {
  const rows = statement<Sample>(
    db,
    `SELECT at, delivered, failed, died, expired, waiting FROM main.dispatch_samples ORDER BY at`,
  ).all({});
  const ends = [...rows.slice(1), totals(db)];
  const series = rows.map((row, index) => {
    const end = ends[index] ?? row;
    return { at: row.at, ...rise(row, end), waiting: end.waiting };
  });
  return samplesOf(series, now);
}

/** The latest minute that has a row, and how many rows this connection has changed so far. */
function latest(db: Handle): { readonly at: number | null; readonly changes: number } {
  return (
    statement<{ at: number; changes: number }>(
      db,
      `SELECT at, total_changes() AS changes FROM main.dispatch_samples ORDER BY at DESC LIMIT 1`,
    ).get({}) ?? { at: null, changes: 0 }
  );
}

/**
 * The totals now. An attempt that was released, or that a fault of the settings stopped, does not
 * count as failed.
 */
function totals(db: Handle): Totals {
  return (
    statement<Totals>(
      db,
      `SELECT
         coalesce(sum(n) FILTER (
           WHERE name = 'attempts'
             AND reason IN ('dispatch.delivered.transport_ok', 'dispatch.acked.consumer')
         ), 0) AS delivered,
         coalesce(sum(n) FILTER (
           WHERE name = 'attempts'
             AND reason NOT IN (
               'dispatch.delivered.transport_ok', 'dispatch.acked.consumer',
               'dispatch.pending.released', 'dispatch.pending.config_fault')
         ), 0) AS failed,
         coalesce(sum(n) FILTER (WHERE name = 'dead_letters'), 0) AS died,
         (SELECT expired_ever FROM main.dispatch_figures WHERE one = 1) AS expired,
         (SELECT pending_sampled FROM main.dispatch_figures WHERE one = 1) AS waiting
       FROM main.dispatch_counters`,
    ).get({}) ?? { ...NOTHING, waiting: 0 }
  );
}

/**
 * Stores the totals from before this minute. Later rows are from before the clock was set back.
 * They are deleted, and what happened since the first of them counts for this minute.
 */
function keep(db: Handle, minute: number, before: Totals): void {
  const ahead = statement<Sample>(
    db,
    `DELETE FROM main.dispatch_samples WHERE at > $minute
     RETURNING at, delivered, failed, died, expired, waiting`,
  ).all({ minute });
  const [first = before] = ahead.toSorted((one, other) => one.at - other.at);
  statement(
    db,
    `INSERT INTO main.dispatch_samples (at, delivered, failed, died, expired, waiting)
     VALUES ($at, $delivered, $failed, $died, $expired, $waiting) ON CONFLICT (at) DO NOTHING`,
  ).run({ ...first, at: minute });
  statement(
    db,
    `DELETE FROM main.dispatch_samples AS s
     WHERE at <= $day
       AND (at <= $week OR EXISTS (
         SELECT 1 FROM main.dispatch_samples e
         WHERE e.at >= s.at - s.at % ${COARSE_S} AND e.at < s.at))`,
  ).run({ day: minute - DAY_S - MINUTE_S, week: minute - WEEK_S - COARSE_S });
}

function hasRisen(before: Happened, after: Happened): boolean {
  return Object.values(rise(before, after)).some((by) => by !== 0);
}

function rise(before: Happened, after: Happened): Happened {
  return {
    delivered: after.delivered - before.delivered,
    failed: after.failed - before.failed,
    died: after.died - before.died,
    expired: after.expired - before.expired,
  };
}
