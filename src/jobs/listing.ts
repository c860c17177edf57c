/** Lists this user's named jobs from their state files. It opens no database and no settings. */
import type { HostProcess } from "../app/context.ts";
import { jobKeys } from "./job.ts";
import { JobMarks } from "./marks.ts";
import { type JobSummary, worstFirst } from "./problems.ts";
import { allStateFiles, type JobState } from "./state.ts";

const DAY_S = 86_400;
/** Without `--overdue`, nothing says that a job should still run, so its last run ages. */
const LISTED_FOR_S = 90 * DAY_S;
const IN_STATUS_FOR_S = 7 * DAY_S;

export interface ListedJob extends JobSummary {
  /** The first name of its host. `host` is the name at its last run. */
  readonly firstHost: string;
  /** The host name in the keys of its messages. */
  readonly keyHost: string;
  /** The hash of its database. */
  readonly database: string | undefined;
}

export interface JobListing {
  /** The worst first. They include the jobs of other hosts. */
  readonly jobs: readonly ListedJob[];
  /** The paths of the state files that cannot be read. */
  readonly damaged: readonly string[];
}

/** @throws OutboxError if the directory of the state files cannot be read */
export function listJobs(process: HostProcess): JobListing {
  const jobs: ListedJob[] = [];
  const damaged: string[] = [];
  for (const file of allStateFiles(process)) {
    const state = file.read();
    if (state === "unreadable") damaged.push(file.path);
    if (typeof state === "string") continue;

    const job = listedJob(state, new JobMarks(file.id, process), process.clock.now());
    const isOwn = job !== null && jobKeys(job.firstHost, process.uid, job.name).id === file.id;
    if (isOwn) jobs.push(job);
  }
  return { jobs: worstFirst(jobs), damaged };
}

/** Returns null if the job has no name, or has left the list. */
function listedJob(state: JobState, marks: JobMarks, now: number): ListedJob | null {
  const { name, host, database, runs = [], lastSuccess, lastReport, overdueAt = null } = state;
  const lastRun = runs.at(-1);
  if (name === undefined || host === undefined || lastRun === undefined) return null;

  // The file lacks the runs during which it could not be written.
  const failingSince = marks.failingSince(state) ?? null;
  const reportedAt = failingSince === null ? undefined : marks.reportedAt;
  const lastRunAt = Math.max(lastRun.endedAt, failingSince ?? 0, reportedAt ?? 0);

  const isExpectedWithin = (periodS: number): boolean =>
    overdueAt !== null || now - lastRunAt < periodS;
  if (!isExpectedWithin(LISTED_FOR_S)) return null;

  const succeededAt = lastSuccess?.endedAt ?? state.succeededAt ?? null;
  const isOverdue = overdueAt !== null && overdueAt <= now;
  const isFailing = failingSince !== null;
  const isReportedFailure =
    isFailing && (lastReport?.event === "failed" || reportedAt !== undefined);
  const ifNotFailing = succeededAt === null ? "unknown" : "ok";
  const firstHost = state.firstHost ?? host;
  return {
    name,
    host,
    firstHost,
    keyHost: state.keyHost ?? firstHost,
    database,
    state: isOverdue ? "overdue" : isFailing ? "failing" : ifNotFailing,
    isInStatus: isOverdue || (isReportedFailure && isExpectedWithin(IN_STATUS_FOR_S)),
    succeededAt,
    tookS: lastSuccess?.durationS ?? null,
    failingSince,
    overdueAt,
    runs,
  };
}
