/** Writes the title, the text and the fields of a job's report (docs/reference/exec.md). */
import { shortDuration } from "../../core/duration.ts";
import { causeLine } from "../../core/format.ts";
import { formatTime } from "../../core/time.ts";
import { mayLackFullDiskAccess } from "../../platform/macos.ts";
import type { JobRun } from "../process/run_job.ts";
import type { HostProcess } from "../../app/context.ts";
import { excerptOfBoth } from "./excerpt.ts";
import { isTimeLimit, type MonitoredJob } from "../job.ts";
import { quoteOf, shownLabel } from "./quote.ts";
import type { JobReport } from "../state.ts";

/** Pushover's recipe has the smallest `max_text`, 1,024 characters, which include the kind. */
const TEXT_LIMIT = 1_000;
/** How many characters of the output are dropped at a time if the body is too large. */
const SHORTEN_BY = 50;

const FULL_DISK_ACCESS =
  'On macOS, "Operation not permitted" can mean that /usr/sbin/cron, or whatever started the job, needs Full Disk Access.';

const DIRECT_NOTE =
  "This report was sent directly, and may arrive twice or out of order, because outbox cannot use its database:";

export interface ReportOptions {
  readonly isReminder: boolean;
  /** When the outage ended, if a mute has delayed the report of the recovery. */
  readonly upAt?: number | undefined;
  /** The error of the database, if the report is sent without it. */
  readonly directCause?: string;
  readonly kind: string;
  /** `limits.payload`, which the whole body must fit. */
  readonly payloadBytes: number;
  readonly process: HostProcess;
}

export function reportBody(
  job: MonitoredJob,
  run: JobRun,
  report: JobReport,
  { isReminder, upAt, directCause, kind, payloadBytes, process }: ReportOptions,
): object {
  const { event, at, down_since } = report;
  const outageS = down_since === null ? null : Math.max(0, (upAt ?? at) - down_since);
  const label = shownLabel(job, run, process);
  const title = `${label} ${isReminder ? "is still failing" : event}`;
  const hasFailed = event === "failed";
  const writeError = run.writeError ?? (hasFailed && run.isReaderGone ? "broken pipe" : null);
  const { tails, omissions } = quoteOf(job, run, process);

  const ending = run.signal === null ? `Exit code ${run.code}` : `Killed by ${run.signal}`;
  const lines = [
    `${title} on ${job.host.name} at ${formatTime(run.endedAt, process.zone)}.`,
    `${ending} after ${shortDuration(run.durationS * 1_000)}.`,
  ];
  if (isTimeLimit(job, run.code)) lines.push("The job reached the time limit of `timeout`.");
  if (writeError !== null) lines.push(`Its output could not be written: ${writeError}.`);
  lines.push(...omissions);
  if (tails.some(mayLackFullDiskAccess)) lines.push(FULL_DISK_ACCESS);
  const outage = shortDuration((outageS ?? 0) * 1_000);
  if (event === "recovered") lines.push(`The outage lasted ${outage}.`);
  else if ((outageS ?? 0) >= 1) lines.push(`The outage has lasted ${outage}.`);
  if (directCause !== undefined) lines.push(DIRECT_NOTE, causeLine(directCause));
  const head = `${lines.join("\n")}\n\n`;

  const bodyWith = (output: string): object => ({
    title,
    text: `${head}${output}`.trimEnd(),
    job: label,
    host: job.host.name,
    user: job.user,
    ...report,
    outage_s: outageS === null ? null : roundedS(outageS),
    exit_code: run.signal === null ? run.code : null,
    signal: run.signal,
    duration_s: roundedS(run.durationS),
    output,
    output_error: writeError,
  });

  // Under a small payload limit, a shorter quote is better than a refused report.
  for (let room = TEXT_LIMIT - kind.length - head.length; room > 0; room -= SHORTEN_BY) {
    const body = bodyWith(excerptOfBoth(tails, room));
    if (Buffer.byteLength(JSON.stringify(body)) <= payloadBytes) return body;
  }
  return bodyWith("");
}

function roundedS(seconds: number): number {
  return Math.round(seconds * 1_000) / 1_000;
}
