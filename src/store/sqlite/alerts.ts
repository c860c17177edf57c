/**
 * Enqueues alerts, which report dead letters and expiries. They are part of the
 * transaction that records those.
 */
import {
  ALERT_EVENTS,
  alertEventOf,
  alertsOf,
  type AlertOptions,
  type AlertSubject,
  needsAlert,
} from "../../core/alert.ts";
import type { SettledAndClaimed, Settlement } from "../delivery.ts";
import { enqueue } from "./enqueue.ts";
import type { SettleAndClaimDeps } from "./settle_and_claim.ts";
import type { Handle } from "./sqlite.ts";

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
 * Enqueues alerts for the ended messages that need one. An error undoes only the
 * alerts, and the rest of the transaction goes on.
 * @param dueBy when the alert must be due at the latest, so that a run that drains sends it too
 */
export function enqueueAlerts(
  db: Handle,
  dead: readonly AlertSubject[],
  { options, dueBy }: { readonly options: AlertOptions; readonly dueBy: number | null },
  { clock, entropy }: SettleAndClaimDeps,
): void {
  // There are at most two alerts an hour for each event, so two messages are enough.
  const reported = ALERT_EVENTS.flatMap((event) =>
    dead.filter((each) => alertEventOf(each) === event && needsAlert(each, options)).slice(0, 2),
  );
  if (reported.length === 0) return;

  db.run("SAVEPOINT dispatch_alert");
  try {
    for (const each of reported) {
      const now = clock.now();
      const { first, more } = alertsOf(each, now, options);
      const { outcome } = enqueue(db, first, now, entropy, dueBy ?? now);
      if (outcome === "duplicate") enqueue(db, more, now, entropy);
    }
  } catch (error) {
    // After some errors SQLite has rolled back the whole transaction, and the caller must repeat
    // it.
    if (!db.inTransaction) throw error;
    db.run("ROLLBACK TO dispatch_alert");
  }
  db.run("RELEASE dispatch_alert");
}
