/** Adds up the rows that an engine has counted, and chooses the groups that are read in full. */
import type { FailuresOfKind, UnreadGroup } from "../diagnostics/shares.ts";
import type { WaitingGroup } from "./view.ts";

/**
 * If a sort has at most this many groups, the first message of each group is read. All larger sorts
 * share this many reads, but each gets at least `LEAST_GROUPS`. Their other groups are only
 * counted.
 */
export const MOST_GROUPS = 50;
const LEAST_GROUPS = 10;

/** In the name of a group, separates its sort from its subject. JSON escapes this character. */
export const SUBJECT = "\t";

/**
 * Counts the messages that wait for the same reason, which is their `name` from `reasonsSql`.
 * Failed messages in one row also share their destination, kind and error.
 */
export interface GroupCountRow extends Pick<WaitingGroup, "count" | "due" | "ahead"> {
  readonly name: string;
  /** The message that comes first, and its rank among those of other rows. */
  readonly seq: number;
  readonly rank: number;
  readonly deliver_to: string;
  readonly held_by: number | null;
  /** 1 if the group must not be crowded out. Such groups count as a sort of their own. */
  readonly is_pressing: number;
  /** The kind, if these messages have failed. */
  readonly kind: string | null;
  readonly last_error: string | null;
  readonly seqs: FailuresOfKind["seqs"];
}

/** A group with only the `seq` of its first message. */
export type WaitingGroupRow = Omit<WaitingGroup, "first"> & { readonly seq: number };

/** A group while its rows are added up. */
interface GroupTotals extends Pick<UnreadGroup, "deliver_to" | "held_by"> {
  first: GroupCountRow;
  count: number;
  due: number;
  ahead: number;
  readonly failures: FailuresOfKind[];
}

/**
 * Returns the largest groups of each sort, so that no sort can crowd out another. The groups that
 * are left out are listed in `unread` of their sort's largest group.
 */
export function largestGroups(rows: readonly GroupCountRow[]): WaitingGroupRow[] {
  const byName = new Map<string, GroupTotals>();
  for (const row of rows) add(byName, row);

  const sorts = [...Map.groupBy(byName.values(), ({ first }) => sortOf(first)).values()];
  const large = sorts.filter(({ length }) => length > MOST_GROUPS).length;
  const share = Math.max(LEAST_GROUPS, Math.floor(MOST_GROUPS / large));
  const read = sorts.flatMap((unsorted) => {
    const alike = unsorted.toSorted(largestFirst);
    const unread = alike.length > MOST_GROUPS ? alike.splice(share) : [];
    return alike.map((totals, place) =>
      place === 0 && unread[0] ? { ...totals, unread } : totals,
    );
  });

  return read.toSorted(largestFirst).map(({ first, deliver_to: _, held_by: __, ...group }) => ({
    ...group,
    seq: first.seq,
  }));
}

function add(byName: Map<string, GroupTotals>, row: GroupCountRow): void {
  const { name, deliver_to, held_by, kind, last_error, count, seqs } = row;
  const totals = byName.get(name) ?? {
    first: row,
    deliver_to,
    held_by,
    count: 0,
    due: 0,
    ahead: 0,
    failures: [],
  };
  byName.set(name, totals);

  if ((row.rank - totals.first.rank || row.seq - totals.first.seq) < 0) totals.first = row;
  totals.count += count;
  totals.due += row.due;
  totals.ahead += row.ahead;
  if (kind !== null) totals.failures.push({ deliver_to, kind, last_error, count, seqs });
}

function sortOf({ name, is_pressing }: GroupCountRow): string {
  return is_pressing + name.slice(0, name.indexOf(SUBJECT));
}

function largestFirst(one: GroupTotals, other: GroupTotals): number {
  return other.count - one.count || (one.first.name < other.first.name ? -1 : 1);
}
