/** Enqueues the due occurrences of one database's schedules, as a step of a pass. */
import { hasClockJumped, type Moment, momentOf } from "../core/clock.ts";
import { advance, NEW, nextOf, requestFor } from "../core/schedule.ts";
import type { ScheduleChange } from "../store/schedules.ts";
import { needsMigration } from "../store/schema_errors.ts";
import type { Store } from "../store/store.ts";
import type { SourceDeps } from "./deps.ts";
import type { Plan } from "./plan.ts";

/** The time until the next look: at most, which finds a server's clock change, and after an error. */
const AGAIN_MS = { longest: 30_000, failed: 2_000 };

export class Scheduler {
  private readonly deps: SourceDeps;
  /** The latest look, and when the next one is needed, on the monotonic clock. */
  private last: { readonly plans: Plan["schedules"]; readonly began: Moment } | null = null;
  private dueAtMs = Infinity;

  constructor(deps: SourceDeps) {
    this.deps = deps;
  }

  /** Milliseconds until a pass is needed; Infinity if none is. */
  dueInMs(): number {
    return Math.max(0, this.dueAtMs - this.deps.clock.monotonicMs());
  }

  isDue({ schedules }: Plan): boolean {
    if (schedules === undefined) return false;
    if (this.last?.plans !== schedules || this.dueInMs() === 0) return true;
    return this.dueAtMs < Infinity && hasClockJumped(this.last.began, momentOf(this.deps.clock));
  }

  /** Call it after an error, unless the next pass is to try again. */
  rest({ schedules: plans }: Plan): void {
    this.lookAgain(plans, this.deps.drainSinceMs === null ? AGAIN_MS.failed : Infinity);
  }

  /** @param dueBy for a drain, its start: it looks once, and leaves later occurrences alone */
  async look(
    store: Store,
    { schedules: plans }: Plan,
    { name: source, path }: { readonly name: string; readonly path: string },
    dueBy: number | null,
  ): Promise<void> {
    if (plans === undefined) return;
    const { owner, zone, byPath } = plans;
    const mine = new Map(byPath.get(path)?.map((each) => [each.name, each]));
    const stored = await store.schedules();
    if (stored === null && mine.size > 0) throw needsMigration(path, "a schedule");
    if (mine.size + (stored?.size ?? 0) === 0) return this.lookAgain(plans, Infinity);
    const now = dueBy ?? (await store.now());
    const began = momentOf(this.deps.clock);
    const changes: ScheduleChange[] = [];
    const fired = new Map<string, number>();
    let nextAt = Infinity;
    for (const name of new Set([...mine.keys(), ...(stored?.keys() ?? [])])) {
      const [schedule, old] = [mine.get(name), stored?.get(name)];
      const next = advance(schedule, old ?? NEW, { owner, now, zone });
      if (schedule !== undefined && dueBy === null)
        nextAt = Math.min(nextAt, nextOf(schedule.timing, next ?? old ?? NEW, { now, zone }));
      if (next === null) continue;
      const { last_at } = next;
      const isDue = schedule !== undefined && last_at !== null && last_at !== old?.last_at;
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
    const applied = changes.length === 0 ? [] : await store.advanceSchedules(changes, dueBy);
    for (const { name, seq } of applied) {
      const at = fired.get(name);
      if (at !== undefined) this.deps.onEvent({ kind: "scheduled", source, name, at, seq });
    }
    // Another runner came first, but it may have had other schedules.
    const isOutrun = applied.length < changes.length;
    const waitMs =
      nextAt < Infinity ? Math.min((nextAt - now) * 1_000, AGAIN_MS.longest) : Infinity;
    this.lookAgain(plans, isOutrun ? 0 : Math.max(1, waitMs), began);
  }

  private lookAgain(plans: Plan["schedules"], ms: number, began = momentOf(this.deps.clock)): void {
    this.last = { plans, began };
    this.dueAtMs = began.monotonicMs + ms;
  }
}
