/**
 * The attempts that a runner has started for one database, and their leases. A lease is renewed
 * after a third of its time. So it runs out only if the runner is dead, frozen or cut off from the
 * database.
 */
import type { Dispatch, Outcome } from "../../core/dispatch.ts";
import { type Clock, hasClockJumped, type Moment, momentOf } from "../../core/clock.ts";
import { duringStop, withRefund } from "../../core/refund.ts";
import type { Renewal, Settlement } from "../../store/delivery.ts";
import { leaseS, longestRunMs } from "./lease_length.ts";
import { NO_ROUTE, policyOf, routeOf, type Routing } from "../plan.ts";
import type { Capacity, AttemptStart } from "../capacity.ts";
import type { Signals } from "../signals.ts";

export interface InFlightDeps {
  readonly clock: Clock;
  /** Path or connection URL of the database. */
  readonly database: string;
  readonly signals: Pick<Signals, "stop" | "kill" | "now" | "wake">;
  /** Null for `enqueue --now`, which runs a single attempt. */
  readonly capacity: Capacity | null;
  /** Called when an attempt has ended, with the time of its start on the monotonic clock. */
  readonly onAttemptEnd?: (claim: Dispatch, outcome: Outcome, startedMs: number) => void;
}

interface Lease {
  readonly renewal: Renewal;
  /** When to renew it next, on the monotonic clock. */
  readonly renewAtMs: number;
  /** When renewals stop, because the attempt should have ended by then. Monotonic clock. */
  readonly renewUntilMs: number;
}

/** If the message's row was locked, its renewal is tried again after this time. */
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
  /** Outcomes to write, oldest first. A pass takes them out when it writes them. */
  readonly finished: Settlement[] = [];
  /** When an attempt last ended, on the monotonic clock. */
  lastFinishedMs = 0;

  private readonly deps: InFlightDeps;
  /** The lease of each claim by the `seq` of its message; null if the lease is lost. */
  private readonly leases = new Map<number, Lease | null>();
  /** `seq` of the claims in `leases` whose attempts have not started. */
  private readonly waiting = new Set<number>();
  /** `seq` of the running attempts that may outlive their timeout. */
  private readonly unkillable = new Set<number>();
  /** When the latest jump of the wall clock was noticed, or else when this object was created. */
  private steadySince: Moment;

  constructor(deps: InFlightDeps) {
    this.deps = deps;
    this.steadySince = momentOf(deps.clock);
  }

  /** The number of running attempts. */
  get count(): number {
    return this.leases.size - this.waiting.size;
  }

  /** `seq` of each message whose attempt runs or waits for a slot. */
  get seqs(): readonly number[] {
    return [...this.leases.keys()];
  }

  /** Tracks the lease of a prefetched claim, so that passes renew it while it waits for a slot. */
  keepWaiting(dispatch: Dispatch, plan: Routing, beforeLease: Moment): void {
    const renewal = renewalOf(dispatch, plan);
    const renewAtMs = beforeLease.monotonicMs + renewAfterMs(renewal);
    this.leases.set(dispatch.seq, { renewal, renewAtMs, renewUntilMs: Infinity });
    this.waiting.add(dispatch.seq);
  }

  /** Starts the attempt of a claimed message. Its outcome will appear in `finished`. */
  start(dispatch: Dispatch, plan: Routing): void {
    const route = routeOf(plan, dispatch.kind);
    const nowMs = this.deps.clock.monotonicMs();
    const renewal = renewalOf(dispatch, plan);
    const kept = this.waiting.delete(dispatch.seq) ? this.leases.get(dispatch.seq) : null;
    this.leases.set(dispatch.seq, {
      renewal,
      renewAtMs: kept?.renewAtMs ?? nowMs + renewAfterMs(renewal),
      renewUntilMs: nowMs + longestRunMs(route),
    });
    if (route?.transport.mayOutliveTimeout === true) this.unkillable.add(dispatch.seq);

    const start = this.deps.capacity?.started(route, dispatch);
    void this.send(dispatch, plan).then((outcome) => {
      this.finish(dispatch, plan, withRefund(outcome, dispatch), start);
      return this.deps.onAttemptEnd?.(dispatch, outcome, nowMs);
    });
  }

  /** Stops waiting for attempts that cannot be killed, such as handlers. Their leases run out. */
  abandon(): void {
    for (const seq of this.unkillable) this.leases.delete(seq);
  }

  /** Gives a claimed message back without starting its attempt. */
  release(dispatch: Dispatch, plan: Routing, { reason, ...why }: Release): void {
    const error = `${reason} before delivery started`;
    this.finish(dispatch, plan, { kind: "released", error, exhausted: false, ...why });
  }

  /** Returns the renewals that are due. After a jump of the wall clock, all of them are. */
  dueRenewals(): readonly Renewal[] {
    const now = momentOf(this.deps.clock);
    const nowMs = now.monotonicMs;
    if (hasClockJumped(this.steadySince, now)) {
      this.steadySince = now;
      // Each lease remains due until it is renewed, because the next renewal may fail.
      for (const [seq, lease] of this.leases)
        if (lease !== null) this.leases.set(seq, { ...lease, renewAtMs: nowMs });
    }

    return this.renewable()
      .filter(({ renewAtMs }) => renewAtMs <= nowMs)
      .map(({ renewal }) => renewal);
  }

  /**
   * Notes which of these leases were renewed. A lost lease is never renewed again.
   * @param isRenewed for each renewal: true, false if the lease is lost, or null if the row was
   *   locked
   */
  renewed(renewals: readonly Renewal[], isRenewed: readonly (boolean | null)[]): void {
    const nowMs = this.deps.clock.monotonicMs();
    for (const [index, renewal] of renewals.entries()) {
      const lease = this.leases.get(renewal.seq) ?? null;
      if (lease?.renewal.lockToken !== renewal.lockToken) continue;

      const isLocked = isRenewed[index] === null;
      const afterMs = isLocked ? LOCKED_AGAIN_MS : renewAfterMs(renewal);
      const next = { ...lease, renewAtMs: nowMs + afterMs };
      this.leases.set(renewal.seq, isLocked || isRenewed[index] === true ? next : null);
    }
  }

  /** Milliseconds until the next renewal; Infinity when there is none. */
  renewInMs(): number {
    const nowMs = this.deps.clock.monotonicMs();
    return Math.max(0, Math.min(...this.renewable().map(({ renewAtMs }) => renewAtMs)) - nowMs);
  }

  /** Makes one attempt. Never rejects. */
  private async send(dispatch: Dispatch, plan: Routing): Promise<Outcome> {
    const { signals, database } = this.deps;
    try {
      const route = routeOf(plan, dispatch.kind);
      if (route === null) return { kind: "unresolvable", error: NO_ROUTE };

      const { transport, timeoutMs } = route;
      const fault = transport.check();
      if (fault !== null) return { kind: "fault", error: fault };
      const error = transport.checkDestination?.(dispatch.deliver_to) ?? null;
      if (error !== null) return { kind: "fault", error, destinationOnly: true };

      const options = { database, timeoutMs, abort: signals.kill, force: signals.now };
      const outcome = await transport.send(dispatch, options);
      return signals.stop.aborted ? duringStop(outcome) : outcome;
    } catch (thrown) {
      // A transport throws only for a malformed message.
      const reason = thrown instanceof Error ? thrown.message : String(thrown);
      const error = `invalid message: ${reason}`;
      return { kind: "rejected", report: null, error };
    }
  }

  private finish(claim: Dispatch, plan: Routing, outcome: Outcome, start?: AttemptStart): void {
    this.leases.delete(claim.seq);
    this.waiting.delete(claim.seq);
    this.unkillable.delete(claim.seq);
    if (start !== undefined) this.deps.capacity?.ended(start, outcome);
    this.finished.push({ claim, outcome, policy: policyOf(plan, claim.kind) });
    this.lastFinishedMs = this.deps.clock.monotonicMs();
    this.deps.signals.wake();
  }

  private renewable(): readonly Lease[] {
    const nowMs = this.deps.clock.monotonicMs();
    const leases = [...this.leases.values()].filter((lease) => lease !== null);
    return leases.filter(({ renewUntilMs }) => renewUntilMs > nowMs);
  }
}

/** Returns the renewal of a claimed message. */
export function renewalOf({ seq, kind, lock_token }: Dispatch, plan: Routing): Renewal {
  return { seq, lockToken: lock_token ?? "", leaseS: leaseS(routeOf(plan, kind)) };
}

function renewAfterMs({ leaseS }: Renewal): number {
  return (leaseS * 1_000) / 3;
}
