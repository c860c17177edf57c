/** Enqueues the fallback copies of one database's late and dead-lettered messages. */
import { copyOf } from "../core/fallback.ts";
import type { Kinds, LateOptions, LatePlace } from "../store/fallbacks.ts";
import type { Store } from "../store/store.ts";
import type { SourceDeps } from "./deps.ts";
import { hasFallbacks, type Plan, type Route, routeOf } from "./plan.ts";

/** The shortest time between two searches, and the least multiple of a search's own duration. */
const REST = { ms: 1_000, times: 20 };

/** A gap between two passes that exceeds the interval by this much means sleep or an outage. */
const BREAK_S = 5;

export class Fallbacks {
  private readonly deps: SourceDeps;
  /** No search begins before this time. Both are on the monotonic clock. */
  private restsUntilMs = 0;
  /** When a search is needed, even if no pass happens. */
  private dueAtMs = Infinity;
  /** The latest pass, in epoch seconds. */
  private passedAt = -Infinity;
  /** Since when the runner has been able to send, on the monotonic clock. */
  private awakeSinceMs = 0;
  /** The holds at the latest search, by their start. */
  private holds: readonly number[] = [];

  /** Where an unfinished search continues, and how long it has read without finding anything. */
  private after: LatePlace | null = null;
  private readMs = 0;

  constructor(deps: SourceDeps) {
    this.deps = deps;
  }

  /** Milliseconds until a pass is needed; Infinity if none is. */
  dueInMs(): number {
    return Math.max(0, Math.max(this.dueAtMs, this.restsUntilMs) - this.deps.clock.monotonicMs());
  }

  /**
   * Call it after each pass that the database has answered.
   * @param isLast whether the run would end now, so that the search cannot wait
   * @returns whether to call `search` now
   */
  afterPass(plan: Plan, isLast: boolean): boolean {
    const { clock } = this.deps;
    this.dueAtMs = hasFallbacks(plan) ? 0 : Infinity;
    if (this.dueAtMs > 0) return false;
    if (Math.abs(clock.now() - this.passedAt) > plan.intervalMs / 1_000 + BREAK_S)
      this.awakeSinceMs = clock.monotonicMs();
    this.passedAt = clock.now();
    return isLast || this.dueInMs() === 0;
  }

  /** Makes one batch of copies. Returns whether there may be more to do at once. */
  async search(
    store: Store,
    plan: Plan,
    { source, dueBy }: { readonly source: string; readonly dueBy: number | null },
  ): Promise<boolean> {
    const { clock, onEvent } = this.deps;
    const beganMs = clock.monotonicMs();
    this.restsUntilMs = beganMs + REST.ms;
    // The messages of a hold that has just ended get their own attempts first.
    const holds = (await store.holds()).map(({ created_at }) => created_at);
    if (this.holds.some((hold) => !holds.includes(hold))) this.awakeSinceMs = beganMs;
    this.holds = holds;
    const { messages, ended, last, nextInS } = await store.lateMessages(this.options(plan, dueBy));
    const tookMs = clock.monotonicMs() - beganMs;
    const copies = messages.flatMap((of) => {
      const fallback = routeOf(plan, of.kind)?.fallsBackTo;
      return fallback === undefined ? [] : [{ of, request: copyOf(of, fallback) }];
    });
    const hasWork = copies.length + ended.length > 0;
    const { made, changed } = hasWork
      ? await store.fallBack({ copies, ended, dueBy })
      : { made: [], changed: 0 };
    for (const { of, request } of copies) {
      const copy = made.find((each) => each.of === of.seq);
      if (copy !== undefined && request !== null)
        onEvent({ kind: "fallback", source, original: of, copy: { ...request, ...copy } });
    }
    if (changed === 0) {
      this.after = last;
      this.readMs += tookMs;
    }
    const hasMore = changed > 0 || last !== null;
    this.restsUntilMs = hasMore ? 0 : beganMs + Math.max(REST.ms, REST.times * this.readMs);
    this.dueAtMs = beganMs + tookMs + (nextInS ?? Infinity) * 1_000;
    if (!hasMore) this.readMs = 0;
    return hasMore;
  }

  private options(plan: Plan, dueBy: number | null): LateOptions {
    const { clock, faults } = this.deps;
    const kindsWhere = (has: (name: string | null, route: Route | null) => boolean): Kinds => {
      const isInverse = has(null, plan.defaultRoute);
      const listed = [...plan.routes].filter(([kind, route]) => has(kind, route) !== isInverse);
      return { listed: listed.map(([kind]) => kind), isInverse };
    };
    return {
      kinds: kindsWhere((_, route) => route?.fallsBackTo !== undefined),
      faultyKinds: kindsWhere((name) => faults?.isBlocked(name) === true),
      faultyLanes: faults?.blockedLanes ?? [],
      awakeS: (clock.monotonicMs() - this.awakeSinceMs) / 1_000,
      dueBy,
      after: this.after,
    };
  }
}
