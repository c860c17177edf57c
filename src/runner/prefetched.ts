/**
 * The claims that a worker has made ahead of its slots (docs/library.md#prefetch). They wait here
 * in claim order, and `InFlight` renews their leases. The database counts them as live claims, so
 * ordering keys, `per_destination` and probes need no rule here.
 */
import { type Moment, momentOf } from "../core/clock.ts";
import type { Dispatch } from "../core/dispatch.ts";
import type { Renewal } from "../store/delivery.ts";
import { type Release, STOPPED } from "./in_flight.ts";
import { ageS, leaseS } from "./leases.ts";
import { type Plan, type Route, routeOf } from "./plan.ts";
import type { RunnerSource } from "./source.ts";

/** A claim is given back after this wait, so that other workers can take it. */
const LONGEST_WAIT_S = 3;
/** Only attempts that took less than this, and ended within this time, justify claiming ahead. */
const QUICK_MS = 1_000;
/** Handlers that never wait for I/O follow each other for this long. Then the event loop runs. */
const LONGEST_CHAIN_MS = 10;

const WAITED = { reason: `no slot became free for ${LONGEST_WAIT_S}s`, busy: true };
const LEASE_LOST = { reason: "the lease was lost", busy: true };
const EXPIRING = { reason: "the expiry time was reached", busy: true };
const CIRCUIT_OPEN = { reason: "the circuit breaker opened", busy: true };

interface Waiting {
  readonly claim: Dispatch;
  readonly plan: Plan;
  readonly beforeClaim: Moment;
  /** When it began to wait. A slow claim does not shorten the wait. */
  readonly since: Moment;
  /** A moment before its lease was granted or last renewed. */
  beforeLease: Moment;
}

export class Prefetched {
  private readonly source: RunnerSource;
  /** By lock token, oldest first. */
  private readonly waiting = new Map<string | null, Waiting>();
  /** When recent quick attempts ended, on the monotonic clock. Null until a claim waits too long. */
  private quickEndsMs: number[] | null = null;
  /** Whether the next claim is made ahead, and so leaves out the kinds with their own limits. */
  private skipsLimited = false;
  private chainSinceMs = 0;

  constructor(source: RunnerSource) {
    this.source = source;
  }

  get count(): number {
    return this.waiting.size;
  }

  /** How many messages the next claim may take beyond the free slots. It may be negative. */
  extraSlots(plan: Plan): number {
    const room = this.roomIn(plan);
    return (room > 0 && (this.skipsLimited || !hasLimited(plan)) ? room : 0) - this.count;
  }

  /** Whether the waiting claims may run out before a pass brings more. */
  runsLow({ prefetch = 0 }: Plan): boolean {
    return this.count < prefetch / 3;
  }

  /** Whether the next claim must leave out this route. */
  skips(route: Route | null): boolean {
    return this.skipsLimited && isLimited(route);
  }

  /**
   * Notes the result of a claim. Limited kinds are claimed only for free slots, and constant
   * refilling would leave none. So a worker that has such kinds claims ahead once after each claim
   * that filled its free slots without them.
   * @returns whether this claim left them out, so that another one has to follow
   */
  claimed(plan: Plan, atMost: number, taken: readonly Dispatch[]): boolean {
    const hasSkipped = this.skipsLimited;
    this.skipsLimited =
      !hasSkipped &&
      this.roomIn(plan) > 0 &&
      hasLimited(plan) &&
      taken.length >= atMost &&
      !taken.some(({ kind }) => isLimited(routeOf(plan, kind)));
    return hasSkipped;
  }

  /** Keeps a new claim if it has to wait for a slot or for older claims. Returns whether it does. */
  keep(
    claim: Dispatch,
    plan: Plan,
    moments: Pick<Waiting, "beforeClaim" | "beforeLease">,
  ): boolean {
    if (!plan.prefetch || isLimited(routeOf(plan, claim.kind))) return false;
    if (this.count === 0 && !this.isFull(plan)) return false;
    const { running, deps } = this.source;
    this.waiting.set(claim.lock_token, { claim, plan, since: momentOf(deps.clock), ...moments });
    running.keepWaiting(claim, plan, moments.beforeLease);
    return true;
  }

  /** @param asked a moment before the renewals were written */
  renewed(renewals: readonly Renewal[], results: readonly (boolean | null)[], asked: Moment): void {
    for (const [index, { lockToken }] of renewals.entries()) {
      const each = this.waiting.get(lockToken);
      if (each === undefined) continue;
      if (results[index] === true) each.beforeLease = asked;
      if (results[index] === false) this.giveBack(each, LEASE_LOST);
    }
  }

  circuitOpened(deliverTo: string): void {
    for (const each of this.waiting.values())
      if (each.claim.deliver_to === deliverTo) this.giveBack(each, CIRCUIT_OPEN);
  }

  /** Fills the slot of an attempt that has ended, without waiting for a pass. */
  attemptEnded(startedMs: number): void {
    if (this.count === 0 && this.quickEndsMs === null) return;
    const { clock } = this.source.deps;
    const nowMs = clock.monotonicMs();
    if (nowMs - startedMs < QUICK_MS) this.quickEndsMs?.push(nowMs);
    if (nowMs - this.chainSinceMs < LONGEST_CHAIN_MS) return this.advance();
    void clock.sleep(0).then(() => {
      this.chainSinceMs = clock.monotonicMs();
      return this.advance();
    });
  }

  /** Gives back the claims that may wait no longer, and starts others while slots are free. */
  advance(): void {
    const { source } = this;
    const { clock } = source.deps;
    let failing: ReadonlySet<string> | undefined;
    for (const each of this.waiting.values()) {
      const { claim, plan } = each;
      if (source.claimsNoMore || source.isClosed) this.giveBack(each, STOPPED);
      else if (ageS(clock, each.since) >= LONGEST_WAIT_S) {
        this.quickEndsMs ??= [];
        this.giveBack(each, WAITED);
      } else if (this.isFull(plan)) return;
      // `updated_at` is the time of the claim, so this compares times of the database only. The
      // database ends the message once it is back.
      else if (claim.updated_at + ageS(clock, each.beforeClaim) >= (claim.expires_at ?? Infinity))
        this.giveBack(each, EXPIRING);
      else if (this.isLeased(each) && !(failing ??= this.failing(plan)).has(claim.deliver_to)) {
        this.waiting.delete(claim.lock_token);
        source.running.start(claim, plan);
      }
    }
  }

  /** Milliseconds until a claim has to be given back; Infinity if none is waiting. */
  giveBackInMs(): number {
    const [oldest] = this.waiting.values();
    if (oldest === undefined) return Infinity;
    if (this.source.claimsNoMore) return 0;
    return Math.max(1, (LONGEST_WAIT_S - ageS(this.source.deps.clock, oldest.since)) * 1_000);
  }

  /**
   * How many claims may wait. Once a claim has waited too long, only as many may wait as quick
   * attempts have just ended. So slow or hanging handlers cause no loop of claims and releases.
   */
  private roomIn({ prefetch = 0 }: Plan): number {
    if (this.quickEndsMs === null) return prefetch;
    const sinceMs = this.source.deps.clock.monotonicMs() - QUICK_MS;
    this.quickEndsMs = this.quickEndsMs.slice(-prefetch).filter((endMs) => endMs > sinceMs);
    return this.quickEndsMs.length;
  }

  private isFull({ concurrency }: Plan): boolean {
    return this.source.deps.capacity?.isFull(concurrency) === true;
  }

  /** Whether half of the lease is certainly left. If not, the claim waits for its renewal. */
  private isLeased({ claim, plan, beforeLease }: Waiting): boolean {
    return ageS(this.source.deps.clock, beforeLease) <= leaseS(routeOf(plan, claim.kind)) / 2;
  }

  /** The destinations whose circuit an unwritten failure may open. Their claims wait for that. */
  private failing({ circuit }: Plan): ReadonlySet<string> {
    const unwritten = circuit.failures > 0 ? this.source.unwritten : [];
    const failures = unwritten.filter(({ outcome }) => outcome.kind === "failed");
    return new Set(failures.map(({ claim }) => claim.deliver_to));
  }

  private giveBack({ claim, plan }: Waiting, why: Release): void {
    this.waiting.delete(claim.lock_token);
    this.source.deps.counters.attempted -= 1;
    this.source.running.release(claim, plan, why);
  }
}

/**
 * Whether claims of this route must start at once. The database applies a pace to claims, not to
 * starts, and a waiting claim would use up the kind's `concurrency` for all workers.
 */
function isLimited(route: Route | null): boolean {
  return route?.concurrency !== undefined || (route?.paceS ?? 0) > 0;
}

function hasLimited({ routes }: Plan): boolean {
  return [...routes.values()].some(isLimited);
}
