/**
 * Sends the report of a failure without the database. The usual rules decide whether one is due, by
 * what was known before this run, and at most one an hour is sent.
 */
import { errorMessage } from "../core/format.ts";
import type { Context } from "../app/context.ts";
import { HOUR_S } from "../app/direct/limits.ts";
import { type DirectResult, type Interrupts, sendDirectly } from "../app/direct/send.ts";
import type { ReportRoute, RunRecorder } from "./record_run.ts";
import { lastEventOf, reportOfFailure, timeBetweenReminders } from "./rules.ts";

/** @param error why the report could not be stored or claimed */
export async function reportDirectly(
  context: Context,
  recorder: RunRecorder,
  { loaded, database, requests }: ReportRoute,
  error: unknown,
  interrupts: Interrupts,
): Promise<DirectResult> {
  const { job, run, result, marks, known } = recorder;
  if (result !== "failed" || loaded.wrong !== null) return { is: "skipped" };

  // A report that is stuck in the database, and has not arrived directly either, delays no other.
  const lastReport = marks.isReportStuck ? undefined : known.lastReport;

  // The marks stand in for a file that cannot be written, so the state is reliable.
  const report = reportOfFailure(job, { ...known, lastReport }, true, context.clock.now());
  if (report === undefined) return { is: "skipped" };
  marks.noteUnfiledReport(report);

  const isReminder = lastEventOf({ ...known, lastReport })?.event === "failed";
  const cause = errorMessage(error);
  const message = {
    request: await requests.directReport(run, report, { isReminder, cause }),
    database,
    marks: marks.marks,
    waitS: Math.max(HOUR_S, isReminder ? timeBetweenReminders(job) : 0),
  };

  const sent = await sendDirectly(context, loaded, message, interrupts);
  if (sent.is === "sent") marks.noteDirectReport(report);
  else if (recorder.hasStoredReport) marks.noteStuckReport(report);
  return sent;
}
