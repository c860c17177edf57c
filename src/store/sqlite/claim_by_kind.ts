/**
 * Finds messages to claim beside a backlog that has no route or a lower priority, or is stopped by
 * its own limit or circuit, without reading that backlog. For each kind, the search wakes the
 * sleeping lanes whose time has come, and walks the destinations by name from a cursor, taking the
 * first row of each lane. If it passes many blocked lanes, it sets them aside (`aside.ts`). It then
 * merges the lanes of all kinds into one offer for each destination, ordered by load and then by
 * turn. As on PostgreSQL, a pass compares only a few more destinations than it needs. The next pass
 * continues after them and wraps around at the end, so that no destination starves.
 */
import type { Dispatch } from "../../core/dispatch.ts";
import { ASIDE, AWAKE_LANES, LAST_LISTED, setAside, wakeLanes } from "./aside.ts";
import { joinCircuit } from "./circuits.ts";
import {
  CHOICE,
  type ClaimableRow,
  claimParams,
  DUE,
  FIRST_OF_KIND,
  HEALTHY,
  LANE_MAY_START,
  LASTS,
  LIVE,
  type ClaimableDestination,
  ROWS_OF_KIND,
  type Search,
} from "./claim.ts";
import { exceeds, READY_BY_KIND } from "./kinds.ts";
import type { Level } from "./levels.ts";
import { column, type Handle, type Params, statement } from "./sqlite.ts";
import { keptTurn, loadOf, loadParams, turnOf } from "./turns.ts";

/** For each connection and kind, the destination after which the next search starts. */
const cursors = new WeakMap<Handle, ReadonlyMap<string, string>>();

interface Candidate extends ClaimableDestination, Pick<Dispatch, "next_attempt_at" | "seq"> {
  /** All live claims of the destination. */
  readonly flight: number;
}

const SPARE_DESTINATIONS = 8;

const CIRCUIT = joinCircuit("k.value", "d.deliver_to");

const HAS_BLOCKED_ROUTE = `EXISTS (SELECT 1 FROM main.dispatch_destinations r WHERE r.deliver_to > d.deliver_to
  AND r.deliver_to < d.deliver_to || ' ' AND coalesce(r.open_until, r.throttled_until) IS NOT NULL)`;

/**
 * A lane whose messages are all due later is visited so that it can be set aside. Once a pass has
 * found as many lanes as it can set aside, it steps over such messages in the index.
 */
const IS_VISITED = `(+${DUE} OR $visits_later AND +o.next_attempt_at > $now AND o.status = 'pending')`;

/** The unary plus keeps SQLite from a skip-scan over all destinations. */
const destinationAfter = (previous: string): string => `coalesce(
  (SELECT a.deliver_to ${AWAKE_LANES} AND a.deliver_to > ${previous} ORDER BY a.deliver_to LIMIT 1),
  (SELECT o.deliver_to ${READY_BY_KIND} AND o.kind = +$kind
     AND o.deliver_to > max(${previous}, ${LAST_LISTED}) AND ${IS_VISITED} ORDER BY o.deliver_to LIMIT 1))`;

/** Walks the lanes of `$kind` after destination `$after`. `seq` is null if no row can start. */
const LANES = `WITH RECURSIVE walk (deliver_to) AS (
    SELECT ${destinationAfter("$after")}
    UNION ALL
    SELECT ${destinationAfter("walk.deliver_to")} FROM walk WHERE deliver_to IS NOT NULL)
  SELECT walk.deliver_to, d.flight, o.next_attempt_at, o.seq,
    iif($is_mixed AND d.flight AND o.seq, ${loadOf("k.value")}, d.flight) AS load,
    iif($turns, ${turnOf("k.value", "o.next_attempt_at")}, o.next_attempt_at) AS turn,
    iif($is_plain AND ${HEALTHY} AND NOT ${HAS_BLOCKED_ROUTE}, $per_destination - ${LIVE}, NULL) AS room
  FROM walk CROSS JOIN (SELECT +$kind AS value) k
  LEFT JOIN main.dispatch_destinations d ON d.deliver_to = walk.deliver_to ${CIRCUIT}
  LEFT JOIN main.dispatch_outbox o ON o.seq = iif(${LANE_MAY_START}, ${FIRST_OF_KIND}, NULL) AND ${LASTS}
  WHERE walk.deliver_to IS NOT NULL LIMIT $count + 0`;

const NEXT_ROWS = `FROM main.dispatch_destinations d
  CROSS JOIN json_each($routed) k ${CIRCUIT} CROSS JOIN main.dispatch_outbox o
  WHERE d.deliver_to = +$to AND ${LANE_MAY_START}
    AND o.seq IN (${ROWS_OF_KIND} LIMIT $count + 0) AND ${LASTS}
  ORDER BY o.next_attempt_at, o.seq LIMIT $count + 0`;
const ROWS = `SELECT ${CHOICE}, c.open_until IS NOT NULL AS is_probe ${NEXT_ROWS}`;
const LOAD = `SELECT ${loadOf("o.kind")} AS load ${NEXT_ROWS}`;

/**
 * The waiting destination that was served last. A new runner has no cursor and continues after this
 * destination. Otherwise short runs would never reach the end of the alphabet.
 */
const LAST_STARTED = `SELECT d.deliver_to FROM (SELECT DISTINCT o.deliver_to ${READY_BY_KIND} AND o.kind = +$kind) waiting
  CROSS JOIN main.dispatch_destinations d ON d.deliver_to = waiting.deliver_to
  WHERE started_at IS NOT NULL ORDER BY coalesce(${keptTurn("$kind")}, started_at) DESC, d.deliver_to DESC LIMIT 1`;

/** Returns a search that serves `wanted` claims in this transaction. */
export function searchByKind(db: Handle, level: Level, wanted: number): Search<Candidate> {
  const { options, kinds, isLimited } = level;
  const turns = Number(options.takesTurns === true);
  const hasRouteLimits = isLimited && Boolean(options.routeLimits?.size);
  const isPlain = Number(!hasRouteLimits && options.paceS === 0);
  const params = {
    ...claimParams(options),
    ...loadParams(options),
    turns,
    is_plain: isPlain,
    is_mixed: level.turns?.is_mixed ?? 1,
  };
  const routed = JSON.stringify(kinds);

  const enough = wanted + SPARE_DESTINATIONS;
  // Live claims raise the limit, so that busy destinations cannot crowd out idle ones.
  const most = enough + Number(column(db, `SELECT delivering FROM main.dispatch_figures`)[0]);
  const hasAside = exceeds(db, "FROM main.dispatch_aside_lanes", {});

  const before = cursors.get(db) ?? new Map<string, string>();
  const next = new Map(before);
  const all = kinds.flatMap((kind) => {
    // `own_pace` lists only this kind: reading the whole list for each kind takes quadratic time.
    const pace = options.routeLimits?.get(kind)?.paceS;
    const own = { ...params, kind, own_pace: pace === undefined ? null : JSON.stringify([kind]) };

    // If many lanes come due together, only some wake now, unless this pass finds too few offers.
    const hasMoreToWake = hasAside && wakeLanes(db, own, ASIDE.atOnce) === ASIDE.atOnce;

    const search = (after: string): Candidate[] => candidates(db, own, after, most);
    let after = before.get(kind) ?? "";
    let found = search(after);
    const needsStartingPoint = found.length >= enough && !before.has(kind);
    if (needsStartingPoint) {
      after = statement<ClaimableDestination>(db, LAST_STARTED).get(own)?.deliver_to ?? "";
      found = search(after);
    }

    const hasReachedEnd = found.length < enough;
    next.set(kind, hasReachedEnd ? "" : (found.at(-1)?.deliver_to ?? ""));
    if (!hasReachedEnd) return found;

    // Wrap around to the destinations before the cursor.
    const first = after === "" ? [] : search("");
    const mustWakeTheRest = hasMoreToWake && first.length < enough;
    if (!mustWakeTheRest) return found.concat(first);
    wakeLanes(db, own);
    return found.concat(search(""));
  });
  cursors.set(db, next);

  // Each destination makes one offer, from the lane with the earliest turn.
  all.sort((a, b) => a.turn - b.turn || a.next_attempt_at - b.next_attempt_at || a.seq - b.seq);
  const open = new Map<string, Candidate>();
  /** The next message of a destination may be in another lane, which this pass has not visited. */
  const loadAt = ({ deliver_to: to, load, flight }: Candidate): number =>
    kinds.length > 1
      ? (statement<ClaimableDestination>(db, LOAD).get({ ...params, to, routed, count: 1 })?.load ??
        flight)
      : load;
  const mayBeLess = new Set(all.flatMap((it) => (it.load < it.flight ? it.deliver_to : [])));
  for (const each of all) {
    const { deliver_to: to } = each;
    if (!open.has(to)) open.set(to, mayBeLess.has(to) ? { ...each, load: loadAt(each) } : each);
  }

  return {
    offers: (count) => [...open.values()].toSorted((a, b) => a.load - b.load).slice(0, count),
    rowsOf(offer, count) {
      const { deliver_to: to, load, room } = offer;
      const rows = statement<ClaimableRow>(db, ROWS).all({ ...params, to, routed, count });

      const mayOfferMore = rows.length === count && room !== count;
      if (turns || !mayOfferMore) open.delete(to);
      const rest = { load: load + count, turn: options.now, room: room && room - count };
      if (mayOfferMore) open.set(to, { ...offer, ...rest });
      return rows;
    },
    rewind: () => void cursors.set(db, before),
  };
}

/** Returns up to `most` lanes that can start a row, and sets aside blocked lanes on the way. */
function candidates(db: Handle, params: Params, after: string, most: number): Candidate[] {
  const found: Candidate[] = [];
  const passed: string[] = [];
  for (let from: string | undefined = after; from !== undefined && found.length < most;) {
    const count = most - found.length + passed.length;
    const lanes: Candidate[] = statement<Candidate>(db, LANES).all({
      ...params,
      after: from,
      count,
      visits_later: Number(passed.length < ASIDE.atOnce),
    });

    for (const lane of lanes)
      if (lane.seq !== null) found.push(lane);
      else if (!lane.flight) passed.push(lane.deliver_to);
    from = lanes[count - 1]?.deliver_to;
  }

  setAside(db, params, passed);
  return found.slice(0, most);
}
