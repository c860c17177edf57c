/**
 * Corrects a job's state file with the job's messages. The file can be lost or stale, and does not
 * know that somebody has cancelled the alert. If the role may only enqueue, the file alone counts.
 */
import { rawBody } from "../core/envelope.ts";
import { POSTPONED } from "../core/stored_text.ts";
import type { EnqueueStore, KeyedMessage } from "../store/entry.ts";
import { waitsAfterRefusal } from "../store/refused_reports.ts";
import type { HostProcess } from "../app/context.ts";
import type { JobFlags, JobKeys } from "./job.ts";
import { addressOf } from "./recipient.ts";
import { type FailedRun, type JobState, type OverdueAlert, parseReport } from "./state.ts";

export interface StoredState extends JobState {
  /** False only if it is certain that no overdue alert is waiting to be sent. */
  readonly mayHaveWaitingAlert: boolean;
  /** The alert that a run without `--overdue` continues, even if it was sent long ago. */
  readonly alertInForce?: OverdueAlert | undefined;
  /** Set if the file's alert is in another database, or a replacement would change its role. */
  readonly isAlertElsewhere?: boolean;
  /** Set if a runner has postponed the alert after a gap. */
  readonly isAlertPostponed?: boolean;
  readonly isEnqueueRole?: true;
  /** False only if it is certain that the last report is not waiting to be sent. */
  readonly mayHaveWaitingReport: boolean;
  /** The ID of the overdue alert, if that is waiting for its first attempt. */
  readonly untriedAlertId?: string | undefined;
  /** Set if the last report is waiting for a retry after a 400. */
  readonly isReportRefused?: boolean;
}

export interface JobDatabase {
  readonly entry: EnqueueStore;
  /** The result of `databaseHash`. */
  readonly hash: string;
}

export async function withStoredMessages(
  fromFile: JobState,
  job: JobKeys & Pick<JobFlags, "name">,
  { entry, hash }: JobDatabase,
  { clock }: HostProcess,
): Promise<StoredState> {
  const messages = await entry.messagesByKey([job.reportKey, job.alertKey]);
  const wasArmedElsewhere = fromFile.alert !== undefined && (fromFile.database ?? hash) !== hash;
  if (messages === null)
    return {
      ...fromFile,
      alertInForce: fromFile.alert,
      isAlertElsewhere: wasArmedElsewhere,
      isEnqueueRole: true,
      mayHaveWaitingAlert: job.name !== undefined,
      mayHaveWaitingReport: true,
    };

  const reportMessage = messages.find(({ dedup_key }) => dedup_key === job.reportKey);
  const storedReport = reportMessage && parseReport(bodyOf(reportMessage));
  const lastReport = storedReport ?? fromFile.lastReport;

  const alertMessage = messages.find(({ dedup_key }) => dedup_key === job.alertKey);
  // Without a message, an alert whose time has passed was probably sent and then purged.
  const purgedAlert =
    (fromFile.alert?.dueAt ?? Infinity) <= clock.now() ? fromFile.alert : undefined;
  const alert = alertMessage
    ? alertIn(alertMessage, (await entry.now()) - clock.now())
    : purgedAlert;
  const isWaiting = isUnfinished(alertMessage);

  // A sent alert keeps its key if a run with --overdue off has reported the recovery.
  const reportedSuccessAt = lastReport?.event === "failed" ? undefined : lastReport?.at;
  const succeededAt = fromFile.succeededAt ?? reportedSuccessAt;
  const upAt = Math.max(succeededAt ?? 0, reportedSuccessAt ?? 0);
  const isAnswered = !isWaiting && alert !== undefined && alert.dueAt <= upAt;

  return {
    ...fromFile,
    succeededAt,
    lastReport,
    alert: isAnswered ? undefined : alert,
    // The message of a sent alert outlives `--overdue off` and `jobs forget`, but the file knows.
    alertInForce: isWaiting || fromFile.alert !== undefined ? alert : undefined,
    // A database that has the alert under another path has only been moved.
    isAlertElsewhere:
      (wasArmedElsewhere && alertMessage === undefined) || fromFile.alert?.isOfEnqueueRole === true,
    isAlertPostponed: alertMessage?.reason_summary === POSTPONED,
    mayHaveWaitingAlert: isWaiting,
    untriedAlertId: alertMessage && isUntried(alertMessage) ? alertMessage.id : undefined,
    mayHaveWaitingReport: isUnfinished(reportMessage),
    isReportRefused: reportMessage !== undefined && waitsAfterRefusal(reportMessage),
  };
}

function isUnfinished(message: KeyedMessage | undefined): boolean {
  return message?.status === "pending" || message?.status === "delivering";
}

function isUntried({ status, attempt }: KeyedMessage): boolean {
  return status === "pending" && attempt === 0;
}

/**
 * Returns undefined if the alert was cancelled before any attempt.
 * @param aheadS by how many seconds the database's clock is ahead of ours
 */
function alertIn(message: KeyedMessage, aheadS: number): OverdueAlert | undefined {
  const { status, attempt, kind, deliver_to } = message;
  if (status === "expired" && attempt === 0) return undefined;

  // An attempt moves `next_attempt_at`, and `outbox retry` can send the alert before its time.
  const dueBy = (isUntried(message) ? message.next_attempt_at : message.updated_at) - aheadS;
  const body = bodyOf(message);
  const recipient = { kind, to: deliver_to };
  const isPostponed = message.reason_summary === POSTPONED;
  const plannedAt = isPostponed ? Infinity : Number(body["at"]) || Infinity;
  return {
    armedAt: Number(body["armed_at"]) || message.created_at - aheadS,
    dueAt: Math.min(plannedAt, dueBy),
    isOrdered: message.ordering_key !== null,
    address: addressOf(recipient),
    recipient,
    overdueS: Number(body["overdue_s"]) || undefined,
    failure: failureIn(body),
  };
}

function failureIn(body: Readonly<Record<string, unknown>>): FailedRun | undefined {
  const { failed_at, exit_code, signal } = body;
  if (typeof failed_at !== "number") return undefined;
  return {
    endedAt: failed_at,
    exitCode: typeof exit_code === "number" ? exit_code : null,
    signal: typeof signal === "string" ? signal : null,
  };
}

function bodyOf({ payload }: KeyedMessage): Readonly<Record<string, unknown>> {
  return JSON.parse(rawBody(payload) ?? "{}") as Record<string, unknown>;
}
