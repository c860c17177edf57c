/**
 * Adds to listed jobs what only their database knows: whether the overdue alert is still armed, and
 * which reports are still kept.
 */
import type { Context } from "../app/context.ts";
import { type Source, sourcesOf } from "../app/database/databases.ts";
import { noteOptions, withStore } from "../app/database/open.ts";
import { rawBody } from "../core/envelope.ts";
import { OutboxError } from "../core/errors.ts";
import { refOf } from "../core/ref.ts";
import { readSettings } from "../settings/load.ts";
import type { KeyedMessage } from "../store/entry.ts";
import type { Store } from "../store/store.ts";
import { databaseHash } from "./history.ts";
import { jobKeys } from "./job.ts";
import type { ListedJob } from "./listing.ts";
import type { RunRecord } from "./problems.ts";
import type { JobState } from "./state.ts";

/** Invalid settings are no error here, because they still lead to some databases. */
export async function knownSources(context: Context): Promise<readonly Source[]> {
  return sourcesOf(context, (await readSettings(context)).settings);
}

export const JOBS_PLACE = "add the --db or --config that it runs with";

/** @throws OutboxError `settings` if the job's database is none of these */
export function sourceOfJob(
  { database }: Pick<JobState, "database">,
  sources: readonly Source[],
): Source {
  const source = sources.find(({ path }) => databaseHash(path) === database);
  if (source === undefined)
    throw new OutboxError("settings", "the job uses another database", JOBS_PLACE);
  return source;
}

/**
 * Marks the jobs whose overdue alert will not be sent. A job stays as it is if its database is none
 * of the sources, or cannot be read.
 */
export async function withDisarmed(
  jobs: readonly ListedJob[],
  sources: readonly Source[],
  context: Context,
): Promise<readonly ListedJob[]> {
  const disarmed = new Set<ListedJob>();
  for (const source of sources) {
    const database = databaseHash(source.path);
    const own = jobs.filter((job) => job.database === database && expectsAlert(job));
    if (own.length === 0) continue;

    const keyOf = (job: ListedJob): string => jobKeys(job.keyHost, context.uid, job.name).alertKey;
    const alerts = await withStore(noteOptions(source, context), context, (store) =>
      store.messagesByKey(own.map(keyOf)),
    ).catch(() => null);
    if (alerts === null) continue;

    const alertsByKey = new Map(alerts.map((alert) => [alert.dedup_key, alert]));
    for (const job of own) if (isDisarmed(job, alertsByKey.get(keyOf(job)))) disarmed.add(job);
  }
  return jobs.map((job) => (disarmed.has(job) ? { ...job, isDisarmed: true } : job));
}

export function expectsAlert({ overdueAt }: ListedJob): boolean {
  return overdueAt !== null;
}

function isDisarmed({ state }: ListedJob, alert: KeyedMessage | undefined): boolean {
  // The alert of an overdue job may have been sent, and deleted since.
  if (state === "overdue") return alert?.status === "expired" && alert.attempt === 0;
  return alert?.status !== "pending" && alert?.status !== "delivering";
}

/**
 * Returns the number of each run's report, if that is still kept.
 * @throws OutboxError if the job's database cannot be read
 */
export async function keptReports(
  job: ListedJob,
  context: Context,
): Promise<ReadonlyMap<RunRecord, string>> {
  const refs = new Map<RunRecord, string>();
  if (job.database === undefined) return refs;

  const source = sourceOfJob(job, await knownSources(context));
  const runs = [...job.olderFailures, ...job.runs];
  const { reportKey } = jobKeys(job.keyHost, context.uid, job.name);
  await withStore(noteOptions(source, context), context, async (store) => {
    for await (const { seq, payload } of await messagesOf(reportKey, store)) {
      const body = Object(JSON.parse(rawBody(payload) ?? "{}")) as ReportFields;
      const run = runs.findLast((each) => isReportOf(each, body));
      if (run !== undefined && !refs.has(run)) refs.set(run, refOf(seq, source.naming));
    }
  });
  return refs;
}

async function messagesOf(
  orderingKey: string,
  store: Store,
): Promise<AsyncIterable<{ readonly seq: number; readonly payload: string }>> {
  const selection = { orderingKey: [orderingKey] };
  const rows = await store.list({ selection, limit: 0, oldestFirst: true, after: null });
  return (await store.searcher()).originals(rows.map(({ seq }) => seq));
}

interface ReportFields {
  readonly at?: unknown;
  readonly duration_s?: unknown;
  readonly exit_code?: unknown;
}

/** The longest time from the end of a run to its report. Cron's next run ends later than that. */
const REPORTED_WITHIN_S = 50;

/** A report has the exit code of its run, and the duration to the millisecond. */
function isReportOf(run: RunRecord, { at, duration_s, exit_code }: ReportFields): boolean {
  const delayS = Number(at) - run.endedAt;
  const followsRun = delayS >= 0 && delayS < REPORTED_WITHIN_S;
  return followsRun && duration_s === run.durationS && exit_code === run.exitCode;
}
