/**
 * The usual search of a claim. It takes destinations by `flight`, their number of live claims, and
 * then by their turn. So full destinations come last and cost nothing. CROSS JOIN keeps SQLite from
 * changing the order.
 *
 * If the first row of a destination has expired or has no attempt left, the destination waits for
 * `endNext`. To look further would mean to read all rows that ended in the same way.
 */
import {
  CHOICE,
  type Choice,
  claimParams,
  type ClaimNextOptions,
  DUE_ROWS,
  FIRST,
  HEALTHY,
  LASTS,
  LIVE,
  type Offer,
  ROOM,
  type Search,
  unpaused,
} from "./claim.ts";
import { IN_PACE } from "./pace.ts";
import { type Handle, statement } from "./sqlite.ts";

/** The distinct values of `flight`, in order. */
const FLIGHTS = `WITH RECURSIVE level (n) AS (
  SELECT min(flight) FROM main.dispatch_destinations INDEXED BY dispatch_wake
  UNION ALL
  SELECT (
    SELECT min(d.flight) FROM main.dispatch_destinations d INDEXED BY dispatch_wake
    WHERE d.flight > n)
  FROM level WHERE n IS NOT NULL)`;

const offers = (index: string, isDue: string): string => `${FLIGHTS}
  SELECT d.deliver_to, d.flight, max(d.next_at, o.next_attempt_at) AS due_at, ${CHOICE},
    d.open_until IS NOT NULL AS is_probe,
    iif(${HEALTHY} AND $pace = 0 AND $own_pace IS NULL, $per_destination - ${LIVE}, NULL) AS room
  FROM level
  CROSS JOIN main.dispatch_destinations d INDEXED BY ${index}
  CROSS JOIN main.dispatch_outbox o
  WHERE d.flight = level.n AND ${isDue} AND ${unpaused("d")} AND ${ROOM}
    AND o.seq = ${FIRST} AND ${LASTS}
  LIMIT $count + 0`;

const orders = (isDue: string): Record<"byTurn" | "byDueTime", string> => ({
  byTurn: offers(
    "dispatch_turns",
    `max(d.next_at, coalesce(d.started_at, 0)) <= $now AND ${isDue}`,
  ),
  byDueTime: offers("dispatch_wake", isDue),
});
const UNPACED = orders(`d.next_at <= $due_by`);
/** A run that drains claims what was due at its start, but not before the pace allows it. */
const PACED = orders(`d.next_at <= $now AND d.wake_at <= $due_by AND ${IN_PACE}`);

const ROWS = `SELECT ${CHOICE} FROM main.dispatch_outbox o
  WHERE o.seq IN (
      SELECT o.seq FROM (SELECT $to AS deliver_to) d CROSS JOIN ${DUE_ROWS} LIMIT $count + 0)
    AND ${LASTS}
  ORDER BY o.next_attempt_at, o.seq`;

/** The messages of one batch share a due time, and the index has their destinations by name. */
const MOST_TIES = 100;

type Found = Offer & Choice & { readonly due_at: number };

export function searchByDestination(db: Handle, options: ClaimNextOptions): Search<Found> {
  const params = claimParams(options);
  const { byTurn, byDueTime } = options.paceS > 0 ? PACED : UNPACED;
  const find = (sql: string, count: number, dueBy = Infinity): Found[] =>
    statement<Found>(db, sql).all({
      ...params,
      count,
      due_by: Math.min(dueBy, options.dueBy, options.now),
    });
  return {
    offers(count) {
      const inTurn = options.takesTurns === true ? find(byTurn, count) : [];
      if (inTurn.length > 0) return inTurn;
      // After the clock was set back, the last start of a due destination may be in the future.
      const found = find(byDueTime, count);
      const [first] = found;
      if (first === undefined) return [];
      const isTie = ({ flight, due_at }: Found): boolean =>
        flight === first.flight && due_at === first.due_at;
      const ties = find(byDueTime, MOST_TIES, first.due_at).filter(isTie);
      ties.sort((a, b) => a.seq - b.seq);
      return [...ties, ...found.filter((each) => !isTie(each))].slice(0, count);
    },
    rowsOf: (first, count) =>
      count === 1
        ? [first]
        : statement<Choice>(db, ROWS).all({ ...params, to: first.deliver_to, count }),
  };
}
