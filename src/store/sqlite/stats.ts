/**
 * Reads the figures for `stats`: what waits and for how long, how attempts ended, what is stopped.
 * They come from counters that triggers keep, and from the ends of indexes. So reading takes the
 * same time however many dispatches there are.
 */
import type { Figures } from "../view.ts";
import { shortReason, STATUSES, type Status } from "../../core/lifecycle.ts";
import { notWhole } from "./ownership.ts";
import { type Handle, statement } from "./sqlite.ts";

/**
 * The columns of `dispatch_figures` that count claims by lateness. Each counts the claims that were
 * at most this many seconds late.
 */
const LAG_COLUMNS = {
  lag_100ms: 0.1,
  lag_500ms: 0.5,
  lag_1s: 1,
  lag_5s: 5,
  lag_15s: 15,
  lag_1m: 60,
  lag_5m: 300,
  lag_15m: 900,
  lag_1h: 3_600,
  lag_6h: 21_600,
  lag_1d: 86_400,
} as const;
type LagColumn = keyof typeof LAG_COLUMNS;

type Counts = Readonly<
  Record<Status | LagColumn | "open_circuits" | "claims" | "lag_sum_s", number>
>;

/** @param now epoch seconds */
export function figures(db: Handle, now: number): Figures {
  const all = counts(db);
  const counters = statement<{
    name: "attempts" | "dead_letters" | "dead";
    kind: string;
    reason: string;
    n: number;
  }>(
    db,
    `SELECT name, kind, reason, n
     FROM main.dispatch_counters
     WHERE n <> 0
     ORDER BY kind, name, reason`,
  )
    .all({})
    .map(({ reason, n, ...counter }) => ({ ...counter, reason: shortReason(reason), count: n }));
  const of = (name: (typeof counters)[number]["name"]): typeof counters =>
    counters.filter((counter) => counter.name === name);
  return {
    depth: all.pending + all.delivering,
    oldest_due_age: oldestDueAge(db, now),
    status: Object.fromEntries(STATUSES.map((status) => [status, all[status]])) as Record<
      Status,
      number
    >,
    open_circuits: all.open_circuits,
    holds: standingHolds(db, now),
    dead_letters: Object.fromEntries(of("dead").map(({ reason, count }) => [reason, count])),
    lag: {
      count: all.claims,
      sum: all.lag_sum_s,
      buckets: (Object.entries(LAG_COLUMNS) as [LagColumn, number][]).map(([column, le]) => ({
        le,
        count: all[column],
      })),
    },
    attempts: of("attempts").map(({ kind, reason, count }) => ({ kind, result: reason, count })),
    dead_letters_total: of("dead_letters").map(({ kind, reason, count }) => ({
      kind,
      reason,
      count,
    })),
  };
}

/** How many dispatches are unfinished, including claimed ones. */
export function countPending(db: Handle): number {
  const { pending, delivering } = counts(db);
  return pending + delivering;
}

/** How many dispatches are claimed. */
export function countClaimed(db: Handle): number {
  return counts(db).delivering;
}

function counts(db: Handle): Counts {
  const row = statement<Counts>(
    db,
    `SELECT pending, delivering, delivered, acked, dead_letter, expired, open_circuits, claims,
       lag_sum_s, lag_100ms, lag_500ms, lag_1s, lag_5s, lag_15s, lag_1m, lag_5m, lag_15m, lag_1h,
       lag_6h, lag_1d
     FROM main.dispatch_figures
     WHERE one = 1`,
  ).get({});
  if (row !== null) return row;
  throw notWhole(db.filename, "dispatch_figures holds no row");
}

/**
 * For how long the oldest due dispatch has been due, in seconds. A claimed dispatch is due again
 * when its lease ends.
 */
function oldestDueAge(db: Handle, now: number): number {
  // One query for each status reads only the first entry of the index. A single query for both
  // would read every due row.
  const first = (of: "pending" | "delivering"): string =>
    `SELECT min(next_attempt_at) AS at FROM main.dispatch_outbox INDEXED BY dispatch_due
     WHERE status IN ('pending', 'delivering') AND status = '${of}' AND next_attempt_at <= $now`;
  const oldest = statement<{ at: number | null }>(
    db,
    `SELECT min(at) AS at FROM (${first("pending")} UNION ALL ${first("delivering")})`,
  ).get({ now });
  return oldest?.at == null ? 0 : now - oldest.at;
}

function standingHolds(db: Handle, now: number): number {
  return (
    statement<{ n: number }>(
      db,
      `SELECT count(*) AS n FROM main.dispatch_holds WHERE ends_at IS NULL OR ends_at > $now`,
    ).get({ now })?.n ?? 0
  );
}
