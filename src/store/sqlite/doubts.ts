/**
 * Tells a receiver that fails only some messages from one that is down
 * (docs/internals/decisions.md#partly-failing-receivers). A circuit is doubted if old messages have
 * helped to open it. Most of its probes then need no cooldown while an untried message is waiting.
 * `waive_cooldown` in ../postgres/schema/circuits.sql has the same rule.
 */
import { circuitKey } from "../../core/circuit_key.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import { keyOf } from "./circuits.ts";
import { endHolds } from "./holds.ts";
import { type Handle, statement } from "./sqlite.ts";

/** A cooldown follows this many untried probes, and then every third one. */
export const QUICK_PROBES = 6;
/** After this many failures in a row, a cooldown follows every probe. */
const MOST_DOUBTED_FAILURES = 100;

/** The receiver has accepted another message since this one was enqueued. */
const IS_OLD = `($created_at < iif($is_retry, succeeded_at, closed_at)) IS TRUE`;

const DOUBT = `UPDATE main.dispatch_destinations
  SET is_doubted = ${IS_OLD} OR failures > 1 AND is_doubted, probes = iif($has_opened, 0, probes)
  WHERE deliver_to = $key
  RETURNING is_doubted AND open_until >= failed_at + $cooldown AND failures < ${MOST_DOUBTED_FAILURES}
    AND ($is_retry OR probes < ${QUICK_PROBES} OR probes % 3) AS may_waive`;

const WAIVE = `UPDATE main.dispatch_destinations SET open_until = $due_by
  WHERE deliver_to = $key AND EXISTS (
    SELECT 1 FROM main.dispatch_outbox o INDEXED BY dispatch_ready
    WHERE o.deliver_to = $to AND o.status IN ('pending', 'delivering') AND o.ready = 1
      AND o.next_attempt_at <= $due_by AND o.attempt = 0 AND ${keyOf("o.kind", "$to")} = $key)
  RETURNING 1`;

interface Failure {
  readonly route: string | null;
  readonly hasOpened: boolean;
  readonly cooldownS: number;
  readonly now: number;
  readonly dueBy: number;
}

/** Call it after each counted failure. Returns whether it has ended a cooldown that just began. */
export function waiveCooldown(db: Handle, claim: Dispatch, failure: Failure): boolean {
  const params = {
    key: circuitKey(claim.deliver_to, failure.route),
    to: claim.deliver_to,
    created_at: claim.created_at,
    is_retry: Number(claim.attempt > 1),
    has_opened: Number(failure.hasOpened),
    cooldown: failure.cooldownS,
    due_by: failure.dueBy,
  };
  if (!statement<{ may_waive: number | null }>(db, DOUBT).get(params)?.may_waive) return false;
  endHolds(db, failure.now);
  return statement(db, WAIVE).get(params) !== null;
}
