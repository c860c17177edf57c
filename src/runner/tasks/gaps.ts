/**
 * Postpones the overdue alerts of jobs when a runner starts or wakes after a gap, before it can
 * claim them. The runner's own clocks only say when to look. The database decides, because another
 * runner may have been active meanwhile.
 */
import { ageS, type Moment, momentOf } from "../../core/clock.ts";
import { CRON_TICK_S } from "../../diagnostics/deliverer.ts";
import type { Store } from "../../store/store.ts";
import type { SourceDeps } from "../deps.ts";
import type { Plan } from "../plan.ts";
import type { Stage, Task, TaskProgress } from "./maintenance.ts";

const RETRY_MS = 2_000;

export class Gaps implements Task {
  readonly name = "gaps";
  readonly isNeededByClaim = true;

  private readonly deps: Pick<SourceDeps, "clock" | "holder" | "program">;
  /** The latest pass that did not fail; null before the first. */
  private passed: Moment | null = null;
  /** Whether the runner has started or been away since it last looked for a gap. */
  private wasAway = true;
  /** On the monotonic clock. */
  private restsUntilMs = 0;

  constructor(deps: Gaps["deps"]) {
    this.deps = deps;
  }

  /** Also records the time of this pass. */
  isDue({ intervalMs }: Plan, stage: Stage): boolean {
    const { clock, program } = this.deps;
    // A drain of the library does not register itself, so nothing shows when the last one ran.
    if (program === null || stage === "idle") return false;

    const awayS = this.passed === null ? 0 : ageS(clock, this.passed);
    this.wasAway ||= awayS > intervalMs / 1_000 + CRON_TICK_S;
    if (stage === "before claim") return this.wasAway && clock.monotonicMs() >= this.restsUntilMs;

    this.passed = momentOf(clock);
    return false;
  }

  dueInMs(): number {
    return Infinity;
  }

  rest(): void {
    this.restsUntilMs = this.deps.clock.monotonicMs() + RETRY_MS;
  }

  async run(store: Store, plan: Plan): Promise<TaskProgress> {
    const handlerKinds = plan.runsHandlers === true ? [...plan.routes.keys()] : null;
    await store.postponeAlerts({ handlerKinds, actor: this.deps.holder });

    this.wasAway = false;
    this.passed = momentOf(this.deps.clock);
    return { hasMore: false, isFixed: () => true };
  }
}
