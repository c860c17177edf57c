/** What each run of a named job adds to its state file, so that `outbox jobs` can list it. */
import { connectionIdentity } from "../core/connection_url.ts";
import { isConnectionUrl } from "../core/text.ts";
import type { RunRecord, RunResult } from "./problems.ts";
import { sha256 } from "../platform/hash.ts";
import { nodeFs, orNull } from "../platform/system.ts";
import type { JobRun } from "./process/run_job.ts";
import { isTimeLimit, type MonitoredJob } from "./job.ts";
import { overduePeriod } from "./rules.ts";
import type { JobHistory, JobState } from "./state.ts";

export const KEPT_RUNS = 30;
/** A frequent job soon has no failure among those runs, so older failures are kept too. */
const KEPT_FAILURES = 100;
const FAILURES_KEPT_FOR_S = 90 * 86_400;

export function historyAfter(
  before: JobState,
  job: MonitoredJob,
  { endedAt, durationS, code, signal }: JobRun,
  result: RunResult,
): JobHistory {
  const { name, host } = job;
  const timing = { endedAt, durationS: Math.round(durationS * 1_000) / 1_000 };
  const exitCode = signal === null ? code : null;
  const run = { ...timing, result, exitCode, signal };
  const runs = [
    ...(before.runs ?? []),
    isTimeLimit(job, exitCode) ? { ...run, isTimeLimit: true } : run,
  ];
  const olderRuns = [...(before.olderFailures ?? []), ...runs.slice(0, -KEPT_RUNS)];
  const isSuccess = result === "succeeded";

  return {
    name,
    host: host.name,
    firstHost: host.firstName === host.name ? undefined : host.firstName,
    runs: runs.slice(-KEPT_RUNS),
    olderFailures: failuresToKeep(olderRuns, endedAt),
    lastSuccess: isSuccess ? timing : before.lastSuccess,
    overdueAt: overdueAtAfter(before, overduePeriod(job, before.alert), endedAt, isSuccess),
  };
}

export function overdueAtAfter(
  before: JobState,
  overdueS: number | undefined,
  endedAt: number,
  isSuccess: boolean,
): number | undefined {
  // Only a success postpones the time. A file of 0.10.0 has only that of its alert.
  const latestOverdueAt = isSuccess ? undefined : (before.overdueAt ?? before.alert?.dueAt);
  return overdueS && Math.min(endedAt + overdueS, latestOverdueAt ?? Infinity);
}

/** Of too many, those that follow another most closely go, so that one bad day hides no other. */
function failuresToKeep(runs: readonly RunRecord[], now: number): readonly RunRecord[] {
  const failures = runs.filter(
    ({ result, endedAt }) => result === "failed" && now - endedAt < FAILURES_KEPT_FOR_S,
  );
  while (failures.length > KEPT_FAILURES) {
    const gaps = failures.map(({ endedAt }, at) => endedAt - (failures[at - 1]?.endedAt ?? 0));
    failures.splice(gaps.indexOf(Math.min(...gaps)), 1);
  }
  return failures;
}

/**
 * Returns the same hash for all names of a database. It goes by the path and not the inode, which a
 * restore replaces.
 */
export function databaseHash(path: string): string {
  const url = isConnectionUrl(path) ? (orNull(() => connectionIdentity(path)) ?? path) : null;
  return sha256(url ?? withoutLinks(path)).slice(0, 16);
}

/** Also works for a file that does not exist yet. */
function withoutLinks(path: string): string {
  const real = orNull(() => nodeFs().realpathSync(path));
  if (real !== null) return real;

  const slash = path.lastIndexOf("/");
  return slash <= 0 ? path : withoutLinks(path.slice(0, slash)) + path.slice(slash);
}
