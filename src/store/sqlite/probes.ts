/**
 * Chooses the message that probes an open circuit. Messages that always fail must not take every
 * probe, so probes alternate between the next due message and the newest untried one. The newest
 * also takes the first probe that would go to any untried message, if it has arrived since the last
 * failure.
 *
 * A probe that is refunded decides nothing. So its message no longer counts as untried, and leaves
 * the next probes to those that are.
 */
import { keyOf } from "./circuits.ts";
import {
  CHOICE,
  type ClaimableRow,
  claimParams,
  type ClaimNextOptions,
  ignored,
  MAY_BE_CLAIMED,
  notSkipped,
  perDestination,
  WITH_CIRCUIT,
} from "./claim.ts";
import { type Handle, statement } from "./sqlite.ts";

/** True for every second probe, because each failed probe adds one to `failures`. */
const IS_SECOND = `(probed.failures - $failures) % 2`;
/** Any untried message may probe in place of row `due`. */
const YIELDS = `(${IS_SECOND} OR due.refunds IS NOT NULL)`;

/**
 * Selects the newest untried message, if it should probe instead of row `$seq`. It does not with a
 * `per_destination` of 1, which asks for the usual order, or if an operator has retried that row.
 */
const UNTRIED = `SELECT ${CHOICE} FROM main.dispatch_outbox o WHERE o.seq = (
  SELECT (
    SELECT o.seq FROM main.dispatch_outbox o INDEXED BY dispatch_ready ${WITH_CIRCUIT}
    WHERE o.deliver_to = due.deliver_to AND o.ready = 1 AND o.attempt = 0 AND o.refunds IS NULL
      AND c.deliver_to = probed.deliver_to AND ${perDestination("o.kind")} > 1
      AND o.next_attempt_at > iif(${YIELDS}, -1e999, probed.failed_at)
      AND ${MAY_BE_CLAIMED} AND ${notSkipped("o.kind")}
    ORDER BY o.next_attempt_at DESC, o.seq DESC LIMIT 1)
  FROM main.dispatch_outbox due CROSS JOIN main.dispatch_destinations probed
  WHERE due.seq = +$seq AND probed.deliver_to = ${keyOf("due.kind", "due.deliver_to")}
    AND NOT ${ignored("probed")}
    AND (${YIELDS} OR due.attempt = 0 AND probed.probes = 0)
    AND due.reason_code <> 'dispatch.pending.operator_retry')`;

/** Returns the row to claim in place of the next due one, which as a rule is that row itself. */
export function probeFor(db: Handle, due: ClaimableRow, options: ClaimNextOptions): ClaimableRow {
  if (!due.is_probe) return due;
  const params = { ...claimParams(options), seq: due.seq, failures: options.failures };
  return { ...due, ...statement<ClaimableRow>(db, UNTRIED).get(params) };
}

const COUNT = `UPDATE main.dispatch_destinations SET probes = probes + 1 WHERE deliver_to = (
  SELECT ${keyOf("o.kind", "o.deliver_to")} FROM main.dispatch_outbox o WHERE o.seq = $seq AND o.attempt = 1)`;

export function countProbes(db: Handle, claimed: readonly ClaimableRow[]): void {
  for (const { seq, is_probe } of claimed) if (is_probe) statement(db, COUNT).run({ seq });
}
