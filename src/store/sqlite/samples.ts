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

/**
 * Runs a body that may raise the totals, in the caller's transaction. If this is the first rise in
 * a minute, it stores the totals from before. Looking for that row takes 2 µs each time.
 * @param now epoch seconds
 */
export function sampled<T>(db: Handle, now: number, body: () => T): T {
  const minute = Math.floor(now / MINUTE_S) * MINUTE_S;
  if (latest(db) === minute) return body();
  const before = totals(db);
  const answer = body();
  if (!hasRisen(before, totals(db))) return answer;
  keep(db, minute, before);
  forgetAhead(db, now);
  return answer;
}

/** @param now epoch seconds */
export function samples(db: Handle, now: number): Samples {
  const rows = statement<Sample>(
    db,
    `SELECT at, delivered, failed, died, expired FROM main.dispatch_samples ORDER BY at`,
  ).all({});
  const ends = [...rows.slice(1), totals(db)];
  const series = rows.map((row, index) => ({ at: row.at, ...rise(row, ends[index] ?? row) }));
  return samplesOf(series, now);
}

function latest(db: Handle): number | null {
  return (
    statement<{ at: number }>(
      db,
      `SELECT at FROM main.dispatch_samples ORDER BY at DESC LIMIT 1`,
    ).get({})?.at ?? null
  );
}

/**
 * The totals now. An attempt that was released, or that a fault of the settings stopped, does not
 * count as failed.
 */
function totals(db: Handle): Happened {
  return (
    statement<Happened>(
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
         (SELECT expired_ever FROM main.dispatch_figures WHERE one = 1) AS expired
       FROM main.dispatch_counters`,
    ).get({}) ?? NOTHING
  );
}

/**
 * Stores the totals from before this minute. Later rows are from before the clock was set back.
 * They are deleted, and what happened since the first of them counts for this minute.
 */
function keep(db: Handle, minute: number, before: Happened): void {
  const ahead = statement<Sample>(
    db,
    `DELETE FROM main.dispatch_samples WHERE at > $minute
     RETURNING at, delivered, failed, died, expired`,
  ).all({ minute });
  const [first = before] = ahead.toSorted((one, other) => one.at - other.at);
  statement(
    db,
    `INSERT INTO main.dispatch_samples (at, delivered, failed, died, expired)
     VALUES ($at, $delivered, $failed, $died, $expired) ON CONFLICT (at) DO NOTHING`,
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
