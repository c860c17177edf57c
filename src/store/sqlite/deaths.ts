/** Dead letters that no person has seen yet. `outbox status` asks for attention because of them. */
import { shortReason } from "../../core/lifecycle.ts";
import type { Deaths } from "../view.ts";
import { type Handle, statement } from "./sqlite.ts";

/** Returns the dead letters that died after `since` (epoch seconds) and that no person has seen. */
export function newDeaths(db: Handle, since: number, now: number): Deaths[] {
  return statement<Deaths>(
    db,
    `WITH unseen (since) AS (
       SELECT max($since, coalesce((SELECT seen_until FROM main.dispatch_figures), $since)))
     SELECT reason_code AS reason, deliver_to, count(*) AS count, seq, max(updated_at) AS died_at,
       count(*) FILTER (WHERE expires_at <= $now) AS expired
     FROM main.dispatch_outbox INDEXED BY dispatch_dead_to
     WHERE status = 'dead_letter' AND updated_at > (SELECT since FROM unseen)
       AND reason_code IN (
         SELECT reason FROM main.dispatch_counters
         WHERE kind = '' AND name = 'dead' AND (SELECT since FROM unseen) < (
           SELECT max(updated_at) FROM main.dispatch_outbox INDEXED BY dispatch_dead
           WHERE status = 'dead_letter' AND reason_code = reason))
     GROUP BY reason_code, deliver_to
     ORDER BY count DESC, died_at DESC`,
  )
    .all({ since, now })
    .map((deaths) => ({ ...deaths, reason: shortReason(deaths.reason) }));
}

/** Records that a person has seen all deaths until `now`, epoch seconds. */
export function seeDeaths(db: Handle, now: number): void {
  statement(db, `UPDATE main.dispatch_figures SET seen_until = $now WHERE one = 1`).run({ now });
}

/**
 * Corrects the time until which deaths are seen, if the clock was set back. Otherwise that time
 * would hide new deaths.
 * @param now epoch seconds; deaths from then on count as new
 */
export function forgetAhead(db: Handle, now: number): void {
  statement(
    db,
    `UPDATE main.dispatch_figures SET seen_until = $before WHERE one = 1 AND seen_until > $now`,
  ).run({ now, before: now - 0.001 });
}
