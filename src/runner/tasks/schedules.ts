/** Enqueues the due occurrences of one database's schedules, before a claim. */
import { hasClockJumped, type Moment, momentOf } from "../../core/clock.ts";
import type { OutboxError } from "../../core/errors.ts";
import { advance, NEW, nextOf, requestFor, type Served } from "../../core/schedule.ts";
import type { ScheduleChange } from "../../store/schedules.ts";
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
import type { Plan } from "../plan.ts";

/**
 * The time until the schedules are checked again. `longest` limits the wait for the next
 * occurrence, so that a change of the server's clock is noticed. `failed` applies after an error.
 */
const AGAIN_MS = { longest: 30_000, failed: 1_000 };

/** The lock timeout for writing all changes together, and for each part if that is refused. */
const LOCK_MS = { all: 50, part: 5 };

export class Scheduler implements Task {
  readonly name = "schedules";

  private readonly deps: SourceDeps;
  /** The latest check of the schedules. */
  private last: { readonly plans: Plan["schedules"]; readonly began: Moment } | null = null;
  /** When the next check is needed, on the monotonic clock. */
  private dueAtMs = Infinity;
  /** The schedules that were refused. They are left out until `retryAtMs`. */
  private refused: ReadonlySet<string> = new Set();
  private retryAtMs = 0;
  private startedAt: number | undefined;

  constructor(deps: SourceDeps) {
    this.deps = deps;
  }

  /** Milliseconds until a pass is needed; Infinity if none is. */
  dueInMs(): number {
    return Math.max(0, this.dueAtMs - this.deps.clock.monotonicMs());
  }

  isDue({ schedules }: Plan, stage: Stage): boolean {
    if (stage !== "before claim" || schedules === undefined) return false;
    if (this.last?.plans !== schedules || this.dueInMs() === 0) return true;
    return this.dueAtMs < Infinity && hasClockJumped(this.last.began, momentOf(this.deps.clock));
  }

  rest({ schedules: plans }: Plan): void {
    this.lookAgain(plans, AGAIN_MS.failed);
  }

  /** A drain enqueues only the occurrences that were due at its start. */
  async run(store: Store, { schedules: plans }: Plan, turn: TaskContext): Promise<TaskProgress> {
    if (plans === undefined) return { hasMore: false };

    const { dueBy } = turn;
    const { path } = turn.source;
    const { owner, zone, byPath } = plans;
    const mine = new Map(byPath.get(path)?.map((each) => [each.name, each]));
    const stored = await store.schedules();

    const isFirst = this.last === null;
    const wasRefused = this.refused;
    // Library workers all have the owner null. On its first run, a worker assumes that it replaces
    // the earlier workers, and treats their schedules as its own.
    const isOwn = (by: Served): boolean => by.owner === owner && (owner !== null || isFirst);
    const hasNoOtherOwner = (name: string): boolean =>
      (stored.get(name)?.served ?? []).every(isOwn);
    // The failure notice of a schedule that only other runners have is theirs to end.
    const isFixed = (name: string): boolean =>
      !this.refused.has(name) && (mine.has(name) || wasRefused.has(name) || hasNoOtherOwner(name));

    const hasNoSchedules = mine.size + stored.size === 0;
    if (hasNoSchedules) {
      this.refused = new Set();
      this.lookAgain(plans, Infinity);
      return { hasMore: false, isFixed };
    }

    const now = dueBy ?? (await store.now());
    const viewer = { ...plans, now, startedAt: (this.startedAt ??= now) };
    const began = momentOf(this.deps.clock);

    const changes: ScheduleChange[] = [];
    const fired = new Map<string, number>();
    let nextAt = Infinity;
    for (const name of new Set([...mine.keys(), ...stored.keys()])) {
      if (plans.skipped?.includes(name) === true) continue;

      const schedule = mine.get(name);
      const old = stored.get(name);
      const next = advance(schedule, old ?? NEW, viewer);
      const waitsForNext = schedule !== undefined && dueBy === null;
      if (waitsForNext)
        nextAt = Math.min(nextAt, nextOf(schedule.timing, next ?? old ?? NEW, { now, zone }));
      if (next === null) continue;

      const { last_at } = next;
      const hasNewOccurrence = last_at !== null && last_at !== old?.last_at;
      const isDue = schedule !== undefined && hasNewOccurrence;
      if (isDue) fired.set(name, last_at);
      changes.push({
        name,
        stamp: old?.stamp ?? null,
        served: JSON.stringify(next.served),
        last_at,
        last_id: isDue ? null : (old?.last_id ?? null),
        request: isDue ? requestFor(schedule, last_at, now) : null,
      });
    }

    const { hasMore, failures } = await this.write(store, changes, fired, turn);
    const waitMs =
      nextAt < Infinity ? Math.min((nextAt - now) * 1_000, AGAIN_MS.longest) : Infinity;
    const retryMs = this.refused.size > 0 ? this.retryAtMs - began.monotonicMs : Infinity;
    this.lookAgain(plans, hasMore ? 0 : Math.max(1, Math.min(waitMs, retryMs)), began);
    return { hasMore, failures, isFixed };
  }

  /** @param fired the time of each schedule's due occurrence */
  private async write(
    store: Store,
    changes: readonly ScheduleChange[],
    fired: ReadonlyMap<string, number>,
    { source, dueBy }: TaskContext,
  ): Promise<{ readonly hasMore: boolean; readonly failures: Map<string, OutboxError> }> {
    const { clock, onEvent } = this.deps;
    const beganMs = clock.monotonicMs();
    const resting = beganMs < this.retryAtMs ? this.refused : new Set<string>();
    const tried = changes.filter(({ name }) => !resting.has(name));

    let hasMore = false;
    const refused = await writeInParts(tried, async (part) => {
      const lockMs = part === tried ? LOCK_MS.all : LOCK_MS.part;
      const applied = await store.advanceSchedules(part, dueBy, lockMs);
      // A change is not applied if another runner came first. That runner may have had different
      // schedules, so check again.
      hasMore ||= applied.length < part.length;
      for (const { name, seq } of applied) {
        const at = fired.get(name);
        if (at !== undefined) onEvent({ kind: "scheduled", source: source.name, name, at, seq });
      }
    });

    const failures = new Map(
      refused.map(([{ name }, error]) => [name, failure(`cannot run schedule ${name}`, error)]),
    );
    this.refused = new Set([...resting, ...failures.keys()]);
    // Waits ten times as long as this write took, up to `AGAIN_MS.longest`, so that retrying
    // refused schedules takes about a tenth of the runner's time at most.
    const restMs = Math.max(AGAIN_MS.failed, 10 * (clock.monotonicMs() - beganMs));
    if (failures.size > 0) this.retryAtMs = beganMs + Math.min(restMs, AGAIN_MS.longest);
    return { hasMore, failures };
  }

  private lookAgain(plans: Plan["schedules"], ms: number, began = momentOf(this.deps.clock)): void {
    this.last = { plans, began };
    this.dueAtMs = began.monotonicMs + ms;
  }
}
