/**
 * Mutes a named job, or ends its mute.
 *
 * The end of the mute goes into the job's state file, where every run finds it, even without a
 * database. The overdue alert is sent by a runner, which knows no state files, so it is then
 * replaced by one for the new time. If that fails, the command can be repeated.
 */
import type { Context } from "../app/context.ts";
import { sourcesOf } from "../app/database/databases.ts";
import { openOptions } from "../app/database/open.ts";
import { lenientSettings } from "../app/database/settings.ts";
import { OutboxError } from "../core/errors.ts";
import { errorText } from "../core/format.ts";
import { quoted } from "../core/text.ts";
import type { EnqueueStore } from "../store/entry.ts";
import { openEntry } from "../store/open.ts";
import { databaseHash } from "./history.ts";
import type { KnownHost } from "./host.ts";
import { findJob, idleJob, type MonitoredJob } from "./job.ts";
import { listJobs, unknownJob } from "./listing.ts";
import { JOBS_PLACE, sourceOfJob } from "./messages.ts";
import { addressOf, keptRecipient } from "./recipient.ts";
import { JobRequests } from "./requests.ts";
import { dueAfterMute, isDue, isMuted, periodOf } from "./rules.ts";
import { type JobState, JobStateFile, type OverdueAlert } from "./state.ts";
import { type StoredState, withStoredMessages } from "./stored_state.ts";

export interface MuteChange {
  readonly name: string;
  readonly host: KnownHost;
  /** The end of the mute, epoch seconds. Null ends it now. */
  readonly until: number | null;
}

/**
 * @returns whether the job was muted before
 * @throws OutboxError `no` if there is no such job; any other kind if its alert is not in place
 */
export async function changeMute(context: Context, change: MuteChange): Promise<boolean> {
  const { name, host, until } = change;
  const keys = findJob(host, name, context);
  const file = new JobStateFile(keys.id, context);
  const before = stateOf(file, change, context);

  const now = context.clock.now();
  const wasMuted = isMuted(before, now);
  const state = { ...before, mutedUntil: until ?? (wasMuted ? now : before.mutedUntil) };
  if (state.mutedUntil === undefined) return false;
  file.write(state, "make it writable, and repeat this command");
  if (state.alert === undefined) return wasMuted;

  try {
    const job = idleJob(name, keys, { ...host, name: state.host ?? host.name }, context);
    const alert = await moveAlert(context, job, state);
    const current = file.read();
    if (alert !== undefined && typeof current !== "string") file.write({ ...current, alert });
    return wasMuted;
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    const done = `${until === null ? "unmuted" : "muted"} the reports of job ${quoted(name)}`;
    const what = `${done}, but cannot move its overdue alert: ${errorText(error)}`;
    throw new OutboxError(error.kind, what, "then repeat this command", { cause: error });
  }
}

/** @throws OutboxError `no` if the job has neither a file nor a run in progress */
function stateOf(file: JobStateFile, { name, host }: MuteChange, context: Context): JobState {
  const state = file.read();
  if (typeof state !== "string") return state;

  const isInFirstRun = listJobs(context).jobs.some(
    (job) => job.name === name && job.firstHost === host.firstName,
  );
  if (!isInFirstRun) throw unknownJob(context, name, host);
  const { keyHost } = findJob(host, name, context);
  return { name, host: host.name, firstHost: host.firstName, keyHost };
}

/** Returns the new alert; undefined if the present one stays. */
async function moveAlert(
  context: Context,
  job: MonitoredJob,
  fromFile: JobState,
): Promise<OverdueAlert | undefined> {
  const loaded = await lenientSettings(context);
  const source = sourceOfJob(fromFile, sourcesOf(context, loaded.settings));

  const entry = await openEntry(openOptions(source, context), context);
  try {
    const database = { entry, hash: databaseHash(source.path) };
    const state = await withStoredMessages(fromFile, job, database, context);
    const { alert } = state;
    const dueAt = alert && dueAfterMute(alert, state);
    if (alert === undefined || dueAt === undefined) return undefined;
    if (await mayHaveBeenSent(state, entry, context.clock.now())) return undefined;

    if (state.isAlertElsewhere === true)
      throw new OutboxError("permission", "the job uses another role", JOBS_PLACE);

    const requests = new JobRequests(job, context, loaded);
    const recipient = keptRecipient(alert, requests.recipient, context);
    const moved = {
      ...alert,
      dueAt,
      overdueS: periodOf(alert),
      recipient,
      address: addressOf(recipient),
    };
    await entry.enqueue([await requests.alert({ ...moved, isMoved: true })]);
    return moved;
  } finally {
    await entry.close();
  }
}

/** An outage gets one alert, so one that is out must not be armed again. */
async function mayHaveBeenSent(
  { alert, untriedAlertId }: StoredState,
  entry: EnqueueStore,
  now: number,
): Promise<boolean> {
  if (!isDue(alert, now)) return false;
  return untriedAlertId === undefined || entry.wasTried(untriedAlertId);
}
