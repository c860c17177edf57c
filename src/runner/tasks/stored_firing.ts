/** Fires one batch of the stored schedules that are due, by the plan in core/stored_schedule.ts. */
import { OutboxError } from "../../core/errors.ts";
import { advanceStored, occurrencesOf } from "../../core/stored_schedule.ts";
import type { ScheduleWithPositions } from "../../core/stored_schedule.ts";
import { LATE_S } from "../../diagnostics/deliverer.ts";
import type { Store } from "../../store/store.ts";
import type { DueQuery, DueSchedule } from "../../store/stored_schedule_queries.ts";
import type { AppliedChange, Look, StoredChange } from "../../store/stored_schedules.ts";
import type { StoredKind } from "../../store/stored_schedules.ts";
import type { SourceDeps } from "../deps.ts";
import { type Plan, routeOf } from "../plan.ts";
import { failure, type TaskContext, writeInParts } from "./maintenance.ts";

/** The most schedules in one commit. A claim follows each batch, and the event loop gets a turn. */
const BATCH = 200;

/**
 * The range of the wait until the next look at a schedule that is locked or has failed, in seconds.
 * Within it, the wait is a quarter of the time for which the occurrence has been owed.
 */
const RETRY_S = { locked: [0.1, 5], failed: [1, 30] } as const;

const LOCKED = "an open transaction has locked the schedule, its ordering key or its last message";

/** The time of a look. For a drain, it is the start of the drain. */
interface Present {
  readonly now: number;
  readonly isDrain: boolean;
}

/** Returns how many schedules were due, and with how many this runner came first. */
export async function fireStoredSchedules(
  store: Store,
  kinds: readonly StoredKind[],
  plan: Plan,
  { source, dueBy }: TaskContext,
  { onEvent }: Pick<SourceDeps, "onEvent">,
): Promise<{ readonly read: number; readonly applied: number }> {
  // The kinds share the batch, so that thousands of one kind do not delay another.
  const queries = kinds.slice(0, BATCH).map(({ kind, is_assumed }, _, { length }): DueQuery => {
    const isAssumed = Boolean(is_assumed) && plan.runsHandlers !== true;
    return { kind, isAssumed, limit: Math.floor(BATCH / length) };
  });
  const { now, due } = await store.dueStoredSchedules(queries, dueBy);
  const present = { now, isDrain: dueBy !== null };

  // A schedule that fails is reported once, however many runners meet it, and fails no drain.
  const failed = (schedule: DueSchedule, cause: unknown): StoredChange => {
    const reason = cause instanceof OutboxError ? cause : new OutboxError("data", String(cause));
    const error = failure(`cannot run stored schedule ${JSON.stringify(schedule.name)}`, reason);
    if (schedule.positions[0]?.error == null)
      onEvent({ kind: "task failed", source: source.name, task: "stored_schedules", error });
    return { ...lookAt(schedule, present, reason.message), action: "postpone" };
  };

  const planned = due.map((schedule): Planned => {
    try {
      return { schedule, change: changeOf(schedule, queries, plan, present) };
    } catch (error) {
      return { schedule, change: failed(schedule, error) };
    }
  });

  const applied = new Map<string, AppliedChange>();
  const write = async (changes: readonly StoredChange[]): Promise<void> => {
    for (const each of await store.advanceStoredSchedules(changes, dueBy))
      applied.set(each.id, each);
  };
  const refused = await writeInParts(planned, (part) => write(part.map(({ change }) => change)));
  if (refused.length > 0)
    await write(refused.map(([{ schedule }, error]) => failed(schedule, error)));

  for (const { schedule, change } of planned) {
    const { is_postponed = true, seq = null } = applied.get(change.id) ?? {};
    const at = change.action === "advance" && !is_postponed ? change.last_at : null;
    if (at !== null && schedule.name !== null)
      onEvent({ kind: "scheduled", source: source.name, name: schedule.name, at, seq });
  }
  return { read: due.length, applied: applied.size };
}

interface Planned {
  readonly schedule: DueSchedule;
  readonly change: StoredChange;
}

function changeOf(
  schedule: DueSchedule,
  queries: readonly DueQuery[],
  plan: Plan,
  present: Present,
): StoredChange {
  const look = lookAt(schedule, present);
  if (schedule.name === null) return { ...look, action: "remove" };

  // After an edit by 0.14.0, its position may still have a former kind. Postponing corrects that.
  const isOurs = queries.some(({ kind }) => kind === schedule.kind);
  if (!isOurs) return { ...look, action: "postpone", retry_at: present.now, error: null };

  const limit = routeOf(plan, schedule.kind)?.declaredLimit;
  return { ...look, action: "advance", ...advanceStored(schedule, present.now, limit) };
}

/** Returns for how long the schedule has owed an occurrence. One that cannot be read always has. */
function owedForS(schedule: ScheduleWithPositions, now: number): number {
  try {
    const { next } = occurrencesOf(schedule, schedule.positions[0]?.at ?? now);
    return Math.max(0, now - (next ?? now));
  } catch {
    return Infinity;
  }
}

/** @param error why it has failed; without one, it is postponed only if it is locked */
function lookAt(schedule: DueSchedule, { now, isDrain }: Present, error?: string): Look {
  const { id, positions, found_as } = schedule;
  const owedS = schedule.name === null ? 0 : owedForS(schedule, now);
  const [least, most] = RETRY_S[error === undefined ? "locked" : "failed"];
  // A drain must not meet the schedule again, but the next one tries it at once.
  const waitS = isDrain ? 0.001 : Math.min(Math.max(least, owedS / 4), most);

  const { kind = found_as, revision = 0 } = schedule.name === null ? {} : schedule;
  return {
    id,
    first_revision: positions[0]?.revision ?? 0,
    moves: positions[0]?.moves ?? 0,
    revision: Math.max(revision, positions.at(-1)?.revision ?? 0),
    kind,
    retry_at: now + waitS,
    error: error ?? (owedS >= LATE_S ? LOCKED : null),
  };
}
