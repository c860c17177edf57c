/** What every engine needs to say why messages wait. */
import type { Explainable } from "../diagnostics/waiting_cause.ts";
import type { FailingDestination } from "../diagnostics/causes.ts";
import { circuitKey } from "../core/circuit_key.ts";
import type { Lane } from "./delivery.ts";
import type { Waiting, WaitingGroup } from "./view.ts";

/**
 * Nobody reads more reasons than these. Keys whose first message keeps failing are never left out.
 */
export const MOST_GROUPS = 50;

/** A backlog up to this size is read whole. A larger one is sampled. */
export const EXACT_BACKLOG = 10_000;

/** How many messages of a large backlog are searched for the last error of a destination. */
export const ERRORS_READ = 2_000;

/**
 * Selects the messages that have ended since the last failure of a circuit. The one that failed
 * then may be among them.
 * @param from the table of messages, to be read by `dispatch_finished`
 */
export function endedSince(from: string, columns: string, failedAt: string, limit: string): string {
  const ended = (status: string): string => `SELECT ${columns} FROM (
    SELECT ${columns}, reason_code FROM ${from}
    WHERE status NOT IN ('pending', 'delivering') AND status = '${status}'
      AND updated_at >= ${failedAt} - 1 ORDER BY updated_at LIMIT ${limit}) ended
    WHERE reason_code <> 'dispatch.dead_letter.rejected'`;
  return `${ended("dead_letter")} UNION ALL ${ended("expired")}`;
}

/** The SQL order that begins with the message that had this failure, or else the one before. */
export const LAST_FAILED = `updated_at < failed_at - 1, abs(updated_at - failed_at)`;

/** The SQL condition that a message expired while circuit `c` kept it back, and `c` is still open. */
export const CUT_OFF = `(reason_code = 'dispatch.expired.deadline'
  AND expires_at BETWEEN c.opened_at AND c.open_until)`;

/** Derives how many pending messages are due from two counts that stop at `EXACT_BACKLOG`. */
export function dueCount(
  pending: number,
  due: number,
  later: number,
): Pick<Waiting, "due" | "isDueLowerBound"> {
  if (due < EXACT_BACKLOG) return { due };
  return later < EXACT_BACKLOG ? { due: pending - later } : { due, isDueLowerBound: true };
}

/** The SQL condition that a row was given back, as after a rate-limited attempt. */
export const THROTTLED = `(reason_code = 'dispatch.pending.released' AND last_error IS NOT NULL)`;

/** How many names are read at most. */
export const MOST_NAMES = 10_000;

/** A group with only the `seq` of its first message. */
export type Group = Omit<WaitingGroup, "first"> & { readonly seq: number };

export function withFirsts(
  groups: readonly Group[],
  rows: readonly Explainable[],
  isLowerBound: boolean,
): WaitingGroup[] {
  const firsts = new Map(rows.map((row) => [row.seq, row]));
  return groups.flatMap(({ seq, ...group }) => {
    const first = firsts.get(seq);
    return first === undefined ? [] : [{ ...group, first, ...(isLowerBound && { isLowerBound }) }];
  });
}

/** The `seq` of the messages for which these wait. */
export function awaitedBy(rows: readonly Explainable[]): number[] {
  return [...new Set(rows.flatMap(({ waits_for }) => waits_for ?? []))];
}

/** The lanes of these messages whose circuit is open. */
export function withOpenCircuit(rows: readonly Explainable[]): Lane[] {
  const open = rows.filter(({ open_until }) => open_until !== null);
  const lanes = open.map(({ kind, deliver_to: deliverTo }) => ({ kind, deliverTo }));
  return [...new Map(lanes.map((lane) => [circuitKey(lane.deliverTo, lane.kind), lane])).values()];
}

/** A shared circuit has no `route`. */
export function withRouteIfOwn({ route, ...rest }: FailingDestination): FailingDestination {
  return route == null ? rest : { ...rest, route };
}
