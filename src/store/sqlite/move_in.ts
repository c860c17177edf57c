/** `outbox move` in the database where dispatches arrive. The caller opens the transactions. */
import type { Dispatch } from "../../core/dispatch.ts";
import type { Decided, MoveTerms, Moving, Route } from "../move.ts";
import {
  arrivalEntry,
  decideInTurn,
  dueOnArrival,
  type Twin,
  type Verdict,
  verdictOn,
} from "../move_rules.ts";
import type { Operation } from "../objections.ts";
import { record } from "./audit.ts";
import { putBack } from "./change.ts";
import { release } from "./move_out.ts";
import { ack } from "./acknowledge.ts";
import { COLUMNS, type Handle, sqliteCode, statement } from "./sqlite.ts";

/**
 * Enters dispatches of another database, in their order. The verdict for a token is recorded and
 * never changes. A second call with that token returns it, even if the dispatch was delivered and
 * deleted since.
 */
export function takeIn(
  db: Handle,
  moving: readonly Moving[],
  { route, actor }: Pick<MoveTerms, "route" | "actor">,
  now: number,
): Decided[] {
  const earlier = earlierVerdicts(db, moving);
  const decided = decideInTurn(moving, earlier, (each) => enter(db, each, route, { now, actor }));
  for (const each of decided) {
    const { row, token, verdict, isAcked } = each;
    if (!earlier.has(token)) record(db, arrivalEntry(each, route), { now, actor });
    if (isAcked && verdict === "entered") ack(db, { id: row.id }, row.ack_token ?? "", now);
  }
  return decided;
}

/** Returns the verdicts that `takeIn` would give, for a dry run. It writes nothing. */
export function foresee(db: Handle, moving: readonly Moving[], route: Route): Decided[] {
  return decideInTurn(moving, earlierVerdicts(db, moving), ({ row }) =>
    verdictOn(row, twinOf(db, row), route),
  );
}

function earlierVerdicts(db: Handle, moving: readonly Moving[]): Map<string, Verdict> {
  const recorded = statement<{ token: string; verdict: Verdict }>(
    db,
    `SELECT $token AS token, details ->> '$.verdict' AS verdict
     FROM main.admin_events
     WHERE target_id = $id
       AND target_id IS NOT NULL
       AND action = 'dispatch.move'
       AND details ->> '$.token' = $token`,
  );
  const found = moving.flatMap(({ row, token }) => recorded.get({ id: row.id, token }) ?? []);
  return new Map(found.map(({ token, verdict }) => [token, verdict]));
}

function twinOf(db: Handle, row: Dispatch): Twin | null {
  return statement<Twin>(
    db,
    `SELECT ${COLUMNS}, (
       SELECT h.moving_to FROM main.dispatch_moving m JOIN main.dispatch_holds h ON h.id = m.hold
       WHERE m.seq = dispatch_outbox.seq) AS moving_to
     FROM main.dispatch_outbox
     WHERE id = $id OR (dedup_key = $dedup AND dedup_key IS NOT NULL AND dedup_released = 0)`,
  ).get({ id: row.id, dedup: row.dedup_key });
}

function enter(db: Handle, moving: Moving, route: Route, { now, actor }: Operation): Verdict {
  const { row } = moving;
  if (row.status !== "pending") return "ended";
  const twin = twinOf(db, row);
  if (verdictOn(row, twin, route) === "taken") return "taken";
  if (twin !== null) {
    release(db, twin.seq);
    putBack(db, twin, { now, actor }, "keep the error");
    return "entered";
  }
  const insert = statement<{ seq: number }>(
    db,
    `INSERT INTO main.dispatch_outbox (
       id, kind, deliver_to, payload, dedup_key, ordering_key, max_attempts, next_attempt_at,
       ack_required, ack_token, session_id, schedule_run_id, tenant_id, user_id, user_roles,
       correlation_id, created_at, expires_at, updated_at, reason_code, reason_summary, source,
       actor)
     VALUES (
       $id, $kind, $deliver_to, $payload, $dedup_key, $ordering_key, $max_attempts, $due_at,
       $ack_required, $ack_token, $session_id, $schedule_run_id, $tenant_id, $user_id, $user_roles,
       $correlation_id, $created_at, $expires_at, $now, 'dispatch.pending.enqueued',
       'moved from ' || $from, 'system', $actor)
     RETURNING seq`,
  );
  const params = {
    id: row.id,
    kind: row.kind,
    deliver_to: row.deliver_to,
    payload: row.payload,
    dedup_key: row.dedup_key,
    ordering_key: row.ordering_key,
    max_attempts: row.max_attempts,
    due_at: dueOnArrival(moving, now),
    ack_required: row.ack_required,
    ack_token: row.ack_token,
    session_id: row.session_id,
    schedule_run_id: row.schedule_run_id,
    tenant_id: row.tenant_id,
    user_id: row.user_id,
    user_roles: row.user_roles,
    correlation_id: row.correlation_id,
    created_at: row.created_at,
    expires_at: row.expires_at,
    now,
    from: route.from,
    actor,
  };
  try {
    // A trigger of the program that owns the database may also ignore the row without an error.
    return insert.get(params) === null ? "refused" : "entered";
  } catch (error) {
    // The statement is undone, and the transaction goes on.
    if (sqliteCode(error) === CONSTRAINT && db.inTransaction) return "refused";
    throw error;
  }
}
const CONSTRAINT = 19;
