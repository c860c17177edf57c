/** Reads which destinations fail. schema/destinations.sql opens and closes their circuits. */
import type { Circuit, Failing } from "../view.ts";
import type { Queries } from "./queries.ts";

export function openCircuits(db: Queries, atMost: number | null = null): Promise<Circuit[]> {
  return db.all(
    `SELECT deliver_to, failures, coalesce(failing_since, opened_at) AS failing_since, failed_at,
       opened_at, open_until
     FROM outbox.dispatch_destinations WHERE open_until IS NOT NULL
     ORDER BY opened_at, deliver_to LIMIT $atMost::bigint`,
    { atMost },
  );
}

export function failing(db: Queries): Promise<Failing[]> {
  return db.all(
    `SELECT deliver_to, failing_since FROM outbox.dispatch_destinations
     WHERE failing_since IS NOT NULL ORDER BY failing_since, deliver_to`,
  );
}
