/** Shows the named jobs of `exec`, as a table and as JSON. */
import { shortDuration } from "../../core/duration.ts";
import { count } from "../../core/format.ts";
import { escapeControls } from "../../core/text.ts";
import { formatTime } from "../../core/time.ts";
import { ahead, lasting, type View, whenText } from "../../diagnostics/causes.ts";
import type { ListedJob } from "../../jobs/listing.ts";
import { endingOf, type JobSummary, jobWords, type RunRecord } from "../../jobs/problems.ts";
import type { Terminal } from "../terminal/io.ts";
import { type Column, leastWidth, table } from "./text_table.ts";

const COLUMNS: readonly Column[] = [
  { title: "NAME", elastic: true, least: 12 },
  { title: "STATE" },
  { title: "LAST SUCCESS" },
  { title: "TOOK" },
  { title: "OVERDUE IN" },
  { title: "RECENT RUNS" },
];

/** A narrow terminal loses these columns, so that no run is cut off. */
const TIMING = ["TOOK", "OVERDUE IN"];

export function jobsTable(jobs: readonly JobSummary[], now: number, terminal: Terminal): string {
  const rows = jobs.map((job) => {
    const { name, state, lastSuccess, took, overdueIn, marks, ending } = jobWords(job, now);
    return [name, state, lastSuccess, took, overdueIn, `${marks}  ${ending}`.trimEnd()];
  });
  if (leastWidth(COLUMNS, rows) <= (terminal.columns ?? Infinity))
    return table(COLUMNS, rows, terminal);

  const isKept = (_: unknown, at: number): boolean => !TIMING.includes(COLUMNS[at]?.title ?? "");
  return table(
    COLUMNS.filter(isKept),
    rows.map((row) => row.filter(isKept)),
    terminal,
  );
}

/** Returns a line for each job that has a run in progress. */
export function runningLines(
  jobs: readonly JobSummary[],
  view: Pick<View, "now" | "zone">,
): string {
  const lines = jobs.flatMap(({ name, running: [oldest, ...later] }) => {
    if (oldest === undefined) return [];
    const { startedAt, pid } = oldest;
    const since = `${whenText(startedAt, view)} (${lasting(startedAt, view)}, PID ${pid})`;
    const others = later.length === 0 ? "" : `, beside ${count(later.length, "later run")}`;
    return `${escapeControls(name)} has been running since ${since}${others}.\n`;
  });
  return lines.join("");
}

/** Returns a line for each muted job. */
export function mutedLines(jobs: readonly JobSummary[], view: Pick<View, "now" | "zone">): string {
  const lines = jobs.flatMap(({ name, mutedUntil }) =>
    mutedUntil === null ? [] : `${escapeControls(name)} is muted ${untilText(mutedUntil, view)}.\n`,
  );
  return lines.join("");
}

export function untilText(end: number, view: Pick<View, "now" | "zone">): string {
  return `until ${whenText(end, view)} (in ${ahead(end, view)})`;
}

const RUN_COLUMNS: readonly Column[] = [
  { title: "STARTED" },
  { title: "TOOK" },
  { title: "RESULT" },
  { title: "ENDED WITH", elastic: true },
  { title: "REPORT", right: true },
];

/** @param reports the number of each run's report */
export function runsTable(
  job: ListedJob,
  reports: ReadonlyMap<RunRecord, string>,
  zone: View["zone"],
  terminal: Terminal,
): string {
  const rows = newestRunsFirst(job).map((run) => [
    formatTime(run.endedAt - run.durationS, zone).slice(0, 19),
    shortDuration(run.durationS * 1_000),
    run.result.replace("_", " "),
    endingOf(run),
    reports.get(run) ?? "",
  ]);
  const gap = `Before the last ${job.runs.length} runs, only failures are stored.\n`;
  return table(RUN_COLUMNS, rows, terminal) + (job.olderFailures.length > 0 ? `\n${gap}` : "");
}

export function runsJson(job: ListedJob, reports: ReadonlyMap<RunRecord, string>): object[] {
  return newestRunsFirst(job).map((run) => ({
    started_at: Math.round((run.endedAt - run.durationS) * 1_000) / 1_000,
    ...runJson(run),
    report: reports.get(run) ?? null,
  }));
}

function newestRunsFirst({ olderFailures, runs }: ListedJob): readonly RunRecord[] {
  return [...olderFailures, ...runs].toReversed();
}

export function jobJson(job: JobSummary): object {
  return {
    name: job.name,
    host: job.host,
    state: job.state,
    in_status: job.isInStatus,
    last_success_at: job.succeededAt,
    took_s: job.tookS,
    failing_since: job.failingSince,
    overdue_at: job.overdueAt,
    disarmed: job.isDisarmed,
    muted_until: job.mutedUntil,
    runs: job.runs.map(runJson),
    running: job.running.map(({ startedAt, pid }) => ({ started_at: startedAt, pid })),
  };
}

function runJson({ endedAt, durationS, result, exitCode, signal }: RunRecord): object {
  return { ended_at: endedAt, duration_s: durationS, result, exit_code: exitCode, signal };
}
