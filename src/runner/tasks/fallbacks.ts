/** Enqueues the fallback copies of one database's late and dead-lettered messages. */
import type { OutboxError } from "../../core/errors.ts";
import { copyOf } from "../../core/fallback.ts";
import { refOf } from "../../core/ref.ts";
import type { FallBackOptions, KindSet, LateOptions, LatePlace } from "../../store/fallbacks.ts";
import type { Store } from "../../store/store.ts";
import type { SourceDeps } from "../deps.ts";
import {
  failure,
  type TaskProgress,
  type Stage,
  type Task,
  type TaskContext,
  writeInParts,
} from "./maintenance.ts";
import { hasFallbacks, type Plan, type Route, routeOf } from "../plan.ts";
import type { PublishedRoutes } from "./routes.ts";

/**
 * Searches for late messages begin at least `ms` apart. After a slow search, the gap is `times` as
 * long as that search read (`readMs`), so that searching leaves time for deliveries.
 */
const REST = { ms: 1_000, times: 20 };

/** A gap between two passes that exceeds the interval by this much means sleep or an outage. */
const BREAK_S = 5;

export class Fallbacks implements Task {
  readonly name = "fallbacks";

  private readonly deps: SourceDeps;
  private readonly routes: PublishedRoutes;
  /** No search begins before this time. Like `dueAtMs`, it is on the monotonic clock. */
  private restsUntilMs = 0;
  /** When a search is needed, even if no pass happens. */
  private dueAtMs = Infinity;
  /** The latest pass, in epoch seconds. */
  private passedAt = -Infinity;
  /**
   * Since when the runner has been able to send without a break, on the monotonic clock. A late
   * message that could be sent is not copied until the runner has had `fallback.after` to try it.
   */
  private awakeSinceMs = 0;
  /** The `created_at` of each hold at the latest search, to notice when a hold has ended. */
  private holds: readonly number[] = [];

  /** Where an unfinished search continues, and how long it has read without finding anything. */
  private after: LatePlace | null = null;
  private readMs = 0;
  /** For each kind, the error of the first copy that the database refused in this search. */
  private failures = new Map<string, OutboxError>();
  /**
   * Whether the plan had fallbacks at the latest run. A plan without fallbacks still needs one run,
   * which ends the notices of earlier failures.
   */
  private wasOn = true;

  constructor(deps: SourceDeps, routes: PublishedRoutes) {
    this.deps = deps;
    this.routes = routes;
  }

  /** Milliseconds until a pass is needed; Infinity if none is. */
  dueInMs(): number {
    return Math.max(0, Math.max(this.dueAtMs, this.restsUntilMs) - this.deps.clock.monotonicMs());
  }

  /** Also records the time of this pass, to notice a gap such as sleep or an outage. */
  isDue(plan: Plan, stage: Stage): boolean {
    if (stage === "before claim" || stage === "idle" || !this.routes.hasRead) return false;

    const { clock } = this.deps;
    this.dueAtMs = hasFallbacks(plan) ? 0 : Infinity;
    if (this.dueAtMs > 0) return this.wasOn;

    if (Math.abs(clock.now() - this.passedAt) > plan.intervalMs / 1_000 + BREAK_S)
      this.awakeSinceMs = clock.monotonicMs();
    this.passedAt = clock.now();
    return stage === "last" || this.dueInMs() === 0;
  }

  rest(): void {
    this.restsUntilMs = this.deps.clock.monotonicMs() + REST.ms;
  }

  async run(store: Store, plan: Plan, turn: TaskContext): Promise<TaskProgress> {
    const { clock } = this.deps;
    const { dueBy, stage } = turn;
    // A runner ends only the failure notices of kinds that it delivers, and of the whole task ("").
    const isDelivered = (kind: string): boolean => kind === "" || routeOf(plan, kind) !== null;
    this.wasOn = hasFallbacks(plan);
    if (!this.wasOn) return { hasMore: false, isFixed: isDelivered };

    const beganMs = clock.monotonicMs();
    // The end of a hold restarts the time awake, so its messages are tried before they are copied.
    const holds = (await store.holds()).map(({ created_at }) => created_at);
    if (this.holds.some((hold) => !holds.includes(hold))) this.awakeSinceMs = beganMs;
    this.holds = holds;

    const { messages, ended, last, nextInS } = await store.lateMessages(this.options(plan, dueBy));
    const tookMs = clock.monotonicMs() - beganMs;
    const copies = messages.flatMap((of) => {
      const fallback = routeOf(plan, of.kind)?.fallsBackTo;
      return fallback === undefined ? [] : [{ of, request: copyOf(of, fallback) }];
    });

    const forgotten = ended.length > 0 ? await store.fallBack({ copies: [], ended, dueBy }) : null;
    const { changed, isRefused } = await this.copy(store, copies, turn);
    const hasChanged = changed + (forgotten?.changed ?? 0) > 0;
    // Messages that were handled drop out of the search, so the next batch can begin at the same
    // place. It moves on if nothing changed, or if it would meet a refused message again.
    if (!hasChanged || isRefused) {
      this.after = last;
      this.readMs += clock.monotonicMs() - beganMs;
    }

    const hasMore = hasChanged || last !== null;
    this.restsUntilMs = hasMore ? 0 : beganMs + Math.max(REST.ms, REST.times * this.readMs);
    this.dueAtMs = beganMs + tookMs + (nextInS ?? Infinity) * 1_000;
    if (hasMore) return { hasMore };

    const { failures } = this;
    this.readMs = 0;
    this.failures = new Map();
    // A drain tries to send a message before it copies it. So only its last search tries every
    // copy, and can tell that a kind's copies no longer fail.
    const isWhole = dueBy === null || stage === "last";
    const isFixed = (kind: string): boolean =>
      kind === "" || (isWhole && isDelivered(kind) && !failures.has(kind));
    return { hasMore, failures, isFixed };
  }

  private async copy(
    store: Store,
    copies: FallBackOptions["copies"],
    { source: { name: source, naming }, dueBy }: TaskContext,
  ): Promise<{ readonly changed: number; readonly isRefused: boolean }> {
    let changed = 0;
    const refused = await writeInParts(copies, async (part) => {
      const fellBack = await store.fallBack({ copies: part, ended: [], dueBy });
      changed += fellBack.changed;

      for (const { of, request } of part) {
        const copy = fellBack.made.find((each) => each.of === of.seq);
        if (copy !== undefined && request !== null)
          this.deps.onEvent({
            kind: "fallback",
            source,
            original: of,
            copy: { ...request, ...copy },
          });
      }
    });

    for (const [{ of }, error] of refused) {
      const what = `cannot enqueue the fallback copy of message ${refOf(of.seq, naming)}`;
      if (!this.failures.has(of.kind)) this.failures.set(of.kind, failure(what, error));
    }
    return { changed, isRefused: refused.length > 0 };
  }

  private options(plan: Plan, dueBy: number | null): LateOptions {
    const { clock, faults } = this.deps;
    const kindsWhere = (has: (name: string | null, route: Route | null) => boolean): KindSet => {
      // If the default route matches, so do all kinds without a route. The set then lists
      // exceptions.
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
