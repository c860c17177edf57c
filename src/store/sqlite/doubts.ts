/**
 * Distinguishes a receiver that fails only some messages from one that is down
 * (docs/internals/decisions.md#partly-failing-receivers). A circuit is doubted if an old message
 * (`IS_OLD`) is among its failures, because the message may be to blame. Most of the circuit's
 * probes then need no cooldown while an untried message is waiting. `waive_cooldown` in
 * ../postgres/schema/circuits.sql has the same rule.
 */
import { circuitKey } from "../../core/circuit_key.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import type { ClaimLimits } from "../delivery.ts";
import { DOUBT_LIMITS } from "../doubts.ts";
import { keyOf } from "./circuits.ts";
import { ROUTED } from "./claim.ts";
import { endHolds } from "./holds.ts";
import { type Handle, statement } from "./sqlite.ts";

const { quickProbes, laterProbes, ampleAttempts, fewProbes, mostFailures } = DOUBT_LIMITS;

/** The message has outlived an outage, or has failed for a while before another one succeeded. */
const IS_OLD = `$created_at < closed_at OR $is_retry AND $created_at + $cooldown < succeeded_at`;

const DOUBT = `UPDATE main.dispatch_destinations
  SET probes = iif($has_opened, 0, probes),
    doubted_before = CASE WHEN ${IS_OLD} THEN succeeded_at WHEN failures > 1 THEN doubted_before END
  WHERE deliver_to = $key
  RETURNING doubted_before IS NOT NULL AND open_until >= failed_at + $cooldown
    AND failures < ${mostFailures} AND iif($attempts_left < ${ampleAttempts},
      probes < ${fewProbes}, $is_retry OR probes < ${quickProbes} OR probes % ${laterProbes}) AS may_waive`;

const WAIVE = `UPDATE main.dispatch_destinations SET open_until = $due_by
  WHERE deliver_to = $key AND EXISTS (
    SELECT 1 FROM main.dispatch_outbox o INDEXED BY dispatch_ready
    WHERE o.deliver_to = $to AND o.status IN ('pending', 'delivering') AND o.ready = 1
      AND o.next_attempt_at <= $due_by AND o.attempt = 0 AND ${keyOf("o.kind", "$to")} = $key
      AND (o.kind = $kind OR ${ROUTED}))
  RETURNING 1`;

interface Failure {
  readonly route: string | null;
  readonly hasOpened: boolean;
  readonly cooldownS: number;
  /** The limits of the claim in the same pass, which say what kinds this runner can send. */
  readonly limits: ClaimLimits | null;
  readonly now: number;
  readonly dueBy: number;
}

/** Call it after each counted failure. Returns whether it has ended a cooldown that just began. */
export function waiveCooldown(db: Handle, claim: Dispatch, failure: Failure): boolean {
  const params = {
    key: circuitKey(claim.deliver_to, failure.route),
    to: claim.deliver_to,
    kind: claim.kind,
    kinds: JSON.stringify(Object.fromEntries(failure.limits?.kinds ?? [])),
    default_lease: failure.limits?.defaultLeaseS ?? null,
    attempts_left: claim.max_attempts - claim.attempt + 1,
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
