/** Decides what a run reports, and what becomes of the overdue alert. These functions are pure. */
import type { JobFlags } from "./job.ts";
import type { FailedRun, JobReport, JobState, NewAlert, OverdueAlert } from "./state.ts";
import type { StoredState } from "./stored_state.ts";

const DEFAULT_REMIND_S = 3_600;
/** A reminder may come this much early, so that an hourly job that ends a bit earlier gets one. */
const REMINDER_SLACK_S = 120;

/** An alert is armed this much later than asked, so that most successes can leave it alone. */
const OVERDUE_FACTOR = 1.1;

/** @param isStateReliable false if the state file was lost or cannot be written */
export function reportOfFailure(
  flags: JobFlags,
  state: JobState & Pick<StoredState, "untriedAlertId">,
  isStateReliable: boolean,
  now: number,
): JobReport | undefined {
  const downSince = outageStart(state, now);
  const report = { event: "failed", at: now, down_since: downSince } as const;
  if (flags.reportsAlways || !isStateReliable) return report;

  // After a sleep, a runner may yet postpone an untried alert, so that does not use up the grace.
  const graceSince = state.untriedAlertId === undefined ? downSince : (state.failingSince ?? now);
  const isQuiet =
    state.lastReport?.event === "failed"
      ? isWithin(timeBetweenReminders(flags), state.lastReport.at, now)
      : isWithin(flags.graceS, graceSince, now);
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

export function isDue(alert: OverdueAlert | undefined, now: number): boolean {
  return alert !== undefined && alert.dueAt <= now;
}

interface RunFacts {
  readonly isSuccess: boolean;
  /** Undefined if this run has succeeded, or was cut short. */
  readonly failure: FailedRun | undefined;
  /** What this run has reported. */
  readonly report: JobReport | undefined;
  /** Where this run would send the alert, as in `OverdueAlert`. */
  readonly address: string;
  readonly now: number;
}

/**
 * Returns the alert that replaces the armed one; undefined if that one stays.
 *
 * The first failure of an outage replaces the alert with one that names it, and the next success
 * replaces that one.
 *
 * After a recovery, the alert takes the ordering key of the reports. Otherwise it could overtake a
 * recovery that is being retried, and a job that has stopped would look healthy. The next report
 * would wait behind such an alert, and so replaces it.
 */
export function newAlert(
  overdueS: number,
  state: StoredState,
  run: RunFacts,
): NewAlert | undefined {
  const { alert, lastReport, mayHaveWaitingReport } = state;
  const { isSuccess, report, address, now } = run;
  const failure = isSuccess ? undefined : (namedFailure(state, now) ?? run.failure);

  // A failure drops a key that is no longer needed, so that a report after --grace finds none.
  const followsRecovery = (report ?? lastReport)?.event === "recovered";
  const isOrdered = followsRecovery && (failure === undefined || mayHaveWaitingReport);

  const dueAt = now + overdueS * OVERDUE_FACTOR;
  const fresh = { armedAt: now, dueAt, isOrdered, address, overdueS, failure };
  if (alert === undefined) return fresh;

  const isTooEarly = isSuccess && alert.dueAt < now + overdueS;
  const isTooLate = alert.dueAt > fresh.dueAt;
  const endsOutage = isSuccess && alert.failure !== undefined;
  if (isTooEarly || isTooLate || endsOutage) return fresh;

  // An outage gets one alert, however many runs fail after it.
  if (isDue(alert, now)) return undefined;

  const blocksReport = alert.isOrdered && report !== undefined;
  const hasOtherContent = alert.failure !== failure || alert.address !== address;
  const isOutdated = blocksReport || alert.isOrdered !== isOrdered || hasOtherContent;
  if (!isOutdated) return undefined;
  return { ...alert, isOrdered, address, overdueS: alert.overdueS ?? overdueS, failure };
}

/** Returns the failure that the alert names, unless a success has since missed the database. */
function namedFailure({ alert, lastSuccess }: JobState, now: number): FailedRun | undefined {
  const failure = alert?.failure;
  if (failure === undefined || lastSuccess === undefined) return failure;
  const hasSucceededSince = failure.endedAt < lastSuccess.endedAt && lastSuccess.endedAt <= now;
  return hasSucceededSince ? undefined : failure;
}
