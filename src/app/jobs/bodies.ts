/** Writes the title, the text and the fields of a job's messages (docs/reference/exec.md). */
import type { Zone } from "../../core/clock.ts";
import { formatDuration, shortDuration } from "../../core/duration.ts";
import { causeLine } from "../../core/format.ts";
import { commandIn, type Naming } from "../../core/ref.ts";
import { quoted } from "../../core/text.ts";
import { formatTime } from "../../core/time.ts";
import { flagsOf } from "../../diagnostics/fixes.ts";
import { mayLackFullDiskAccess } from "../../platform/macos.ts";
import type { JobRun } from "../../transport/command/job.ts";
import type { HostProcess } from "../context.ts";
import type { MonitoredJob } from "./job.ts";
import { quoteOf } from "./quote.ts";
import type { JobReport } from "./state.ts";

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
  { isReminder, directCause, kind, payloadBytes, process }: ReportOptions,
): object {
  const { event, at, down_since } = report;
  const outageS = down_since === null ? null : Math.max(0, at - down_since);
  const title = `${job.label} ${isReminder ? "is still failing" : event}`;
  const hasFailed = event === "failed";
  const writeError = run.writeError ?? (hasFailed && run.isReaderGone ? "broken pipe" : null);
  const { tails, omissions } = quoteOf(job, run, process);

  const ending = run.signal === null ? `Exit code ${run.code}` : `Killed by ${run.signal}`;
  const lines = [
    `${title} on ${job.host.name} at ${formatTime(run.endedAt, process.zone)}.`,
    `${ending} after ${shortDuration(run.durationS * 1_000)}.`,
  ];
  if (writeError !== null) lines.push(`Its output could not be written: ${writeError}.`);
  if (hasFailed) lines.push(...omissions);
  if (tails.some(mayLackFullDiskAccess)) lines.push(FULL_DISK_ACCESS);
  const outage = shortDuration((outageS ?? 0) * 1_000);
  if (event === "recovered") lines.push(`The outage lasted ${outage}.`);
  else if ((outageS ?? 0) >= 1) lines.push(`The outage has lasted ${outage}.`);
  if (directCause !== undefined) lines.push(DIRECT_NOTE, causeLine(directCause));
  const head = `${lines.join("\n")}\n\n`;

  const bodyWith = (output: string): object => ({
    title,
    text: `${head}${output}`.trimEnd(),
    ...jobFields(job),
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
    const body = bodyWith(endOfBoth(tails, room));
    if (Buffer.byteLength(JSON.stringify(body)) <= payloadBytes) return body;
  }
  return bodyWith("");
}

export function alertBody(
  job: MonitoredJob,
  { overdueS, dueAt }: { readonly overdueS: number; readonly dueAt: number },
  { zone, naming }: { readonly zone: Zone; readonly naming: Naming },
): object {
  const title = `${job.label} is overdue`;
  const text = [
    `${title} on ${job.host.name} at ${formatTime(dueAt, zone)}.`,
    `No run has succeeded for ${formatDuration(overdueS * 1_000)}.`,
    "",
    "If the job is no longer needed, remove it from its schedule and run:",
    forgetCommand(job, naming),
  ].join("\n");
  return { title, text, ...jobFields(job), event: "overdue", at: dueAt, overdue_s: overdueS };
}

/** The host name in the alert's key selects the job after any rename, and even without its file. */
function forgetCommand({ label, keyHost }: MonitoredJob, naming: Naming): string {
  const hostFlag = flagsOf({ host: keyHost });
  if (label.startsWith("-"))
    return `${commandIn(`jobs forget${hostFlag}`, naming)} -- ${quoted(label)}`;
  return commandIn(`jobs forget ${quoted(label)}${hostFlag}`, naming);
}

function jobFields({ label, host, user }: MonitoredJob): object {
  return { job: label, host: host.name, user };
}

/** Returns the end of stdout, and then that of stderr, which gets at least two thirds of the room. */
function endOfBoth([stdout = "", stderr = ""]: readonly string[], room: number): string {
  if (stdout === "" || stderr === "") return endOf(stdout + stderr, room);

  const keptForStdout = Math.min(stdout.length, Math.floor(room / 3));
  const error = endOf(stderr, room - keptForStdout - 1);
  return `${endOf(stdout, room - error.length - 1)}\n${error}`;
}

/** Returns at most `room` UTF-16 units. An ellipsis marks a cut. */
function endOf(text: string, room: number): string {
  if (text.length <= room) return text;
  return `…${text.slice(text.length - room + 1).replace(/^[\uDC00-\uDFFF]/, "")}`;
}

function roundedS(seconds: number): number {
  return Math.round(seconds * 1_000) / 1_000;
}
