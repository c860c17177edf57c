/**
 * The stored texts that carry a fact for which the schema has no column. They are data formats, not
 * wording: existing rows contain them, and released programs and SQL functions read and write them.
 * Never change a marker in this file. The text around a marker can be reworded freely.
 */
import { formatDuration } from "./duration.ts";

/** Begins the `last_error` of an attempt that exceeded its timeout. */
const TIMEOUT = "timed out after ";

export function timeoutError(timeoutMs: number): string {
  return TIMEOUT + formatDuration(timeoutMs);
}

export function isTimeout(error: string | null): boolean {
  return error?.startsWith(TIMEOUT) === true;
}

/** Begins the `last_error` of an attempt that an HTTP receiver refused. */
export function httpError(status: number): string {
  return `HTTP ${status}`;
}

/** Begins the `reason_summary` of an attempt that exceeded its timeout. */
export function timeoutSummary(attempt: number | string, maxAttempts: number | string): string {
  return `attempt ${attempt} of ${maxAttempts} timed out`;
}

export function isTimeoutSummary(summary: string): boolean {
  return new RegExp(`^${timeoutSummary("\\d+", "\\d+")}`).test(summary);
}

/**
 * Separates the result of an attempt from the next step in a `reason_summary`. A replaced message
 * has no next step, so SQLite's `settle` and a PostgreSQL trigger cut the summary here.
 */
const NEXT_STEP = "; ";

export function withNextStep(result: string, nextStep: string): string {
  return result + NEXT_STEP + nextStep;
}

export function withoutNextStep(summary: string): string {
  return summary.split(NEXT_STEP)[0] ?? summary;
}

/** Ends the `reason_summary` of a failure after which the receiver chose the next due time. */
export const RETRY_AFTER = " (retry-after)";

/** Ends the `reason_summary` of a message that expired while its circuit was open. */
export const BEHIND_CIRCUIT = " behind an open circuit breaker";

/** Returns a `reason_summary` in the words of the commands. A retry is stored as `requeued`. */
export function shownSummary(summary: string): string {
  return summary
    .replace(/^requeued(?= by an operator)/, "retried")
    .replace(/^attempts reset by an operator$/, "retried by an operator; attempts reset");
}

/** Begins the dedup key of a fallback copy. The ID of the original follows. */
export const FALLBACK_OF = "fallback-of:";
export const COPY_KEY_LENGTH: number = FALLBACK_OF.length + 32;

/** Begins the dedup keys of the reports and the overdue alert of `exec`. A job's hash follows. */
export const JOB_KEY = "exec:";
/** Follows the hash in the dedup key of the overdue alert. */
export const OVERDUE_KEY_END = ":overdue";

const OF_JOB = new RegExp(`^${JOB_KEY}[0-9a-f]{16}(?:${OVERDUE_KEY_END})?$`);

/** The `reason_summary` of an overdue alert that a runner has postponed after a gap. */
export const POSTPONED = "postponed after a time without a runner, so that its job can catch up";

export function isJobKey(dedupKey: string | null): boolean {
  return OF_JOB.test(dedupKey ?? "");
}

/**
 * The value of the column `dedup_released` for an occurrence or a fallback copy. A user's message
 * has 0 there while it holds its dedup key, so a user and a runner can each hold the same key once.
 */
export const RUNNER_KEY = 1e15;

/**
 * The `replaced_by` of a message that `cancelByKey` or an erasure has withdrawn. No message has
 * this ID. Runners of every release read that column, so none repeats an attempt that was running.
 */
export const NO_SUCCESSOR = "cancellation";

/** Ends the `reason_summary` of the transition that follows an attempt whose runner vanished. */
export function vanishedSummary(attempt: string, maxAttempts?: string): string {
  const limit = maxAttempts === undefined ? "" : ` of ${maxAttempts}`;
  return `the runner of attempt ${attempt}${limit} vanished`;
}

/** Returns the number of the attempt whose runner vanished, or null if the summary names none. */
export function vanishedAttemptIn(summary: string): string | null {
  const forms = [vanishedSummary("(\\d+)"), vanishedSummary("(\\d+)", "\\d+")];
  const [, short, long] = new RegExp(`\\b(?:${forms.join("|")})$`).exec(summary) ?? [];
  return short ?? long ?? null;
}

/** In a `holder`, separates the process from the number of one of its library workers. */
export const WORKER_NUMBER = " #";

/** The `schedule_run_id` of a schedule's message: `standup@2026-12-28T08:00:00.000Z`. */
export function scheduleRunId(name: string, at: number): string {
  return `${name}@${new Date(Math.round(at * 1_000)).toISOString()}`;
}

/**
 * The dedup key of a schedule's occurrences with `replace`. Without it, each has a `scheduleRunId`
 * of this key.
 */
export function scheduleKey(name: string): string {
  return `schedule:${name}`;
}

/**
 * The same for a stored schedule. It has the ID, because the name may be personal data, and may
 * later belong to another tenant.
 */
export function storedScheduleKey(id: string): string {
  return `stored-schedule:${id}`;
}

/** Returns the ID of the stored schedule that a dedup key belongs to; null for any other key. */
export function storedScheduleIn(dedupKey: string | null): string | null {
  return /^stored-schedule:([0-9a-f]{32})(?:@|$)/.exec(dedupKey ?? "")?.[1] ?? null;
}

/** Returns the schedule of a message and the time that it stands for; null if it has none. */
export function occurrenceOf(message: {
  readonly schedule_run_id: string | null;
}): { readonly schedule: string; readonly scheduled_at: number } | null {
  const [, schedule, time = ""] = /^(.+)@(.{23}Z)$/s.exec(message.schedule_run_id ?? "") ?? [];
  const ms = new Date(time).getTime();
  return schedule === undefined || Number.isNaN(ms) ? null : { schedule, scheduled_at: ms / 1_000 };
}
