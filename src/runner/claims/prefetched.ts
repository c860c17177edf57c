/**
 * Queues the claims that a worker makes ahead of its slots, so that a free slot need not wait for
 * the database (docs/reference/library.md#prefetch). `prefetch_room.ts` decides if and how many.
 *
 * In each pass, `nextClaim` says what to claim, `keep` queues the claims that cannot start yet, and
 * `claimed` chooses the next mode. When an attempt ends, `advance` starts the next claim, by
 * priority and then in claim order. `InFlight` renews the leases meanwhile, and a claim starts only
 * with at least half of its lease left. A claim is given back without using an attempt if it waits
 * too long, expires or loses its lease, if its destination is paused, or if the worker stops.
 *
 * The queue is always in one of three modes. Only the answer to a claim changes the mode.
 * - `filling` is the first and usual one. A claim is for all kinds, and fills the free slots and
 *   the queue. If some kinds are limited, it fills only the slots, because those kinds cannot wait.
 * - `topping up` fills the queue of such a worker, with a claim that leaves the limited kinds out.
 *   It is entered when other kinds have filled a claim, and left after one claim. If the worker
 *   stayed in it, the queue would never leave a slot free for a limited kind.
 * - `yielding` keeps claims below the highest priority from starting, and offers the free slots to
 *   a claim for higher priorities. It is entered when a claim comes back short while claims are
 *   waiting: the store may have stopped at an urgent message that it claims only for a free slot.
 *   It is left after the offer, or after a claim that comes back full.
 *
 * In any mode, a queue that is full still asks for one message of a higher priority, which would
 * start next. After a claim that brought messages, it first waits `STANDSTILL_MS` for new room.
 *
 * The database treats waiting claims like running attempts, so ordering keys, `per_destination` and
 * circuit breaker probes need no rule here.
 */
import { circuitKey } from "../../core/circuit_key.ts";
import { type Claim, isFragile } from "../../core/claim.ts";
import { ageS, type Moment, momentOf } from "../../core/clock.ts";
import { PRIORITIES } from "../../core/priority.ts";
import { optionsAt } from "../../store/delivery.ts";
import type { SourceDeps } from "../deps.ts";
import { countClaimed } from "../events.ts";
import { circuitRouteOf, type Plan, type Route, routeOf } from "../plan.ts";
import { type InFlight, type Release, STOPPED } from "./in_flight.ts";
import type { Outcomes } from "./outcomes.ts";
import { hasLimited, hasPriorities, isLimited, rankOf, topRank } from "./prefetch_kinds.ts";
import { mostAhead, PrefetchRoom, timesOf } from "./prefetch_room.ts";

/** Handlers that never wait for I/O run back to back for this long. Then the event loop runs. */
const LONGEST_CHAIN_MS = 10;
/** If the queue is still full this long after a claim, the worker looks for a higher priority. */
const STANDSTILL_MS = 50;

const WAITED = { reason: "no slot became free in time", busy: true };
const LEASE_LOST = { reason: "the lease was lost", busy: true };
const EXPIRING = { reason: "the expiry time was reached", busy: true, usesTurn: true };
const BLOCKED = {
  circuit: { reason: "the circuit breaker opened", busy: true, usesTurn: true },
  pause: { reason: "the receiver asked for a pause", busy: true, usesTurn: true },
};

type Mode =
  | { readonly is: "filling" }
  | { readonly is: "topping up" }
  /** `toRank` is the highest priority of the worker's kinds. */
  | { readonly is: "yielding"; readonly toRank: number };

/** What the next claim asks for. Without prefetch, it is for all kinds and for the free slots. */
export interface ClaimRequest {
  readonly atMost: number;
  /** How many of these can start at once. */
  readonly freeSlots: number;
  readonly isFor:
    | { readonly kinds: "all" | "unlimited" }
    | { readonly kinds: "higher"; readonly thanRank: number };
}

interface ClaimAnswer {
  readonly taken: readonly Claim[];
  /** Whether the claim brought as many messages as it asked for. */
  readonly isFull: boolean;
  /** A moment before the claim. */
  readonly asked: Moment;
}

interface Waiting {
  readonly claim: Claim;
  readonly plan: Plan;
  readonly beforeClaim: Moment;
  /**
   * When the claim joined the queue. The time that its transaction took is not part of the wait.
   */
  readonly since: Moment;
}

interface Source {
  readonly deps: Pick<SourceDeps, "clock" | "capacity" | "counters">;
  readonly inFlight: Pick<InFlight, "hasHalfLeft" | "isLost" | "start" | "release">;
  readonly outcomes: Pick<Outcomes, "unwritten" | "hasMetLock">;
  readonly claimsNoMore: boolean;
  readonly isClosed: boolean;
  readonly gatherMs: number;
  readonly putOffSinceMs: number | null;
}

export class Prefetched {
  private readonly source: Source;
  /** For each priority, highest first: its claims, oldest first. */
  private readonly queues = PRIORITIES.map(() => new Set<Waiting>());
  private readonly room: PrefetchRoom;
  private mode: Mode = { is: "filling" };
  /** When the wait of `STANDSTILL_MS` ends, on the monotonic clock; null if none is under way. */
  private standstillAtMs: number | null = null;
  private chainSinceMs = 0;

  constructor(source: Source) {
    this.source = source;
    this.room = new PrefetchRoom(source);
  }

  get count(): number {
    return this.queues.reduce((sum, { size }) => sum + size, 0);
  }

  /**
   * Decides what the next claim asks for.
   * @param slots how many more attempts may start
   */
  nextClaim(plan: Plan, slots: number): ClaimRequest {
    const { count, nextRank } = this;
    const isToppingUp = this.mode.is === "topping up";
    const room = this.room.size(plan);
    const ahead = room > 0 && (isToppingUp || !hasLimited(plan)) ? room : 0;
    const atMost = slots + ahead - count;

    const nowMs = this.source.deps.clock.monotonicMs();
    if (this.standstillAtMs !== null && this.standstillAtMs <= nowMs) this.standstillAtMs = null;

    const offersSlots = slots > 0 && this.yields(nextRank);
    const isStandingStill = atMost <= 0 && this.standstillAtMs === null && this.isOutranked(plan);
    if (offersSlots || isStandingStill)
      return {
        atMost: Math.max(1, slots),
        freeSlots: Math.max(0, slots),
        isFor: { kinds: "higher", thanRank: nextRank },
      };

    return {
      atMost: Math.max(0, atMost),
      freeSlots: Math.max(0, slots - count),
      isFor: { kinds: isToppingUp ? "unlimited" : "all" },
    };
  }

  /** Queues a new claim if it must wait for a slot or for older claims. Returns whether it did. */
  keep(claim: Claim, plan: Plan, beforeClaim: Moment): boolean {
    if (!isQueued(claim.kind, plan)) return false;

    const isNext = (): boolean =>
      this.count === 0 && !this.failingCircuits(plan).has(circuitOf(claim, plan));
    const startsNow = this.hasFreeSlot(plan) && (isNext() || isFragile(claim));
    if (startsNow) return false;

    const since = momentOf(this.source.deps.clock);
    this.queues[rankOf(routeOf(plan, claim.kind))]?.add({ claim, plan, beforeClaim, since });
    return true;
  }

  /**
   * Chooses the mode after a claim, and starts the waiting claims that have a slot.
   * @returns whether this claim left out kinds, so that another one has to follow
   */
  claimed(plan: Plan, { isFor }: ClaimRequest, { taken, isFull, asked }: ClaimAnswer): boolean {
    // The queue has to last through the rest before a pass too.
    this.room.passEnded(this.source.putOffSinceMs ?? asked.monotonicMs);

    // The old mode ends first, so that claims that were yielding can start.
    const isShort = !isFull && isFor.kinds !== "higher";
    const keepsYielding = this.mode.is === "yielding" && isShort;
    if (!keepsYielding) this.mode = { is: "filling" };
    this.advance();

    if (isShort && this.count > 0 && hasPriorities(plan))
      this.mode = { is: "yielding", toRank: topRank(plan) };
    else if (isFull && isFor.kinds === "all" && this.needsTopUp(plan, taken))
      this.mode = { is: "topping up" };

    const mayStandStill = taken.length > 0 && this.isOutranked(plan);
    const nowMs = this.source.deps.clock.monotonicMs();
    this.standstillAtMs = mayStandStill ? nowMs + STANDSTILL_MS : null;
    return isFor.kinds === "unlimited" || (isFor.kinds === "higher" && this.count === 0);
  }

  /** Fills the slot of an attempt that has ended, without waiting for a pass. */
  attemptEnded(claim: Claim, plan: Plan, startedMs: number): void {
    // If messages like this one cannot wait, a claim ahead would find nothing.
    if (isQueued(claim.kind, plan) && !isFragile(claim)) this.room.attemptEnded(plan, startedMs);
    if (this.count === 0) return;

    const { clock } = this.source.deps;
    if (clock.monotonicMs() - this.chainSinceMs < LONGEST_CHAIN_MS) return this.advance();
    void clock.sleep(0).then(() => {
      this.chainSinceMs = clock.monotonicMs();
      return this.advance();
    });
  }

  /** Gives back the claims that may wait no longer, and starts others while slots are free. */
  advance(): void {
    for (const [rank, queue] of this.queues.entries())
      if (queue.size > 0) this.advanceIn(queue, this.yields(rank));
  }

  /** Gives back the claims that a renewal has found to be lost. */
  releaseLost(): void {
    for (const each of this.all())
      if (this.source.inFlight.isLost(each.claim)) this.release(each, LEASE_LOST);
  }

  /** Gives back the claims that share this message's circuit, which has just opened or paused. */
  releaseBlocked(failed: Claim, by: keyof typeof BLOCKED): void {
    for (const each of this.all())
      if (circuitOf(each.claim, each.plan) === circuitOf(failed, each.plan))
        this.release(each, BLOCKED[by]);
  }

  /** Whether the waiting claims may run out before a pass brings more. */
  runsLow(plan: Plan): boolean {
    const full = plan.prefetch === "auto" ? this.room.size(plan) : mostAhead(plan);
    return this.count < full / 3;
  }

  /** Milliseconds until the waiting claims need a pass; Infinity if none is waiting. */
  passInMs(): number {
    if (this.count === 0) return Infinity;
    if (this.source.claimsNoMore) return 0;

    const leftMs = this.queues.map(([oldest]) => (oldest ? this.waitLeftMs(oldest) : Infinity));
    const standstillInMs = (this.standstillAtMs ?? Infinity) - this.source.deps.clock.monotonicMs();
    return Math.max(1, Math.min(standstillInMs, ...leftMs));
  }

  private advanceIn(queue: Set<Waiting>, isYielding: boolean): void {
    const { source } = this;
    const { inFlight, deps } = source;
    let failing: ReadonlySet<string> | undefined;

    for (const each of queue) {
      const { claim, plan } = each;
      // This is read for each claim, because a handler that has just started may stop the worker.
      if (source.claimsNoMore || source.isClosed) {
        this.release(each, STOPPED);
        continue;
      }
      if (this.waitLeftMs(each) <= 0) {
        this.room.stalled();
        this.release(each, WAITED);
        continue;
      }

      if (isYielding || !this.hasFreeSlot(plan)) return;
      if (this.hasExpired(each)) {
        this.release(each, EXPIRING);
        continue;
      }

      // Later claims may pass one that is waiting for its renewal, or for a failure to be written.
      if (!inFlight.hasHalfLeft(claim)) continue;
      failing ??= this.failingCircuits(plan);
      if (failing.has(circuitOf(claim, plan))) continue;

      queue.delete(each);
      countClaimed(deps.counters, claim);
      inFlight.start(claim, plan);
    }
  }

  /** The priority of the waiting claim that starts next; -1 if none is waiting. */
  private get nextRank(): number {
    return this.queues.findIndex(({ size }) => size > 0);
  }

  /** Whether the mode keeps the claims of this priority from starting. */
  private yields(rank: number): boolean {
    return this.mode.is === "yielding" && rank > this.mode.toRank;
  }

  /** Whether a kind has a higher priority than the waiting claim that starts next. */
  private isOutranked(plan: Plan): boolean {
    const { nextRank } = this;
    return nextRank > 0 && nextRank > topRank(plan);
  }

  /** Whether a claim was kept to the free slots for the sake of limited kinds, and got none. */
  private needsTopUp(plan: Plan, taken: readonly Claim[]): boolean {
    if (this.room.size(plan) === 0 || !hasLimited(plan)) return false;
    return !taken.some(({ kind }) => isLimited(routeOf(plan, kind)));
  }

  private hasFreeSlot({ concurrency }: Plan): boolean {
    return this.source.deps.capacity?.isFull(concurrency) !== true;
  }

  /** How much longer this claim may wait for a slot. */
  private waitLeftMs({ plan, since }: Waiting): number {
    return timesOf(plan).waitMs - ageS(this.source.deps.clock, since) * 1_000;
  }

  /** The database expires such a message once it is given back. */
  private hasExpired({ claim, beforeClaim }: Waiting): boolean {
    // The time of the claim plus its age is the time by the database's clock, as `expires_at` is.
    const now = claim.updated_at + ageS(this.source.deps.clock, beforeClaim);
    return now >= (claim.expires_at ?? Infinity);
  }

  /**
   * The circuits that an unwritten failure may open or pause. Their claims do not start until that
   * failure is written, unless its message is locked, which may last.
   */
  private failingCircuits(plan: Plan): ReadonlySet<string> {
    const { outcomes } = this.source;
    const circuits = new Set<string>();
    for (const settlement of outcomes.unwritten) {
      const { claim, outcome } = settlement;
      if (outcome.kind !== "failed" || outcomes.hasMetLock(settlement)) continue;
      const hasBreaker = optionsAt(plan.circuit, circuitRouteOf(plan, claim.kind)).failures > 0;
      if (outcome.throttled || hasBreaker) circuits.add(circuitOf(claim, plan));
    }
    return circuits;
  }

  private all(): readonly Waiting[] {
    return this.queues.flatMap((queue) => [...queue]);
  }

  private release(each: Waiting, why: Release): void {
    for (const queue of this.queues) queue.delete(each);
    this.source.inFlight.release(each.claim, each.plan, why);
  }
}

/** Whether a claim with this request must leave out this route. */
export function leavesOut({ isFor }: ClaimRequest, route: Route | null): boolean {
  if (isFor.kinds === "higher") return rankOf(route) >= isFor.thanRank;
  return isFor.kinds === "unlimited" && isLimited(route);
}

/** Whether the claims of this kind go through the queue. */
function isQueued(kind: string, plan: Plan): boolean {
  return mostAhead(plan) > 0 && !isLimited(routeOf(plan, kind));
}

function circuitOf({ kind, deliver_to }: Claim, plan: Plan): string {
  return circuitKey(deliver_to, circuitRouteOf(plan, kind));
}
