/** Counts the failures in a row of each receiver, and compares them with its circuit. */
import { ROUTE_MARK } from "../../../src/core/circuit_key.ts";
import type { AuditRow } from "./journal.ts";
import { receiverOf } from "./rules.ts";
import { CIRCUIT } from "./settings.ts";
import { isOver, type State, type Transaction } from "./state.ts";

/** How long the failures of a receiver must be remembered after the latest one. */
const FAILURES_KEPT_S = 86_400;

/**
 * @param failedAt when each receiver last failed, in epoch seconds
 * @returns what is wrong after the transaction; null if nothing is
 */
export function wrongCircuits(
  state: State,
  transaction: Transaction,
  failedAt: Map<string, number>,
): string | null {
  const { clock, rows, failures } = state;
  const { entries, moves, pass } = transaction;
  const audits = entries.flatMap(({ what, is }) => (what === "audit" ? (is ?? []) : []));
  const did = (action: string): boolean => audits.some((audit) => audit.action === action);
  for (const { what, was, is } of entries) {
    if (what !== "circuit" || was === null) continue;
    const receiver = was.deliver_to;
    const [to] = receiver.split(ROUTE_MARK);
    // An operator can close a circuit.
    if (is?.failures === 0 && audits.some((audit) => closes(audit, to))) failures.set(receiver, 0);
    if (is !== null) continue;
    // A sweep may delete the failures a day after the latest one. A purge deletes those of a
    // destination for which no message waits.
    const isRecent = (failedAt.get(receiver) ?? 0) + FAILURES_KEPT_S > clock.now() + 0.001;
    if (did("dispatch.sweep") && isRecent && (failures.get(receiver) ?? 0) > 0)
      return `the failures of ${receiver} were swept too early`;
    const isUsed = [...rows.values()].some((row) => row.deliver_to === to && !isOver(row));
    if (did("dispatch.sweep") || (did("dispatch.purge") && !isUsed)) failures.set(receiver, 0);
  }
  for (const { claim, outcome } of pass?.options.settle ?? []) {
    const receiver = receiverOf(state.rules, claim);
    const applied = moves.find(({ was }) => was.lock_token === claim.lock_token);
    if (outcome.kind === "ok" && (applied || rows.get(claim.seq)?.status === "acked"))
      failures.set(receiver, 0);
    const isRateLimited = state.claims.get(claim.lock_token ?? "")?.command?.isRateLimited;
    if (outcome.kind !== "failed" || !applied || isRateLimited === true) continue;
    failures.set(receiver, (failures.get(receiver) ?? 0) + 1);
    failedAt.set(receiver, applied.is.updated_at);
  }
  for (const [receiver, { failures: noted, open_until }] of state.circuits) {
    const own = failures.get(receiver) ?? 0;
    const what = `${receiver} failed ${own} times in a row`;
    if (noted !== own) return `${what}, and ${noted} are noted`;
    if ((open_until !== null) !== own >= CIRCUIT.failures)
      return `${what}, and its circuit is ${open_until === null ? "closed" : "open"}`;
  }
  return null;
}

/** Whether an operator closed the circuits of this destination, and ended its pauses. */
export function closes({ action, details }: AuditRow, to: string | undefined): boolean {
  if (action !== "dispatch.resume") return false;
  const said = JSON.parse(details) as { deliver_to?: string; circuit_closed?: boolean };
  return said.deliver_to === to && said.circuit_closed === true;
}
