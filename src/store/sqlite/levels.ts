/** Plans the searches of a claim: one for each priority, by destination or by kind. */
import { PRIORITIES, rankOf } from "../../core/priority.ts";
import { kindsApart } from "./circuits.ts";
import type { ClaimNextOptions } from "./claim.ts";
import { AMONG, exceeds, READY_BY_KIND, waitingKinds } from "./kinds.ts";
import type { Handle } from "./sqlite.ts";
import { FEW_KEPT, type TurnState, turnState } from "./turns.ts";

export interface Level {
  /** The options of the claim, without the kinds of lower priorities. */
  readonly options: ClaimNextOptions;
  /** The due kinds of this priority and of higher ones. Empty if kinds make no difference. */
  readonly kinds: readonly string[];
  /** The due kinds that this level does not claim. */
  readonly leftOut: readonly string[];
  /** Set only for the first level, because that level's claims change the state. */
  readonly turns?: TurnState;
  readonly isByKind: boolean;
  /** Whether a kind with its own limits or circuit is waiting, or may be running. */
  readonly isLimited: boolean;
}

/** Up to this many unclaimable rows, stepping over them is faster than the search by kind. */
const FEW_ROWS = 64;
/** The search by destination steps over this many rows in the time it takes to search one kind. */
const ROWS_PER_KIND = 16;

/** A running message that was put on hold is no longer ready, but still counts for its route. */
const RUNNING = `FROM main.dispatch_outbox o INDEXED BY dispatch_flight WHERE o.status = 'delivering'`;
const PACED = `FROM main.dispatch_destinations INDEXED BY dispatch_paced WHERE paced_until > $now`;
const PACED_BY_WORKERS = `${PACED} AND paced_kind IS NOT NULL`;
const PAUSED = `FROM main.dispatch_destinations INDEXED BY dispatch_throttled WHERE throttled_until > $now`;
/** Up to this many paused destinations, stepping over them is faster than the search by kind. */
const FEW_PAUSES = 256;

/**
 * Returns a search for each priority that has due messages, highest first. The last search leaves
 * no kind out, because the earlier ones have claimed what they could. Only the search by kind
 * handles skipped lanes, and routes with their own circuit or `per_destination`.
 */
export function levelsToSearch(db: Handle, options: ClaimNextOptions): Level[] {
  const { priorities, skip = [], now } = options;
  const routes = [...(options.routeLimits ?? [])];
  const anyOf = (kinds: readonly string[], rows = READY_BY_KIND, beyond = 0): boolean =>
    kinds.length > 0 &&
    exceeds(db, `${rows} AND ${AMONG}`, { among: JSON.stringify(kinds) }, beyond);

  const paced = routes.flatMap(([kind, { paceS }]) => (paceS === undefined ? [] : kind));
  const isPaced = anyOf(paced);
  const apart = [
    ...routes.flatMap(([kind, { perDestination }]) => (perDestination ? kind : [])),
    ...kindsApart(db),
  ];
  const hasLaneRules = anyOf([...apart, ...skip.map(({ kind }) => kind)]) || anyOf(apart, RUNNING);
  const needsKinds =
    hasLaneRules || (isPaced && hasGeneralPace(db, options)) || isPacedOnlyByWorkers(db, options);
  const isLimited = needsKinds || isPaced;

  const turns = turnState(db, options);
  const hasManyPauses = exceeds(db, PAUSED, { now }, FEW_PAUSES);
  const hasManyKeptTurns = options.takesTurns === true && turns.kept > FEW_KEPT;
  const prefersKinds = hasManyPauses || hasManyKeptTurns;

  const kindsDiffer = isLimited || prefersKinds || anyOf([...(priorities?.keys() ?? [])]);
  const hasUnrouted = [options.defaultLeaseS, ...options.kinds.values()].includes(null);
  const waiting = kindsDiffer || hasUnrouted ? waitingKinds(db, options, kindsDiffer) : null;
  if (waiting === null)
    return [{ options, kinds: [], leftOut: [], turns, isByKind: false, isLimited }];

  const { due, asleep } = waiting;
  const levelOf = (kind: string): number =>
    asleep.includes(kind) ? PRIORITIES.length : rankOf(priorities, kind);
  const routed = [...due, ...asleep].filter((kind) => leaseOf(options, kind) !== null);
  const levels = [...new Set(routed.map(levelOf))].toSorted((a, b) => a - b);

  return levels.map((level) => {
    const kinds = routed.filter((kind) => levelOf(kind) <= level);
    const leases = new Map(kinds.map((kind) => [kind, leaseOf(options, kind)]));
    const leftOut = due.filter((kind) => !leases.has(kind));
    const few = FEW_ROWS + kinds.length * ROWS_PER_KIND;
    const isHighest = level === levels[0];
    const isLowest = level === levels.at(-1);
    return {
      options: isLowest ? options : { ...options, kinds: leases, defaultLeaseS: null },
      kinds,
      leftOut,
      ...(isHighest && { turns }),
      isByKind: needsKinds || prefersKinds || anyOf([...leftOut, ...paced], READY_BY_KIND, few),
      isLimited,
    };
  });
}

/**
 * The search by destination finds no destination that is waiting for the general pace, so it would
 * miss the messages of a route with its own pace.
 */
function hasGeneralPace(db: Handle, { paceS, now }: ClaimNextOptions): boolean {
  return paceS > 0 || exceeds(db, PACED, { now });
}

/** Whether a destination is waiting for a worker's pace, while this runner has no general pace. */
function isPacedOnlyByWorkers(db: Handle, { paceS, dueBy }: ClaimNextOptions): boolean {
  return paceS === 0 && exceeds(db, PACED_BY_WORKERS, { now: dueBy });
}

export function leaseOf({ kinds, defaultLeaseS }: ClaimNextOptions, kind: string): number | null {
  return kinds.has(kind) ? (kinds.get(kind) ?? null) : defaultLeaseS;
}
