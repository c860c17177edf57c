/**
 * Counts a selection by kind and status. No index has the kind of every message, so a count reads
 * the messages themselves. It does that in parts, each a short transaction, so that the caller can
 * let other work run in between.
 *
 * The plan:
 * 1. Take the time once, so that "due" means the same in every part.
 * 2. List the scans that would each reach all selected messages (`scans.ts`).
 * 3. Let the scans take turns, one part each, with separate totals. The first to finish gives the
 *    answer. A count therefore costs a small multiple of its best scan, and needs no statistics,
 *    which may be stale and know only the average tenant.
 */
import { invariant } from "../../core/errors.ts";
import type { Status } from "../../core/lifecycle.ts";
import type { Sql, Work } from "../sql.ts";
import type { Selection } from "../view.ts";
import { COUNT_REACH, type CountedGroup, type CountReach, type Scan } from "./part.ts";
import { scansOf } from "./scans.ts";

/** How many messages of one kind have each status, and how many of the pending ones are due. */
export type Totals = Record<Status | "due", number>;
export type TotalsByKind = Map<string, Totals>;

export function noTotals(): Totals {
  return { pending: 0, due: 0, delivering: 0, delivered: 0, acked: 0, dead_letter: 0, expired: 0 };
}

/** A count in progress. Pass it to `Store.countPart` until that returns the totals. */
export class Count {
  private readonly selection: Selection;
  private readonly now: number;
  private readonly reach: CountReach;
  /** The scans that may still finish, in the order of their turns; null before the first part. */
  private turns: { readonly scan: Scan; readonly totals: TotalsByKind }[] | null = null;

  /** @param now the time of the database, epoch seconds */
  constructor(selection: Selection, now: number, reach: CountReach = COUNT_REACH) {
    this.selection = selection;
    this.now = now;
    this.reach = reach;
  }

  /** Returns null if more parts are needed. A part that failed may be read again. */
  *readPart(db: Sql): Work<TotalsByKind | null> {
    this.turns ??= (yield* scansOf(db, this.selection, this.now, this.reach)).map((scan) => ({
      scan,
      totals: new Map(),
    }));
    const [turn, ...others] = this.turns;
    invariant(turn !== undefined, "one scan never gives up");

    const progress = yield* turn.scan(db, (group) => add(turn.totals, group));
    this.turns = progress === "gave up" ? others : [...others, turn];
    return progress === "finished" ? turn.totals : null;
  }
}

function add(byKind: TotalsByKind, { kind, status, is_due: isDue, n }: CountedGroup): void {
  if (kind === null || n === 0) return;
  const totals = byKind.get(kind) ?? noTotals();
  totals[status] += n;
  if (isDue === 1) totals.due += n;
  byKind.set(kind, totals);
}
