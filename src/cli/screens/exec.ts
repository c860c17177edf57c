/** Reports a run of `outbox exec`, and warns on stderr of whatever keeps a report from arriving. */
import type { Context } from "../../app/context.ts";
import { commandTransportFor } from "../../app/delivery/command_transport.ts";
import { type MonitoredJob, resultOf } from "../../jobs/job.ts";
import { findRoute, noteRun, type RecordedRun, recordRun } from "../../jobs/record_run.ts";
import type { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import { hasTransport, policyFor } from "../../settings/settings.ts";
import type { JobRun } from "../../jobs/process/run_job.ts";
import type { Args } from "../args/args.ts";
import { checkDatabaseUrl, contextOf } from "../args/context.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

const UNREPORTABLE = "a failure could not have been reported";

/** Never rejects, because the exit code belongs to the job. */
export async function reportRun(job: MonitoredJob, run: JobRun, args: Args, io: Io): Promise<void> {
  // What an error would mean at each step.
  let consequence =
    resultOf(job, run) === "succeeded" ? UNREPORTABLE : "the failure was not reported";
  try {
    const recorder = noteRun({ ...io, warn: (text) => warn(io, text) }, job, run);
    checkDatabaseUrl(args, io);
    const context = contextOf(args, io);
    const route = await findRoute(context, recorder);

    const sendDirectly = async (error: unknown): Promise<boolean> => {
      const { reportDirectly } = await import("../../jobs/direct_report.ts");
      const result = await reportDirectly(context, recorder, route, error, io.interrupts());
      if (result.is === "failed") warn(io, `cannot send the report directly: ${result.why}`);
      return result.is === "sent";
    };
    const recorded = await recordRun(context, recorder, route).catch(async (error: unknown) => {
      if (await sendDirectly(error)) consequence = "the report was sent directly, but not stored";
      throw error;
    });

    consequence = "cannot check for a runner";
    const isReportWaiting = !(await sendReport(recorded, context, io, sendDirectly));
    const fault = recorded.report === undefined ? await routeFault(recorded, context) : null;
    const needsRunner = isReportWaiting || job.overdueS !== undefined;
    if (fault === null && !needsRunner) return;

    const { checkRunner } = await import("../../jobs/runner_check.ts");
    const { canSend, fix } = await checkRunner(context, recorded);
    if (fault !== null && !canSend) warn(io, `${UNREPORTABLE}: ${fault}`);
    const subject = isReportWaiting ? "the report" : "the overdue alert";
    if (needsRunner && fix !== null) warn(io, `no runner is active to send ${subject}; ${fix}`);
  } catch (error) {
    warn(io, `${consequence}: ${errorText(error)}`);
  }
}

/** Makes the first attempt. Returns false if a report is left waiting for a runner. */
async function sendReport(
  { report, loaded }: RecordedRun,
  context: Context,
  io: Io,
  sendDirectly: (error: OutboxError) => Promise<boolean>,
): Promise<boolean> {
  if (report === undefined) return true;

  const { sendStoredNow } = await import("./enqueue_now.ts");
  const { isWaiting, skipped, error } = await sendStoredNow(report, loaded, context, io);

  // If the report has taken the last free space, no runner can claim it either.
  if (error !== undefined && mayLackSpace(error) && (await sendDirectly(error))) {
    warn(io, `the report was sent directly, and a runner will repeat it: ${errorText(error)}`);
    return true;
  }

  if (isWaiting && skipped !== null) warn(io, `the report was not sent now: ${skipped}`);
  return !isWaiting;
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

  const { transportFor } = await import("../../app/delivery/plan.ts");
  const transport = transportFor(policy, loaded, context);
  return "checkDestination" in transport ? transport.checkDestination(to) : transport.check();
}
