/**
 * Selects the messages that represent a large backlog. Each reason for waiting is looked up in an
 * index of its own, so that healthy messages cannot crowd out a problem.
 */
import { faultyTo, NOW } from "./blockers.ts";
import type { Dialect, LaneIndex } from "./dialect.ts";
import { MOST_GROUPS } from "./groups.ts";
import type { Sql, Work } from "./sql.ts";

const MANY = 1_000;
const FEW = 100;

const UNFINISHED = `status IN ('pending', 'delivering')`;

const RETRY_REASONS = [
  "pending.retry_backoff",
  "pending.config_fault",
  "pending.released",
  "delivered.transport_ok",
];

/** Returns a query for the `seq` of the sample. */
export function sampleSql(dialect: Dialect): string {
  const { schema, by, each, keyOf } = dialect;
  const due = `SELECT seq FROM ${by("dispatch_due")} WHERE ${UNFINISHED}`;
  const pending = `${due} AND status = 'pending'`;
  // With `=`, PostgreSQL may walk the primary key past the messages of all other keys.
  const line = (limit: number): string => `SELECT seq FROM ${by("dispatch_line")}
    WHERE ${UNFINISHED} AND ordering_key >= x.ordering_key AND ordering_key <= x.ordering_key
    ORDER BY ordering_key, seq LIMIT ${limit}`;
  const keysOf = (seqs: string): string => `(SELECT DISTINCT (
    SELECT ordering_key FROM ${schema}.dispatch_outbox o WHERE o.seq = s.seq) AS ordering_key
    FROM ${seqs} s) x`;

  const found = union([
    `${due} AND status = 'delivering'`,
    `${pending} ORDER BY status, next_attempt_at LIMIT ${MANY}`,
    `${pending} AND next_attempt_at > ${NOW} ORDER BY status, next_attempt_at LIMIT 1`,
    `SELECT seq FROM ${by("dispatch_expiry")} WHERE ${UNFINISHED} AND expires_at <= ${NOW}
     ORDER BY expires_at LIMIT ${MANY}`,
    `SELECT seq FROM ${by("dispatch_spent")} WHERE ${UNFINISHED} AND attempt >= max_attempts
     ORDER BY next_attempt_at LIMIT ${FEW}`,
    `SELECT seq FROM tried`,
    each(keysOf("tried"), line(10)),
    each(`${schema}.dispatch_holds x`, line(FEW)),
    each(
      `(SELECT id FROM ${schema}.dispatch_holds WHERE moving_to IS NOT NULL) x`,
      `${dialect.movingUnder} LIMIT ${FEW}`,
    ),
    ...dialect.lanes.map((lanes) => ofEachKind(dialect, lanes)),
  ]);

  const stopped = (until: string): string => `SELECT ${keyOf(dialect.destination)} AS name
    FROM ${schema}.dispatch_destinations WHERE ${until} IS NOT NULL
    ORDER BY ${until} DESC LIMIT ${2 * MOST_GROUPS}`;
  const held = `SELECT ${keyOf("deliver_to")} FROM ${schema}.dispatch_holds WHERE deliver_to IS NOT NULL`;
  const obstructed = [stopped("open_until"), stopped("throttled_until"), held, faultyTo(dialect)];

  // The first message of an ordering key explains those behind it.
  return `WITH tried AS MATERIALIZED (${mostTried(dialect)}),
      stopped AS MATERIALIZED (${union(obstructed)}),
      found AS MATERIALIZED (${found})
    SELECT seq FROM found UNION ${each(keysOf("found"), line(1))}`;
}

function union(queries: readonly string[]): string {
  return queries.map((query) => `SELECT * FROM (${query}) part`).join(" UNION ");
}

/**
 * Selects retried messages to several destinations, for each reason and each attempt count. The
 * highest counts come first.
 */
function mostTried({ to, by, each }: Dialect): string {
  const from = `FROM ${by("dispatch_tried")}
    WHERE status = 'pending' AND reason_code <> 'dispatch.pending.enqueued'
      AND reason_code = x.reason`;
  const alike = `${from} AND attempt = x.tries`;
  // SQLite would sort if the order also named the columns that are fixed.
  const order = `ORDER BY ${to}`;

  const reasons = RETRY_REASONS.map((reason) => `('dispatch.${reason}', 2147483647, 0)`);
  return `WITH RECURSIVE levels (reason, tries, step) AS (
      SELECT * FROM (VALUES ${reasons.join(", ")}) reasons
      UNION ALL
      SELECT reason, (SELECT attempt ${from} AND attempt < x.tries
        ORDER BY attempt DESC LIMIT 1), step + 1
      FROM levels x WHERE tries IS NOT NULL AND step < ${FEW}
    ), walk (reason, tries, name) AS (
      SELECT reason, tries, (SELECT ${to} ${alike} ${order} LIMIT 1) FROM levels x
      UNION ALL
      SELECT reason, tries, (SELECT ${to} ${alike} AND ${to} > x.name ${order} LIMIT 1)
      FROM walk x WHERE name IS NOT NULL)
    ${each(
      `(SELECT * FROM walk WHERE name IS NOT NULL LIMIT ${2 * FEW}) x`,
      firstToDestination(alike, to),
    )}`;
}

/**
 * Selects ten messages to destination `x.name`. The condition is a range, because with `=` and no
 * ORDER BY, PostgreSQL may walk another index through the whole backlog.
 */
function firstToDestination(from: string, to: string): string {
  return `SELECT seq ${from} AND ${to} >= x.name AND ${to} <= x.name ORDER BY ${to} LIMIT 10`;
}

/** Jumps through an index from one kind to the next. */
export function withKinds(from: string, kind: string, order: string): string {
  return `WITH RECURSIVE kinds (of_kind) AS (
    SELECT (SELECT kind ${from} ${order} LIMIT 1)
    UNION ALL
    SELECT (SELECT kind ${from} AND ${kind} > x.of_kind ${order} LIMIT 1)
    FROM kinds x WHERE of_kind IS NOT NULL)`;
}

export function waitingKinds(db: Sql): Work<{ kind: string }[]> {
  const parts = db.lanes.map(({ index, where, kind }) => {
    const from = `FROM ${db.by(index)} WHERE ${where} AND (status = 'pending') IS TRUE`;
    return `${withKinds(from, kind, `ORDER BY ${kind}, ${db.to}`)}
      SELECT of_kind AS kind FROM kinds WHERE of_kind IS NOT NULL`;
  });
  return db.all(`${union(parts)} ORDER BY kind`);
}

/** For every kind: messages to its first destinations, and to those that are `stopped`. */
function ofEachKind({ to, by, each }: Dialect, { index, where, kind }: LaneIndex): string {
  const from = `FROM ${by(index)} WHERE ${where}`;
  const alike = `${from} AND ${kind} = x.of_kind`;
  const order = `ORDER BY ${kind}, ${to}`;
  return `${withKinds(from, kind, order)}, walk (of_kind, name, step) AS (
      SELECT of_kind, (SELECT ${to} ${alike} ${order} LIMIT 1), 0 FROM kinds x
      UNION ALL
      SELECT of_kind, (SELECT ${to} ${alike} AND ${to} > x.name ${order} LIMIT 1), step + 1
      FROM walk x WHERE name IS NOT NULL AND step * (SELECT count(*) FROM kinds) < ${FEW})
    ${each(
      `(SELECT of_kind, name FROM walk UNION SELECT of_kind, name FROM kinds, stopped) x`,
      firstToDestination(alike, to),
    )}`;
}
