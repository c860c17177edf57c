/**
 * Postpones the overdue alerts of jobs after a gap, which is a time without any runner. The machine
 * was then probably asleep or off, so its jobs could not run either, and need time to catch up.
 *
 * A postponement is a retry for a later time, which every release understands. It happens only once
 * after the time for which the job has armed the alert, so a missed job is still reported. One
 * before that time does not count, or a short nap in the evening would leave none for the night.
 */
import { rawBody } from "../core/envelope.ts";
import { parseOrText } from "../core/json.ts";
import { FALLBACK_OF, JOB_KEY, POSTPONED } from "../core/stored_text.ts";
import { followsGap } from "../diagnostics/gaps.ts";
import { isForHandlerSql } from "./handler_kinds.ts";
import { isOverdueAlertSql } from "./is_overdue_alert.ts";
import { runners, runnersFor } from "./runners.ts";
import type { Sql, Work } from "./sql.ts";

/** An hourly job has had its next run within this time, and ten minutes to finish it. */
const CATCH_UP_S = 70 * 60;

const IS_UNTRIED = `status = 'pending'
  AND (reason_code = 'dispatch.pending.enqueued' OR reason_summary = '${POSTPONED}')`;

export interface PostponeOptions {
  /** The kinds of a library worker. Null means the messages of `outbox run`. */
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
  /** When it was postponed; null if it has not been. */
  readonly postponed_at: number | null;
}

/** From the body of an alert: the time for which it was armed, and its `--overdue` in seconds. */
type AlertTimes = Partial<Record<"at" | "overdue_s", unknown>>;

/** Returns none unless there has been a gap. */
export function* alertsToPostpone(
  db: Sql,
  handlerKinds: PostponeOptions["handlerKinds"],
): Work<readonly Postponement[]> {
  const known = yield* runners(db);
  const now = yield* db.now();
  const hadGap = (kind: string | null): boolean => followsGap(runnersFor(kind, known), now);
  const kinds = handlerKinds?.filter(hadGap) ?? [];
  if (handlerKinds === null ? !hadGap(null) : kinds.length === 0) return [];

  const alerts = yield* untriedAlerts(db, handlerKinds && kinds, now + CATCH_UP_S);
  return alerts.flatMap(({ seq, payload, next_attempt_at, expires_at, postponed_at }) => {
    const body: AlertTimes = Object(parseOrText(rawBody(payload) ?? ""));
    const hasHadItsChance = postponed_at !== null && postponed_at >= (Number(body.at) || 0);
    const dueAt = now + Math.min(CATCH_UP_S, Number(body.overdue_s) || Infinity);
    const wouldExpire = expires_at !== null && expires_at <= dueAt;
    return dueAt > next_attempt_at && !hasHadItsChance && !wouldExpire ? { seq, dueAt } : [];
  });
}

/** Returns the alerts that are due before `latest`, unless something else depends on their time. */
function untriedAlerts(
  db: Sql,
  handlerKinds: PostponeOptions["handlerKinds"],
  latest: number,
): Work<Alert[]> {
  const isForHandler = isForHandlerSql(db.schema, "o");
  const isOwn =
    handlerKinds === null
      ? `NOT ${isForHandler}`
      : `${isForHandler} AND kind IN (${db.textsIn("kinds")})`;
  // Postponing such an alert would also delay the report of a failure.
  const blocksReport = `EXISTS (SELECT 1 FROM ${db.by("dispatch_line", "dispatch_outbox later")}
    WHERE later.ordering_key = o.ordering_key AND later.seq > o.seq
      AND later.status IN ('pending', 'delivering'))`;
  // Somebody has been told of such an alert, so the job's next success must report a recovery.
  const hasCopy = `EXISTS (SELECT 1 FROM ${db.schema}.dispatch_outbox copy
    WHERE copy.dedup_key = '${FALLBACK_OF}' || o.id)`;

  // IS TRUE keeps the planner on the index of dedup keys, and so away from a large backlog.
  return db.all<Alert>(
    `SELECT seq, payload, next_attempt_at, expires_at,
       CASE reason_summary WHEN '${POSTPONED}' THEN updated_at END AS postponed_at
     FROM ${db.by("dispatch_dedup", "dispatch_outbox o")}
     WHERE dedup_key BETWEEN '${JOB_KEY}0' AND '${JOB_KEY}g' AND dedup_released = 0
       AND ${isOverdueAlertSql("dedup_key")}
       AND (${IS_UNTRIED} AND next_attempt_at < CAST($latest AS float8)) IS TRUE
       AND ${isOwn} AND NOT ${blocksReport} AND NOT ${hasCopy}`,
    { latest, kinds: handlerKinds ?? [] },
  );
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
         WHERE seq = CAST($seq AS bigint)
           AND (${IS_UNTRIED} AND next_attempt_at < CAST($due AS float8)) IS TRUE
         ${db.skipLocked})`,
      { seq, due: dueAt, actor },
    );
}
