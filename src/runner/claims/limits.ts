/** Decides what the claim of a pass may take: how many messages, of which kinds, and which not. */
import { type ClaimLimits, isDelivered, type Settlement } from "../../store/delivery.ts";
import type { SourceDeps } from "../deps.ts";
import type { Drain } from "../drain.ts";
import {
  attemptLimitsOf,
  backoffsOf,
  type Plan,
  prioritiesOf,
  type Route,
  routeLimitsOf,
  routeOf,
} from "../plan.ts";
import type { InFlight } from "./in_flight.ts";
import { leasesOf } from "./lease_length.ts";
import type { Outcomes } from "./outcomes.ts";
import type { PoolTurns } from "./pool_turns.ts";
import { type ClaimRequest, leavesOut } from "./prefetched.ts";

export interface LimitedSource {
  readonly deps: Pick<SourceDeps, "capacity" | "faults">;
  readonly drain: Pick<Drain, "settled" | "abandoned"> | null;
  readonly inFlight: Pick<InFlight, "seqs">;
  readonly outcomes: Pick<Outcomes, "deferred">;
  readonly pools: Pick<PoolTurns, "nextClaim" | "skips">;
}

/** @param settling outcomes that the same transaction writes */
export function claimLimits(
  source: LimitedSource,
  plan: Plan,
  request: ClaimRequest,
  settling: readonly Settlement[],
): ClaimLimits {
  const { pools, drain } = source;
  const { capacity, faults } = source.deps;
  const { atMost, freeSlots } = request;

  // A kind is left out if the claim is meant for others, or if its attempts could not start.
  pools.nextClaim(plan, capacity);
  const isSkipped = (route: Route | null): boolean =>
    leavesOut(request, route) || pools.skips(route);
  const leases = leasesOf(plan, (name) => {
    const route = name === null ? plan.defaultRoute : routeOf(plan, name);
    return faults?.isBlocked(name) === true || capacity?.roomIn(route) === 0 || isSkipped(route);
  });

  // The claim must fit the route with the least room, because all its messages may be for that
  // route. A route with no room sets no limit, because it is left out.
  const rooms = [plan.defaultRoute, ...plan.routes.values()]
    .filter((route) => !isSkipped(route))
    .map((route) => capacity?.claimRoomIn(route) || Infinity);

  return {
    atMost: Math.min(atMost, ...rooms),
    ...(freeSlots < atMost && { freeSlots }),
    priorities: prioritiesOf(plan),
    takesTurns: plan.concurrency > 1,
    routeLimits: routeLimitsOf(plan),
    sharedSlots: capacity?.long.sharedSlots(plan),
    backoffs: backoffsOf(plan),
    attemptLimits: attemptLimitsOf(plan),
    skip: [...(faults?.blockedLanes ?? []), ...(drain?.abandoned ?? [])],
    perDestination: plan.perDestination,
    paceS: plan.paceS,
    inFlight: seqsToLeaveOut(source, settling),
    ...leases,
  };
}

/** Limits that take no message. Leaving out every kind keeps the turns of destinations as they are. */
export function emptyClaim(
  source: LimitedSource,
  plan: Plan,
  settling: readonly Settlement[],
): ClaimLimits {
  const request = { atMost: 0, freeSlots: 0, isFor: { kinds: "all" } } as const;
  return { ...claimLimits(source, plan, request, settling), ...leasesOf(plan, () => true) };
}

/** A runner never claims a message again while it has a claim of it, even one that has run out. */
function seqsToLeaveOut(
  { inFlight, outcomes, drain }: LimitedSource,
  settling: readonly Settlement[],
): readonly number[] {
  const own = [...inFlight.seqs, ...outcomes.deferred.map(({ claim }) => claim.seq)];
  if (drain === null) return own;

  // A drain sends each message once. It skips the messages that this transaction may make due
  // again, and those that earlier passes did.
  const unfinished = settling.filter((each) => !isDelivered(each));
  return [...own, ...unfinished.map(({ claim }) => claim.seq), ...drain.settled];
}
