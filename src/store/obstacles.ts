/** What every engine needs to say why messages wait. */
import type { Explainable } from "../diagnostics/explain.ts";
import type { WaitingGroup } from "./view.ts";

/**
 * Nobody reads more reasons than these. Keys whose first message keeps failing are never left out.
 */
export const MOST_GROUPS = 50;

/** How many names are read at most. */
export const MOST_NAMES = 10_000;

/** A group with only the `seq` of its first message. */
export type Group = Omit<WaitingGroup, "first"> & { readonly seq: number };

export function withFirsts(groups: readonly Group[], rows: readonly Explainable[]): WaitingGroup[] {
  const firsts = new Map(rows.map((row) => [row.seq, row]));
  return groups.flatMap(({ seq, ...group }) => {
    const first = firsts.get(seq);
    return first === undefined ? [] : [{ ...group, first }];
  });
}

/** The `seq` of the messages for which these wait. */
export function awaitedBy(rows: readonly Explainable[]): number[] {
  return [...new Set(rows.flatMap(({ waits_for }) => waits_for ?? []))];
}

/** The destinations of these messages whose circuit is open. */
export function withOpenCircuit(rows: readonly Explainable[]): string[] {
  return [...new Set(rows.flatMap((row) => (row.open_until === null ? [] : row.deliver_to)))];
}
