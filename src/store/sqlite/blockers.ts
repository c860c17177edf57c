/**
 * Finds out why messages wait: groups them by reason, and reads the blockers. `causeOf` in
 * diagnostics/waiting_cause.ts has the same order of reasons, and a test compares the two.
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
import { DESTINATION, joinCircuit, keyOf } from "./circuits.ts";
import { OURS } from "./claim.ts";
import { holds } from "./holds.ts";
import { LIMITED_UNTIL, situated } from "./read.ts";
import { type Handle, statement } from "./sqlite.ts";
import { countClaimed, countPending } from "./stats.ts";

const DIALECT: SampleDialect = {
  schema: "main",
  now: "$now",
  to: "deliver_to",
  heldTo: "deliver_to",
  circuitTo: DESTINATION,
  faultyTo: `SELECT value FROM json_each($faulty_to)`,
  lanes: [
    { index: "dispatch_ready_kind", kind: "kind", where: `${OURS} AND ready = 1` },
    { index: "dispatch_parked", kind: "kind", where: `status = 'pending' AND ready = 0` },
  ],
  moving: `SELECT seq FROM main.dispatch_moving WHERE hold = x.id`,
  by: (index) => `main.dispatch_outbox INDEXED BY ${index}`,
  each: (outer, inner) =>
    `SELECT p.seq FROM ${outer} CROSS JOIN main.dispatch_outbox p WHERE p.seq IN (${inner})`,
};

/**
 * Adds the blockers to each row. A row that is `ready` has no hold and no earlier message, so it
 * needs no look-up.
 */
const placed = (rows: string): string => `SELECT o.*,
    CASE WHEN o.ready = 0
      THEN (SELECT t.held_by FROM main.dispatch_turn t WHERE t.seq = o.seq) END AS held_by,
    CASE WHEN o.ready = 0 AND o.ordering_key IS NOT NULL
      THEN (SELECT t.waits_for FROM main.dispatch_turn t WHERE t.seq = o.seq) END AS waits_for,
    c.deliver_to AS circuit, iif(c.open_until IS NULL, NULL, c.deliver_to) AS open_circuit,
    c.open_until, ${LIMITED_UNTIL} AS paced_until
  FROM ${rows}
    LEFT JOIN main.dispatch_destinations d ON d.deliver_to = o.deliver_to
    ${joinCircuit("o.kind", "o.deliver_to")}
  WHERE o.${OURS}`;

/**
 * `name` is the same for all messages with the same reason. `first` is the first message of the
 * ordering key.
 */
const SORTED = `SELECT seq, next_attempt_at, updated_at, attempt, ${THROTTLED} AS refused,
    CASE WHEN status = 'pending' AND held_by IS NULL THEN waits_for END AS first,
    CASE
      WHEN status = 'delivering' THEN json_array('running', holder, next_attempt_at > $now,
        open_circuit,
        iif(attempt > ${MANY_FAILURES}, deliver_to, attempt > 1 AND last_error IS NOT NULL))
      WHEN expires_at <= $now
        THEN json_array('late', iif(${MISSED} OR expires_at <= open_until, deliver_to, NULL))
      WHEN attempt >= max_attempts
        THEN json_array('spent', next_attempt_at > $now, attempt >= ${MANY_FAILURES}, deliver_to)
      WHEN kind IN faulty OR ($is_fallback_faulty AND kind NOT IN routed)
        THEN json_array('command', kind)
      WHEN held_by IS NOT NULL THEN json_array('held', held_by)
      WHEN deliver_to IN (${DIALECT.faultyTo}) AND next_attempt_at <= $now
        THEN json_array('command', kind, deliver_to)
      WHEN waits_for IS NOT NULL THEN json_array('key', waits_for)
      WHEN next_attempt_at <= max(open_until, $now) THEN json_array('destination', circuit)
      WHEN reason_code IN ('dispatch.pending.retry_backoff', 'dispatch.delivered.transport_ok')
        THEN json_array('tried', reason_code, next_attempt_at > $now, open_circuit,
          iif(attempt >= ${MANY_FAILURES} OR (last_error IS NULL AND next_attempt_at >= expires_at),
            json_array(attempt >= ${MANY_FAILURES}, deliver_to), NULL))
      WHEN (next_attempt_at <= $now OR ${THROTTLED}) AND paced_until > $now - ${PACED_S}
        THEN json_array('paced', coalesce(circuit, deliver_to), iif($is_ranked, kind, NULL))
      WHEN $is_ranked AND next_attempt_at <= $now THEN json_array('paced', kind,
        iif(deliver_to IN (SELECT deliver_to FROM ${DIALECT.by("dispatch_flight")}
          WHERE status = 'delivering'), deliver_to, NULL))
      WHEN kind IN delegated THEN json_array('command', kind, next_attempt_at > $now)
      WHEN next_attempt_at <= $now THEN '["due"]'
      WHEN reason_code = 'dispatch.pending.config_fault' THEN json_array('fault', last_error)
      ELSE '["later"]'
    END AS name
  FROM placed`;

/** Messages behind the first one of their key count with the reason of that one. */
const SHARED = `SELECT s.seq, s.next_attempt_at, s.updated_at, s.first IS NOT NULL AS follows,
    h.attempt AS first_attempt, s.refused,
    CASE WHEN s.name LIKE '["key"%'
      AND h.name ->> 0 IN ('running', 'command', 'held', 'destination', 'paced', 'due')
      THEN h.name ELSE s.name END AS name
  FROM sorted s LEFT JOIN sorted h ON h.seq = s.first`;

/** @param now epoch seconds */
export function waitingGroups(
  db: Handle,
  {
    faultyKinds,
    faultyDestinations = [],
    soundKinds,
    delegatedKinds = [],
    isFallbackFaulty,
    isRanked = false,
  }: GroupOptions,
  now: number,
): WaitingGroup[] {
  const isSampled = countPending(db) > EXACT_BACKLOG;
  const source = isSampled
    ? `(${sampleSql(DIALECT)}) s CROSS JOIN main.dispatch_outbox o NOT INDEXED ON o.seq = s.seq`
    : `main.dispatch_outbox o INDEXED BY dispatch_due`;
  const groups = statement<Group>(
    db,
    `WITH faulty AS MATERIALIZED (SELECT value FROM json_each($faulty)),
       routed AS MATERIALIZED (SELECT value FROM json_each($routed)),
       delegated AS MATERIALIZED (SELECT value FROM json_each($delegated)),
       placed AS (${placed(source)}), sorted AS MATERIALIZED (${SORTED}), shared AS (${SHARED})
     SELECT count(*) AS count, sum(next_attempt_at <= $now) AS due, sum(updated_at > $now) AS ahead,
       seq, min(next_attempt_at + 1e12 * (follows - (refused AND name ->> 0 = 'paced')))
     FROM shared GROUP BY name
     ORDER BY name LIKE '["key"%' AND first_attempt >= ${MANY_FAILURES} DESC,
       name ->> 0 IN ('key', 'paced'), count(*) DESC
     LIMIT ${MOST_GROUPS}`,
  ).all({
    now,
    faulty: JSON.stringify(faultyKinds),
    faulty_to: JSON.stringify(faultyDestinations),
    routed: JSON.stringify([...faultyKinds, ...soundKinds, ...delegatedKinds]),
    delegated: JSON.stringify(delegatedKinds),
    is_fallback_faulty: isFallbackFaulty ? 1 : 0,
    is_ranked: isRanked ? 1 : 0,
  });
  const rows = rowsOf(
    db,
    groups.map(({ seq }) => seq),
    now,
  );
  return withFirsts(groups, rows, isSampled);
}

/** @param now epoch seconds */
export function setBackS(db: Handle, now: number): number {
  const latest = statement<{ at: number | null }>(
    db,
    `SELECT max(updated_at) AS at FROM main.dispatch_outbox INDEXED BY dispatch_due WHERE ${OURS}`,
  ).get({});
  return latest?.at == null ? 0 : Math.max(0, latest.at - now);
}

/**
 * Reads the blockers of these rows.
 * @param now epoch seconds
 */
export function blockers(db: Handle, rows: readonly Explainable[], now: number): Blockers {
  const firsts = rowsOf(db, awaitedBy(rows), now);
  const destinations = withOpenCircuit([...rows, ...firsts]);
  return {
    holds: holds(db),
    firsts,
    destinations: destinations.length === 0 ? [] : failing(db, destinations),
    isBusy: countClaimed(db) > 0,
  };
}

function rowsOf(db: Handle, seqs: readonly number[], now: number): Explainable[] {
  if (seqs.length === 0) return [];
  const rows = statement<Omit<Explainable, keyof Situation>>(
    db,
    `SELECT ${EXPLAINABLE} FROM main.dispatch_outbox
     WHERE seq IN (SELECT value FROM json_each($seqs))`,
  ).all({ seqs: JSON.stringify(seqs) });
  return situated(db, rows, now);
}

/** Reads the circuits of these lanes, each with its last error. */
function failing(db: Handle, lanes: readonly Lane[]): Blockers["destinations"] {
  // In a long queue, a failed message is at either end: it is backing off, or next in line.
  const most = Math.ceil(ERRORS_READ / lanes.length);
  const limit = countPending(db) > EXACT_BACKLOG ? most : -1;
  const columns = "kind, deliver_to, last_error, updated_at";
  const finished = DIALECT.by("dispatch_finished");
  const errors = (order: string): string => `SELECT ${columns}
    FROM main.dispatch_outbox o INDEXED BY dispatch_ready
    WHERE o.deliver_to = j.name AND o.${OURS} AND o.ready = 1
    ORDER BY o.next_attempt_at ${order} LIMIT $limit + 0`;
  // No index finds the held messages of a destination, so they are read only in a short queue.
  const [kind, to] = ["(value ->> 'kind')", "(value ->> 'deliverTo')"];
  return statement<Required<Blockers["destinations"][number]>>(
    db,
    `WITH held AS MATERIALIZED (
       SELECT ${columns} FROM main.dispatch_outbox INDEXED BY dispatch_due
       WHERE $limit < 0 AND ${OURS} AND ready <> 1 AND last_error IS NOT NULL LIMIT ${ERRORS_READ})
     SELECT j.name AS deliver_to, c.route, c.failing_since, (
       SELECT last_error FROM (
         SELECT *, c.failed_at FROM (
           SELECT * FROM (${errors("ASC")}) UNION ALL SELECT * FROM (${errors("DESC")})
           UNION ALL SELECT * FROM held WHERE deliver_to = j.name
           UNION ALL ${endedSince(finished, columns, "c.failed_at", "$most + 0")})) e
       WHERE last_error IS NOT NULL AND ${keyOf("e.kind", "e.deliver_to")} = j.circuit
       ORDER BY ${LAST_FAILED} LIMIT 1) AS last_error
     FROM (SELECT DISTINCT ${to} AS name, ${keyOf(kind, to)} AS circuit FROM json_each($lanes)) j
       CROSS JOIN main.dispatch_destinations c ON c.deliver_to = j.circuit`,
  )
    .all({ lanes: JSON.stringify(lanes), limit, most })
    .map(withRouteIfOwn);
}

/** Returns the kinds or destinations of messages. Of many kinds, those of the newest messages. */
export function names(db: Handle, of: "kind" | "deliver_to"): string[] {
  const from =
    of === "kind"
      ? `SELECT kind AS name FROM (
           SELECT kind FROM main.dispatch_outbox ORDER BY seq DESC LIMIT ${MOST_NAMES}) GROUP BY 1`
      : // A destination without unfinished messages may have lost its row in the first table.
        `SELECT name FROM (
           SELECT deliver_to AS name FROM main.dispatch_destinations WHERE route IS NULL
           LIMIT ${MOST_NAMES})
         UNION SELECT deliver_to FROM (
           SELECT deliver_to FROM main.dispatch_outbox ORDER BY seq DESC LIMIT ${MOST_NAMES})`;
  return statement<{ name: string }>(db, from)
    .all({})
    .map(({ name }) => name);
}
