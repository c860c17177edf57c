/**
 * Postpones the overdue alerts of jobs after a gap, which is a time without any runner. The machine
 * was then probably asleep or off, so its jobs could not run either, and need time to catch up.
 *
 * A postponement is a retry for a later time, which every release understands. Only an alert that
 * is still as its job enqueued it is postponed. That happens once, so a missed job is reported.
 */
import { rawBody } from "../core/envelope.ts";
import { parseOrText } from "../core/json.ts";
import { FALLBACK_OF, JOB_KEY, POSTPONED } from "../core/stored_text.ts";
import { isForHandlerSql } from "./handler_kinds.ts";
import { isOverdueAlertSql } from "./is_overdue_alert.ts";
import type { Sql, Work } from "./sql.ts";

/** An hourly job has had its next run within this time, and ten minutes to finish it. */
const CATCH_UP_S = 70 * 60;

const AS_ENQUEUED = `status = 'pending' AND reason_code = 'dispatch.pending.enqueued'`;

export interface PostponeOptions {
  /** The kinds of a library worker that have had a gap. Null means the messages of `outbox run`. */
  readonly handlerKinds: readonly string[] | null;
  readonly actor: string;
}

export interface Postponement {
  readonly seq: number;
  /** The new due time, epoch seconds. */
  readonly dueAt: number;
}

interface Alert {
  readonly seq: number;
  readonly payload: string;
  readonly next_attempt_at: number;
  readonly expires_at: number | null;
}

export function* alertsToPostpone(
  db: Sql,
  handlerKinds: PostponeOptions["handlerKinds"],
): Work<readonly Postponement[]> {
  const now = yield* db.now();
  const isForHandler = isForHandlerSql(db.schema, "o");
  const isOwn =
    handlerKinds === null
      ? `NOT ${isForHandler}`
      : `${isForHandler} AND kind IN (${db.textsIn("kinds")})`;
  // Postponing such an alert would also delay the report of a failure.
  const blocksReport = `EXISTS (SELECT 1 FROM ${db.by("dispatch_line", "dispatch_outbox later")}
    WHERE later.ordering_key = o.ordering_key AND later.seq > o.seq
      AND later.status IN ('pending', 'delivering'))`;
  const hasCopy = `EXISTS (SELECT 1 FROM ${db.schema}.dispatch_outbox copy
    WHERE copy.dedup_key = '${FALLBACK_OF}' || o.id)`;

  // IS TRUE keeps the planner on the index of dedup keys, and so away from a large backlog.
  const alerts = yield* db.all<Alert>(
    `SELECT seq, payload, next_attempt_at, expires_at
     FROM ${db.by("dispatch_dedup", "dispatch_outbox o")}
     WHERE dedup_key BETWEEN '${JOB_KEY}0' AND '${JOB_KEY}g' AND dedup_released = 0
       AND ${isOverdueAlertSql("dedup_key")}
       AND (${AS_ENQUEUED} AND next_attempt_at < CAST($latest AS float8)) IS TRUE
       AND ${isOwn} AND NOT ${blocksReport} AND NOT ${hasCopy}`,
    { latest: now + CATCH_UP_S, kinds: handlerKinds ?? [] },
  );

  return alerts.flatMap(({ seq, payload, next_attempt_at, expires_at }) => {
    const dueAt = now + Math.min(CATCH_UP_S, periodOf(payload));
    const wouldExpire = expires_at !== null && expires_at <= dueAt;
    return dueAt > next_attempt_at && !wouldExpire ? { seq, dueAt } : [];
  });
}

/** Returns the `--overdue` of an alert, in seconds. */
function periodOf(payload: string): number {
  const { overdue_s }: { overdue_s?: unknown } = Object(parseOrText(rawBody(payload) ?? ""));
  return Number(overdue_s) || Infinity;
}

/** Leaves out an alert that is locked, because its job is replacing it or a runner has it. */
export function* postponeAlerts(db: Sql, all: readonly Postponement[], actor: string): Work<void> {
  for (const { seq, dueAt } of all)
    yield* db.run(
      `UPDATE ${db.schema}.dispatch_outbox
       SET status = 'pending', reason_code = 'dispatch.pending.operator_retry',
         reason_summary = '${POSTPONED}', next_attempt_at = CAST($due AS float8), first_due_at = NULL,
         updated_at = ${db.clock}, source = 'operator', actor = $actor, metadata = '{}'
       WHERE seq IN (SELECT seq FROM ${db.schema}.dispatch_outbox
         WHERE seq = CAST($seq AS bigint) AND (${AS_ENQUEUED}) IS TRUE ${db.skipLocked})`,
      { seq, due: dueAt, actor },
    );
}
