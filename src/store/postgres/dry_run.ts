/**
 * Finds out what a drain (`run --once`) would do now. It makes the real claims, and rolls them
 * back. The runners of all hosts wait meanwhile, so it stops after a thousand messages.
 */
import type { Entropy } from "../../core/clock.ts";
import type { Settlement } from "../delivery.ts";
import { type DryMove, type DryRun, type DryRunOptions, type Left, OUTCOME } from "../dry_run.ts";
import { claimOptions } from "./claim.ts";
import type { Client } from "./connection/client.ts";
import { jsonOf, type Queries } from "./queries.ts";
import { Claimant } from "./settle_and_claim.ts";

const HOLDER = "dry run";
const AT_MOST = 1_000;

type Result = Pick<DryMove, "seq" | "attempt" | "action" | "reason_code" | "error">;

export function dryRun(client: Client, options: DryRunOptions, entropy: Entropy): Promise<DryRun> {
  return client.write(async (db) => {
    const dueBy = await db.now();
    // `is_dry` stops claims from setting blocked lanes aside, which the rollback would undo.
    await db.run(`SAVEPOINT dry_run; SET LOCAL outbox_claim.is_dry = on`);
    const moved = await simulateDrain(db, options, dueBy, entropy);
    const isCut = moved.length > AT_MOST;
    const results = await resultsOf(db, moved.slice(0, AT_MOST));
    const stays = isCut ? [] : await left(db, options, dueBy);
    await db.run(`ROLLBACK TO dry_run`);
    return { moves: await moves(db, results), left: stays, rolledBack: { atMost: AT_MOST, isCut } };
  });
}

/**
 * Claims and settles until no message is left, or more than `AT_MOST` have been taken. Returns the
 * `seq` of each message that was claimed or ended.
 */
async function simulateDrain(
  db: Queries,
  options: DryRunOptions,
  dueBy: number,
  entropy: Entropy,
): Promise<readonly number[]> {
  const claimant = new Claimant(db, entropy);
  const pass = {
    holder: HOLDER,
    circuit: options.circuit,
    catchUp: options.catchUp,
    dueBy,
    renew: [],
  };

  const moved: number[] = [];
  let settle: readonly Settlement[] = [];
  for (;;) {
    // One message beyond the limit tells the caller that the result is incomplete.
    const atMost = AT_MOST + 1 - moved.length;
    const claim = atMost > 0 ? { ...withoutPaces(options), atMost, inFlight: moved } : null;
    const { taken } = await claimant.settleAndClaim({ ...pass, settle, claim });
    if (claim === null || (taken.length === 0 && !claimant.hasMore)) return moved;
    moved.push(...taken.map(({ seq }) => seq));
    settle = taken.filter(({ status }) => status === "delivering").map(options.settlementOf);
  }
}

/** A drain waits out rate limits (`pace`), so they change when it sends, but not what. */
function withoutPaces(options: DryRunOptions): DryRunOptions & { readonly paceS: 0 } {
  const routes = [...(options.routeLimits ?? [])];
  const routeLimits = new Map(
    routes.map(([kind, { perDestination }]) => [kind, { perDestination }]),
  );
  return { ...options, paceS: 0, routeLimits };
}

function resultsOf(db: Queries, seqs: readonly number[]): Promise<Result[]> {
  return db.all(
    `SELECT seq, attempt, last_error AS error, ${OUTCOME}
     FROM outbox.dispatch_outbox o WHERE seq = ANY ($seqs::bigint[])`,
    { seqs },
  );
}

/** Adds to each result its message as it is after the rollback. */
function moves(db: Queries, results: readonly Result[]): Promise<DryMove[]> {
  return db.all(
    `SELECT o.seq, o.id, o.kind, o.deliver_to, o.ordering_key, o.status, o.attempt, o.max_attempts,
       o.next_attempt_at, o.expires_at, r.action, r.reason_code,
       CASE WHEN r.attempt > o.attempt THEN r.error END AS error
     FROM jsonb_to_recordset($results::jsonb)
       AS r (seq bigint, attempt integer, action text, reason_code text, error text)
     JOIN outbox.dispatch_outbox o USING (seq)
     ORDER BY o.next_attempt_at, o.seq`,
    { results: jsonOf(results) },
  );
}

/**
 * Counts the messages that would stay, by cause. Messages that must have the same cause are grouped
 * first, so that `outbox.obstacle` runs once for each group.
 * - `open`: the unfinished messages. `first` is the lowest `seq` among those of an ordering key.
 * - `alike`: the groups of due or claimed messages that the dry run has not changed.
 * - `stays`: one message of each group, with its blocker as `why`.
 */
async function left(db: Queries, options: DryRunOptions, dueBy: number): Promise<readonly Left[]> {
  const claim = { ...withoutPaces(options), atMost: 1, inFlight: [] };
  const asked = claimOptions({ holder: HOLDER, circuit: options.circuit, dueBy, claim }, "");
  return db.all(
    `WITH open AS (
       SELECT seq, to_key, kind, ordering_key, moving_hold, status, actor,
         next_attempt_at <= $dueBy::float8 AS is_due,
         dedup_key = ANY ((SELECT outbox.withdrawn_keys(outbox.clock()))::text[]) AS is_behind,
         CASE WHEN ordering_key IS NOT NULL
           THEN min(seq) OVER (PARTITION BY ordering_key) END AS first
       FROM outbox.dispatch_outbox WHERE status IN ('pending', 'delivering')
     ), alike AS (
       SELECT min(seq) AS seq, count(*) AS count, first FROM open
       WHERE actor <> '${HOLDER}' AND (is_due OR status = 'delivering')
       GROUP BY to_key, kind, first, seq = first, moving_hold, is_due, is_behind IS TRUE
     ), stays AS MATERIALIZED (
       SELECT a.count, a.first, o.kind, o.deliver_to, o.ordering_key, o.moving_hold, t.now,
         CASE WHEN o.next_attempt_at <= t.due_by
           THEN nullif(outbox.obstacle(t, o), 'expired') END AS why
       FROM alike a
       JOIN outbox.dispatch_outbox o USING (seq)
       CROSS JOIN jsonb_populate_record(NULL::outbox.claim_terms, $options::jsonb) t
     )
     SELECT why, sum(count)::bigint AS count,
       CASE WHEN why = 'no route' THEN kind END AS kind,
       CASE WHEN why IN ('no route', 'circuit open', 'rate limited', 'destination full')
         THEN deliver_to END AS deliver_to,
       CASE WHEN why = 'held' THEN
         coalesce(moving_hold, outbox.hold_on(deliver_to, kind, ordering_key, now)) END AS hold,
       CASE WHEN why = 'behind its key' THEN coalesce(
         (SELECT min(p.seq) FROM outbox.dispatch_outbox p
          WHERE p.status = 'delivering' AND p.next_attempt_at > s.now
            AND p.ordering_key = s.ordering_key),
         first) END AS first
     FROM stays s
     GROUP BY 1, 3, 4, 5, 6
     ORDER BY 1 NULLS FIRST, 3, 4, 5, 6`,
    { dueBy, options: jsonOf({ ...asked, now: await db.now() }) },
  );
}
