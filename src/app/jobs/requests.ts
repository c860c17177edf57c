/** Builds the requests that enqueue a job's reports and its overdue alert. */
import { inheritedOrigin } from "../../core/origin.ts";
import { type CheckedRequest, checkRequest, type EnqueueRequest } from "../../core/request.ts";
import { limitsFor, type Settings } from "../../settings/settings.ts";
import type { JobRun } from "../../transport/command/job.ts";
import type { Context } from "../context.ts";
import { databaseOf } from "../database/databases.ts";
import { alertBody, reportBody, type ReportOptions } from "./bodies.ts";
import type { MonitoredJob } from "./job.ts";
import type { JobReport, OverdueAlert } from "./state.ts";

/** With this dedup window, a message takes over its key without replacing an earlier message. */
const NO_WINDOW_S = 0.000_001;

export class JobRequests {
  readonly kind: string;
  readonly to: string;
  private readonly job: MonitoredJob;
  private readonly context: Context;
  private readonly settings: Settings;

  /** @throws OutboxError `data` if the job can have no valid message, even if this run needs none */
  constructor(job: MonitoredJob, context: Context, settings: Settings) {
    this.kind = job.kind ?? settings.defaults.kind ?? "note";
    this.to = job.to ?? settings.defaults.to ?? "me";
    this.job = job;
    this.context = context;
    this.settings = settings;
    this.checked({});
  }

  /**
   * The latest report holds the dedup key, so that the next run finds it. A reminder also replaces
   * the previous report if that is still waiting, for which its window reaches just beyond it.
   */
  report(run: JobRun, report: JobReport, previous: JobReport | undefined): CheckedRequest {
    const { job } = this;
    const isReminder = report.event === "failed" && previous?.event === "failed";
    const replacesPrevious = isReminder && !job.reportsAlways;
    return this.checked({
      body: reportBody(job, run, report, { ...this.bodyOptions(), isReminder }),
      ordering_key: job.reportKey,
      dedup_key: job.reportKey,
      on_duplicate: "replace",
      dedup_window_seconds: replacesPrevious ? Math.abs(report.at - previous.at) + 5 : NO_WINDOW_S,
    });
  }

  /** It has the keys of a stored report, so that the same holds apply. */
  directReport(
    run: JobRun,
    report: JobReport,
    { isReminder, cause }: { readonly isReminder: boolean; readonly cause: string },
  ): CheckedRequest {
    const { job } = this;
    return this.checked({
      body: reportBody(job, run, report, { ...this.bodyOptions(), isReminder, directCause: cause }),
      ordering_key: job.reportKey,
      dedup_key: job.reportKey,
    });
  }

  alert({ dueAt, isOrdered }: OverdueAlert, overdueS: number): CheckedRequest {
    const { job, context } = this;
    const { naming } = databaseOf(context, this.settings);
    const request = this.checked({
      body: alertBody(job, { overdueS, dueAt }, { zone: context.zone, naming }),
      ordering_key: isOrdered ? job.reportKey : null,
      dedup_key: job.alertKey,
      on_duplicate: "replace",
      not_before: dueAt,
    });
    return { ...request, delay_s: Math.max(0, dueAt - context.clock.now()) };
  }

  private bodyOptions(): Omit<ReportOptions, "isReminder"> {
    const { kind, context, settings } = this;
    return { kind, payloadBytes: limitsFor(settings, kind).payloadBytes, process: context };
  }

  private checked(fields: Partial<EnqueueRequest>): CheckedRequest {
    const { env } = this.context;
    const inherited = { ...inheritedOrigin(env), traceparent: env["TRACEPARENT"] };
    const request = { kind: this.kind, deliver_to: this.to, ...inherited, ...fields };
    return checkRequest(request, limitsFor(this.settings, this.kind));
  }
}
