/**
 * Finds out why messages wait: groups them by reason, and reads the blockers. `causeOf` in
 * diagnostics/waiting_cause.ts has the same order of reasons.
 */
import { type Explainable, PACED_S, type Situation } from "../../diagnostics/waiting_cause.ts";
import { MANY_FAILURES } from "../../diagnostics/problems.ts";
import { type SampleDialect, sampleSql } from "../backlog_sample.ts";
import { EXPLAINABLE } from "../columns.ts";
import { MISSED } from "../search/missed.ts";
import {
  awaitedBy,
  endedSince,
  ERRORS_READ,
  EXACT_BACKLOG,
  type Group,
  LAST_FAILED,
  MOST_GROUPS,
  MOST_NAMES,
  THROTTLED,
  withFirsts,
  withOpenCircuit,
  withRouteIfOwn,
} from "../blockers.ts";
import type { Lane } from "../delivery.ts";
import type { GroupOptions, Blockers, WaitingGroup } from "../view.ts";
import type { Queries } from "./queries.ts";
import { holds, situated } from "./read.ts";
import { circuitKeyOf } from "./circuits.ts";
import { countPending } from "./stats.ts";
import { hasRevision } from "./version.ts";

const DIALECT: SampleDialect = {
  schema: "outbox",
  now: "$now::float8",
  to: "to_key",
  heldTo: "outbox.short_key(deliver_to)",
  circuitTo: "outbox.short_key(deliver_to)",
  faultyTo: `SELECT outbox.short_key(name) FROM unnest($faultyDestinations::text[]) name`,
  lanes: [
    {
      index: "dispatch_lane_by_kind",
      kind: "(kind || '')",
      where: `status IN ('pending', 'delivering') AND ready AND NOT is_later AND moving_hold IS NULL`,
    },
    {
      index: "dispatch_parked",
      kind: "kind",
      where: `status = 'pending' AND (is_later OR NOT ready)`,
    },
  ],
  moving: `SELECT seq FROM outbox.dispatch_outbox WHERE moving_hold BETWEEN x.id AND x.id
    ORDER BY moving_hold, seq`,
  by: () => "outbox.dispatch_outbox",
  each: (outer, inner) => `SELECT p.seq FROM ${outer}, LATERAL (${inner}) p`,
};

/** Sampling needs the indexes of a migration. */
async function isLarge(db: Queries): Promise<boolean> {
  return (await hasRevision(db, "delivery")) && (await countPending(db)) > EXACT_BACKLOG;
}

/**
 * Adds the blockers to each unfinished row. The subqueries are look-ups whatever the statistics
 * say; a join could compare each row with each destination.
 */
const placed = (circuit: string): string => `SELECT ${circuit} AS circuit,
    seq, status, kind, to_key, ordering_key, holder, attempt, max_attempts,
    next_attempt_at, expires_at, updated_at, reason_code, last_error,
    coalesce(moving_hold, CASE WHEN EXISTS (SELECT FROM standing) THEN (
      SELECT min(h.id) FROM standing h
      WHERE (h.deliver_to IS NULL OR h.deliver_to = o.deliver_to)
        AND (h.kind IS NULL OR h.kind = o.kind)
        AND (h.ordering_key IS NULL OR h.ordering_key = o.ordering_key)) END) AS held_by,
    ((
      SELECT jsonb_object_agg(to_key, open_until) FROM outbox.dispatch_destinations
      WHERE open_until IS NOT NULL) -> ${circuit})::float8 AS open_until,
    (SELECT jsonb_object_agg(name, true) FROM limited) 
      ?| ARRAY[to_key, kind || ' ' || to_key, ' ' || ${circuit}] AS is_paced
  FROM outbox.dispatch_outbox o`;

const OPEN_CIRCUIT = `CASE WHEN open_until IS NOT NULL THEN ' ' || circuit END`;

/**
 * Names the reasons of each row. `strong` counts even behind the first message of its key, `weak`
 * only if nothing else is in the way.
 */
const NAMED = `SELECT seq, ordering_key, next_attempt_at, updated_at, attempt,
    ${THROTTLED} AS refused,
    status = 'pending' AND held_by IS NULL AS may_follow,
    CASE
      WHEN status = 'delivering' THEN concat('running ', next_attempt_at > $now::float8, holder,
        CASE WHEN attempt > ${MANY_FAILURES} THEN ' ' || to_key
          ELSE (attempt > 1 AND last_error IS NOT NULL)::text END, ${OPEN_CIRCUIT})
      WHEN expires_at <= $now::float8
        THEN concat('late ', CASE WHEN ${MISSED} OR expires_at <= open_until THEN to_key END)
      WHEN attempt >= max_attempts
        THEN concat('spent ', next_attempt_at > $now::float8, attempt >= ${MANY_FAILURES}, to_key)
      WHEN kind IN (SELECT unnest($faultyKinds::text[]))
        OR ($isFallbackFaulty::boolean
          AND kind NOT IN (SELECT unnest($soundKinds::text[] || $delegatedKinds::text[])))
        THEN 'command ' || kind
      WHEN held_by IS NOT NULL THEN 'held ' || held_by
      WHEN to_key IN (${DIALECT.faultyTo}) AND next_attempt_at <= $now::float8
        THEN concat('command ', kind, ' ', to_key)
    END AS strong,
    CASE
      WHEN open_until IS NOT NULL AND next_attempt_at <= greatest(open_until, $now::float8)
        THEN 'destination ' || circuit
      WHEN reason_code IN ('dispatch.pending.retry_backoff', 'dispatch.delivered.transport_ok')
        THEN concat('tried ', reason_code, next_attempt_at > $now::float8, CASE
          WHEN attempt >= ${MANY_FAILURES} OR (last_error IS NULL AND next_attempt_at >= expires_at)
            THEN concat(attempt >= ${MANY_FAILURES}, to_key) END, ${OPEN_CIRCUIT})
      WHEN (next_attempt_at <= $now::float8 OR ${THROTTLED}) AND is_paced
        THEN concat('paced ', circuit, CASE WHEN $isRanked::boolean THEN ' ' || kind END)
      WHEN $isRanked::boolean AND next_attempt_at <= $now::float8
        THEN concat('paced  ', kind, CASE WHEN to_key = ANY (ARRAY(
          SELECT to_key FROM outbox.dispatch_outbox WHERE status = 'delivering')) THEN ' ' || to_key END)
      WHEN kind = ANY ($delegatedKinds::text[])
        THEN concat('command ', next_attempt_at > $now::float8, ' ', kind)
      WHEN next_attempt_at <= $now::float8 THEN 'due'
      WHEN reason_code = 'dispatch.pending.config_fault' THEN concat('fault ', last_error)
      ELSE 'later'
    END AS weak
  FROM placed`;

/** Messages behind the first one of their key count with the reason of that one. */
const SHARED = `SELECT seq, refused, next_attempt_at, updated_at, false AS follows, 0 AS first_attempt,
    coalesce(strong, weak) AS name
  FROM named WHERE ordering_key IS NULL
  UNION ALL
  SELECT seq, refused, next_attempt_at, updated_at, may_follow AND seq > first_value(seq) OVER line,
    first_value(attempt) OVER line,
    coalesce(strong, CASE
      WHEN seq = first_value(seq) OVER line THEN weak
      WHEN split_part(first_value(coalesce(strong, weak)) OVER line, ' ', 1)
        IN ('running', 'command', 'held', 'destination', 'paced', 'due')
        THEN first_value(coalesce(strong, weak)) OVER line
      ELSE 'key ' || first_value(seq) OVER line END)
  FROM named WHERE ordering_key IS NOT NULL
  WINDOW line AS (PARTITION BY ordering_key ORDER BY seq ROWS UNBOUNDED PRECEDING)`;

export async function waitingGroups(db: Queries, options: GroupOptions): Promise<WaitingGroup[]> {
  const isSampled = await isLarge(db);
  const rows = isSampled
    ? `seq = ANY (ARRAY(${sampleSql(DIALECT)}))`
    : `status IN ('pending', 'delivering')`;
  const recent = `> $now::float8 - ${PACED_S}`;
  const paced = `SELECT to_key FROM outbox.dispatch_destinations WHERE paced_until ${recent}`;
  const limited = (await hasRevision(db, "delivery"))
    ? `${paced} UNION ALL
       SELECT ' ' || to_key FROM outbox.dispatch_destinations WHERE throttled_until ${recent} UNION ALL
       SELECT kind || ' ' || to_key FROM outbox.dispatch_lanes WHERE paced_until ${recent}`
    : paced;
  const now = await db.now();
  const groups = await db.all<Group>(
    `WITH standing AS MATERIALIZED (
       SELECT * FROM outbox.dispatch_holds WHERE ends_at IS NULL OR ends_at > $now::float8
     ), limited (name) AS (${limited}), placed AS (${placed(await circuitKeyOf(db))} WHERE ${rows} OFFSET 0), named AS (${NAMED}), shared AS (${SHARED})
     SELECT count(*) AS count, count(*) FILTER (WHERE next_attempt_at <= $now::float8) AS due,
       count(*) FILTER (WHERE updated_at > $now::float8) AS ahead,
       (min(ARRAY[follows::integer - (refused AND name LIKE 'paced %')::integer,
         next_attempt_at, seq]))[3] AS seq
     FROM shared GROUP BY name
     ORDER BY name LIKE 'key %' AND max(first_attempt) >= ${MANY_FAILURES} DESC,
       split_part(name, ' ', 1) IN ('key', 'paced'), count DESC, name
     LIMIT ${MOST_GROUPS}`,
    { delegatedKinds: [], faultyDestinations: [], isRanked: false, ...options, now },
  );
  const seqs = groups.map(({ seq }) => seq);
  return withFirsts(groups, await rowsOf(db, seqs), isSampled);
}

export function setBackS(db: Queries): Promise<number> {
  return db.value(
    `SELECT greatest(0, max(updated_at) - outbox.clock())
     FROM outbox.dispatch_outbox WHERE status IN ('pending', 'delivering')`,
  );
}

export async function blockers(db: Queries, rows: readonly Explainable[]): Promise<Blockers> {
  const firsts = await rowsOf(db, awaitedBy(rows));
  const destinations = withOpenCircuit([...rows, ...firsts]);
  return {
    holds: await holds(db),
    firsts,
    destinations: destinations.length === 0 ? [] : await failing(db, destinations),
    isBusy: await db.value(
      `SELECT EXISTS (SELECT FROM outbox.dispatch_outbox WHERE status = 'delivering')`,
    ),
  };
}

async function rowsOf(db: Queries, seqs: readonly number[]): Promise<Explainable[]> {
  if (seqs.length === 0) return [];
  const rows = await db.all<Omit<Explainable, keyof Situation>>(
    `SELECT ${EXPLAINABLE} FROM outbox.dispatch_outbox
     WHERE seq = ANY ($seqs::bigint[]) ORDER BY seq`,
    { seqs },
  );
  return situated(db, rows);
}

/** Reads the circuits of these lanes, each with its last error. */
async function failing(db: Queries, lanes: readonly Lane[]): Promise<Blockers["destinations"]> {
  const rows = (await isLarge(db))
    ? `(SELECT * FROM outbox.dispatch_outbox
        WHERE status = 'pending' AND reason_code = 'dispatch.pending.retry_backoff'
        ORDER BY attempt DESC, to_key DESC LIMIT ${ERRORS_READ})`
    : "outbox.dispatch_outbox";
  const circuit = await circuitKeyOf(db, "o.");
  const columns = "kind, to_key, last_error, updated_at";
  const ended = endedSince("outbox.dispatch_outbox", columns, "d.failed_at", "$most::bigint");
  const found = await db.all<Blockers["destinations"][number]>(
    `WITH asked AS (
       SELECT ${circuit} AS circuit, min(o.to_key) AS key, min(place) AS place
       FROM (
         SELECT outbox.short_key(whole) COLLATE "C" AS to_key, kind COLLATE "C" AS kind, place
         FROM unnest($destinations::text[], $kinds::text[]) WITH ORDINALITY AS given (whole, kind, place)
       ) o GROUP BY 1
     ), circuits AS (
       SELECT d.*, place FROM asked JOIN outbox.dispatch_destinations d ON to_key = circuit
     ), tried AS (
       SELECT ${columns} FROM ${rows} o
       WHERE status IN ('pending', 'delivering') AND to_key = ANY (ARRAY(SELECT key FROM asked))
       UNION ALL SELECT o.* FROM circuits d, LATERAL (${ended}) o
     ), errors AS MATERIALIZED (
       SELECT DISTINCT ON (d.to_key) d.to_key, last_error
       FROM tried o JOIN circuits d ON d.to_key = ${circuit} WHERE last_error IS NOT NULL
       ORDER BY d.to_key, ${LAST_FAILED})
     SELECT deliver_to, to_json(d) ->> 'route' AS route, failing_since, last_error
     FROM circuits d LEFT JOIN errors USING (to_key)
     ORDER BY place`,
    {
      destinations: lanes.map(({ deliverTo }) => deliverTo),
      kinds: lanes.map(({ kind }) => kind),
      most: Math.ceil(ERRORS_READ / lanes.length),
    },
  );
  return found.map(withRouteIfOwn);
}

/** Returns the kinds or destinations of the newest messages. */
export async function names(db: Queries, of: "kind" | "deliver_to"): Promise<string[]> {
  const rows = await db.all<{ name: string }>(
    `SELECT DISTINCT name
     FROM (SELECT ${of} AS name FROM outbox.dispatch_outbox ORDER BY seq DESC LIMIT ${MOST_NAMES}) o
     ORDER BY name`,
  );
  return rows.map(({ name }) => name);
}
