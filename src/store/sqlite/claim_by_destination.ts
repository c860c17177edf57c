/**
 * The usual search of a claim. It takes destinations by `flight`, their number of live claims, and
 * then by their turn. So full destinations come last and cost nothing. CROSS JOIN keeps SQLite from
 * changing the order.
 *
 * If the first row of a destination has expired or has no attempt left, the destination waits for
 * `endNext`. To look further would mean to read all rows that ended in the same way.
 */
import {
  ANY_DUE,
  CHOICE,
  type ClaimableRow,
  claimParams,
  type ClaimNextOptions,
  DUE_ROWS,
  FIRST,
  HEALTHY,
  LASTS,
  LIVE,
  type ClaimableDestination,
  ROOM,
  type Search,
  unpaused,
} from "./claim.ts";
import { IN_PACE } from "./pace.ts";
import { findsAny, type Handle, statement } from "./sqlite.ts";
import { keptTurn, loadOf, loadParams, type TurnState, WITH_KEPT_TURNS } from "./turns.ts";

/** The distinct values of `flight`, in order. */
const FLIGHTS = `WITH RECURSIVE level (n) AS (
  SELECT min(flight) FROM main.dispatch_destinations INDEXED BY dispatch_wake
  UNION ALL
  SELECT (
    SELECT min(d.flight) FROM main.dispatch_destinations d INDEXED BY dispatch_wake
    WHERE d.flight > n)
  FROM level WHERE n IS NOT NULL)`;

const select = (load: string, turn: string): string =>
  `SELECT d.flight, ${load} AS load, ${turn} AS turn, ${CHOICE}, d.open_until IS NOT NULL AS is_probe,
    iif(${HEALTHY} AND $pace = 0 AND $own_pace IS NULL, $per_destination - ${LIVE}, NULL) AS room`;
const HAS_OFFER = `${unpaused("d")} AND ${ROOM} AND o.seq = ${FIRST} AND ${LASTS}`;

interface Order {
  /** Selects the first offers in the order of the index. */
  readonly first: string;
  /** Selects the offers with a turn up to `$before` whose load is less than their `flight`. */
  readonly lessLoaded: string;
}

/** @param key the second column of the index */
function order(index: string, key: string, turn: string, isDue: string): Order {
  const from = (isLevel: string): string => `FROM level
    CROSS JOIN main.dispatch_destinations d INDEXED BY ${index} CROSS JOIN main.dispatch_outbox o
    WHERE d.flight = level.n AND ${isLevel} AND ${isDue} AND ${HAS_OFFER}`;
  const load = loadOf("o.kind");
  return {
    first: `${FLIGHTS} ${select("d.flight", turn)} ${from("TRUE")} LIMIT $count + 0`,
    lessLoaded: `${FLIGHTS} ${select(load, turn)} ${from(`level.n > 0 AND ${key} <= $before`)}
      AND ${load} < d.flight`,
  };
}

const TURN = `max(d.next_at, coalesce(d.started_at, 0))`;
const orders = (isDue: string): { byTurn: Order; byDueTime: Order; withKeptTurns: string } => ({
  byTurn: order("dispatch_turns", TURN, TURN, `${TURN} <= $before AND ${isDue}`),
  byDueTime: order("dispatch_wake", "d.next_at", "max(d.next_at, o.next_attempt_at)", isDue),
  withKeptTurns: `${select(`iif(d.flight, ${loadOf("o.kind")}, 0)`, keptTurn("o.kind"))}
    FROM ${WITH_KEPT_TURNS} CROSS JOIN main.dispatch_outbox o
    WHERE d.kept_turns IS NOT NULL AND d.due_at <= $now AND ${isDue} AND ${HAS_OFFER}
      AND ${keptTurn("o.kind")} IS NOT NULL`,
});
const UNPACED = orders(`d.next_at <= $due_by`);
/** A run that drains claims what was due at its start, but not before the pace allows it. */
const PACED = orders(`d.next_at <= $now AND d.wake_at <= $due_by AND ${IN_PACE}`);

const ROWS = `SELECT ${CHOICE} FROM main.dispatch_outbox o
  WHERE o.seq IN (
      SELECT o.seq FROM (SELECT $to AS deliver_to) d CROSS JOIN ${DUE_ROWS} LIMIT $count + 0)
    AND ${LASTS}
  ORDER BY o.next_attempt_at, o.seq`;

/**
 * How many offers with the same due time are sorted by `seq`. The messages of one batch share a due
 * time, and the index would order their destinations by name.
 */
const MOST_TIES = 100;

type Found = ClaimableDestination & ClaimableRow & { readonly flight: number };

/** @param turns without it, the order is that of the index */
export function searchByDestination(
  db: Handle,
  options: ClaimNextOptions,
  turns?: TurnState,
): Search<Found> {
  const params = Object.assign(claimParams(options), loadParams(options));
  if (!findsAny(db, ANY_DUE, params)) return { offers: () => [], rowsOf: () => [] };

  const { now, paceS, takesTurns } = options;
  const { byTurn, byDueTime, withKeptTurns } = paceS > 0 ? PACED : UNPACED;
  const find = (sql: string, count: number, before = now, dueBy = now): Found[] =>
    statement<Found>(db, sql).all({
      ...params,
      count,
      before,
      due_by: Math.min(dueBy, options.dueBy),
    });
  /** For each destination that this search has served, the live claims that add no load. */
  const uncounted = new Map<string, number>();

  /**
   * Merges in the destinations that the index ranks too low: those whose load is less than their
   * `flight`, and those with a kept turn.
   */
  const corrected = (found: Found[], { lessLoaded }: Order, count: number): Found[] => {
    const last = found[count - 1];
    const hasRivals = found.length > 1 || last !== undefined;
    const earlier = [
      ...(turns?.is_mixed && hasRivals
        ? find(lessLoaded, count, last?.load === 0 ? last.turn : now)
        : []),
      ...(turns?.kept && takesTurns ? find(withKeptTurns, count) : []),
    ];
    if (earlier.length === 0) return found;

    return [...new Map([...found, ...earlier].map((each) => [each.deliver_to, each])).values()]
      .map((it) => ({
        ...it,
        load: it.flight - (uncounted.get(it.deliver_to) ?? it.flight - it.load),
      }))
      .toSorted((a, b) => a.load - b.load || a.turn - b.turn)
      .slice(0, count);
  };

  const longestDue = (count: number): Found[] => {
    const found = find(byDueTime.first, count);
    const [first] = found;
    if (first === undefined) return [];

    const isTie = ({ load, turn }: Found): boolean => load === first.load && turn === first.turn;
    const ties = find(byDueTime.first, MOST_TIES, now, first.turn).filter(isTie);
    ties.sort((a, b) => a.seq - b.seq);
    const all = [...ties, ...found.filter((each) => !isTie(each))];
    return corrected(all.slice(0, count), byDueTime, count);
  };

  return {
    offers(count) {
      const inTurn = takesTurns === true ? find(byTurn.first, count) : [];
      // After the clock was set back, the last start of a due destination may be in the future.
      return inTurn.length > 0 ? corrected(inTurn, byTurn, count) : longestDue(count);
    },
    rowsOf(first, count) {
      const { deliver_to: to, flight, load } = first;
      uncounted.set(to, flight - load);
      return count === 1
        ? [first]
        : statement<ClaimableRow>(db, ROWS).all({ ...params, to, count });
    },
  };
}
