/**
 * Removes a named job. Its alert is disarmed before its file is removed, so that after an error the
 * job is still listed, and the command can be repeated.
 */
import { OutboxError } from "../core/errors.ts";
import { errorText } from "../core/format.ts";
import { isConnectionUrl, quoted } from "../core/text.ts";
import { orNull } from "../platform/system.ts";
import { openEntry } from "../store/open.ts";
import type { Context } from "../app/context.ts";
import { type Source, sourcesOf } from "../app/database/databases.ts";
import { openOptions } from "../app/database/open.ts";
import { lenientSettings } from "../app/database/settings.ts";
import { hostNamed, type KnownHost } from "./host.ts";
import { unmounted } from "../app/status/source_status.ts";
import { databaseHash } from "./history.ts";
import { findJob } from "./job.ts";
import { listJobs, unknownJob } from "./listing.ts";
import { JobMarks } from "./marks.ts";
import { type JobState, JobStateFile } from "./state.ts";

export interface Forgotten {
  readonly name: string;
  readonly host: string;
  /** Whether an overdue alert was waiting, and has been cancelled. */
  readonly disarmed: boolean;
}

/**
 * @throws OutboxError `no` if there is no such job; any other kind if its alert may still be armed
 */
export async function forgetJob(
  context: Context,
  name: string,
  host: KnownHost,
): Promise<Forgotten> {
  const { id, alertKey } = findJob(host, name, context);
  const file = new JobStateFile(id, context);
  const found = file.read();
  const state = typeof found === "string" ? undefined : found;

  // An alert outlives a file that was lost.
  const mayHaveAlert = state === undefined || (state.alert ?? state.overdueAt) !== undefined;
  const disarmed =
    mayHaveAlert &&
    (await disarmJob(context, alertKey, state).catch((error: unknown) => {
      if (!(error instanceof OutboxError)) throw error;
      const what = `cannot disarm the alert of job ${quoted(name)}: ${errorText(error)}`;
      const hint =
        found === "missing" ? "" : `if its database is gone for good, delete ${file.path}`;
      throw new OutboxError(error.kind, what, hint, { cause: error });
    }));
  if (found === "missing" && !disarmed) throw unknownJob(context, name, host);

  try {
    file.remove();
    new JobMarks(id, context).remove();
  } catch (error) {
    if (!disarmed || !(error instanceof OutboxError)) throw error;
    const what = `disarmed the overdue alert, but ${error.message}`;
    throw new OutboxError(error.kind, what, error.hint, { cause: error });
  }
  return { name, host: host.name, disarmed };
}

/** Returns the host that `--host` means. It can be the name at the job's first run. */
export function hostOfJob(context: Context, name: string, hostName: string): KnownHost {
  const jobs = orNull(() => listJobs(context).jobs) ?? [];
  const meant = jobs.filter((job) => job.name === name && job.keyHost === hostName);
  const job = meant.find(({ firstHost }) => firstHost === hostName) ?? meant[0];
  return hostNamed(job?.firstHost ?? hostName);
}

/** Cancels the alert in the job's database. If no source is known to be that, it tries them all. */
async function disarmJob(
  context: Context,
  alertKey: string,
  state: JobState = {},
): Promise<boolean> {
  const sources = sourcesOf(context, (await lenientSettings(context)).settings);
  const own = sources.find(({ path }) => databaseHash(path) === state.database);
  if (own !== undefined) return disarm(alertKey, own, context);

  let disarmed = false;
  for (const source of sources) if (await disarm(alertKey, source, context)) disarmed = true;

  const advice = "add the --db or --config that it runs with";
  const hasOtherAddress = state.database !== undefined;
  if (hasOtherAddress && !disarmed)
    throw new OutboxError("settings", "it uses another database", advice);

  // The database may have moved, or the alert may be a stale one. A file of 0.10.0 cannot tell.
  const isAlertAhead = (state.alert?.dueAt ?? 0) > context.clock.now();
  if (hasOtherAddress || (isAlertAhead && !disarmed))
    context.warn(`an alert may be waiting in another database; if the job uses one, ${advice}`);
  return disarmed;
}

/** Returns whether an alert was waiting. */
async function disarm(alertKey: string, source: Source, context: Context): Promise<boolean> {
  const entry = await openEntry(openOptions(source, context), context).catch((error: unknown) => {
    // A file that does not exist has no alert, unless it is on a disk that is not mounted.
    const isMissing =
      error instanceof OutboxError && error.kind === "no" && !isConnectionUrl(source.path);
    if (!isMissing) throw error;
    const hidden = unmounted(error, source);
    if (hidden !== null) throw hidden;
    return null;
  });
  if (entry === null) return false;

  try {
    const { changed, refused } = await entry.cancelByKey(alertKey);
    if (refused === 0) return changed > 0;
    throw new OutboxError("busy", "it is being moved to another database", "finish the move first");
  } finally {
    await entry.close();
  }
}
