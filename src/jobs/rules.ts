/** Decides what a run reports, and what becomes of the overdue alert. These functions are pure. */
import type { JobFlags } from "./job.ts";
import { addressOf } from "./recipient.ts";
import type { FailedRun, JobReport, JobState, NewAlert, OverdueAlert, Recipient } from "./state.ts";
import type { StoredState } from "./stored_state.ts";

const DEFAULT_REMIND_S = 3_600;
/** A reminder may come this much early, so that an hourly job that ends a bit earlier gets one. */
const REMINDER_SLACK_S = 120;

/** A due time that was read from a server is converted to our clock, and so is not exact. */
const CLOCK_SLACK_S = 1;

/** An alert is armed this much later than asked, so that most successes can leave it alone. */
const OVERDUE_FACTOR = 1.1;

export function isMuted({ mutedUntil = 0 }: JobState, now: number): boolean {
  return now < mutedUntil;
}

/** Returns the last report, or the recovery that has followed it during a mute. */
export function lastEventOf(state: JobState): JobReport | undefined {
  return unreportedRecovery(state) ?? state.lastReport;
}

function unreportedRecovery({ lastReport, mutedRecovery }: JobState): JobReport | undefined {
  const isOutdated = mutedRecovery !== undefined && mutedRecovery.at <= (lastReport?.at ?? 0);
  return isOutdated ? undefined : mutedRecovery;
}

/** @param isStateReliable false if the state file was lost or cannot be written */
export function reportOfFailure(
  flags: JobFlags,
  state: JobState & Pick<StoredState, "untriedAlertId">,
  isStateReliable: boolean,
  now: number,
): JobReport | undefined {
  if (isMuted(state, now)) return undefined;
  const downSince = outageStart(state, now);
  const report = { event: "failed", at: now, down_since: downSince } as const;
  if (flags.reportsAlways || !isStateReliable) return report;

  // After a sleep, a runner may yet postpone an untried alert, so that does not use up the grace.
  const graceSince = state.untriedAlertId === undefined ? downSince : (state.failingSince ?? now);
  const last = lastEventOf(state);
  if (last?.event !== "failed") return isWithin(flags.graceS, graceSince, now) ? undefined : report;

  const isFirstAfterMute = last.at < (state.mutedUntil ?? 0);
  const isQuiet = !isFirstAfterMute && isWithin(timeBetweenReminders(flags), last.at, now);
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
  if (isMuted(state, now)) return undefined;
  const recovery = recoveryOf(state, now);
  if (recovery !== undefined) return { ...recovery, at: now };
  return reportsAlways ? { event: "succeeded", at: now, down_since: null } : undefined;
}

/** Returns the recovery that a success has to report, with the time at which the outage ended. */
export function recoveryOf(state: JobState, now: number): JobReport | undefined {
  const isDown = lastEventOf(state)?.event === "failed" || isDue(state.alert, now);
  if (!isDown) return unreportedRecovery(state);
  return { event: "recovered", at: now, down_since: outageStart(state, now) };
}

/** An outage begins with the first failure, or with the last success if the job was overdue first. */
function outageStart(state: JobState, now: number): number {
  const { failingSince, alert, succeededAt } = state;
  const last = lastEventOf(state);
  if (last?.event === "failed") return last.down_since ?? last.at;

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

/** Returns the `--overdue` of an alert. The oldest releases did not store it. */
export function periodOf({ overdueS, dueAt, armedAt }: OverdueAlert): number {
  return overdueS ?? Math.max(1, Math.round((dueAt - armedAt) / OVERDUE_FACTOR));
}

/** Returns the period of a run's `--overdue`, or else that of the alert that it keeps. */
export function overduePeriod(
  { overdueS }: JobFlags,
  kept: OverdueAlert | undefined,
): number | undefined {
  return typeof overdueS === "number" ? overdueS : kept && periodOf(kept);
}

/** The longest time between the end of a run and the arming of its alert. */
const ARMED_WITHIN_S = 60;

/** Returns when an alert is due under the job's present mute; undefined if it keeps its time. */
export function dueAfterMute(alert: OverdueAlert, state: StoredState): number | undefined {
  const { overdueAt, mutedUntil = 0, isAlertPostponed = false } = state;
  const lateS = periodOf(alert) * (OVERDUE_FACTOR - 1);
  const dueAt = Math.max(mutedUntil, overdueAt === undefined ? alert.dueAt : overdueAt + lateS);
  const isTooEarly = alert.dueAt < mutedUntil - CLOCK_SLACK_S;
  const isTooLate = alert.dueAt > dueAt + ARMED_WITHIN_S && !isAlertPostponed;
  return isTooEarly || isTooLate ? dueAt : undefined;
}

interface RunFacts {
  readonly isSuccess: boolean;
  /** Undefined if this run has succeeded, or was cut short. */
  readonly failure: FailedRun | undefined;
  /** What this run has reported. */
  readonly report: JobReport | undefined;
  /** Where this run would send the alert. */
  readonly recipient: Recipient;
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
  const { isSuccess, report, recipient, now } = run;
  const address = addressOf(recipient);
  const failure = isSuccess ? undefined : (namedFailure(state, now) ?? run.failure);

  // A failure drops a key that is no longer needed, so that a report after --grace finds none.
  const followsRecovery = (report ?? lastReport)?.event === "recovered";
  const isOrdered = followsRecovery && (failure === undefined || mayHaveWaitingReport);

  const muteEnd = isMuted(state, now) ? (state.mutedUntil ?? 0) : 0;
  const dueAt = Math.max(now + overdueS * OVERDUE_FACTOR, muteEnd);
  const fresh = { armedAt: now, dueAt, isOrdered, address, recipient, overdueS, failure };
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
  const endsInMute = alert.dueAt < muteEnd - CLOCK_SLACK_S;
  if (!isOutdated && !endsInMute) return undefined;

  const content = { isOrdered, address, recipient, overdueS: alert.overdueS ?? overdueS, failure };
  return { ...alert, ...content, dueAt: Math.max(alert.dueAt, muteEnd) };
}

/** Returns the failure that the alert names, unless a success has since missed the database. */
function namedFailure({ alert, lastSuccess }: JobState, now: number): FailedRun | undefined {
  const failure = alert?.failure;
  if (failure === undefined || lastSuccess === undefined) return failure;
  const hasSucceededSince = failure.endedAt < lastSuccess.endedAt && lastSuccess.endedAt <= now;
  return hasSucceededSince ? undefined : failure;
}
