/**
 * Enqueues alerts, which report dead letters, expiries and failing series. They are part of the
 * transaction that records those.
 */
import {
  ALERT_EVENTS,
  alertEventOf,
  alertsOf,
  type AlertOptions,
  type AlertSubject,
  isAlerted,
  isMissed,
} from "../../core/alert.ts";
import type { CheckedRequest } from "../../core/request.ts";
import type { FailingSeries } from "../../core/series.ts";
import { FALLBACK_OF } from "../../core/stored_text.ts";
import { isForHandlerSql } from "../handler_kinds.ts";
import { MISSED } from "../blockers.ts";
import type { SettleAndClaimOptions, SettledAndClaimed, Settlement } from "../delivery.ts";
import { isCopySql } from "../is_copy.ts";
import { alertOfSeries } from "../series.ts";
import { runSync } from "../sql.ts";
import { supersededSql } from "../superseded.ts";
import { keyOf } from "./circuits.ts";
import { SQLITE } from "./dialect.ts";
import { enqueue } from "./enqueue.ts";
import type { SettleAndClaimDeps } from "./settle_and_claim.ts";
import { sqlOf } from "./sql.ts";
import { findsAny, type Handle } from "./sqlite.ts";

/**
 * Message `o` was on hold at its expiry. A move counts, because the other database takes over. The
 * current holds are found by index: those of its destination, and those without one.
 */
const WAS_HELD = `EXISTS (SELECT 1 FROM main.dispatch_moving m WHERE m.seq = o.seq) OR EXISTS (
  SELECT 1 FROM (
    SELECT deliver_to, kind, ordering_key, created_at AS began_at, ends_at AS ended_at
    FROM main.dispatch_holds
    WHERE deliver_to = o.deliver_to
      OR (deliver_to IS NULL AND ordering_key IS NULL)
      OR (deliver_to IS NULL AND ordering_key = o.ordering_key)
    UNION ALL
    SELECT deliver_to, kind, ordering_key, began_at, ended_at FROM main.dispatch_past_holds) h
  WHERE o.expires_at BETWEEN h.began_at AND coalesce(h.ended_at, o.expires_at)
    AND coalesce(h.deliver_to = o.deliver_to, TRUE) AND coalesce(h.kind = o.kind, TRUE)
    AND (h.ordering_key IS NULL OR h.ordering_key = o.ordering_key))`;

const IS_COPY = `${isCopySql("o.dedup_key")} IS TRUE`;

/** The breaker was open while message `o` waited. A reset keeps `opened_at`, and a success clears it. */
const MET_BREAKER = `EXISTS (SELECT 1 FROM main.dispatch_destinations c
  WHERE c.deliver_to = ${keyOf("o.kind", "o.deliver_to")}
    AND (c.opened_at <= o.expires_at OR c.closed_at > o.created_at))`;

/** Retention may have deleted the copy, and a move keeps the copy but not the link to it. */
const HAS_COPY = `EXISTS (
    SELECT 1 FROM main.dispatch_fallbacks f WHERE f.seq = o.seq AND f.copy_id IS NOT NULL)
  OR EXISTS (SELECT 1 FROM main.dispatch_outbox c WHERE c.dedup_key = '${FALLBACK_OF}' || o.id)`;

/**
 * Message `o` comes from a schedule, and met no open breaker. A copy does not count, because it
 * stands for an original that was blocked while a runner was active.
 */
const IS_SKIPPED_OCCURRENCE = `o.schedule_run_id LIKE '_%@____-__-__T__:__:__.___Z'
  AND NOT ${MET_BREAKER} AND NOT (${IS_COPY})`;

/**
 * Message `o` is a fallback copy whose original is no loss, or raises the alert itself. Within the
 * subquery, `o` is that original.
 */
const ORIGINAL_SUFFICES = `${IS_COPY} AND EXISTS (
  SELECT 1 FROM (SELECT substr(o.dedup_key, ${FALLBACK_OF.length + 1}) AS original_id)
  CROSS JOIN main.dispatch_outbox o ON o.id = original_id
  WHERE CASE WHEN status = 'dead_letter' THEN $alerts_dead_letters
    ELSE ${MISSED} OR status = 'acked' OR reason_code = 'dispatch.expired.cancelled'
      OR replaced_by IS NOT NULL OR ${supersededSql(SQLITE)} END)`;

/**
 * Finds message `$seq` if its expiry without an attempt needs no alert. `outbox.is_quiet_expiry`
 * has the same rule for PostgreSQL, and docs/reference/monitoring.md#alerts gives the reasons.
 */
const QUIET_EXPIRY = `SELECT 1 FROM main.dispatch_outbox o WHERE o.seq = +$seq AND (
  ${isForHandlerSql("main", "o")}
  OR (${IS_SKIPPED_OCCURRENCE})
  OR ${supersededSql(SQLITE)}
  OR ${HAS_COPY}
  OR (${ORIGINAL_SUFFICES})
  OR ${WAS_HELD})`;

function isQuiet(db: Handle, ended: AlertSubject, { on }: AlertOptions): boolean {
  if (alertEventOf(ended) !== "expired" || isMissed(ended)) return false;
  const alerts_dead_letters = Number(on?.includes("dead_letter"));
  return findsAny(db, QUIET_EXPIRY, { seq: ended.seq, alerts_dead_letters });
}

/** Returns the messages that became dead letters with these settlements. */
export function deadLettersOf(
  settlements: readonly Settlement[],
  settled: SettledAndClaimed["settled"],
): readonly AlertSubject[] {
  return settlements.flatMap(({ claim }, at) => {
    const { move, result } = settled[at] ?? {};
    if (result !== "applied" || move?.to !== "dead_letter") return [];
    return { ...claim, reason_code: move.reason, last_error: move.lastError };
  });
}

/**
 * Enqueues alerts for the ended messages that need one.
 * @param dueBy when the alert must be due at the latest, so that a run that drains sends it too
 */
export function enqueueAlerts(
  db: Handle,
  dead: readonly AlertSubject[],
  { options, dueBy }: { readonly options: AlertOptions; readonly dueBy: number | null },
  { clock, entropy }: SettleAndClaimDeps,
): void {
  // There are at most two alerts an hour for each event, so two messages are enough.
  const losses = dead.filter((each) => isAlerted(each, options) && !isQuiet(db, each, options));
  const reported = ALERT_EVENTS.flatMap((event) =>
    losses.filter((each) => alertEventOf(each) === event).slice(0, 2),
  );
  if (reported.length === 0) return;

  inSavepoint(db, () => {
    for (const each of reported) {
      const now = clock.now();
      const { first, more } = alertsOf(each, now, options);
      const { outcome } = enqueue(db, first, now, entropy, dueBy ?? now);
      if (outcome === "duplicate") enqueue(db, more, now, entropy);
    }
  });
}

export function enqueueSeriesAlerts(
  db: Handle,
  failing: readonly FailingSeries[],
  { alerts, dueBy }: SettleAndClaimOptions,
  { clock, entropy }: SettleAndClaimDeps,
): void {
  if (alerts == null || failing.length === 0) return;

  const now = clock.now();
  const enqueueAlert = (alert: CheckedRequest): unknown =>
    enqueue(db, alert, now, entropy, dueBy ?? now);
  inSavepoint(db, () => {
    for (const each of failing) runSync(alertOfSeries(sqlOf(db, now), each, alerts, enqueueAlert));
  });
}

/** An error undoes only the alerts, and the rest of the transaction goes on. */
function inSavepoint(db: Handle, enqueueAll: () => void): void {
  db.run("SAVEPOINT dispatch_alert");
  try {
    enqueueAll();
  } catch (error) {
    // After some errors SQLite has rolled back the whole transaction, and the caller must repeat
    // it.
    if (!db.inTransaction) throw error;
    db.run("ROLLBACK TO dispatch_alert");
  }
  db.run("RELEASE dispatch_alert");
}
