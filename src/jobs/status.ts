/** Adds this user's named jobs on this host to `status`. */
import type { Context, HostProcess } from "../app/context.ts";
import { ownerOf } from "../app/state/files.ts";
import type { StatusReport } from "../app/status/status.ts";
import { errorText } from "../core/format.ts";
import { tryStats } from "../platform/files.ts";
import { databaseHash } from "./history.ts";
import { findHost } from "./host.ts";
import { type JobListing, type ListedJob, listJobs } from "./listing.ts";
import { withDisarmed } from "./messages.ts";
import {
  damagedJobProblems,
  jobProblems,
  type JobSummary,
  mutedJobNotices,
  unlistedJobsProblem,
} from "./problems.ts";
import { jobsDirectory } from "./state.ts";

export interface StatusWithJobs extends StatusReport {
  /** The jobs that report to each source, by its name. */
  readonly jobsBySource?: ReadonlyMap<string, readonly JobSummary[]>;
}

export async function withJobs<Status extends StatusReport>(
  status: Status,
  context: Context,
): Promise<Status & StatusWithJobs> {
  let listing: JobListing;
  try {
    listing = listJobs(context);
  } catch (error) {
    if (!mayHaveJobs(context)) return status;
    return { ...status, jobProblems: [unlistedJobsProblem(errorText(error))] };
  }

  const { jobs, damaged } = listing;
  if (jobs.length === 0 && damaged.length === 0) return status;

  const { firstName } = findHost(context);
  const ofHost = jobs.filter((job) => job.firstHost === firstName);
  const readable = status.sources.filter(({ error }) => error === null).map(({ source }) => source);
  const ownJobs = await withDisarmed(ofHost, readable, context);
  const jobsBySource = new Map(
    status.sources.map(({ source }, at) => {
      const database = databaseHash(source.path);
      // A job learns its database once a run has ended. Until then, the first source lists it.
      const isOwn = (job: ListedJob): boolean =>
        job.database === undefined ? at === 0 : job.database === database;
      return [source.name, ownJobs.filter(isOwn)];
    }),
  );

  const shown = [...jobsBySource.values()].flat();
  const now = context.clock.now();
  const found = [
    ...jobProblems(shown, now),
    ...damagedJobProblems(damaged),
    ...mutedJobNotices(shown, now),
  ];
  return { ...status, jobsBySource, jobProblems: found };
}

/** A user has no jobs below another user's closed directory, or below a HOME of `/dev/null`. */
function mayHaveJobs(process: HostProcess): boolean {
  const directory = jobsDirectory(process);
  if (tryStats(directory) !== null) return true;

  // No mode keeps root out, so for root the path itself is wrong.
  return process.uid !== 0 && ownerOf(directory) === process.uid;
}
