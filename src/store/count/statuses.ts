/**
 * The scan of a count through the indexes of statuses. They order the messages of a status by a
 * time: the due time of an unfinished message, and the last change of a finished one.
 *
 * The plan:
 * 1. Read one status after the other. A statement begins at the time at which the previous one
 *    ended, because more messages may have that time.
 * 2. Remember each counted `seq`. A message comes up again at such a boundary, and if a worker
 *    changes its time or status.
 * 3. If a statement is full of one time, as after a batch, go on by `seq` if the index has it.
 *    Otherwise read that time in one longer statement, or give up if that would be slow.
 */
import type { Status } from "../../core/lifecycle.ts";
import { EVER, statusesOf } from "../search/tables.ts";
import type { Sql } from "../sql.ts";
import type { Selection } from "../view.ts";
import {
  type CountReach,
  extentOf,
  MESSAGES,
  type ReadGroup,
  type ReadGroups,
  type Rows,
  type Scan,
} from "./part.ts";

/** The messages of one status that are left to read. */
interface Range {
  readonly status: Status;
  /** Epoch seconds. The range ends before `latest`. */
  readonly earliest: number;
  readonly latest: number;
  /** The `seq` up to which the messages at `earliest` have been read. */
  readonly readUpTo: number | "all";
  /** The limit of a statement that reads only the messages at `earliest`, if one is needed. */
  readonly tieLimit: number | null;
}

export function isUnfinished(status: Status): boolean {
  return status === "pending" || status === "delivering";
}

export function scanOfStatuses(
  read: ReadGroups,
  selection: Selection,
  now: number,
  reach: CountReach,
): Scan {
  const ranges = statusesOf(selection).map((status) => rangeOf(status, selection, now));
  const counted = new Set<number>();
  let rowsRead = 0;

  return function* (db, add) {
    let room = reach.lookedUp;
    for (let range = ranges[0]; range !== undefined; range = ranges[0]) {
      const limit = range.tieLimit ?? room;
      const groups = yield* read(db, rowsOf(db, range, limit));
      for (const group of groups.filter(({ kind }) => kind !== null)) {
        const known = counted.size;
        for (const seq of seqsOf(group)) counted.add(seq);
        add({ ...group, n: counted.size - known });
      }

      const { size } = extentOf(groups);
      rowsRead += size;
      if (size === limit) {
        const rest = rowsRead > reach.remembered ? null : restOf(db, range, groups, reach);
        if (rest === null) return "gave up";
        ranges[0] = rest;
        return "unfinished";
      }
      if (range.tieLimit !== null) {
        ranges[0] = { ...range, readUpTo: "all", tieLimit: null };
        return "unfinished";
      }
      ranges.shift();
      room -= size;
    }
    return "finished";
  };
}

/** Narrows a status by the filters on the time that its index has. */
function rangeOf(status: Status, selection: Selection, now: number): Range {
  const { since, before, scheduled, dueBefore } = selection;
  const [earliest = -EVER, latest = EVER] = isUnfinished(status)
    ? [scheduled ? now : undefined, dueBefore]
    : [since, before];
  return { status, earliest, latest, readUpTo: 0, tieLimit: null };
}

function rowsOf(db: Sql, range: Range, limit: number): Rows {
  const { status, earliest, latest, readUpTo, tieLimit } = range;
  const [index, isIn, time] = isUnfinished(status)
    ? ["dispatch_due", "IN", "next_attempt_at"]
    : ["dispatch_finished", "NOT IN", "updated_at"];

  const start = `CAST($earliest AS float8)`;
  const conditions = [
    `status ${isIn} ('pending', 'delivering') AND status = '${status}'`,
    `${time} ${readUpTo === "all" ? ">" : ">="} ${start}`,
    tieLimit === null ? `${time} < CAST($latest AS float8)` : `${time} <= ${start}`,
    ...(db.indexesEndWithSeq ? [`(${time} > ${start} OR seq > $readUpTo)`] : []),
  ];
  const from = `${db.by(index, MESSAGES)} WHERE ${conditions.join(" AND ")}
    ORDER BY ${time}${db.indexesEndWithSeq ? ", seq" : ""} LIMIT CAST($limit AS integer)`;
  return { from, values: { earliest, latest, readUpTo, limit }, position: time };
}

function seqsOf({ seqs }: ReadGroup): number[] {
  return JSON.parse(seqs) as number[];
}

/** Returns what is left of a range after a full statement; null if no part can get further. */
function restOf(
  db: Sql,
  range: Range,
  groups: readonly ReadGroup[],
  reach: CountReach,
): Range | null {
  const { size, first, last } = extentOf(groups);
  const rest: Range = { ...range, earliest: last, readUpTo: 0, tieLimit: null };
  if (first < last) return rest;

  const seqs = groups.flatMap(seqsOf);
  const highest = seqs.reduce((one, other) => Math.max(one, other));
  if (db.indexesEndWithSeq) return { ...rest, readUpTo: highest };
  // This status had only the room that others left in the part.
  if (size < reach.lookedUp) return rest;

  // The limit only doubles, because the rows that follow may be more scattered than these.
  const lowest = seqs.reduce((one, other) => Math.min(one, other));
  const areNeighbours = highest - lowest < 2 * size;
  const most = areNeighbours ? reach.tiedNeighbours : reach.tied;
  return size < most ? { ...rest, tieLimit: Math.min(2 * size, most) } : null;
}
