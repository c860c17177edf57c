/**
 * Builds the requests that enqueue a job's reports and its overdue alert. Most runs need neither,
 * so the modules that write their bodies are loaded on demand.
 */
import { inheritedOrigin } from "../core/origin.ts";
import { type CheckedRequest, checkRequest, type EnqueueRequest } from "../core/request.ts";
import { limitsFor, type Settings, type SettingsReadResult } from "../settings/settings.ts";
import type { JobRun } from "./process/run_job.ts";
import type { Context } from "../app/context.ts";
import type { ReportOptions } from "./report/wording.ts";
import type { MonitoredJob } from "./job.ts";
import { recipientOf } from "./recipient.ts";
import { lastEventOf, recoveryOf } from "./rules.ts";
import type { JobReport, NewAlert, Recipient } from "./state.ts";
import type { StoredState } from "./stored_state.ts";

/** With this dedup window, a message takes over its key without replacing an earlier message. */
const NO_WINDOW_S = 0.000_001;

export class JobRequests {
  /** That of the reports. An alert has its own. */
  readonly recipient: Recipient;
  private readonly job: MonitoredJob;
  private readonly context: Context;
  private readonly settings: Settings;

  /** @throws OutboxError `data` if the job can have no valid message, even if this run needs none */
  constructor(job: MonitoredJob, context: Context, loaded: SettingsReadResult) {
    this.recipient = recipientOf(job, loaded, context);
    this.job = job;
    this.context = context;
    this.settings = loaded.settings;
    this.checked({});
  }

  /**
   * The latest report holds the dedup key, so that the next run finds it. A reminder also replaces
   * the previous report if that is still waiting, for which its window reaches just beyond it. A
   * refused report is the first of its ordering key, so it is replaced without any window.
   */
  async report(run: JobRun, report: JobReport, state: StoredState): Promise<CheckedRequest> {
    const { job } = this;
    const previous = lastEventOf(state);
    const upAt = report.event === "recovered" ? recoveryOf(state, report.at)?.at : undefined;
    const isReminder = report.event === "failed" && previous?.event === "failed";
    const replacesPrevious = isReminder && !job.reportsAlways;
    const windowS = replacesPrevious ? Math.abs(report.at - previous.at) + 5 : NO_WINDOW_S;
    return this.checked({
      body: await this.reportBody(run, report, { isReminder, upAt }),
      ordering_key: job.reportKey,
      dedup_key: job.reportKey,
      on_duplicate: "replace",
      ...(state.isReportRefused !== true && { dedup_window_seconds: windowS }),
    });
  }

  /** It has the keys of a stored report, so that the same holds apply. */
  async directReport(
    run: JobRun,
    report: JobReport,
    { isReminder, cause }: { readonly isReminder: boolean; readonly cause: string },
  ): Promise<CheckedRequest> {
    const { job } = this;
    return this.checked({
      body: await this.reportBody(run, report, { isReminder, directCause: cause }),
      ordering_key: job.reportKey,
      dedup_key: job.reportKey,
    });
  }

  async alert(alert: NewAlert): Promise<CheckedRequest> {
    const { alertBody } = await import("./report/overdue_wording.ts");
    const { job, context } = this;
    const { dueAt, isOrdered, recipient } = alert;
    const request = this.checked({
      kind: recipient.kind,
      deliver_to: recipient.to,
      body: alertBody(job, alert, context.zone),
      ordering_key: isOrdered ? job.reportKey : null,
      dedup_key: job.alertKey,
      on_duplicate: "replace",
      not_before: dueAt,
    });
    return { ...request, delay_s: Math.max(0, dueAt - context.clock.now()) };
  }

  private async reportBody(
    run: JobRun,
    report: JobReport,
    options: Pick<ReportOptions, "isReminder" | "directCause" | "upAt">,
  ): Promise<object> {
    const { reportBody } = await import("./report/wording.ts");
    const { job, context, settings } = this;
    const { kind } = this.recipient;
    const { payloadBytes } = limitsFor(settings, kind);
    return reportBody(job, run, report, { ...options, kind, payloadBytes, process: context });
  }

  private checked(fields: Partial<EnqueueRequest>): CheckedRequest {
    const { env } = this.context;
    const inherited = { ...inheritedOrigin(env), traceparent: env["TRACEPARENT"] };
    const { kind, to } = this.recipient;
    const request = { kind, deliver_to: to, ...inherited, ...fields };
    return checkRequest(request, limitsFor(this.settings, request.kind));
  }
}
