/** What each run of a named job adds to its state file, so that `outbox jobs` can list it. */
import { connectionIdentity } from "../core/connection_url.ts";
import { isConnectionUrl } from "../core/text.ts";
import type { RunResult } from "./problems.ts";
import { sha256 } from "../platform/hash.ts";
import { nodeFs, orNull } from "../platform/system.ts";
import type { JobRun } from "./process/run_job.ts";
import type { MonitoredJob } from "./job.ts";
import type { JobHistory, JobState } from "./state.ts";

export const KEPT_RUNS = 30;

export function historyAfter(
  before: JobState,
  { name, host, overdueS }: MonitoredJob,
  { endedAt, durationS, code, signal }: JobRun,
  result: RunResult,
): JobHistory {
  const timing = { endedAt, durationS: Math.round(durationS * 1_000) / 1_000 };
  const run = { ...timing, result, exitCode: signal === null ? code : null, signal };
  const isSuccess = result === "succeeded";

  // Only a success postpones the time. A file of 0.10.0 has only that of its alert.
  const latestOverdueAt = isSuccess ? undefined : (before.overdueAt ?? before.alert?.dueAt);
  const overdueAt = overdueS && Math.min(endedAt + overdueS, latestOverdueAt ?? Infinity);

  return {
    name,
    host: host.name,
    firstHost: host.firstName === host.name ? undefined : host.firstName,
    runs: [...(before.runs ?? []), run].slice(-KEPT_RUNS),
    lastSuccess: isSuccess ? timing : before.lastSuccess,
    overdueAt,
  };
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
