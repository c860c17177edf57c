/** Reads how much waits and what has happened. schema/figures.sql keeps the counters. */
import { STATUSES } from "../../core/lifecycle.ts";
import { byReason, type Counter } from "../counters.ts";
import { type Sample, samplesOf } from "../samples.ts";
import type { Claimed, Figures, Samples, Waiting } from "../view.ts";
import type { Queries } from "./queries.ts";

export async function figures(db: Queries): Promise<Figures> {
  const counters = await db.all<Counter>(
    `SELECT * FROM outbox.dispatch_totals WHERE n <> 0 ORDER BY kind, name, reason`,
  );
  const total = (of: string, counts = (_reason: string): boolean => true): number =>
    counters.reduce(
      (sum, { name, reason, n }) => (name === of && counts(reason) ? sum + n : sum),
      0,
    );
  const status = Object.fromEntries(
    STATUSES.map((each) => [each, total("status", (reason) => reason === each)]),
  ) as Figures["status"];
  const bounds = await db.value<number[]>(`SELECT to_json(outbox.lag_bounds())`);
  const { dead_letters, ...totals } = byReason(counters);
  const now = await db.now();
  return {
    depth: status.pending + status.delivering,
    oldest_due_age: await oldestDueAge(db, now),
    status,
    open_circuits: await db.value(
      `SELECT count(*) FROM outbox.dispatch_destinations WHERE open_until IS NOT NULL`,
    ),
    holds: await db.value(
      `SELECT count(*) FROM outbox.dispatch_holds WHERE ends_at IS NULL OR ends_at > $now::float8`,
      { now },
    ),
    dead_letters,
    lag: {
      count: total("claims"),
      sum: total("lag_s"),
      buckets: bounds.map((le) => ({ le, count: total("claims", (kept) => Number(kept) <= le) })),
    },
    ...totals,
  };
}

/** A claimed dispatch is due again when its lease ends. */
function oldestDueAge(db: Queries, now: number): Promise<number> {
  return db.value(
    `SELECT greatest(0, $now::float8 - least(
       (SELECT min(next_attempt_at) FROM outbox.dispatch_outbox WHERE status = 'pending'),
       (SELECT min(next_attempt_at) FROM outbox.dispatch_outbox WHERE status = 'delivering')))`,
    { now },
  );
}

export async function waiting(db: Queries): Promise<Waiting> {
  const pending = await db.value<Omit<Waiting, "claimed">>(
    `SELECT json_build_object(
       'count', count(*),
       'due', count(*) FILTER (WHERE next_attempt_at <= $now::float8),
       'nextDueAt', min(next_attempt_at) FILTER (WHERE next_attempt_at > $now::float8))
     FROM outbox.dispatch_outbox WHERE status = 'pending'`,
    { now: await db.now() },
  );
  const claimed = await db.all<Claimed>(
    `SELECT holder, next_attempt_at AS lease_ends_at
     FROM outbox.dispatch_outbox WHERE status = 'delivering' ORDER BY next_attempt_at, seq`,
  );
  return { ...pending, claimed };
}

export async function samples(db: Queries): Promise<Samples> {
  const series = await db.all<Sample>(
    `SELECT at, delivered, failed, died, expired, coalesce(waiting, 0) AS waiting
     FROM outbox.dispatch_series
     WHERE delivered + failed + died + expired > 0 ORDER BY at`,
  );
  return samplesOf(series, await db.now());
}
