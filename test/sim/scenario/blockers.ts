/**
 * Says what keeps a message from starting, from the rows alone: without caches, and without the SQL
 * of the claim.
 */
import { isKeptApart } from "../../fixtures/store/suspects.ts";
import type { Row } from "./journal.ts";
import { type House, perDestinationOf, receiverOf, routeIn } from "./rules.ts";
import { isLive, isOver, isReplaced, type State } from "./state.ts";

export const COOLDOWN = "the circuit of its destination was open";

/**
 * @param house the settings of the claimant
 * @param others the other rows that count
 * @returns the first reason, and `COOLDOWN` only if there is no other; null if it may start
 */
export function blockerOf(
  state: State,
  row: Row,
  { at, house }: { readonly at: number; readonly house: House },
  others: readonly Row[] = [...state.rows.values()].filter(({ seq }) => seq !== row.seq),
): string | null {
  const { rules } = state;
  if (row.next_attempt_at > at)
    return row.status === "delivering" ? "its lease was not over" : "it was not due";
  if (row.attempt >= row.max_attempts) return "its attempts were used up";
  if (row.expires_at !== null && row.expires_at <= at) return "its time was over";
  if (isHeld(state, row, at)) return "it was held";
  const [earlier] = predecessors(state, row);
  if (earlier !== undefined)
    return `row ${earlier.seq} of its key, which is earlier, had not come to its end`;
  const live = others.filter((other) => isLive(other, at));
  const mate = live.find(({ ordering_key: key }) => key !== null && key === row.ordering_key);
  if (mate !== undefined) return `row ${mate.seq} of its key was live`;
  const older = live.find(
    (other) => isReplaced(other) && other.dedup_key !== null && other.dedup_key === row.dedup_key,
  );
  if (older !== undefined) return `row ${older.seq}, an older one of its dedup key, was live`;
  const receiver = receiverOf(rules, row);
  const openUntil = state.circuits.get(receiver)?.open_until ?? null;
  const isBusy = live.some((other) => receiverOf(rules, other) === receiver);
  if (openUntil !== null && isBusy)
    return "the open circuit of its destination had its probe already";
  const pausedUntil = pauseEndOf(state, row);
  if (pausedUntil !== null && pausedUntil > at) return "its receiver had asked for a pause";
  if (pausedUntil !== null && isBusy) return "its receiver took one at a time after a pause";
  const limitOf = ({ kind }: Row): number | undefined => routeIn(rules, house, kind).perDestination;
  const rivals = live.filter(
    (other) =>
      other.deliver_to === row.deliver_to &&
      (other.kind === row.kind || (limitOf(row) ?? limitOf(other)) === undefined),
  );
  if (rivals.length >= (limitOf(row) ?? perDestinationOf(rules, house)))
    return `${rivals.length} other claims of its destination were live`;
  return openUntil !== null && openUntil > at ? COOLDOWN : null;
}

export function isHeld({ holds }: State, row: Row, at: number): boolean {
  return [...holds.values()].some(
    (hold) =>
      (hold.ends_at ?? Infinity) > at &&
      (hold.deliver_to ?? row.deliver_to) === row.deliver_to &&
      (hold.kind ?? row.kind) === row.kind &&
      (hold.ordering_key ?? row.ordering_key) === row.ordering_key,
  );
}

/** Returns the earlier, unfinished rows of its ordering key. */
export function predecessors({ rows }: State, { seq, ordering_key: key }: Row): Row[] {
  if (key === null) return [];
  return [...rows.values()].filter((it) => it.ordering_key === key && it.seq < seq && !isOver(it));
}

export function isOpen({ circuits, rules }: State, row: Row): boolean {
  return (circuits.get(receiverOf(rules, row))?.open_until ?? null) !== null;
}

/** Returns when the pause of its receiver ends or ended; null once that is forgotten. */
export function pauseEndOf({ circuits, rules }: State, row: Row): number | null {
  return circuits.get(receiverOf(rules, row))?.throttled_until ?? null;
}

/** Whether some runner may not take the row, because it has another that was lost in a crash. */
export function waitsAsSuspect({ rows, clock }: State, row: Row): boolean {
  return isKeptApart(
    row,
    [...rows.values()].filter((other) => isLive(other, clock.now())),
  );
}
