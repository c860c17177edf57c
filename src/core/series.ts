/**
 * Decides when a series has failed for too long. A series is the occurrences of a schedule with
 * `replace`, or a job's reports of one outage. Each of its messages starts at attempt 1 and may be
 * replaced before its last, so the series can fail for ever and leave no dead letter.
 *
 * A series counts the time from one failure to the next. Once that is as long as the retries of one
 * message last, the series is reported, and its messages go on as before. A success or another
 * outage starts the series afresh, and so does a message that has replaced no unfinished one.
 */
import { retriesLastMs } from "./backoff.ts";
import { periodMsOf } from "./counted_attempts.ts";
import type { Dispatch, Outcome } from "./dispatch.ts";
import { rawBody } from "./envelope.ts";
import { parseOrText } from "./json.ts";
import {
  isJobKey,
  occurrenceOf,
  scheduleKey,
  storedScheduleIn,
  storedScheduleKey,
} from "./stored_text.ts";
import { firstLine, quoted } from "./text.ts";
import type { Move, Policy } from "./transition.ts";

const DAY_S = 86_400;

/** What tells a series from others. A dedup key has one series at a time. */
export interface SeriesId {
  readonly dedup_key: string;
  /** When the outage of the job began; null for a schedule. */
  readonly down_since: number | null;
}

/** What a database stores of a series, from its first failure until a success. */
export interface Series extends SeriesId {
  /** The messages that failed first and last. */
  readonly first_seq: number;
  readonly last_seq: number | null;
  /** For how many seconds the series had been failing at `failed_at`, without long gaps. */
  readonly failing_s: number;
  /** When it last failed, in epoch seconds. */
  readonly failed_at: number;
  /**
   * The `failing_s` at which it has failed for too long. Null while only its first message has
   * failed, because that message becomes a dead letter by itself unless it is replaced.
   */
  readonly limit_s: number | null;
}

/** A series that has failed for too long. */
export interface FailingSeries extends Pick<Series, "failing_s"> {
  /** The message that failed last, with the error of that attempt. */
  readonly message: Dispatch;
}

export interface FailingSeriesList {
  readonly count: number;
  /** The first few, by how long they have been failing. */
  readonly longest: readonly FailingSeries[];
}

/** An attempt, with the move that its message makes. */
export interface DecidedAttempt {
  readonly claim: Dispatch;
  readonly outcome: Outcome;
  readonly policy: Policy;
  readonly move: Move;
}

/** Returns null if the message belongs to no series. */
export function seriesOf(message: Dispatch): SeriesId | null {
  const { dedup_key } = message;
  if (dedup_key === null) return null;

  const schedule = message.schedule_run_id === null ? undefined : occurrenceOf(message)?.schedule;
  if (schedule !== undefined && isKeyOfReplacing(dedup_key, schedule))
    return { dedup_key, down_since: null };
  if (!isJobKey(dedup_key)) return null;

  const { event, down_since } = bodyOf(message);
  return event === "failed" && typeof down_since === "number" ? { dedup_key, down_since } : null;
}

function isKeyOfReplacing(dedupKey: string, schedule: string): boolean {
  const id = storedScheduleIn(dedupKey);
  return dedupKey === (id === null ? scheduleKey(schedule) : storedScheduleKey(id));
}

function bodyOf({ payload }: Dispatch): Record<string, unknown> {
  return Object(parseOrText(rawBody(payload) ?? ""));
}

/**
 * Names the series of a message.
 * @example "messages of schedule sync", "reports of job backup"
 */
export function seriesName(message: Dispatch): string {
  if (isJobKey(message.dedup_key)) {
    const { job } = bodyOf(message);
    return typeof job === "string" ? `reports of job ${firstLine(job)}` : "reports of a job";
  }

  const sort = storedScheduleIn(message.dedup_key) === null ? "schedule" : "stored schedule";
  return `messages of ${sort} ${quoted(occurrenceOf(message)?.schedule ?? "")}`;
}

/** A refusal by a rate limit is a failure too, although it may use no attempt. */
export function hasFailed({ outcome, move }: DecidedAttempt): boolean {
  const usesAttempt = move.to === "dead_letter" || move.reason === "dispatch.pending.retry_backoff";
  return usesAttempt || outcome.kind === "failed";
}

/** What is stored under the dedup key of a message, which may be an earlier series. */
export interface StoredSeries extends Series {
  /** When that message, or an unfinished one that it has replaced, was first due. */
  readonly first_due_at: number | null;
}

/** Whether the message, or one that it has replaced, was there at the series' latest failure. */
export function continues(id: SeriesId, stored: StoredSeries, now: number): boolean {
  // A time in the future comes from a clock that was set back, and tells nothing.
  const dueAt = stored.first_due_at ?? Infinity;
  const cameLater = dueAt > stored.failed_at && dueAt <= now;
  return stored.down_since === id.down_since && !cameLater;
}

/**
 * Returns the series after a failed attempt of one of its messages.
 * @param before null if this failure begins the series
 */
export function afterFailure(
  id: SeriesId,
  before: Series | null,
  { claim, policy, move }: DecidedAttempt,
  now: number,
): Series {
  const maxAttempts = move.limit?.maxAttempts ?? claim.max_attempts;

  // Nothing fails while a workstation sleeps or a schedule is paused. So the time since the last
  // failure counts only up to the longest wait of a message, and the length of this attempt.
  const longestMs = periodMsOf(maxAttempts - 1, policy.backoff) + (move.report?.durationMs ?? 0);
  const sinceS = Math.min(Math.max(0, now - (before?.failed_at ?? now)), longestMs / 1_000);

  const first_seq = before?.first_seq ?? claim.seq;
  return {
    ...id,
    first_seq,
    last_seq: claim.seq,
    failing_s: (before?.failing_s ?? 0) + sinceS,
    failed_at: now,
    limit_s: claim.seq === first_seq ? null : retriesLastMs(maxAttempts, policy.backoff) / 1_000,
  };
}

export function isTooLong({ failing_s, limit_s }: Series): boolean {
  return limit_s !== null && failing_s >= limit_s;
}

/** Returns the number of the day in UTC. A series is reported once on each day that it fails. */
export function dayOf(epochS: number): number {
  return Math.floor(epochS / DAY_S);
}
