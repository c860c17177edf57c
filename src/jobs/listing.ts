/** Lists this user's named jobs from their state files. It opens no database and no settings. */
import type { HostProcess } from "../app/context.ts";
import { OutboxError } from "../core/errors.ts";
import { nearest, quoted } from "../core/text.ts";
import { flagsOf } from "../diagnostics/fixes.ts";
import { orNull } from "../platform/system.ts";
import { findHost, type KnownHost } from "./host.ts";
import { jobKeys } from "./job.ts";
import { JobMarks } from "./marks.ts";
import { type JobSummary, type RunRecord, worstFirst } from "./problems.ts";
import { isMuted } from "./rules.ts";
import { liveRuns } from "./running.ts";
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
  /** The failures before `runs`, the oldest first. */
  readonly olderFailures: readonly RunRecord[];
  /** Whether it has left the list, because nothing says that it should still run. */
  readonly isRetired: boolean;
}

export interface JobListing {
  /** The worst first. They include the jobs of other hosts. */
  readonly jobs: readonly ListedJob[];
  /** The jobs that have left the list. Their runs are still stored. */
  readonly retired: readonly ListedJob[];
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

  const all = withLiveRuns(jobs, process);
  return {
    jobs: worstFirst(all.filter(({ isRetired }) => !isRetired)),
    retired: all.filter(({ isRetired }) => isRetired),
    damaged,
  };
}

/** Also adds the jobs whose first run has not ended, which have no state file yet. */
function withLiveRuns(jobs: readonly ListedJob[], process: HostProcess): readonly ListedJob[] {
  const live = liveRuns(process);
  if (live.size === 0) return jobs;

  const { name: host, firstName: firstHost } = findHost(process);
  const all = new Set(jobs);
  for (const [name, running] of live) {
    const marks = new JobMarks(jobKeys(firstHost, process.uid, name).id, process);
    const job =
      jobs.find((each) => each.name === name && each.firstHost === firstHost) ??
      listedJob({ name, host, firstHost }, marks, process.clock.now());
    if (job === null) continue;
    all.delete(job);
    all.add({ ...job, running, isRetired: false });
  }
  return [...all];
}

/** Returns null if the job has no name. */
function listedJob(state: JobState, marks: JobMarks, now: number): ListedJob | null {
  const { name, host, database, runs = [], lastSuccess, lastReport, overdueAt = null } = state;
  if (name === undefined || host === undefined) return null;

  // The file lacks the runs during which it could not be written.
  const failingSince = marks.failingSince(state) ?? null;
  const reportedAt = failingSince === null ? undefined : marks.reportedAt;
  const lastRunAt = Math.max(runs.at(-1)?.endedAt ?? 0, failingSince ?? 0, reportedAt ?? 0);

  const isExpectedWithin = (periodS: number): boolean =>
    overdueAt !== null || now - lastRunAt < periodS;

  const succeededAt = lastSuccess?.endedAt ?? state.succeededAt ?? null;
  const isOverdue = overdueAt !== null && overdueAt <= now;
  const isFailing = failingSince !== null;
  const isMutedFailure = lastRunAt < (state.mutedUntil ?? 0);
  const isReportable =
    isFailing && (lastReport?.event === "failed" || reportedAt !== undefined || isMutedFailure);
  const isUnwell = isOverdue || (isReportable && isExpectedWithin(IN_STATUS_FOR_S));
  const mutedUntil = isMuted(state, now) ? (state.mutedUntil ?? null) : null;
  const ifNotFailing = succeededAt === null ? "unknown" : "ok";
  const firstHost = state.firstHost ?? host;
  return {
    name,
    host,
    firstHost,
    keyHost: state.keyHost ?? firstHost,
    database,
    state: isOverdue ? "overdue" : isFailing ? "failing" : ifNotFailing,
    isInStatus: isUnwell && mutedUntil === null,
    mutedUntil,
    succeededAt,
    tookS: lastSuccess?.durationS ?? null,
    failingSince,
    overdueAt,
    isDisarmed: false,
    runs,
    running: [],
    olderFailures: state.olderFailures ?? [],
    isRetired: !isExpectedWithin(LISTED_FOR_S),
  };
}

export function unknownJob(process: HostProcess, name: string, host: KnownHost): OutboxError {
  const jobs = orNull(() => listJobs(process).jobs) ?? [];
  const elsewhere = jobs.find((job) => job.name === name);
  if (elsewhere?.firstHost === host.firstName)
    return new OutboxError("no", `job ${quoted(name)} is still in its first run`, "stop it first");

  const meant = nearest(
    name,
    jobs.filter((job) => job.firstHost === host.firstName).map((job) => job.name),
  );

  let hint = "outbox jobs lists the jobs";
  if (elsewhere !== undefined)
    hint = `for that of another host name, use${flagsOf({ host: elsewhere.firstHost })}`;
  else if (meant !== null) hint = `did you mean ${quoted(meant)}?`;
  return new OutboxError("no", `no job ${quoted(name)} on host ${host.name}`, hint);
}
