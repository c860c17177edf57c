/** Shares retention between runners: a default never deletes what an explicit setting keeps. */
import type { Clock } from "../../core/clock.ts";
import { parseDuration } from "../../core/duration.ts";
import { DEFAULT_RETENTION } from "../../core/retention.ts";
import type { RetentionOptions } from "../../store/delivery.ts";
import {
  RETENTION_NAMES,
  RETENTION_PERIODS,
  type RetentionPeriod,
  type RetentionSetting,
} from "../../store/retention_settings.ts";
import type { Store } from "../../store/store.ts";
import type { TaskProgress, Stage, Task } from "./maintenance.ts";
import type { Plan } from "../plan.ts";

const AGAIN_MS = 60_000;
const RETRY_MS = 2_000;

/** @param given returns the seconds that the user has set for a period, if any */
export function retentionOf(
  given: (name: (typeof RETENTION_NAMES)[RetentionPeriod]) => number | undefined,
): Pick<Plan, "retention" | "explicitRetention"> {
  const own = (period: RetentionPeriod): number | undefined => given(RETENTION_NAMES[period]);
  const keptS = (period: RetentionPeriod): number => own(period) ?? defaultS(period);
  return {
    retention: {
      deliveredS: keptS("deliveredS"),
      deadLetterS: keptS("deadLetterS"),
      inboxS: keptS("inboxS"),
    },
    explicitRetention: RETENTION_PERIODS.filter((period) => own(period) !== undefined),
  };
}

function defaultS(period: RetentionPeriod): number {
  return parseDuration(DEFAULT_RETENTION[RETENTION_NAMES[period]]) / 1_000;
}

/**
 * Stores the retention periods that the user has set, so that other runners respect them. A sweep
 * also stores them, but a busy runner may never sweep, so this task runs before the first claim.
 */
export class PublishedRetention implements Task {
  readonly name = "retention";

  private readonly clock: Clock;
  /** The settings of the latest try. */
  private tried: RetentionOptions | null = null;
  /** When to store the settings again, on the monotonic clock. */
  private dueAtMs = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  isDue({ retention, explicitRetention = [] }: Plan, stage: Stage): boolean {
    if (stage !== "before claim" || explicitRetention.length === 0) return false;
    return this.tried !== retention || this.clock.monotonicMs() >= this.dueAtMs;
  }

  dueInMs(): number {
    return Infinity;
  }

  rest({ retention }: Plan, forMs: number = RETRY_MS): void {
    this.tried = retention;
    this.dueAtMs = this.clock.monotonicMs() + forMs;
  }

  async run(store: Store, plan: Plan): Promise<TaskProgress> {
    await shareRetention(store, plan);
    this.rest(plan, AGAIN_MS);
    return { hasMore: false };
  }
}

/**
 * Returns the periods to apply. Null if the worker follows the periods of `outbox run`, and that
 * runner has not recorded them.
 */
export async function periodsFor(store: Store, plan: Plan): Promise<RetentionOptions | null> {
  const retention = plan.followsRunner ? await store.runnerRetention() : "no runner";
  if (retention === "unknown") return null;
  return shareRetention(store, retention === "no runner" ? plan : { ...plan, retention });
}

/**
 * Stores the plan's explicit periods, and returns the periods to apply. The database remembers a
 * period that is longer than the default until a runner explicitly sets the default value.
 */
async function shareRetention(
  store: Store,
  { retention, explicitRetention = [] }: Plan,
): Promise<RetentionOptions> {
  const stored = await store.retentionSettings();
  const added = explicitRetention
    .map((period) => ({ period, keptS: retention[period] }))
    .filter(({ period, keptS }) => isLonger(keptS, defaultS(period)))
    .filter(
      ({ period, keptS }) => !stored.some((it) => it.period === period && it.keptS === keptS),
    );
  const removed = stored.filter(
    ({ period }) => explicitRetention.includes(period) && retention[period] === defaultS(period),
  );
  if (added.length + removed.length > 0) await store.changeRetentionSettings(added, removed);

  return periodsInForce({ retention, explicitRetention }, stored);
}

/** Raises each period that the user has not set to the longest one that the database remembers. */
export function periodsInForce(
  { retention, explicitRetention = [] }: Pick<Plan, "retention" | "explicitRetention">,
  stored: readonly RetentionSetting[],
): RetentionOptions {
  const applied = { ...retention };
  for (const { period, keptS } of stored)
    if (!explicitRetention.includes(period) && isLonger(keptS, applied[period]))
      applied[period] = keptS;
  return applied;
}

/** A period of 0 means for ever. */
export function isLonger(keptS: number, thanS: number): boolean {
  return (keptS || Infinity) > (thanS || Infinity);
}
