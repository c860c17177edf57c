/**
 * Catches up after an outage: the messages that failed at a circuit become due when it closes. Each
 * takes its creation time as its due time, so the oldest is sent first.
 *
 * A message may be bad itself if its early attempt has failed, or if it is an old one at a doubted
 * circuit. Unless a retry has closed the circuit, only the newest of those is tried, and the others
 * follow if an early attempt succeeds. Those that have failed early then go last.
 */
import { circuitKey } from "../../core/circuit_key.ts";
import { earlyMsOf } from "../../core/counted_attempts.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import { RETRY_AFTER } from "../../core/stored_text.ts";
import type { CatchUp } from "../delivery.ts";
import { waitsAfterCrash } from "../suspects.ts";
import { hasOwnCircuit, routeOf } from "./circuits.ts";
import { QUICK_PROBES } from "./doubts.ts";
import { type Handle, statement } from "./sqlite.ts";

/** SQL: the message is waiting after a failure, and not for a time that its receiver asked for. */
export const MAY_CATCH_UP: string = `reason_code = 'dispatch.pending.retry_backoff'
  AND NOT ${waitsAfterCrash()} AND (next_attempt_at <= $now OR (reason_summary NOT LIKE '%${RETRY_AFTER}'
    AND updated_at + coalesce(metadata ->> '$.retry_after_ms', 0) / 1000.0 <= $now))`;

const FAILED_EARLY = `(backoff_until > updated_at) IS TRUE`;

const bringForward = (which: string): string => `UPDATE main.dispatch_outbox
  SET backoff_until = max(coalesce(backoff_until, 0), next_attempt_at),
    next_attempt_at = iif(${FAILED_EARLY}, min(next_attempt_at, $due_by), min(created_at, $now))
  WHERE seq IN (
    SELECT seq FROM main.dispatch_outbox o INDEXED BY dispatch_tried
    WHERE status = 'pending' AND reason_code <> 'dispatch.pending.enqueued' AND ${MAY_CATCH_UP}
      AND deliver_to = $to AND next_attempt_at > created_at
      AND iif($route IS NULL, NOT ${hasOwnCircuit("o.kind")}, o.kind = $route)
      AND o.kind NOT IN (SELECT value FROM json_each($except))
      AND iif($only IS NULL, o.kind NOT IN (SELECT kind FROM main.dispatch_handler_kinds),
        o.kind IN (SELECT value FROM json_each($only)))
      AND ${which})`;
/** The failures of a doubted circuit look like an outage once its quick probes have all failed. */
const MAY_BE_BAD = `(${FAILED_EARLY} OR (SELECT o.created_at < doubted_before AND probes <= ${QUICK_PROBES}
  FROM main.dispatch_destinations WHERE deliver_to = $key) IS TRUE)`;
const OLDEST = bringForward(`($is_retry OR NOT ${MAY_BE_BAD}) ORDER BY seq LIMIT $at_most + 0`);
const SCOUT = bringForward(`${MAY_BE_BAD} AND next_attempt_at > $now ORDER BY seq DESC LIMIT 1`);

const IS_OWED = `SELECT 1 FROM main.dispatch_destinations
  WHERE deliver_to = $key AND owes_catch_up AND open_until IS NULL`;
const OWE = `UPDATE main.dispatch_destinations SET owes_catch_up = $owes WHERE deliver_to = $key`;

interface Success {
  /** Whether it has closed the circuit. */
  readonly hasClosed: boolean;
  readonly now: number;
  readonly dueBy: number | null;
}

/** Call it for each claim that has succeeded. */
export function catchUp(
  db: Handle,
  claim: Dispatch,
  options: CatchUp,
  { hasClosed, now, dueBy }: Success,
): void {
  const isRetry = claim.attempt > 1;
  if (!hasClosed && earlyMsOf(claim) === 0) return;
  const route = routeOf(db, claim.kind);
  const key = circuitKey(claim.deliver_to, route);
  if (!hasClosed && statement(db, IS_OWED).get({ key }) === null) return;
  const params = {
    now,
    due_by: Math.min(dueBy ?? now, now),
    to: claim.deliver_to,
    route,
    key,
    is_retry: Number(isRetry),
    except: JSON.stringify(options.exceptKinds),
    only: options.onlyKinds === undefined ? null : JSON.stringify(options.onlyKinds),
    at_most: options.atMost,
  };
  const hasRoom = statement(db, OLDEST).run(params).changes < options.atMost;
  const owes = !isRetry && hasRoom && statement(db, SCOUT).run(params).changes > 0;
  statement(db, OWE).run({ key, owes: Number(owes) });
}
