/**
 * Catches up after an outage: the messages that failed at a circuit become due when it closes. Each
 * takes its creation time as its due time, so the oldest is sent first. A message whose last
 * attempt was early goes last, or a few that always fail would reopen the circuit every time.
 */
import { RETRY_AFTER } from "../../core/stored_text.ts";
import type { CatchUp, Lane } from "../delivery.ts";
import { hasOwnCircuit, routeOf } from "./circuits.ts";
import { type Handle, statement } from "./sqlite.ts";

/** SQL: the message is waiting after a failure, and not for a time that its receiver asked for. */
export const MAY_CATCH_UP: string = `reason_code = 'dispatch.pending.retry_backoff'
  AND (next_attempt_at <= $now OR (reason_summary NOT LIKE '%${RETRY_AFTER}'
    AND updated_at + coalesce(metadata ->> '$.retry_after_ms', 0) / 1000.0 <= $now))`;

/** @param closed the lane of the success that closed the circuit */
export function catchUp(
  db: Handle,
  closed: Lane,
  options: CatchUp,
  { now, dueBy }: { readonly now: number; readonly dueBy: number | null },
): void {
  statement(
    db,
    `UPDATE main.dispatch_outbox
     SET backoff_until = max(coalesce(backoff_until, 0), next_attempt_at),
       next_attempt_at = iif(backoff_until > updated_at,
         min(next_attempt_at, $due_by), min(created_at, $now))
     WHERE seq IN (
       SELECT seq FROM main.dispatch_outbox o INDEXED BY dispatch_tried
       WHERE status = 'pending' AND reason_code <> 'dispatch.pending.enqueued' AND ${MAY_CATCH_UP}
         AND deliver_to = $to AND next_attempt_at > created_at
         AND iif($route IS NULL, NOT ${hasOwnCircuit("o.kind")}, o.kind = $route)
         AND o.kind NOT IN (SELECT value FROM json_each($except))
         AND iif($only IS NULL, o.kind NOT IN (SELECT kind FROM main.dispatch_handler_kinds),
           o.kind IN (SELECT value FROM json_each($only)))
       ORDER BY seq LIMIT $at_most + 0)`,
  ).run({
    now,
    due_by: Math.min(dueBy ?? now, now),
    to: closed.deliverTo,
    route: routeOf(db, closed.kind),
    except: JSON.stringify(options.exceptKinds),
    only: options.onlyKinds === undefined ? null : JSON.stringify(options.onlyKinds),
    at_most: options.atMost,
  });
}
