/** Predicts what a drain would do about the stored schedules that are due. */
import type { CheckedRequest } from "../../core/request.ts";
import { isForHandler, type Reservations } from "../../core/reservation.ts";
import { advanceStored, type ScheduleWithPositions } from "../../core/stored_schedule.ts";
import { orNull } from "../../platform/system.ts";
import { type Plan, routeOf } from "../../runner/plan.ts";
import type { Store } from "../../store/store.ts";
import { MOST_BODY_LENGTH } from "../../store/stored_schedule_queries.ts";

/** How many due schedules of each kind are read. */
const MOST_OF_KIND = 1_000;

/** A message that a schedule would enqueue, and the ID of the one that it would replace. */
export interface DueOccurrence {
  readonly request: CheckedRequest;
  readonly replaced: string | null;
}

export interface StoredPrediction {
  readonly due: readonly DueOccurrence[];
  /** How many due schedules it would leave, because they cannot fire or are for other runners. */
  readonly left: number;
  /** Whether more may be due than were read. */
  readonly isCut: boolean;
}

export async function predictStored(
  store: Store,
  plan: Plan,
  reserved: Reservations,
): Promise<StoredPrediction> {
  const due: DueOccurrence[] = [];
  let left = 0;
  let isCut = false;

  for (const { kind, in_s } of await store.storedKinds()) {
    if (in_s > 0) continue;
    const query = { kind, isAssumed: false, limit: MOST_OF_KIND };
    const { now, due: found } = await store.dueStoredSchedules([query], null);
    const schedules = found.filter((each) => each.name !== null);
    const positions = found.reduce((sum, each) => sum + each.positions.length, 0);
    const bodyLength = schedules.reduce((sum, { body }) => sum + body.length, 0);
    isCut ||= positions >= MOST_OF_KIND || bodyLength >= MOST_BODY_LENGTH;

    // After 0.14.0 has changed its kind, a schedule is found under both kinds.
    for (const schedule of schedules.filter((each) => each.kind === kind)) {
      const advanced = orNull(() => advanceStored(schedule, now));
      const isOurs = routeOf(plan, kind) !== null && !isForHandler(reserved, schedule);
      const request = advanced?.request;
      if (request === null) continue;
      if (request === undefined || !isOurs) left += 1;
      else
        due.push({ request, replaced: request.replaces ? await lastIdOf(store, schedule) : null });
    }
  }
  return { due, left, isCut };
}

async function lastIdOf(store: Store, { name }: ScheduleWithPositions): Promise<string | null> {
  const [listed] = await store.storedSchedules({ name: [name], limit: 1, omitsBodies: true });
  return listed?.last_message?.id ?? null;
}
