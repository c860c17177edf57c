/**
 * Queues the claims that a worker makes ahead of its slots, so that a free slot need not wait for
 * the database (docs/reference/library.md#prefetch). `PrefetchRoom` decides how many.
 *
 * In each pass, `nextClaim` sizes the claim, `keep` queues the messages that cannot start yet, and
 * `claimed` prepares the next claim. When an attempt ends, `advance` starts the next message, by
 * priority and then in claim order. `InFlight` renews the leases meanwhile, and a claim starts only
 * with at least half of its lease left. A claim is given back without using an attempt if it waits
 * too long or expires, if its destination is paused, or if the worker stops.
 *
 * Limited kinds, which have their own `concurrency` or `pace`, never wait here. The database treats
 * waiting claims like running attempts, so ordering keys, `per_destination` and circuit breaker
 * probes need no rule here.
 */
import { circuitKey } from "../../core/circuit_key.ts";
import { type Moment, momentOf } from "../../core/clock.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import { PRIORITIES } from "../../core/priority.ts";
import { vanishedAttemptIn } from "../../core/stored_text.ts";
import {
  type ClaimLimits,
  optionsAt,
  type Renewal,
  type Settlement,
} from "../../store/delivery.ts";
import type { SourceDeps } from "../deps.ts";
import { countClaimed } from "../events.ts";
import { type InFlight, type Release, STOPPED } from "./in_flight.ts";
import { ageS, leaseS } from "./lease_length.ts";
import type { LockedOutcomes } from "./locked_outcomes.ts";
import { circuitRouteOf, type Plan, type Route, routeOf } from "../plan.ts";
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

interface Waiting {
  readonly claim: Dispatch;
  readonly plan: Plan;
  readonly beforeClaim: Moment;
  /**
   * When the claim joined the queue. The time that its transaction took is not part of the wait.
   */
  readonly since: Moment;
  /** A moment before its lease was granted or last renewed. */
  beforeLease: Moment;
}

export type ClaimSize = Required<Pick<ClaimLimits, "atMost" | "freeSlots">>;

interface Source {
  readonly deps: Pick<SourceDeps, "clock" | "capacity" | "counters">;
  readonly running: Pick<InFlight, "keepWaiting" | "start" | "release">;
  readonly unwritten: readonly Settlement[];
  readonly locked: Pick<LockedOutcomes, "has">;
  readonly claimsNoMore: boolean;
  readonly isClosed: boolean;
  readonly gatherMs: number;
}

export class Prefetched {
  private readonly source: Source;
  /** For each priority, highest first: the claims by lock token, oldest first. */
  private readonly queues = PRIORITIES.map(() => new Map<string | null, Waiting>());
  private readonly room: PrefetchRoom;
  /** Whether the next claim is made ahead, and so leaves out the kinds with their own limits. */
  private skipsLimited = false;
  /** The next claim is only for priorities higher than this rank. Infinity allows all of them. */
  private onlyAbove = Infinity;
  /**
   * Waiting claims of a lower priority than this rank do not start, so that the next claim has a
   * free slot. Infinity lets all of them start. It is set when a claim returns fewer messages than
   * asked for: the store may have stopped at an urgent message on its last attempt, which it claims
   * only for a free slot.
   */
  private yieldsBelow = Infinity;
  /** When a full queue may ask for a higher priority, on the monotonic clock; 0 is any time. */
  private asksAtMs = 0;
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
  nextClaim(plan: Plan, slots: number): ClaimSize {
    const room = this.roomIn(plan);
    const ahead = room > 0 && (this.skipsLimited || !hasLimited(plan)) ? room : 0;
    const atMost = slots + ahead - this.count;

    const first = this.queues.findIndex(({ size }) => size > 0);
    if (this.asksAtMs <= this.source.deps.clock.monotonicMs()) this.asksAtMs = 0;
    const isYielding = slots > 0 && first > this.yieldsBelow;
    // Even a full queue asks for one message of a higher priority, which would start next.
    const isFull = atMost <= 0 && this.asksAtMs === 0 && this.isOutranked(plan);

    this.onlyAbove = isYielding || isFull ? first : Infinity;
    return isYielding || isFull
      ? { atMost: Math.max(1, slots), freeSlots: Math.max(0, slots) }
      : { atMost: Math.max(0, atMost), freeSlots: Math.max(0, slots - this.count) };
  }

  /** Whether the waiting claims may run out before a pass brings more. */
  runsLow(plan: Plan): boolean {
    const full = plan.prefetch === "auto" ? this.roomIn(plan) : mostAhead(plan);
    return this.count < full / 3;
  }

  /** Whether the next claim must leave out this route. */
  skips(route: Route | null): boolean {
    return (this.skipsLimited && isLimited(route)) || rankOf(route) >= this.onlyAbove;
  }

  /**
   * Notes the result of a claim, and starts the waiting claims that have a slot.
   *
   * Limited kinds are claimed only for free slots, and a queue that is always refilled would leave
   * no slot free. A worker with such kinds therefore alternates. It first claims all kinds, for its
   * free slots only. If other kinds fill that claim, it claims ahead once, without limited kinds.
   * @param asked a moment before the claim
   * @returns whether this claim left out kinds, so that another one has to follow
   */
  claimed(plan: Plan, atMost: number, taken: readonly Dispatch[], asked: Moment): boolean {
    this.room.passEnded(asked.monotonicMs);

    const isForHigher = this.onlyAbove < Infinity;
    const isShort = !isForHigher && taken.length < atMost;
    if (!isShort) this.yieldsBelow = Infinity;
    this.advance();

    const asks = taken.length > 0 && this.isOutranked(plan);
    if (isShort && this.count > 0) this.yieldsBelow = Math.min(...ranksIn(plan));
    this.asksAtMs = asks ? this.source.deps.clock.monotonicMs() + STANDSTILL_MS : 0;

    const hasSkipped = this.skipsLimited;
    this.skipsLimited =
      !hasSkipped &&
      this.roomIn(plan) > 0 &&
      hasLimited(plan) &&
      taken.length >= atMost &&
      !taken.some(({ kind }) => isLimited(routeOf(plan, kind)));
    return hasSkipped || (isForHigher && this.count === 0);
  }

  /** Queues a new claim if it must wait for a slot or for older claims. Returns whether it did. */
  keep(
    claim: Dispatch,
    plan: Plan,
    moments: Pick<Waiting, "beforeClaim" | "beforeLease">,
  ): boolean {
    if (!isQueued(claim.kind, plan)) return false;

    const isNext = this.count === 0 && !this.failing(plan).has(circuitOf(claim, plan));
    if ((isNext || isFragile(claim)) && !this.isFull(plan)) return false;

    const { running, deps } = this.source;
    const waiting = { claim, plan, since: momentOf(deps.clock), ...moments };
    this.queues[rankOf(routeOf(plan, claim.kind))]?.set(claim.lock_token, waiting);
    running.keepWaiting(claim, plan, moments.beforeLease);
    return true;
  }

  /** @param asked a moment before the renewals were written */
  renewed(renewals: readonly Renewal[], results: readonly (boolean | null)[], asked: Moment): void {
    for (const [index, { lockToken }] of renewals.entries()) {
      const each = this.queues.find((queue) => queue.has(lockToken))?.get(lockToken);
      if (each === undefined) continue;
      if (results[index] === true) each.beforeLease = asked;
      if (results[index] === false) this.giveBack(each, LEASE_LOST);
    }
  }

  /** Gives back the claims that share this message's circuit, which has just opened or paused. */
  blocked(failed: Dispatch, by: keyof typeof BLOCKED): void {
    for (const each of this.queues.flatMap((queue) => [...queue.values()]))
      if (circuitOf(each.claim, each.plan) === circuitOf(failed, each.plan))
        this.giveBack(each, BLOCKED[by]);
  }

  /** Fills the slot of an attempt that has ended, without waiting for a pass. */
  attemptEnded(claim: Dispatch, plan: Plan, startedMs: number): void {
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
      if (queue.size > 0) this.advanceIn(queue, rank > this.yieldsBelow);
  }

  private advanceIn(queue: Map<string | null, Waiting>, isYielding: boolean): void {
    const { source } = this;
    const { clock } = source.deps;
    let failing: ReadonlySet<string> | undefined;

    for (const each of queue.values()) {
      const { claim, plan } = each;
      if (source.claimsNoMore || source.isClosed) this.giveBack(each, STOPPED);
      else if (this.waitLeftMs(each) <= 0) {
        this.room.stalled();
        this.giveBack(each, WAITED);
      } else if (isYielding || this.isFull(plan)) return;
      // The time of the claim (`updated_at`) plus its age is the current time by the database's
      // clock, which `expires_at` also uses. The database expires the message once it is given
      // back.
      else if (claim.updated_at + ageS(clock, each.beforeClaim) >= (claim.expires_at ?? Infinity))
        this.giveBack(each, EXPIRING);
      else if (
        this.isLeased(each) &&
        !(failing ??= this.failing(plan)).has(circuitOf(claim, plan))
      ) {
        queue.delete(claim.lock_token);
        countClaimed(source.deps.counters, claim);
        source.running.start(claim, plan);
      }
    }
  }

  /** Milliseconds until the waiting claims need a pass; Infinity if none is waiting. */
  passInMs(): number {
    if (this.count === 0) return Infinity;
    if (this.source.claimsNoMore) return 0;

    const leftMs = this.queues.map(([oldest]) => (oldest ? this.waitLeftMs(oldest[1]) : Infinity));
    const askInMs = (this.asksAtMs || Infinity) - this.source.deps.clock.monotonicMs();
    return Math.max(1, Math.min(askInMs, ...leftMs));
  }

  /** How much longer this claim may wait for a slot. */
  private waitLeftMs({ plan, since }: Waiting): number {
    return timesOf(plan).waitMs - ageS(this.source.deps.clock, since) * 1_000;
  }

  /** Whether a kind has a higher priority than the waiting claim that starts next. */
  private isOutranked(plan: Plan): boolean {
    const first = this.queues.findIndex(({ size }) => size > 0);
    return first > 0 && first > Math.min(...ranksIn(plan));
  }

  /**
   * How many claims may wait. There is less room if the kinds differ in priority. Waiting claims
   * could otherwise keep a higher priority from being claimed, by filling the slots that a limited
   * kind needs or by using up `per_destination`.
   */
  private roomIn(plan: Plan): number {
    const room = this.room.size(plan);
    if (room === 0 || new Set(ranksIn(plan)).size < 2) return room;
    if (hasLimited(plan)) return 0;
    return Math.max(0, Math.min(room, plan.perDestination - plan.concurrency));
  }

  private isFull({ concurrency }: Plan): boolean {
    return this.source.deps.capacity?.isFull(concurrency) === true;
  }

  /** Whether half of the lease is certainly left. If not, the claim waits for its renewal. */
  private isLeased({ claim, plan, beforeLease }: Waiting): boolean {
    return ageS(this.source.deps.clock, beforeLease) <= leaseS(routeOf(plan, claim.kind)) / 2;
  }

  /**
   * The circuits that an unwritten failure may open or pause. Their claims do not start until that
   * failure is written, unless its message is locked, which may last.
   */
  private failing(plan: Plan): ReadonlySet<string> {
    const failures = this.source.unwritten.filter((settlement) => {
      const { claim, outcome } = settlement;
      if (outcome.kind !== "failed" || this.source.locked.has(settlement)) return false;
      return (
        outcome.throttled || optionsAt(plan.circuit, circuitRouteOf(plan, claim.kind)).failures > 0
      );
    });
    return new Set(failures.map(({ claim }) => circuitOf(claim, plan)));
  }

  private giveBack({ claim, plan }: Waiting, why: Release): void {
    for (const queue of this.queues) queue.delete(claim.lock_token);
    this.source.running.release(claim, plan, why);
  }
}

/** Whether the claims of this kind go through the queue. */
function isQueued(kind: string, plan: Plan): boolean {
  return mostAhead(plan) > 0 && !isLimited(routeOf(plan, kind));
}

/**
 * A crash costs every waiting claim an attempt. So a message skips the queue if this is its last
 * attempt, or the attempt after a crash. The store claims these only for a free slot.
 */
function isFragile({ attempt, max_attempts, reason_summary: summary }: Dispatch): boolean {
  return attempt >= max_attempts || (attempt > 1 && vanishedAttemptIn(summary) !== null);
}

function circuitOf({ kind, deliver_to }: Dispatch, plan: Plan): string {
  return circuitKey(deliver_to, circuitRouteOf(plan, kind));
}

/**
 * Whether claims of this route must start at once. The database spaces claims by `pace`, so queued
 * claims could start too close together. A waiting claim would also count against the kind's
 * `concurrency` for all workers.
 */
function isLimited(route: Route | null): boolean {
  return route?.concurrency !== undefined || (route?.paceS ?? 0) > 0;
}

function hasLimited({ routes }: Plan): boolean {
  return [...routes.values()].some(isLimited);
}

/** Rank 0 is the highest priority. */
function rankOf(route: Route | null): number {
  return PRIORITIES.indexOf(route?.priority ?? "normal");
}

function ranksIn({ routes, defaultRoute }: Plan): number[] {
  return [defaultRoute, ...routes.values()].filter((route) => route !== null).map(rankOf);
}
