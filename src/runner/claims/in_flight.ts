/**
 * Keeps the leases of the claims that a runner has in one database, and runs their attempts. No
 * other part builds a renewal or judges a lease.
 *
 * A claim goes through three stages. Its lease stays here in all of them, while one part at a time
 * decides what happens to it next:
 * - `waiting`, from `accept`. `start.ts` decides at once, or passes the claim to `Prefetched`.
 * - `running`, from `start`. The transport has the claim until its attempt ends.
 * - `ended`, when the attempt ends or `release` gives the claim back unstarted. `Outcomes` has its
 *   outcome. Once the database has written or refused that, `forget` drops the lease.
 *
 * A lease is renewed after a third of its time. So it runs out only if the runner is dead, frozen
 * or cut off from the database, or if an attempt lasts longer than it should. It is lost only once
 * another claim or an operator has taken the message. A waiting claim then never starts. A running
 * or ended one still sends its outcome, and the database answers that it no longer counts.
 */
import type { Claim } from "../../core/claim.ts";
import { ageS, type Clock, hasClockJumped, type Moment, momentOf } from "../../core/clock.ts";
import type { Outcome } from "../../core/dispatch.ts";
import { invariant } from "../../core/errors.ts";
import { withRefund } from "../../core/refund.ts";
import type { Renewal, SettledAndClaimed } from "../../store/delivery.ts";
import type { Capacity } from "../capacity.ts";
import { type Plan, policyOf, type Route, routeOf, type Routing } from "../plan.ts";
import type { Signals } from "../signals.ts";
import { attempt } from "./attempt.ts";
import { keepsDedupKeyMs, leaseS, longestRunMs } from "./lease_length.ts";
import type { Outcomes } from "./outcomes.ts";

export interface InFlightDeps {
  readonly clock: Clock;
  /** Path or connection URL of the database. */
  readonly database: string;
  readonly signals: Pick<Signals, "stop" | "kill" | "now" | "wake">;
  /** Null for a one-off send, which counts its own slots. */
  readonly capacity: Capacity | null;
  readonly outcomes: Pick<Outcomes, "add">;
  /** Called when an attempt has ended, with the time of its start on the monotonic clock. */
  readonly onAttemptEnd: (claim: Claim, outcome: Outcome, startedMs: number) => void;
}

/** Its times are on the monotonic clock. */
interface Lease {
  readonly renewal: Renewal;
  readonly route: Route | null;
  stage: "waiting" | "running" | "ended";
  /** What the database last said about the lease. A lost one is never renewed again. */
  status: "granted" | "renewed" | "lost";
  /** A moment before the database granted or last renewed the lease. */
  askedAt: Moment;
  /** When the runner received that answer. */
  answeredAtMs: number;
  renewAtMs: number;
  /** When renewals pause, because the running attempt should have ended by then. */
  renewUntilMs: number;
  /** From when the renewals of a running attempt say that it `isOverdue`. */
  overdueAtMs: number;
}

/** A new claim is fresh for this long. After that, the process may have been frozen meanwhile. */
const FRESH_CLAIM_S = 1;
/**
 * A renewal counts even if the message's row is locked, but cannot tell whether the claim is still
 * ours. So it is repeated after this time.
 */
const LOCKED_AGAIN_MS = 1_000;

/** Why a claim is given back. */
export interface Release {
  readonly reason: string;
  /**
   * Whether the runner or the database was only briefly too busy, so the attempt may start again.
   */
  readonly busy: boolean;
  /** Whether the claim still counts as its destination's turn, so that others go first. */
  readonly usesTurn?: boolean;
}

export const STOPPED: Release = { reason: "the runner was stopped", busy: false };

export class InFlight {
  /** The number of running attempts. */
  running = 0;
  /** When a claim last ended, on the monotonic clock. */
  lastEndedMs = 0;

  private readonly deps: InFlightDeps;
  /** By lock token, because a message may be claimed anew while an older outcome is unwritten. */
  private readonly leases = new Map<string | null, Lease>();
  /** When the latest jump of the wall clock was noticed, or else when this object was created. */
  private steadySince: Moment;

  constructor(deps: InFlightDeps) {
    this.deps = deps;
    this.steadySince = momentOf(deps.clock);
  }

  /** `seq` of each message whose claim is waiting or running. */
  get seqs(): readonly number[] {
    const unended = [...this.leases.values()].filter(({ stage }) => stage !== "ended");
    return unended.map(({ renewal }) => renewal.seq);
  }

  /** Takes a new claim, which is then waiting. */
  accept({ seq, kind, lock_token: token }: Claim, plan: Routing, beforeClaim: Moment): void {
    const route = routeOf(plan, kind);
    const renewal = { seq, lockToken: token ?? "", leaseS: leaseS(route) };
    this.leases.set(token, {
      renewal,
      route,
      stage: "waiting",
      status: "granted",
      askedAt: beforeClaim,
      answeredAtMs: this.deps.clock.monotonicMs(),
      renewAtMs: beforeClaim.monotonicMs + thirdMs(renewal),
      renewUntilMs: Infinity,
      overdueAtMs: Infinity,
    });
  }

  /** Starts the attempt of a waiting claim. */
  start(claim: Claim, plan: Plan): void {
    const { clock, capacity, onAttemptEnd } = this.deps;
    const lease = this.leaseOf(claim);
    const startedMs = clock.monotonicMs();
    this.moveTo("running", lease);
    lease.renewUntilMs = startedMs + longestRunMs(lease.route);
    lease.overdueAtMs = startedMs + keepsDedupKeyMs(claim, lease.route, plan);

    const start = capacity?.started(lease.route, claim);
    void attempt(claim, lease.route, this.deps).then((outcome) => {
      const final = withRefund(outcome, claim);
      this.end(claim, plan, final);
      if (start !== undefined) capacity?.ended(start, final);
      return onAttemptEnd(claim, outcome, startedMs);
    });
  }

  /** Gives a waiting claim back without starting its attempt. That, too, is an outcome to write. */
  release(claim: Claim, plan: Routing, { reason, ...why }: Release): void {
    const error = `${reason} before delivery started`;
    this.end(claim, plan, { kind: "released", error, exhausted: false, ...why });
  }

  /** Drops the lease of a claim that is not running. Unless it was settled, the lease runs out. */
  forget(claim: Claim): void {
    this.leases.delete(claim.lock_token);
  }

  /** Stops waiting for attempts that cannot be killed, such as handlers. Their leases run out. */
  abandon(): void {
    for (const [token, lease] of this.leases) {
      if (lease.stage !== "running" || lease.route?.transport.mayOutliveTimeout !== true) continue;
      this.moveTo("ended", lease);
      this.leases.delete(token);
    }
  }

  /** Whether a claim that has just arrived may start without a renewal. */
  isFresh(claim: Claim): boolean {
    const { status, askedAt } = this.leaseOf(claim);
    // A renewed claim gets more time, or a slow disk could make every renewal too old by the time
    // it commits. Half a lease still catches a jump of the clock.
    if (status !== "granted") return this.hasHalfLeft(claim);
    return ageS(this.deps.clock, askedAt) <= FRESH_CLAIM_S;
  }

  /** Whether half of the lease of a waiting claim is certainly left. */
  hasHalfLeft(claim: Claim): boolean {
    const { status, askedAt, renewal } = this.leaseOf(claim);
    return status !== "lost" && ageS(this.deps.clock, askedAt) <= renewal.leaseS / 2;
  }

  /** Whether a renewal has found that a waiting claim no longer belongs to this runner. */
  isLost(claim: Claim): boolean {
    return this.leaseOf(claim).status === "lost";
  }

  /** Returns the renewals of these waiting claims, whether or not they are due. */
  renewalsOf(claims: readonly Claim[]): readonly Renewal[] {
    return claims.map((claim) => this.leaseOf(claim).renewal);
  }

  /** Returns the renewals that are due. After a jump of the wall clock, all of them are. */
  dueRenewals(): readonly Renewal[] {
    const now = momentOf(this.deps.clock);
    const nowMs = now.monotonicMs;
    if (hasClockJumped(this.steadySince, now)) {
      this.steadySince = now;
      // Each lease remains due until it is renewed, because the next renewal may fail.
      for (const lease of this.leases.values()) lease.renewAtMs = nowMs;
    }

    const due = [];
    for (const lease of this.leases.values())
      if (nextRenewalMs(lease, nowMs) <= nowMs)
        due.push(
          lease.overdueAtMs <= nowMs ? { ...lease.renewal, isOverdue: true } : lease.renewal,
        );
    return due;
  }

  /**
   * Notes the database's answers to these renewals.
   * @param asked a moment before they were sent
   */
  renewed(
    renewals: readonly Renewal[],
    answers: SettledAndClaimed["renewed"],
    asked: Moment,
  ): void {
    const nowMs = this.deps.clock.monotonicMs();
    for (const [index, renewal] of renewals.entries()) {
      const lease = this.leases.get(renewal.lockToken);
      if (lease === undefined || lease.status === "lost") continue;

      const isRowLocked = answers[index] === null;
      const isOurs = answers[index] === true;
      if (isRowLocked) lease.renewAtMs = nowMs + LOCKED_AGAIN_MS;
      else if (isOurs) {
        lease.status = "renewed";
        lease.askedAt = asked;
        lease.answeredAtMs = nowMs;
        lease.renewAtMs = nowMs + thirdMs(renewal);
      } else {
        lease.status = "lost";
        lease.route?.transport.leaseLost?.(renewal.lockToken);
      }
    }
  }

  /** Milliseconds until the next renewal; Infinity when there is none. */
  renewInMs(): number {
    const nowMs = this.deps.clock.monotonicMs();
    let atMs = Infinity;
    for (const lease of this.leases.values()) atMs = Math.min(atMs, nextRenewalMs(lease, nowMs));
    return Math.max(0, atMs - nowMs);
  }

  /** Whether a lease is in its last third, so that its renewal can be delayed no longer. */
  hasUrgentRenewal(): boolean {
    const nowMs = this.deps.clock.monotonicMs();
    return [...this.leases.values()].some(
      ({ status, answeredAtMs, renewal }) =>
        status !== "lost" && nowMs - answeredAtMs >= 2 * thirdMs(renewal),
    );
  }

  /** Hands the outcome of a claim to `Outcomes`, and wakes the runner to write it. */
  private end(claim: Claim, plan: Routing, outcome: Outcome): void {
    const { clock, outcomes, signals } = this.deps;
    const lease = this.leases.get(claim.lock_token); // an abandoned attempt has none
    if (lease !== undefined) {
      this.moveTo("ended", lease);
      lease.renewUntilMs = lease.overdueAtMs = Infinity;
    }

    outcomes.add({ claim, outcome, policy: policyOf(plan, claim.kind) });
    this.lastEndedMs = clock.monotonicMs();
    signals.wake();
  }

  private moveTo(stage: Lease["stage"], lease: Lease): void {
    if (lease.stage === "running") this.running -= 1;
    if (stage === "running") this.running += 1;
    lease.stage = stage;
  }

  private leaseOf(claim: Claim): Lease {
    const lease = this.leases.get(claim.lock_token);
    invariant(lease !== undefined, "a waiting claim has a lease");
    return lease;
  }
}

/** When the lease is to be renewed; Infinity if it is not renewed now. */
function nextRenewalMs({ status, renewAtMs, renewUntilMs }: Lease, nowMs: number): number {
  return status === "lost" || renewUntilMs <= nowMs ? Infinity : renewAtMs;
}

function thirdMs({ leaseS }: Renewal): number {
  return (leaseS * 1_000) / 3;
}
