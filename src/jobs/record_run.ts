/**
 * Turns a finished run of a job into messages.
 *
 * The run is first noted in the job's state file, which works even without a database. The job's
 * stored messages then correct that state, and `rules.ts` decides on a report. `alert_update.ts`
 * sees to the overdue alert. The file learns of a message only after its commit, so a crash repeats
 * a report instead of losing it. Overlapping runs take no lock: they may report the same thing
 * twice, and the next run goes by the report that was committed last.
 *
 * If the file or the database cannot be written, `marks.ts` remembers the little that is needed to
 * report a failure directly (`direct_report.ts`), and its recovery afterwards.
 */
import type { Answer } from "../core/dispatch.ts";
import { errorText } from "../core/format.ts";
import type { CheckedRequest } from "../core/request.ts";
import type { RunResult } from "./problems.ts";
import type { SettingsReadResult } from "../settings/settings.ts";
import { openEntry } from "../store/open.ts";
import type { JobRun } from "./process/run_job.ts";
import type { Context, HostProcess } from "../app/context.ts";
import { type DatabaseLocation, databaseOf } from "../app/database/databases.ts";
import { createOptions } from "../app/database/open.ts";
import { enqueueSettings } from "../app/database/settings.ts";
import { ReservedKind } from "../app/direct/reserved_kind.ts";
import {
  alertFacts,
  MISSED_ALERT,
  missesAlert,
  updateAlert,
  withoutUnsentAlert,
} from "./alert_update.ts";
import { databaseHash, historyAfter } from "./history.ts";
import { type MonitoredJob, resultOf } from "./job.ts";
import { JobMarks } from "./marks.ts";
import { JobRequests } from "./requests.ts";
import { isMuted, recoveryOf, reportOfFailure, reportOfSuccess } from "./rules.ts";
import { type JobReport, type JobState, JobStateFile } from "./state.ts";
import { type JobDatabase, type StoredState, withStoredMessages } from "./stored_state.ts";

/** Where the reports of a job are stored and sent. */
export interface ReportRoute {
  readonly loaded: SettingsReadResult;
  readonly database: DatabaseLocation;
  readonly requests: JobRequests;
}

export interface RecordedRun {
  readonly loaded: SettingsReadResult;
  readonly kind: string;
  readonly to: string;
  /** The report, which is stored but has not been attempted; undefined if none was due. */
  readonly report: { readonly request: CheckedRequest; readonly answer: Answer } | undefined;
}

/** Noting a run needs none of the flags and settings, any of which may be invalid. */
type RecorderHost = HostProcess & Pick<Context, "warn">;

/** Notes the run in its job's state file. Call it before anything that can fail. */
export function noteRun(host: RecorderHost, job: MonitoredJob, run: JobRun): RunRecorder {
  const recorder = new RunRecorder(host, job, run);
  recorder.noteResult();
  return recorder;
}

/** @throws OutboxError if the settings or the flags leave the database or the message unclear */
export async function findRoute(context: Context, recorder: RunRecorder): Promise<ReportRoute> {
  const loaded = await enqueueSettings({ ...context, skipsSchedules: true });
  const database = databaseOf(context, loaded.settings);
  recorder.noteDatabase(database.path);
  return { loaded, database, requests: new JobRequests(recorder.job, context, loaded) };
}

/** @throws OutboxError if a report could not be stored, even if this run needs none */
export async function recordRun(
  context: Context,
  recorder: RunRecorder,
  { loaded, database, requests }: ReportRoute,
): Promise<RecordedRun> {
  const entry = await openEntry(createOptions(database, context), context);
  try {
    const hash = databaseHash(database.path);
    const report = await recorder.enqueueMessages({ entry, hash }, requests);
    if (report === undefined) await entry.checkWritable();
    await new ReservedKind(database.path, requests.recipient.kind, context).learnFrom(entry);
    return { loaded, ...requests.recipient, report };
  } finally {
    await entry.close();
  }
}

export class RunRecorder {
  readonly job: MonitoredJob;
  readonly run: JobRun;
  readonly result: RunResult;
  readonly marks: JobMarks;
  /** What is known of the earlier runs and reports, from the database too if that could be read. */
  known: JobState;
  hasStoredReport = false;

  private readonly context: RecorderHost;
  private readonly file: JobStateFile;
  private readonly found: ReturnType<JobStateFile["read"]>;
  /** What the file said before this run, with the results that it has missed. */
  private readonly before: JobState;
  /** What the file says by now, or would say if it were writable. */
  private noted: JobState;
  private isFileWritable = true;
  private hasWarned = false;

  constructor(context: RecorderHost, job: MonitoredJob, run: JobRun) {
    this.context = context;
    this.job = job;
    this.run = run;
    this.result = resultOf(job, run);
    this.marks = new JobMarks(job.id, context);
    this.file = new JobStateFile(job.id, context);
    this.found = this.file.read();
    this.noted = typeof this.found === "string" ? {} : this.found;
    this.before = { ...this.noted, failingSince: this.marks.failingSince(this.noted) };
    this.known = this.marks.withDirectReport(this.before);
  }

  /** Notes how the run ended. For a failure, that also tests whether the file is writable. */
  noteResult(): void {
    const { job, run, result, before, noted: inFile } = this;
    const failingSince = this.failingSince();

    const isNeeded = result === "failed" || failingSince !== inFile.failingSince;
    if (isNeeded || job.name !== undefined) {
      const history = job.name === undefined ? {} : historyAfter(before, job, run, result);
      this.save({ failingSince, ...history }, { warns: result === "failed" });
    }

    this.marks.noteResult(failingSince, this.isFileWritable ? this.noted : inFile, run.endedAt);
  }

  noteDatabase(path: string): void {
    // Only the database can tell whether such a run has reached the alert.
    const mayMissAlert = typeof this.job.overdueS !== "number" && this.before.alert !== undefined;
    if (this.job.name === undefined || mayMissAlert) return;
    const database = databaseHash(path);
    if (database !== this.noted.database) this.save({ database }, { warns: false });
  }

  async enqueueMessages(
    database: JobDatabase,
    requests: JobRequests,
  ): Promise<RecordedRun["report"]> {
    const { context, job, run, result, marks } = this;
    const update = { job, run, result, database, requests, context };

    const fromDatabase = await withStoredMessages(this.before, job, database, context);
    let state = marks.withDirectReport(fromDatabase);
    this.known = state;
    state = await withoutUnsentAlert(update, state);
    const report = this.reportFor(state, fromDatabase);
    const mutedRecovery = report === undefined ? this.mutedRecovery(state) : undefined;

    let stored: RecordedRun["report"];
    if (report !== undefined) {
      const request = await requests.report(run, report, state);
      const [answer] = await database.entry.enqueue([request]);
      stored = answer && { request, answer };
      this.hasStoredReport = true;
      marks.noteStoredReport();
    }

    let { alert } = state;
    try {
      // An overlapping run may have armed an alert in front of this report.
      if (report !== undefined)
        state = await withStoredMessages(this.before, job, database, context);
      alert = await updateAlert(update, state, report);

      // This run may just have undone what `jobs mute` or `unmute` did to the alert.
      const mutedUntil = this.presentMute();
      if (mutedUntil !== state.mutedUntil)
        alert = await updateAlert(update, { ...state, alert, mutedUntil }, report);
    } catch (error) {
      context.warn(`cannot update the overdue alert: ${errorText(error)}`);
    }
    if (missesAlert(job, state)) context.warn(MISSED_ALERT);

    const lastReport = report ?? state.lastReport;
    const succeededAt = result === "succeeded" ? context.clock.now() : state.succeededAt;
    if (lastReport !== undefined || alert !== undefined || this.found !== "missing") {
      const warns = result === "failed" || report !== undefined || alert !== undefined;
      const ofAlert = alertFacts(update, alert, state, this.before);
      this.save({ succeededAt, lastReport, mutedRecovery, ...ofAlert }, { warns });
    }
    if (report?.event === "failed" && !this.isFileWritable) marks.noteUnfiledReport(report);
    return stored;
  }

  private presentMute(): number | undefined {
    const current = this.file.read();
    return typeof current === "string" ? this.before.mutedUntil : current.mutedUntil;
  }

  private failingSince(): number | undefined {
    if (this.result === "succeeded") return undefined;
    if (this.result === "cut_short") return this.before.failingSince;
    return this.before.failingSince ?? this.run.endedAt;
  }

  private reportFor(state: StoredState, fromDatabase: StoredState): JobReport | undefined {
    const now = this.context.clock.now();
    if (this.result === "cut_short") return undefined;
    if (this.result === "succeeded") return reportOfSuccess(this.job, state, now);

    // A job with messages has had a file.
    const hasMessages = fromDatabase.lastReport !== undefined || fromDatabase.alert !== undefined;
    const isFileLost = this.found === "unreadable" || (this.found === "missing" && hasMessages);
    return reportOfFailure(this.job, state, this.isFileWritable && !isFileLost, now);
  }

  /** Returns the recovery that must wait for the first success after a mute. */
  private mutedRecovery(state: StoredState): JobReport | undefined {
    const now = this.context.clock.now();
    const isMutedSuccess = this.result === "succeeded" && isMuted(state, now);
    return isMutedSuccess ? recoveryOf(state, now) : state.mutedRecovery;
  }

  /**
   * Changes these keys, and keeps what an overlapping run has written meanwhile.
   * @param warns whether an error is worth a warning, because a report or alert depends on the file
   */
  private save(change: JobState, { warns }: { readonly warns: boolean }): void {
    const { job } = this;
    const keyHost = job.keyHost === job.host.firstName ? undefined : job.keyHost;
    const current = this.isFileWritable ? this.file.read() : "unreadable";
    this.noted = { ...(typeof current === "string" ? this.noted : current), ...change, keyHost };
    try {
      this.file.write(this.noted);
    } catch (error) {
      this.isFileWritable = false;
      if (!warns || this.hasWarned) return;
      this.hasWarned = true;
      this.context.warn(errorText(error));
    }
  }
}
