/** Describes the state of schedules, for `outbox schedules`, `status` and the dashboard. */
import type { Zone } from "../../core/clock.ts";
import { shortReason } from "../../core/lifecycle.ts";
import { refOf } from "../../core/ref.ts";
import {
  dueOf,
  isSameTiming,
  NEW,
  nextOf,
  pastPause,
  REFRESH_S,
  type Served,
} from "../../core/schedule.ts";
import { taskTopic } from "../../core/tasks.ts";
import { fixedZone, namedZone } from "../../core/time_zones.ts";
import { CRON_TICK_S } from "../../diagnostics/deliverer.ts";
import type { Foreign, ScheduleState } from "../../diagnostics/schedules.ts";
import type { Settings } from "../../settings/settings.ts";
import type { StoredSchedule } from "../../store/schedules.ts";
import type { Store } from "../../store/store.ts";
import type { Context } from "../context.ts";
import type { Source } from "../database/databases.ts";
import { type ScheduleOwner, scheduleOwner, schedulesIn } from "../delivery/plan.ts";

/** How much later than usual cron may start a run. */
const JITTER_S = 2;

/**
 * Lists the schedules in the settings, and those that other runners are serving.
 * @param store null if the database does not exist yet
 * @param sleptS how long the runner has been asleep since its last sign of life
 */
export async function scheduleStates(
  context: Context,
  settings: Settings,
  source: Source,
  store: Store | null,
  sleptS = 0,
): Promise<ScheduleState[]> {
  const stored = (await store?.schedules()) ?? new Map<string, StoredSchedule>();
  const own = schedulesIn(context, settings, source.path);
  if (own.length + stored.size === 0) return [];
  const now = (await store?.now()) ?? context.clock.now();
  const here = scheduleOwner(context);
  const once = (await store?.runners())?.once;
  const gapS = once?.gap_s ?? CRON_TICK_S;
  const slackS = 2 * gapS + sleptS;
  // Under cron, a new or resumed schedule starts only at the next run.
  const nextRunAt = once && now - once.latest.since <= slackS ? once.latest.since + gapS : 0;
  const startsAt = Math.max(now, nextRunAt + JITTER_S);
  // A schedule that the database refuses is overdue although a runner is serving it.
  const failing = (await store?.notices(taskTopic("schedules", ""))) ?? new Map<string, string>();
  const entries = [...stored.values()].flatMap(({ served }) => served);
  const usual = entries.find((by) => by.owner === here.owner && by.zone);
  const others = [...stored]
    .filter(([name]) => !own.some((each) => each.name === name))
    .flatMap(([name, { served }]) => served.slice(0, 1).map((by) => ({ ...by, name })));
  const all = [...own.map((each) => ({ ...each, ...each.request, owner: here.owner })), ...others];
  const states = all.map((each, index): ScheduleState => {
    const { name, timing, kind, deliver_to, owner, paused = false } = each;
    const row = stored.get(name);
    const { served, last_at } = row ?? NEW;
    const isLocal = "cron" in timing && timing.timezone === null;
    const runner = isLocal ? (served.find((by) => by.zone) ?? usual) : undefined;
    const zone = zoneOf(runner, here);
    const position = pastPause(each, { served, last_at }, { owner, now, zone, startedAt: 0 });
    const seenAt = Math.max(...served.map((by) => (isSameTiming(by, each) ? by.at : 0)));
    const isOverdue = dueOf(timing, position, { now: now - slackS, zone }) !== null;
    const next = nextOf(timing, position, { now, zone });
    const isResuming = !paused && served.some((by) => by.paused) && position.last_at === now;
    const started = seenAt > 0 && !isResuming;
    const isOwed =
      started || (!isResuming && dueOf(timing, position, { now: next, zone }) !== null);
    // The entry of these settings is about to be paused, unless 0.3.0 wrote it, which cannot pause.
    const unpaused = served
      .filter((by) => !by.paused && (by.owner !== here.owner || by.paused === undefined))
      .find((by) => now - by.at <= REFRESH_S + slackS && now - by.next <= slackS);
    return {
      name,
      source: source.name,
      timezone: null,
      every_ms: null,
      ...timing,
      cron: own[index]?.cron ?? ("cron" in timing ? timing.cron : null),
      runner_timezone: runner?.zone?.name ?? null,
      kind,
      deliver_to,
      in_settings: index < own.length,
      served:
        (paused && index < own.length) ||
        failing.has(taskTopic("schedules", name)) ||
        (!isOverdue && now - seenAt <= REFRESH_S + slackS),
      started,
      paused,
      seen_unpaused_at: paused ? (unpaused?.at ?? null) : null,
      clock_set_back: !paused && next > nextOf(timing, NEW, { now: now + 60, zone }),
      due_at: dueOf(timing, position, { now, zone }),
      next_at: isOwed ? next : nextOf(timing, position, { now: startsAt, zone }),
      last_at,
      last_result: row?.last_at == null ? null : resultOf(row),
      last_ref: row?.message ? refOf(row.message.seq, source.naming) : null,
      last_id: row?.last_id ?? null,
    };
  });
  return states.filter(({ in_settings, served }) => in_settings || served);
}

/** Returns the unpaused schedules that other runners have served, whether or not they still do. */
export async function foreignSchedules(context: Context, store: Store): Promise<Foreign[]> {
  const stored = [...((await store.schedules()) ?? [])];
  const here = stored.length === 0 ? null : scheduleOwner(context).owner;
  return stored.flatMap(
    ([
      name,
      {
        served: [latest],
      },
    ]) =>
      latest === undefined || latest.paused || latest.owner === here ? [] : { ...latest, name },
  );
}

/** Returns a runner's zone, or ours if it is unknown. A rule in `TZ` gives only an offset. */
function zoneOf(runner: Served | undefined, here: ScheduleOwner): Zone {
  if (runner?.zone === undefined || runner.zone.name === here.zoneName()) return here.zone;
  const { name, offset_s } = runner.zone;
  const named = namedZone(name.replace(/^:/, ""));
  return named?.utcOffsetS(runner.at) === offset_s ? named : fixedZone(offset_s);
}

function resultOf({ last_id, message }: StoredSchedule): string {
  if (message === null) return last_id === null ? "skipped" : "deleted";
  const reason = shortReason(message.reason_code);
  if (reason === "retry_backoff") return "retrying";
  return reason === "cancelled" || reason === "replaced" ? reason : message.status;
}
