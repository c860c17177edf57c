/**
 * Finds out what a run that drains would do now. It copies the unfinished messages into a
 * database in memory, and runs the real claim there. The real database is only read, in one short
 * transaction.
 */
import { type DryMove, type DryRun, type DryRunOptions, type Left, OUTCOME } from "../dry_run.ts";
import { settleAndClaim, type SettleAndClaimDeps } from "./settle_and_claim.ts";
import { SHORT_PAUSE_S } from "../../core/transition.ts";
import type { Settlement } from "../delivery.ts";
import { hasOlderAttempt } from "../older_attempts.ts";
import { BESIDE } from "./ordering.ts";
import { waitsAfterCrash } from "../suspects.ts";
import { MAY_CATCH_UP } from "./catch_up.ts";
import { DESTINATION } from "./circuits.ts";
import { DUE, BLOCKER, blockerParams, OURS, WITH_CIRCUIT } from "./claim.ts";
import { SQLITE } from "./dialect.ts";
import { install } from "./migrate.ts";
import { driverOf, type Handle, inWriteTransaction, statement } from "./sqlite.ts";

/** The actor of all transitions in the copy. */
const HOLDER = "dry run";
/**
 * The claims in the copy happen this long after the start of the run. What the run puts back is due
 * later than its start, so no message is claimed twice.
 */
const MOMENT_S = 0.001;

/** @param read runs its body in one transaction that only reads */
export async function dryRun(
  db: Handle,
  options: DryRunOptions,
  { clock, entropy }: SettleAndClaimDeps,
  read: <T>(body: () => T) => Promise<T>,
): Promise<DryRun> {
  const dueBy = clock.now();
  const machine = clock.machine();
  const now = dueBy + MOMENT_S;
  const still = { ...clock, now: () => now, monotonicMs: () => 0, machine: () => machine };

  const kindsDiffer = options.kindsDiffer || (options.routeLimits?.size ?? 0) > 0;
  const bytes = await read(() => whatIsOpen(db, kindsDiffer, dueBy, now));
  if (bytes === null) return { moves: [], left: [] };

  const copy = driverOf(db).deserialize(bytes);
  try {
    return inWriteTransaction(copy, () => {
      fill(copy);
      play(copy, options, dueBy, { clock: still, entropy });
      return { moves: moves(copy), left: left(copy, options, dueBy, now) };
    });
  } finally {
    copy.close();
  }
}

const ROW = `seq, id, kind, deliver_to, ordering_key, status, attempt, max_attempts,
  next_attempt_at, ack_required, ack_token, lock_token, unresolved, created_at, updated_at,
  expires_at, ready, lease_boot, lease_ends_s, lost_attempt, settled_attempt, refunds,
  dedup_key, dedup_released, replaced_by`;
/**
 * The other tables that a claim reads, with their columns. All rows are copied. The columns for the
 * pace are missing: a run that drains waits for the pace, so it stops nothing.
 */
const WHOLE = [
  ["dispatch_holds", `id, deliver_to, kind, ordering_key, created_at, ends_at, actor, moving_to`],
  ["dispatch_moving", `seq, hold, token`],
  ["dispatch_routes", `kind, has_circuit`],
  ["dispatch_handler_kinds", `kind, is_assumed`],
  [
    "dispatch_destinations",
    `deliver_to, route, due_at, flight, failures, failing_since, failed_at, open_until, opened_at, throttled_until,
     owes_catch_up`,
  ],
] as const;

/**
 * Destinations with an open circuit, a pause, a hold, a claim or an assumed handler. Messages for
 * them are alike only if the destination is the same.
 */
const APART = `SELECT ${DESTINATION} FROM main.dispatch_destinations
  WHERE coalesce(open_until, opened_at, throttled_until) IS NOT NULL OR owes_catch_up
  UNION ALL SELECT deliver_to FROM main.dispatch_holds WHERE deliver_to IS NOT NULL
  UNION ALL SELECT kind FROM main.dispatch_handler_kinds WHERE is_assumed
  UNION ALL SELECT deliver_to FROM main.dispatch_outbox WHERE status = 'delivering'`;
/**
 * The values on which a claim of a row depends, except the ordering key. Rows with equal values are
 * alike. A claimed row is like no other.
 */
const ALIKE = `json_array(
  iif(deliver_to IN (${APART}), deliver_to, NULL),
  iif($kinds_differ OR EXISTS (SELECT 1 FROM main.dispatch_holds WHERE kind IS NOT NULL)
    OR kind IN (SELECT kind FROM main.dispatch_routes WHERE has_circuit),
    kind, NULL),
  attempt, max_attempts, unresolved, ack_required, next_attempt_at <= $due_by,
  expires_at <= $now, ${MAY_CATCH_UP}, iif(status = 'pending', NULL, seq),
  ${hasOlderAttempt(SQLITE, "dedup_key", "$now")},
  (SELECT m.hold FROM main.dispatch_moving m WHERE m.seq = dispatch_outbox.seq))`;
const LINE = `PARTITION BY ordering_key, iif(ordering_key IS NULL, alike, NULL) ORDER BY seq`;

/**
 * Returns the unfinished messages as the bytes of a database; null if nothing is due or claimed.
 * They are collected in temporary tables, which even a read-only handle can have.
 *
 * Of rows that are alike, only the first goes through the simulated run, and `played_as` is the
 * `seq` of that stand-in. Rows with an ordering key share a stand-in only if they are consecutive
 * in that key. So 100,000 rows take a second, not ten.
 */
function whatIsOpen(
  db: Handle,
  kindsDiffer: boolean,
  dueBy: number,
  now: number,
): Uint8Array | null {
  const isAny = `SELECT 1 FROM main.dispatch_outbox o INDEXED BY dispatch_due
    WHERE ${OURS} AND (status = 'delivering' OR ${DUE})
    LIMIT 1`;
  if (statement(db, isAny).get({ due_by: dueBy }) === null) return null;

  statement(
    db,
    `CREATE TEMP TABLE found AS
     SELECT ${ROW}, may_catch_up, max(begins) OVER (${LINE}) AS played_as
     FROM (
       SELECT *, iif(lag(alike) OVER (${LINE}) IS alike, NULL, seq) AS begins
       FROM (
         SELECT ${ROW}, ${MAY_CATCH_UP} AS may_catch_up, ${ALIKE} AS alike
         FROM main.dispatch_outbox INDEXED BY dispatch_due
         WHERE ${OURS}))`,
  ).run({ due_by: dueBy, now, kinds_differ: kindsDiffer ? 1 : 0 });
  for (const [table, columns] of WHOLE)
    db.run(`CREATE TEMP TABLE found_${table} AS SELECT ${columns} FROM main.${table}`);

  const bytes = db.serialize("temp");
  db.run(`DROP TABLE temp.found`);
  for (const [table] of WHOLE) db.run(`DROP TABLE temp.found_${table}`);
  return bytes;
}

/**
 * Fills the copy. The rows go in without triggers, so that they stay as they are. Then the triggers
 * of our own schema are created, whatever the real database has. Those for history and counters are
 * left out, because nobody reads these here.
 */
function fill(copy: Handle): void {
  install(copy);
  const triggers = statement<{ name: string; sql: string }>(
    copy,
    `SELECT name, sql FROM main.sqlite_schema WHERE type = 'trigger'`,
  ).all({});
  for (const { name } of triggers) copy.run(`DROP TRIGGER main.${name}`);

  copy.run(
    `INSERT INTO main.dispatch_outbox (payload, reason_code, ${ROW})
     SELECT '{}', 'dispatch.pending.' || iif(may_catch_up, 'retry_backoff', 'enqueued'), ${ROW}
     FROM main.found WHERE seq = played_as ORDER BY seq`,
  );
  for (const [table, columns] of WHOLE)
    copy.run(`INSERT INTO main.${table} (${columns}) SELECT ${columns} FROM main.found_${table}`);

  for (const { name, sql } of triggers)
    if (!/^dispatch_(moves|counts_|fallback_)/.test(name)) copy.run(sql);
}

function play(copy: Handle, options: DryRunOptions, dueBy: number, deps: SettleAndClaimDeps): void {
  const { circuit, catchUp, settlementOf, kinds, defaultLeaseS, perDestination, backoffs } =
    options;

  // A drain waits for paces and short pauses.
  const routeLimits = new Map(
    [...(options.routeLimits ?? [])].map(([kind, limits]) => [kind, { ...limits, paceS: 0 }]),
  );
  statement(
    copy,
    `UPDATE main.dispatch_destinations SET throttled_until = NULL WHERE throttled_until <= $soon`,
  ).run({ soon: dueBy + SHORT_PAUSE_S });

  const claim = {
    routeLimits,
    kinds,
    defaultLeaseS,
    perDestination,
    backoffs,
    skip: options.skip ?? [],
    atMost: 1_000,
    inFlight: [],
  };

  let settle: readonly Settlement[] = [];
  for (;;) {
    const pass = { holder: HOLDER, circuit, catchUp, dueBy, settle, renew: [], claim };
    const { taken } = settleAndClaim(copy, pass, deps);
    if (taken.length === 0) return;
    settle = taken.filter(({ status }) => status === "delivering").map(settlementOf);
  }
}

function moves(copy: Handle): readonly DryMove[] {
  return statement<DryMove>(
    copy,
    `SELECT f.seq, f.id, f.kind, f.deliver_to, f.ordering_key, f.status, f.attempt, f.max_attempts,
       f.next_attempt_at, f.expires_at, ${OUTCOME},
       iif(o.attempt > f.attempt, o.last_error, NULL) AS error
     FROM main.found f
     CROSS JOIN main.dispatch_outbox o ON o.seq = f.played_as
     WHERE o.actor = '${HOLDER}' AND NOT ${waitsAfterCrash("o.")}
       AND (f.ordering_key IS NULL OR f.seq = o.seq OR o.status NOT IN ('pending', 'delivering'))
     ORDER BY f.next_attempt_at, f.seq`,
  ).all({});
}

/** Whether row `f` waits behind its stand-in `o`, which has the same key and stays unfinished. */
const FOLLOWS = `(f.ordering_key IS NOT NULL AND f.seq <> o.seq
  AND o.why IN ('moved', 'circuit open', 'rate limited', 'destination full', 'behind an older attempt'))`;

function left(copy: Handle, options: DryRunOptions, dueBy: number, now: number): readonly Left[] {
  const asked = {
    ...options,
    failures: options.circuit.failures,
    now,
    dueBy,
    paceS: 0,
    holder: HOLDER,
    inFlight: [],
    machine: null,
  };

  return statement<Left>(
    copy,
    `WITH stays AS MATERIALIZED (
       SELECT o.seq, o.kind, o.deliver_to, o.ordering_key,
         CASE WHEN o.actor = '${HOLDER}' THEN 'moved' WHEN ${DUE} THEN ${BLOCKER} END AS why
       FROM main.dispatch_outbox o INDEXED BY dispatch_due
       ${WITH_CIRCUIT}
       WHERE o.${OURS} AND (o.status = 'delivering' OR o.actor = '${HOLDER}' OR ${DUE}))
     SELECT iif(${FOLLOWS}, 'behind its key', o.why) AS why, count(*) AS count,
       iif(o.why = 'no route', o.kind, NULL) AS kind,
       iif(o.why IN ('no route', 'circuit open', 'rate limited', 'destination full') AND NOT ${FOLLOWS},
         o.deliver_to, NULL) AS deliver_to,
       CASE o.why
         WHEN 'held' THEN (SELECT t.held_by FROM main.dispatch_turn t WHERE t.seq = o.seq)
         END AS hold,
       CASE
         WHEN ${FOLLOWS} THEN o.seq
         WHEN o.why = 'behind its key' THEN coalesce(
           (SELECT p.seq ${BESIDE} LIMIT 1),
           (SELECT t.waits_for FROM main.dispatch_turn t WHERE t.seq = o.seq)) END AS first
     FROM main.found f
     CROSS JOIN stays o ON o.seq = f.played_as
     WHERE ${FOLLOWS} OR o.why IS NOT 'moved'
     GROUP BY 1, 3, 4, 5, 6`,
  ).all(blockerParams(asked));
}
