/** Decides what a run reports, and what becomes of the overdue alert. These functions are pure. */
import type { JobFlags } from "./job.ts";
import type { JobReport, JobState, OverdueAlert } from "./state.ts";

const DEFAULT_REMIND_S = 3_600;
/** A reminder may come this much early, so that an hourly job that ends a bit earlier gets one. */
const REMINDER_SLACK_S = 120;

/** An alert is armed this much later than asked, so that most successes can leave it alone. */
const OVERDUE_FACTOR = 1.1;

/** @param isStateReliable false if the state file was lost or cannot be written */
export function reportOfFailure(
  flags: JobFlags,
  state: JobState,
  isStateReliable: boolean,
  now: number,
): JobReport | undefined {
  const downSince = outageStart(state, now);
  const report = { event: "failed", at: now, down_since: downSince } as const;
  if (flags.reportsAlways || !isStateReliable) return report;

  const isQuiet =
    state.lastReport?.event === "failed"
      ? isWithin(timeBetweenReminders(flags), state.lastReport.at, now)
      : isWithin(flags.graceS, downSince, now);
  return isQuiet ? undefined : report;
}

/** Returns the least time in seconds from a report to its reminder. */
export function timeBetweenReminders({ remindS = DEFAULT_REMIND_S }: JobFlags): number {
  return remindS - REMINDER_SLACK_S;
}

export function reportOfSuccess(
  { reportsAlways }: JobFlags,
  state: JobState,
  now: number,
): JobReport | undefined {
  const wasReportedDown = state.lastReport?.event === "failed" || isDue(state.alert, now);
  if (wasReportedDown) return { event: "recovered", at: now, down_since: outageStart(state, now) };
  return reportsAlways ? { event: "succeeded", at: now, down_since: null } : undefined;
}

/** An outage begins with the first failure, or with the last success if the job was overdue first. */
function outageStart(
  { lastReport, failingSince, alert, succeededAt }: JobState,
  now: number,
): number {
  if (lastReport?.event === "failed") return lastReport.down_since ?? lastReport.at;

  const failedAt = failingSince ?? now;
  if (alert !== undefined && isDue(alert, failedAt))
    return Math.max(alert.armedAt, succeededAt ?? 0);
  return failedAt;
}

/** A start in the future proves nothing, because the clock must have been set back. */
function isWithin(periodS: number, startedAt: number, now: number): boolean {
  return startedAt <= now && now < startedAt + periodS;
}

function isDue(alert: OverdueAlert | undefined, now: number): boolean {
  return alert !== undefined && alert.dueAt <= now;
}

interface RunFacts {
  readonly isSuccess: boolean;
  /** What this run has reported. */
  readonly report: JobReport | undefined;
  /** Where this run would send the alert, as in `OverdueAlert`. */
  readonly address: string;
  readonly now: number;
}

/**
 * Returns the alert that replaces the armed one; undefined if that one stays.
 *
 * After a recovery, the alert takes the ordering key of the reports. Otherwise it could overtake a
 * recovery that is being retried, and a job that has stopped would look healthy. The next report
 * would wait behind such an alert, and so replaces it.
 */
export function newAlert(
  overdueS: number,
  { alert, lastReport }: JobState,
  { isSuccess, report, address, now }: RunFacts,
): OverdueAlert | undefined {
  const isOrdered = (report ?? lastReport)?.event === "recovered";
  const fresh = { armedAt: now, dueAt: now + overdueS * OVERDUE_FACTOR, isOrdered, address };
  if (alert === undefined) return fresh;

  const isTooEarly = isSuccess && alert.dueAt < now + overdueS;
  const isTooLate = alert.dueAt > fresh.dueAt;
  if (isTooEarly || isTooLate) return fresh;

  // An outage gets one alert, however many runs fail after it.
  if (isDue(alert, now)) return undefined;

  const blocksReport = alert.isOrdered && report !== undefined;
  const isOutdated = blocksReport || alert.isOrdered !== isOrdered || alert.address !== address;
  return isOutdated ? { ...alert, isOrdered, address } : undefined;
}
