/** Shows the named jobs of `exec`, as a table and as JSON. */
import { type JobSummary, jobWords } from "../../jobs/problems.ts";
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
    runs: job.runs.map(({ endedAt, durationS, result, exitCode, signal }) => ({
      ended_at: endedAt,
      duration_s: durationS,
      result,
      exit_code: exitCode,
      signal,
    })),
  };
}
