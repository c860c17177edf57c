/**
 * Turns a finished run of a job into messages.
 *
 * The run is first noted in the job's state file, which works even without a database. The job's
 * stored messages then correct that state, and `rules.ts` decides on a report and on the overdue
 * alert. The file learns of a message only after its commit, so a crash repeats a report instead of
 * losing it. Overlapping runs take no lock: they may report the same thing twice, and the next run
 * goes by the report that was committed last.
 */
import type { Answer } from "../../core/dispatch.ts";
import { errorText } from "../../core/format.ts";
import type { CheckedRequest } from "../../core/request.ts";
import type { SettingsReadResult } from "../../settings/settings.ts";
import type { EnqueueStore } from "../../store/entry.ts";
import { openEntry } from "../../store/open.ts";
import type { JobRun } from "../../transport/command/job.ts";
import type { Context } from "../context.ts";
import { databaseOf } from "../database/databases.ts";
import { createOptions } from "../database/open.ts";
import { enqueueSettings } from "../database/settings.ts";
import { hasSucceeded, type MonitoredJob } from "./job.ts";
import { JobRequests } from "./requests.ts";
import { newAlert, reportOfFailure, reportOfSuccess } from "./rules.ts";
import { type JobReport, type JobState, JobStateFile, type OverdueAlert } from "./state.ts";
import { addressOf, type StoredState, withStoredMessages } from "./stored_state.ts";

export interface RecordedRun {
  readonly loaded: SettingsReadResult;
  readonly kind: string;
  readonly to: string;
  /** The report, which is stored but has not been attempted; undefined if none was due. */
  readonly report: { readonly request: CheckedRequest; readonly answer: Answer } | undefined;
}

/** @throws OutboxError if a report could not be stored, even if this run needs none */
export async function recordRun(
  context: Context,
  job: MonitoredJob,
  run: JobRun,
): Promise<RecordedRun> {
  const recorder = new RunRecorder(context, job, run);
  recorder.noteResult();

  const loaded = await enqueueSettings({ ...context, skipsSchedules: true });
  const requests = new JobRequests(job, context, loaded.settings);
  const database = databaseOf(context, loaded.settings);
  const entry = await openEntry(createOptions(database, context), context);
  try {
    const report = await recorder.enqueueMessages(entry, requests);
    if (report === undefined) await entry.checkWritable();
    return { loaded, kind: requests.kind, to: requests.to, report };
  } finally {
    await entry.close();
  }
}

class RunRecorder {
  private readonly context: Context;
  private readonly job: MonitoredJob;
  private readonly run: JobRun;
  /** A job that fails after `head` has left is `cut short`, which is no failure of its own. */
  private readonly result: "success" | "failure" | "cut short";
  private readonly file: JobStateFile;
  private readonly found: ReturnType<JobStateFile["read"]>;
  /** What the file said before this run. */
  private readonly before: JobState;
  private isFileWritable = true;

  constructor(context: Context, job: MonitoredJob, run: JobRun) {
    this.context = context;
    this.job = job;
    this.run = run;
    const ifUnsuccessful = run.isReaderGone ? "cut short" : "failure";
    this.result = hasSucceeded(run) ? "success" : ifUnsuccessful;
    this.file = new JobStateFile(job.id, context);
    this.found = this.file.read();
    this.before = typeof this.found === "string" ? {} : this.found;
  }

  /** Notes whether runs are failing. For a failure, that also tests whether the file is writable. */
  noteResult(): void {
    const failingSince = this.failingSince();
    if (this.result === "failure" || failingSince !== this.before.failingSince)
      this.save({ ...this.before, failingSince });
  }

  async enqueueMessages(
    entry: EnqueueStore,
    requests: JobRequests,
  ): Promise<RecordedRun["report"]> {
    const { context, job } = this;
    let state = await withStoredMessages(this.before, job, entry, context);
    const report = this.reportFor(state);

    let stored: RecordedRun["report"];
    if (report !== undefined) {
      const request = requests.report(this.run, report, state.lastReport);
      const [answer] = await entry.enqueue([request]);
      stored = answer && { request, answer };
    }

    let { alert } = state;
    try {
      // An overlapping run may have armed an alert in front of this report.
      if (report !== undefined) state = await withStoredMessages(this.before, job, entry, context);
      alert = await this.updateAlert(entry, requests, state, report);
    } catch (error) {
      context.warn(`cannot update the overdue alert: ${errorText(error)}`);
    }

    const lastReport = report ?? state.lastReport;
    const succeededAt = this.result === "success" ? context.clock.now() : state.succeededAt;
    if (lastReport !== undefined || alert !== undefined || this.found !== "missing")
      this.save({ failingSince: this.failingSince(), succeededAt, lastReport, alert });
    return stored;
  }

  private failingSince(): number | undefined {
    if (this.result === "success") return undefined;
    if (this.result === "cut short") return this.before.failingSince;
    return this.before.failingSince ?? this.run.endedAt;
  }

  private reportFor(state: StoredState): JobReport | undefined {
    const now = this.context.clock.now();
    if (this.result === "cut short") return undefined;
    if (this.result === "success") return reportOfSuccess(this.job, state, now);

    // A job with messages has had a file.
    const hasMessages = state.lastReport !== undefined || state.alert !== undefined;
    const isFileLost = this.found === "unreadable" || (this.found === "missing" && hasMessages);
    return reportOfFailure(this.job, state, this.isFileWritable && !isFileLost, now);
  }

  /** Arms, moves or disarms the overdue alert. Returns the alert that counts from now on. */
  private async updateAlert(
    entry: EnqueueStore,
    requests: JobRequests,
    state: StoredState,
    report: JobReport | undefined,
  ): Promise<OverdueAlert | undefined> {
    const { overdueS, alertKey } = this.job;
    if (overdueS === undefined) {
      if (state.mayHaveWaitingAlert) await entry.cancelByKey(alertKey);
      return undefined;
    }

    const alert = newAlert(overdueS, state, {
      isSuccess: this.result === "success",
      report,
      address: addressOf(requests.kind, requests.to),
      now: this.context.clock.now(),
    });
    if (alert !== undefined) await entry.enqueue([requests.alert(alert, overdueS)]);
    return alert ?? state.alert;
  }

  /** Warns once if the file cannot be written. */
  private save(state: JobState): void {
    try {
      this.file.write(state);
    } catch (error) {
      if (this.isFileWritable) this.context.warn(errorText(error));
      this.isFileWritable = false;
    }
  }
}
