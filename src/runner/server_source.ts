/**
 * A source on a PostgreSQL server, which may be slow or unresponsive. A call is "late" once the
 * runner has stopped waiting for it, after at most `MOMENT_MS`. It continues in the background, and
 * the runner skips this source until it ends (docs/internals/decisions.md#slow-servers). The
 * outcomes of a late pass are `writing` all that time, and no other pass renews its leases.
 */
import { isConnectionUrl } from "../core/text.ts";
import type { Store } from "../store/store.ts";
import { BackgroundCall, MOMENT_MS } from "./background_call.ts";
import { notResponding } from "./errors.ts";
import { givesUpOnSilence } from "./giving_up.ts";
import type { Plan } from "./plan.ts";
import type { PassResult } from "./pass.ts";
import { type SourceResult, RunnerSource } from "./source.ts";
import type { SourceDeps, SourceSpec } from "./deps.ts";

/** A slow server that had nothing to send is asked again after this time. */
const REST_MS = 500;
/** A slow server that gets no claims is polled this often, so that its health stays known. */
const SLOW_POLL_MS = 3_000;

export function newSource(spec: SourceSpec, deps: SourceDeps): RunnerSource {
  return isConnectionUrl(spec.path) ? new ServerSource(spec, deps) : new RunnerSource(spec, deps);
}

export class ServerSource extends RunnerSource {
  private readonly background = new BackgroundCall(this.deps.clock, () => {
    this.isBack = true;
    this.deps.signals.wake();
  });
  /** Whether a late call has ended since the latest visit. The source then needs another visit. */
  private isBack = false;
  /** Whether the latest visit took `MOMENT_MS` or more. If so, the next runs in the background. */
  private isSlow = false;
  /** When the latest visit began, on the monotonic clock. */
  private beganMs = 0;
  /** A slow server gets no claim before this time, on the monotonic clock. */
  private restsUntilMs = 0;
  /** A slow server is not polled before this time, on the monotonic clock. */
  private pollAtMs = 0;
  /**
   * How long the next claim reserves its slots: about twice as long as the latest claim took, so
   * that a server that hangs cannot starve other sources. 0 if that claim failed or found nothing.
   */
  private keepsSlotsMs = 0;
  /** The slots of the claim that is under way; null if none is. */
  private kept: { readonly slots: number; readonly untilMs: number } | null = null;

  override get keptSlots(): number {
    return this.kept !== null && this.nowMs < this.kept.untilMs ? this.kept.slots : 0;
  }

  override get isDone(): boolean {
    return !this.isLate && !this.isBack && super.isDone;
  }

  override get wantsVisit(): boolean {
    return !this.isLate && (this.isBack || super.wantsVisit);
  }

  override get unansweredMs(): number {
    const { askedAtMs } = this.connection;
    return askedAtMs === null ? 0 : this.nowMs - askedAtMs;
  }

  override async visit(plan: Plan, slots: number): Promise<PassResult> {
    this.isBack = false;
    const hasWork =
      this.outcomes.count > 0 ||
      this.inFlight.dueRenewals().length > 0 ||
      this.maintenance.isDue(plan, "before claim") ||
      this.maintenance.dueInMs() === 0;
    if (!hasWork && this.nowMs < this.restsUntilMs) return { result: "skipped" };

    const waitMs = this.isSlow ? 0 : MOMENT_MS;
    const passed = await this.background.run(() => this.timedVisit(plan, slots), waitMs);
    return passed ?? { result: "skipped" };
  }

  /** Returns null during an outage. Only a pass reconnects, because each try may take seconds. */
  override async tryUse<T>(work: (store: Store) => Promise<T>): Promise<T | null> {
    return this.outage.current === null && this.connection.isOpen ? super.tryUse(work) : null;
  }

  override async hasChanged(): Promise<boolean> {
    if (!this.isSlow) return (await this.background.run(() => super.hasChanged())) === true;

    const getsClaims = this.hasLooked || this.outage.current !== null;
    if (getsClaims || this.nowMs < this.pollAtMs) return false;
    const poll = (): Promise<boolean> =>
      super.hasChanged().finally(() => (this.pollAtMs = this.nowMs + SLOW_POLL_MS));
    return (await this.background.run(poll, 0)) === true;
  }

  override async nextVisitInMs(sinceMs: number): Promise<number> {
    if (!this.isLate) return this.isBack ? 0 : super.nextVisitInMs(sinceMs);
    const untilMs = this.kept?.untilMs ?? 0;
    return untilMs > sinceMs ? Math.max(0, untilMs - this.nowMs) : Infinity;
  }

  override ending(): SourceResult | null {
    const isGivenUp = this.isLate && givesUpOnSilence(this);
    if (!isGivenUp) return super.ending();

    // The late call has not failed yet, so the outage is noted here, for the log.
    const error = notResponding(this.path);
    if (this.outage.current === null) this.outage.failed(error, REST_MS, this.silentMs);
    // A continuous runner with no unwritten outcome ends cleanly, as it does if the server is down.
    return this.drain === null && this.outcomes.count === 0 ? "done" : error;
  }

  protected override get silentMs(): number {
    return this.nowMs - this.beganMs;
  }

  protected override async dueInMs(): Promise<number | null> {
    return this.isSlow
      ? this.restsUntilMs - this.nowMs
      : this.background.run(() => super.dueInMs());
  }

  private async timedVisit(plan: Plan, slots: number): Promise<PassResult> {
    this.beganMs = this.nowMs;
    this.kept = { slots, untilMs: this.beganMs + this.keepsSlotsMs };
    const passed = await super.visit(plan, slots);
    this.kept = null;
    if (passed.result === "skipped") return passed;

    const tookMs = this.silentMs;
    const isEmpty = passed.result === "idle" && this.hasLooked;
    this.isSlow = tookMs >= MOMENT_MS;
    this.pollAtMs = this.nowMs + SLOW_POLL_MS;
    if (passed.result === "moved" && this.hasLooked) this.keepsSlotsMs = 2 * tookMs + MOMENT_MS;
    if (passed.result === "failed" || isEmpty) this.keepsSlotsMs = 0;

    // Once a slow server has nothing to send, a drain asks it again only if `pace` is delaying a
    // message. If it kept polling two slow servers, they might never be done at the same time.
    const restMs = this.drain === null ? REST_MS : (this.drain.paceInMs ?? Infinity);
    this.restsUntilMs = this.isSlow && isEmpty ? this.nowMs + restMs : 0;
    return passed;
  }

  private get isLate(): boolean {
    return this.background.late !== null;
  }

  private get nowMs(): number {
    return this.deps.clock.monotonicMs();
  }
}
