/**
 * Takes the steps that follow a job's run: notes it, stores its report, makes the first attempt,
 * and checks that later reports can arrive. If the database fails, a failure is sent directly.
 * Whatever keeps a report from arriving becomes a warning.
 */
import type { Context, HostProcess } from "../app/context.ts";
import { commandTransportFor } from "../app/delivery/command_transport.ts";
import type { Interrupts } from "../app/direct/send.ts";
import type { FirstAttempt } from "../app/enqueue/enqueue_now.ts";
import type { OutboxError } from "../core/errors.ts";
import { errorText } from "../core/format.ts";
import { hasTransport, policyFor, type SettingsReadResult } from "../settings/settings.ts";
import { type MonitoredJob, resultOf } from "./job.ts";
import type { JobRun } from "./process/run_job.ts";
import { findRoute, noteRun, type RecordedRun, recordRun } from "./record_run.ts";

export interface FinishDeps {
  readonly host: HostProcess & Pick<Context, "warn">;
  readonly interrupts: Interrupts;
  /** Throws if a flag or variable is invalid, so it is called only after the run is noted. */
  readonly context: () => Context;
  /** Claims and sends a stored report, as `enqueue --now` does. */
  readonly attempt: (
    report: NonNullable<RecordedRun["report"]>,
    loaded: SettingsReadResult,
    context: Context,
  ) => Promise<FirstAttempt>;
}

/** Returns whether the report has arrived without the database. */
type SendDirectly = (error: unknown) => Promise<boolean>;

const UNREPORTABLE = "a failure could not have been reported";

/** Never rejects, because the exit code belongs to the job. */
export async function finishRun(job: MonitoredJob, run: JobRun, deps: FinishDeps): Promise<void> {
  const { host } = deps;
  // What an error would mean at each step.
  let consequence =
    resultOf(job, run) === "succeeded" ? UNREPORTABLE : "the failure was not reported";
  let isRecorded = false;
  try {
    const recorder = noteRun(host, job, run);
    const context = deps.context();
    const route = await findRoute(context, recorder);

    const sendDirectly: SendDirectly = async (error) => {
      const { reportDirectly } = await import("./direct_report.ts");
      const result = await reportDirectly(context, recorder, route, error, deps.interrupts);
      if (result.is === "failed") host.warn(`cannot send the report directly: ${result.why}`);
      return result.is === "sent";
    };
    const recorded = await recordRun(context, recorder, route).catch(async (error: unknown) => {
      if (await sendDirectly(error)) consequence = "the report was sent directly, but not stored";
      throw error;
    });

    isRecorded = true;
    consequence = "cannot check for a runner";
    const isReportWaiting = !(await sendReport(recorded, context, deps, sendDirectly));
    await checkDelivery(job, recorded, isReportWaiting, context);
  } catch (error) {
    host.warn(`${consequence}: ${errorText(error)}`);
    if (job.overdueS === "off" && !isRecorded)
      host.warn("the overdue alert is not disarmed, so repeat --overdue off when that is fixed");
  }
}

/** Makes the first attempt. Returns false if a report is left waiting for a runner. */
async function sendReport(
  { report, loaded }: RecordedRun,
  context: Context,
  { attempt }: FinishDeps,
  sendDirectly: SendDirectly,
): Promise<boolean> {
  if (report === undefined) return true;

  const { isWaiting, skipped, error } = await attempt(report, loaded, context);

  // If the report has taken the last free space, no runner can claim it either.
  if (error !== undefined && mayLackSpace(error) && (await sendDirectly(error))) {
    context.warn(`the report was sent directly, and a runner will repeat it: ${errorText(error)}`);
    return true;
  }

  if (isWaiting && skipped !== null) context.warn(`the report was not sent now: ${skipped}`);
  return !isWaiting;
}

/** Warns if the route could not send a report, or if a waiting message has no runner. */
async function checkDelivery(
  job: MonitoredJob,
  recorded: RecordedRun,
  isReportWaiting: boolean,
  context: Context,
): Promise<void> {
  const fault = recorded.report === undefined ? await routeFault(recorded, context) : null;
  const needsRunner = isReportWaiting || typeof job.overdueS === "number";
  if (fault === null && !needsRunner) return;

  const { checkRunner } = await import("./runner_check.ts");
  const { canSend, fix } = await checkRunner(context, recorded);
  if (fault !== null && !canSend) context.warn(`${UNREPORTABLE}: ${fault}`);
  const subject = isReportWaiting ? "the report" : "the overdue alert";
  if (needsRunner && fix !== null) context.warn(`no runner is active to send ${subject}; ${fix}`);
}

/** SQLite reports an exceeded quota as an I/O error, so any transient one counts. */
function mayLackSpace({ kind, limitedTo }: OutboxError): boolean {
  return kind === "io" && limitedTo === "this moment";
}

/** Returns why this process could not send a report; null if it could, or is not meant to. */
async function routeFault(
  { loaded, kind, to }: RecordedRun,
  context: Context,
): Promise<string | null> {
  if (loaded.wrong !== null) return "the settings are invalid";

  const isLeftToOthers = loaded.settings.dispatch.routes.get(kind) === null;
  if (isLeftToOthers) return null;

  const policy = policyFor(loaded.settings, kind);
  if (policy === null || !hasTransport(policy))
    return `no route is set for kind "${kind}"; add one with outbox config route`;

  if (policy.http === undefined) return commandTransportFor(policy, loaded, context).check();

  const { transportFor } = await import("../app/delivery/plan.ts");
  const transport = transportFor(policy, loaded, context);
  return "checkDestination" in transport ? transport.checkDestination(to) : transport.check();
}
