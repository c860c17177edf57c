/**
 * Decides whether a worker prefetches, how many claims may wait for a slot, and for how long
 * (docs/reference/library.md#prefetch). The number goes by the quick attempts that have just ended,
 * so that slow or hanging handlers cannot make a worker claim and release the same messages again
 * and again.
 *
 * - `"auto"` makes room for as many messages as start during a few passes.
 * - A number applies in full until a claim has waited too long. From then on, there is room for one
 *   claim for each of those attempts.
 */
import type { Clock } from "../../core/clock.ts";
import type { Plan } from "../plan.ts";
import { hasLimited, hasPriorities } from "./prefetch_kinds.ts";

export const MAX_PREFETCH = 1_000;
const AUTO_PER_SLOT = 3;
/** A slot that is freed during a pass is refilled by the next one. The third pass is a reserve. */
const PASSES_AHEAD = 3;
/** The weight of the latest pass in the moving average of their durations. */
const LATEST_PASS_WEIGHT = 1 / 4;

interface Times {
  /** A claim is given back after this wait, so that other workers can take it. */
  readonly waitMs: number;
  /** An attempt is quick if it takes less than this. It then counts for this long. */
  readonly quickMs: number;
}

const AUTO: Times = { waitMs: 250, quickMs: 250 };
const CHOSEN: Times = { waitMs: 3_000, quickMs: 1_000 };

interface Source {
  readonly deps: { readonly clock: Clock };
  readonly gatherMs: number;
}

/**
 * Returns `Plan.prefetch`. This is the only place that turns prefetch on or off.
 * @param chosen the user's option, if any
 * @param isWorker false for a drain and for `deliver`
 */
export function prefetchOf(
  plan: Plan,
  chosen: number | undefined,
  isWorker: boolean,
): number | "auto" {
  // A waiting claim would take a free slot of any pool.
  const hasPools = [...plan.routes.values()].some((route) => route?.transport.pool !== undefined);
  // A pace spaces only the claims, so waiting ones would start together.
  const hasPace = plan.paceS > 0;
  // Waiting claims would fill the slots that a limited kind of a higher priority needs.
  const mayStarveLimited = hasLimited(plan) && hasPriorities(plan);
  if (hasPools || hasPace || mayStarveLimited) return 0;
  if (chosen !== undefined) return chosen;

  // Tests use drains, so what a drain has claimed must not depend on the speed of the machine. With
  // a single slot, a handler may rely on cancelling or holding the message that comes next.
  return isWorker && plan.concurrency > 1 ? "auto" : 0;
}

export class PrefetchRoom {
  private readonly source: Source;
  /** When recent quick attempts ended, oldest first, on the monotonic clock. */
  private readonly quickEndsMs: number[] = [];
  private hasStalled = false;
  /** How long a pass takes, as a moving average. */
  private passMs = 0;

  constructor(source: Source) {
    this.source = source;
  }

  /** How many claims may wait now. */
  size(plan: Plan): number {
    const size = Math.min(mostAhead(plan), this.sizeForSpeed(plan));
    if (size === 0 || !hasPriorities(plan)) return size;
    // Waiting claims must not use up `per_destination`, which a higher priority may need.
    return Math.max(0, Math.min(size, plan.perDestination - plan.concurrency));
  }

  /** Notes the end of an attempt of the sort that could have waited for its slot. */
  attemptEnded(plan: Plan, startedMs: number): void {
    const nowMs = this.source.deps.clock.monotonicMs();
    if (nowMs - startedMs < timesOf(plan).quickMs) this.quickEndsMs.push(nowMs);
  }

  passEnded(beganMs: number): void {
    const tookMs = this.source.deps.clock.monotonicMs() - beganMs;
    this.passMs += (tookMs - this.passMs) * LATEST_PASS_WEIGHT;
  }

  /** Notes that a claim has waited too long. */
  stalled(): void {
    this.hasStalled = true;
  }

  /** How many claims the recent attempts show to be useful. */
  private sizeForSpeed(plan: Plan): number {
    const quickEnds = this.countQuickEnds(plan);
    if (plan.prefetch !== "auto") return this.hasStalled ? quickEnds : Infinity;

    // However slow the passes are, the queue should last for only half of the longest wait.
    const aheadMs = Math.min(PASSES_AHEAD * (this.passMs + this.source.gatherMs), AUTO.waitMs / 2);
    return Math.round((quickEnds * aheadMs) / AUTO.quickMs);
  }

  /** Forgets the attempts that ended too long ago, and counts the others. */
  private countQuickEnds(plan: Plan): number {
    const { quickEndsMs } = this;
    const sinceMs = this.source.deps.clock.monotonicMs() - timesOf(plan).quickMs;
    const firstRecent = quickEndsMs.findIndex((endMs) => endMs > sinceMs);
    quickEndsMs.splice(0, firstRecent === -1 ? quickEndsMs.length : firstRecent);
    return quickEndsMs.length;
  }
}

export function timesOf({ prefetch }: Plan): Times {
  return prefetch === "auto" ? AUTO : CHOSEN;
}

/** The most claims that may ever wait. */
export function mostAhead({ prefetch = 0, concurrency }: Plan): number {
  return prefetch === "auto" ? Math.min(AUTO_PER_SLOT * concurrency, MAX_PREFETCH) : prefetch;
}
