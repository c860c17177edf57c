/**
 * Brings a job's overdue alert up to date after a run. `rules.ts` decides on its time and content.
 *
 * A run with `--overdue` arms the alert in its own database, for its own kind and destination. A
 * run without the flag only continues the alert that is in force, and only where it can reach it.
 */
import type { Context } from "../app/context.ts";
import { overdueAtAfter } from "./history.ts";
import type { MonitoredJob } from "./job.ts";
import type { RunResult } from "./problems.ts";
import type { JobRun } from "./process/run_job.ts";
import { keptRecipient } from "./recipient.ts";
import type { JobRequests } from "./requests.ts";
import { isDue, newAlert, overduePeriod } from "./rules.ts";
import type { JobReport, JobState, OverdueAlert } from "./state.ts";
import type { JobDatabase, StoredState } from "./stored_state.ts";

export interface AlertUpdate {
  readonly job: MonitoredJob;
  readonly run: JobRun;
  readonly result: RunResult;
  readonly database: JobDatabase;
  readonly requests: JobRequests;
  readonly context: Pick<Context, "clock" | "warn">;
}

export const MISSED_ALERT: string =
  "the job's overdue alert stays as it is, because another database or role has it; " +
  "add the --db, --source or --config that the job runs with";

/** Whether the run leaves the alert alone, because it lacks the job's database or role. */
export function missesAlert({ overdueS }: MonitoredJob, state: StoredState): boolean {
  const { isAlertElsewhere = false, mayHaveWaitingAlert, isEnqueueRole = false } = state;
  const canCancel = overdueS === "off" && mayHaveWaitingAlert && !isEnqueueRole;
  return isAlertElsewhere && typeof overdueS !== "number" && !canCancel;
}

/** Arms, moves or disarms the alert. Returns the alert that counts from now on. */
export async function updateAlert(
  { job, run, result, database: { entry }, requests, context }: AlertUpdate,
  state: StoredState,
  report: JobReport | undefined,
): Promise<OverdueAlert | undefined> {
  if (missesAlert(job, state)) return state.alert;
  if (job.overdueS === "off") {
    if (state.mayHaveWaitingAlert) await entry.cancelByKey(job.alertKey);
    return undefined;
  }

  const kept = job.overdueS === undefined ? state.alertInForce : undefined;
  const overdueS = overduePeriod(job, kept);
  if (overdueS === undefined) return undefined;

  const { endedAt, code, signal } = run;
  const exitCode = signal === null ? code : null;
  const alert = newAlert(overdueS, state, {
    isSuccess: result === "succeeded",
    failure: result === "failed" ? { endedAt, exitCode, signal } : undefined,
    report,
    recipient: kept ? keptRecipient(kept, requests.recipient, context) : requests.recipient,
    now: context.clock.now(),
  });
  if (alert !== undefined) await entry.enqueue([await requests.alert(alert)]);
  return alert ?? state.alert;
}

/**
 * Lets a success take back an alert that is due but was never tried, so that no recovery follows
 * an outage of which nobody has heard. A runner may claim the alert at any moment, so it is
 * replaced first, and only then checked. In any doubt, the state stays as it is.
 */
export async function withoutUnsentAlert(
  update: AlertUpdate,
  state: StoredState,
): Promise<StoredState> {
  const { result, context, database } = update;
  const { untriedAlertId, lastReport } = state;
  const endsUnreportedOutage =
    result === "succeeded" &&
    lastReport?.event !== "failed" &&
    isDue(state.alert, context.clock.now());
  if (!endsUnreportedOutage || untriedAlertId === undefined) return state;

  try {
    const alert = await updateAlert(update, state, undefined);
    return (await database.entry.wasTried(untriedAlertId)) ? state : { ...state, alert };
  } catch {
    return state;
  }
}

/**
 * Returns what the state file must say about the alert, now that the database has been asked.
 * @param before what the file said before this run
 */
export function alertFacts(
  { job, run, result, database }: AlertUpdate,
  alert: OverdueAlert | undefined,
  state: StoredState,
  before: JobState,
): JobState {
  if (job.name === undefined) return { alert };
  if (missesAlert(job, state)) return { overdueAt: before.overdueAt };

  const overdueS = overduePeriod(job, alert);
  return {
    alert: alert && { ...alert, isOfEnqueueRole: state.isEnqueueRole },
    database: database.hash,
    overdueAt: overdueAtAfter(before, overdueS, run.endedAt, result === "succeeded"),
  };
}
