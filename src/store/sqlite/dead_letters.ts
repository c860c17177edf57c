/** Counts dead letters by reason. Reads counters, so that many dead letters cost no more. */
import { shortReason } from "../../core/lifecycle.ts";
import type { DeadLetters } from "../view.ts";
import { type Handle, statement } from "./sqlite.ts";

export function deadLetters(db: Handle): DeadLetters[] {
  return statement<DeadLetters>(
    db,
    `SELECT c.reason, c.n AS count, (
       SELECT o.updated_at FROM main.dispatch_outbox o INDEXED BY dispatch_dead
       WHERE o.status = 'dead_letter' AND o.reason_code = c.reason
       ORDER BY o.updated_at DESC LIMIT 1) AS newest
     FROM main.dispatch_counters c WHERE c.kind = '' AND c.name = 'dead' AND c.n > 0
     ORDER BY c.n DESC, c.reason`,
  )
    .all({})
    .map((each) => ({ ...each, reason: shortReason(each.reason), newest: each.newest ?? 0 }));
}

/** Returns when a person last ran `status --seen`, epoch seconds; null if never. */
export function deathsSeenAt(db: Handle): number | null {
  const sql = `SELECT seen_until FROM main.dispatch_figures WHERE one = 1`;
  return statement<{ seen_until: number | null }>(db, sql).get({})?.seen_until ?? null;
}
