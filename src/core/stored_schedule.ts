/**
 * The schedules that applications store, and what a runner does with one. Times are epoch seconds.
 *
 * 1. A schedule and its positions are separate rows. Applications write the schedule and runners
 *    the positions, so neither ever changes a row that the other has changed.
 * 2. A new schedule gets its first position, which says when a runner must look at it. An edit of
 *    its times, or the end of a pause, adds another position that is due at once. So does an edit
 *    of its kind, which only release 0.14.0 can make.
 * 3. A runner that looks at a schedule takes each position for a runner's entry of schedule.ts, and
 *    so finds the occurrence that is owed by the same rule. One commit enqueues that occurrence,
 *    and merges the positions into the first.
 * 4. If the schedule is locked or cannot fire, the runner only postpones its next look. The
 *    occurrence stays owed, and the schedule is out of the way of others.
 */
import type { Dispatch } from "./dispatch.ts";
import { formatDuration } from "./duration.ts";
import { OutboxError } from "./errors.ts";
import { parseOrText } from "./json.ts";
import { recurrenceOf, type ScheduleTiming } from "./recurrence.ts";
import { type AttemptLimit, type CheckedRequest, checkRequest, DEFAULT_LIMITS } from "./request.ts";
import { dueOf, EVERY_MS, messageOf, nextOf, type Owed, requestFor } from "./schedule.ts";
import type { Schedule } from "./schedule.ts";
import { scheduleRunId, storedScheduleKey } from "./stored_text.ts";
import { fixedZone, namedZone } from "./time_zones.ts";

/** The longest name, in bytes of UTF-8. With a time, it fits into a `schedule_run_id`. */
export const STORED_NAME_BYTES = 200;

/** What an application says of a schedule. Equal schedules have equal values here. */
export interface ScheduleDefinition {
  readonly name: string;
  readonly kind: string;
  readonly deliver_to: string;
  readonly tenant_id: string | null;
  readonly user_id: string | null;
  /** A `ScheduleTiming`, as JSON. */
  readonly timing: string;
  readonly paused: 0 | 1;
  /** `StoredOptions`, as JSON. */
  readonly options: string;
  readonly body: string;
}

/** This is stored as JSON, so its keys must stay. A default is left out. */
interface StoredOptions extends Pick<Schedule, "missed" | "replace" | "expires_in"> {
  readonly ordering_key?: string | undefined;
  readonly max_attempts?: number | undefined;
  readonly retry_limit?: "time" | undefined;
}

/** A `ScheduleTiming` as it is read, before it is checked. */
interface StoredTiming {
  readonly cron?: string;
  readonly timezone?: string;
  readonly every_ms?: number;
}

export interface StoredSchedule extends ScheduleDefinition {
  /** A schedule that is removed and stored again has a new ID. */
  readonly id: string;
  /** Starts at 1, and rises with each edit. */
  readonly revision: number;
  readonly created_at: number;
  readonly updated_at: number;
  /** The end of its latest pause. No occurrence up to that time is owed. */
  readonly resumed_at: number | null;
}

export interface StoredPosition {
  /** The revision of the schedule that added this position. */
  readonly revision: number;
  readonly moves: number;
  readonly timing: string;
  /** The occurrences of `timing` up to this time are done, or came before it was stored. */
  readonly at: number;
  /** The latest occurrence that was enqueued or skipped. Only the first position has one. */
  readonly last_at: number | null;
  /** Why the latest look has left an occurrence owed. */
  readonly error: string | null;
}

export interface ScheduleWithPositions extends StoredSchedule {
  /** In the order of their revisions. */
  readonly positions: readonly StoredPosition[];
}

/** What `outbox.schedules` returns for a stored schedule. Times are epoch seconds. */
export interface ListedStoredSchedule {
  readonly name: string;
  readonly kind: string;
  readonly deliver_to: string;
  readonly body: unknown;
  readonly tenant_id: string | null;
  readonly user_id: string | null;
  /** With `cron`, `timezone` is set and `every` is null. */
  readonly cron: string | null;
  readonly timezone: string | null;
  /** A duration, such as `"1h"`. */
  readonly every: string | null;
  readonly missed: "latest" | "skip";
  readonly paused: boolean;
  readonly replace: boolean;
  readonly expires_in: string | null;
  readonly ordering_key: string | null;
  /** The limit that its kind had when it was stored; missing if the kind had none. */
  readonly attempt_limit?: {
    readonly max_attempts: number;
    readonly retry_limit: "count" | "time";
  };
  readonly created_at: number;
  readonly updated_at: number;
  /** The next occurrence in the future; null if the schedule is paused or its times are invalid. */
  readonly next_at: number | null;
  /** An occurrence that is due, but has not been enqueued yet. */
  readonly due_at: number | null;
  /** The latest occurrence that was enqueued or skipped. */
  readonly last_at: number | null;
  /** The message of that occurrence; null if it was skipped or has been deleted. */
  readonly last_message: Pick<Dispatch, "id" | "seq" | "status" | "reason_code"> | null;
  /** Why the schedule cannot fire; null if nothing keeps it from firing. */
  readonly error: string | null;
}

/** Every stored expression names its zone, so the machine's is never used. */
const UTC = fixedZone(0);

export function definitionOf(schedule: Schedule): ScheduleDefinition {
  const { name, timing, missed, paused, replace, expires_in, request } = schedule;
  const { kind, deliver_to, tenant_id, user_id, body } = request;
  const options: StoredOptions = {
    missed: missed === "skip" ? missed : undefined,
    replace: replace || undefined,
    expires_in,
    ordering_key: request.ordering_key ?? undefined,
    max_attempts: request.limit_is_default === 1 ? undefined : request.max_attempts,
    retry_limit: request.retry_limit === "time" ? "time" : undefined,
  };
  const texts = { timing: JSON.stringify(timing), options: JSON.stringify(options), body };
  return { name, kind, deliver_to, tenant_id, user_id, paused: paused ? 1 : 0, ...texts };
}

/** Returns the first occurrence of a new schedule, if it is created at `now`. */
export function firstOccurrence(timing: ScheduleTiming, now: number): number {
  return recurrenceOf({ ...timing, from: now }, UTC).next(now);
}

/** The first position of a schedule after a runner has looked at it. */
export interface Advanced {
  readonly timing: string;
  readonly at: number;
  readonly next_at: number | null;
  /** The occurrence that was owed; null if none was. */
  readonly last_at: number | null;
  /** Its message; null if there is no occurrence, or it is skipped. */
  readonly request: CheckedRequest | null;
}

/**
 * @param declared the limit that this process declares for the kind, in place of the stored one
 * @throws if this process cannot read the schedule, for example because it lacks its time zone
 */
export function advanceStored(
  stored: ScheduleWithPositions,
  time: number,
  declared?: AttemptLimit,
): Advanced {
  // An interval rounds a time to the nearest millisecond, which could lie past an occurrence that
  // is not due yet. The small addend keeps a whole millisecond from being rounded down.
  const now = Math.floor(time * 1_000 + 0.001) / 1_000;
  const { due, next } = occurrencesOf(stored, now);

  // If nothing is owed, the latest position stays where it is. A runner with other rules for the
  // time zone may still find an occurrence between there and now.
  const unmoved = stored.positions.at(-1)?.at ?? now;
  const at = due === null ? unmoved : now;
  const request = due === null ? null : requestFor(scheduleOf(stored, declared), due, now);
  return { timing: stored.timing, at, next_at: next, last_at: due, request };
}

/**
 * Returns the message of a manual run. Its dedup key is no occurrence's, but lets a removal of the
 * schedule cancel it.
 */
export function manualRunOf(stored: StoredSchedule, now: number): CheckedRequest {
  const dedup_key = scheduleRunId(storedScheduleKey(stored.id), now);
  return { ...messageOf(scheduleOf(stored), now, now), dedup_key };
}

/** Never throws for a schedule that cannot be read, so that a list shows the others too. */
export function listedOf(
  stored: ScheduleWithPositions,
  last_message: ListedStoredSchedule["last_message"],
  now: number,
): ListedStoredSchedule {
  const { name, kind, deliver_to, tenant_id, user_id, created_at, updated_at } = stored;
  const [first] = stored.positions;
  const timing: StoredTiming = objectIn(stored.timing);
  const options: StoredOptions = objectIn(stored.options);
  const { max_attempts, retry_limit = "count" } = options;
  const durationOf = (ms?: number): string | null =>
    Number(ms) > 0 ? formatDuration(Number(ms)) : null;

  let occurrences: Occurrences = { due: null, next: null };
  let error = stored.paused ? null : (first?.error ?? null);
  try {
    occurrences = occurrencesOf(stored, now);
  } catch (cause) {
    error ??= (cause as Error).message;
  }

  return {
    name,
    kind,
    deliver_to,
    body: objectIn(stored.body),
    tenant_id,
    user_id,
    cron: timing.cron ?? null,
    timezone: timing.timezone ?? null,
    every: durationOf(timing.every_ms),
    missed: options.missed ?? "latest",
    paused: stored.paused === 1,
    replace: options.replace ?? false,
    expires_in: durationOf(options.expires_in),
    ordering_key: options.ordering_key ?? null,
    ...(max_attempts !== undefined && { attempt_limit: { max_attempts, retry_limit } }),
    created_at,
    updated_at,
    next_at: occurrences.next,
    due_at: occurrences.due,
    last_at: first?.last_at ?? null,
    last_message,
    error,
  };
}

interface Occurrences {
  /** The latest one that still needs a message. */
  readonly due: number | null;
  readonly next: number | null;
}

export function occurrencesOf(stored: ScheduleWithPositions, now: number): Occurrences {
  if (stored.paused) return { due: null, next: null };
  const timing = timingOf(stored.timing, stored);
  const owed = owedOf(stored);
  const present = { now, zone: UTC };
  return { due: dueOf(timing, owed, present), next: nextOf(timing, owed, present) };
}

function owedOf(stored: ScheduleWithPositions): Owed {
  const { positions, created_at, resumed_at } = stored;
  const served = positions.flatMap(({ timing, at }) => {
    // Earlier times that cannot be read owe nothing, so that an edit can fix a schedule.
    try {
      return { timing: timingOf(timing, stored), at };
    } catch {
      return [];
    }
  });

  // An interval's first occurrence lies after the creation, however either was rounded.
  const startsAt = resumed_at ?? Math.round(created_at * 1_000) / 1_000;
  return { last_at: Math.max(positions[0]?.last_at ?? 0, startsAt), served };
}

/** @throws if this process cannot compute the occurrences */
function timingOf(json: string, { created_at }: StoredSchedule): ScheduleTiming {
  const { cron, timezone, every_ms = 0 }: StoredTiming = objectIn(json);
  if (every_ms >= EVERY_MS.min && every_ms <= EVERY_MS.max) return { every_ms, from: created_at };
  if (typeof cron !== "string" || typeof timezone !== "string")
    throw invalid("it needs a valid cron or every");
  if (timezone !== "UTC" && namedZone(timezone) === null)
    throw invalid(`this runtime does not know the time zone "${timezone}"`);

  recurrenceOf({ cron, timezone }, UTC); // parses the expression
  return { cron, timezone };
}

/** Checks the request again, because a role that may only enqueue can store any text. */
function scheduleOf(stored: StoredSchedule, declared?: AttemptLimit): Schedule {
  const { name, id, kind, deliver_to, tenant_id, user_id } = stored;
  const options: StoredOptions = objectIn(stored.options);
  const { missed, replace, expires_in, ordering_key, max_attempts, retry_limit } = options;
  if (expires_in !== undefined && !(expires_in > 0)) throw invalid("expires_in is no duration");

  const limit =
    declared === undefined
      ? { max_attempts, retry_limit }
      : { max_attempts: declared.maxAttempts, retry_limit: declared.retryLimit };
  const given = { kind, deliver_to, tenant_id, user_id, ordering_key, ...limit };
  const request = checkRequest(given, DEFAULT_LIMITS, stored.body);
  const timing = timingOf(stored.timing, stored);
  return { name, key: storedScheduleKey(id), timing, missed, replace, expires_in, request };
}

function objectIn(json: string): object {
  return Object(parseOrText(json)) as object;
}

function invalid(why: string): OutboxError {
  return new OutboxError("data", why, "store the schedule again, or remove it");
}
