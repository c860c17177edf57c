/** Collects what `status` shows about all sources: problems, who delivers, what happened. */
import { existsSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { OutboxError } from "../core/errors.ts";
import { TASK_TOPIC } from "../core/tasks.ts";
import { escapeControls, isConnectionUrl } from "../core/text.ts";
import { lasting, type View } from "../diagnostics/causes.ts";
import {
  type Disk,
  diskProblem,
  hintOf,
  serverProblems,
  unopenedProblem,
  unwritableProblem,
} from "../diagnostics/database_problems.ts";
import { type Deliverer, hostsAtWork } from "../diagnostics/deliverer.ts";
import { inShell, type Fix, runnerFlags } from "../diagnostics/fixes.ts";
import {
  clockProblem,
  deadLetterProblem,
  idleHold,
  inOrder,
  merged,
  missedProblems,
  settingsProblem,
  type Problem,
  problem,
  waitingProblems,
} from "../diagnostics/problems.ts";
import { OVERDUE_TOPIC, overdueProblems } from "../diagnostics/overdue.ts";
import {
  delivererText,
  headline,
  runnersText,
  type Totals,
  withClaimed,
} from "../diagnostics/overview.ts";
import { scheduleProblems, type ScheduleState, skippedProblem } from "../diagnostics/schedules.ts";
import { taskProblems } from "../diagnostics/tasks.ts";
import { migrationProblem } from "../diagnostics/pending_migration.ts";
import { type Uptime, unattendedProblems } from "../diagnostics/unattended.ts";
import { SettingsFileError } from "../settings/file_error.ts";
import { SettingsError } from "../settings/mistakes.ts";
import type { Runners } from "../store/runners.ts";
import { companionError } from "../store/sqlite/errors.ts";
import type { Store } from "../store/store.ts";
import type { DeadLetters, Metrics, Happened, Samples, WaitingGroup } from "../store/view.ts";
import type { Context } from "./context.ts";
import { type Source, sourcesOf } from "./databases.ts";
import { byOwnClock } from "./database_clock.ts";
import { openOptions, withStore } from "./open.ts";
import { scheduleStates } from "./schedules.ts";
import { isDatabaseKnown } from "./settings.ts";
import { inspectSource, type Inspector, createInspector } from "./surroundings.ts";
import { NEW_DEAD_LETTER_S, unseenMissed } from "./unseen.ts";
import { isFull, isReadOnly } from "../platform/files.ts";
import { networkAt } from "../store/sqlite/file/file.ts";
import { deadLetterReason } from "../core/lifecycle.ts";
import { parseHolder, standingOf } from "../platform/host.ts";

export interface StatusReport {
  readonly view: View;
  /** The most important first. */
  readonly problems: readonly Problem[];
  /** The problems of the settings, which concern all sources. */
  readonly common: readonly Problem[];
  readonly sources: readonly SourceStatus[];
  /** Whether there is no database yet, because nothing was ever enqueued. */
  readonly isFresh: boolean;
  readonly hasSettings: boolean;
}

export interface SourceStatus {
  readonly source: Source;
  /** Null if the database could not be read. */
  readonly content: Content | null;
  /** Why the database could not be read; null if it could. */
  readonly error: OutboxError | null;
  /** The problems of this source alone. */
  readonly problems: readonly Problem[];
  readonly schedules?: readonly ScheduleState[];
}

export interface Content {
  readonly metrics: Metrics;
  readonly happened: Pick<Samples, "hour" | "day" | "week">;
  readonly series: Samples["series"];
  readonly groups: readonly WaitingGroup[];
  readonly deadLetters: readonly DeadLetters[];
  readonly runners: Runners;
  readonly deliverer: Deliverer;
  /** The time of the database, epoch seconds. */
  readonly now: number;
  /** They are added up over all sources, so their time is by the clock of this machine. */
  readonly totals: Totals;
}

export interface StatusOptions {
  /** Whether the user accepts a database on a network disk. */
  readonly allowNetworkFs: boolean;
  /** Returns the text to show for a destination. */
  readonly shown?: View["shown"];
  /** How long to wait for a locked source; by default, as long as every other command. */
  readonly lockTimeoutMs?: number;
  /** Opens a source for some work, if the caller has its own way to do that. */
  readonly read?: (source: Source, work: (store: Store) => Promise<Read>) => Promise<Read>;
}

/** What a source that answers adds to the facts. */
interface Read {
  readonly content: Content;
  readonly problems: readonly Problem[];
  readonly schedules: readonly ScheduleState[];
}

export async function getStatus(context: Context, options: StatusOptions): Promise<StatusReport> {
  const { shown } = options;
  const everybody = createInspector(context);
  const inspector =
    shown === undefined ? everybody : { ...everybody, view: { ...everybody.view, shown } };
  const reading = await inspector.reading();
  const all = await knownSources(inspector);
  const isKnown = all.length > 0;
  const looked = await Promise.all(
    all.map((source) => factsOf(source, inspector, all.length === 1, options)),
  );
  const isMissing = ({ source, error, schedules }: SourceStatus): boolean =>
    error?.kind === "no" && !isConnectionUrl(source.path) && schedules === undefined;
  // The default database is not shown beside other sources until somebody uses it.
  const isUnused = (each: SourceStatus): boolean => each.source.isDefault && isMissing(each);
  const used = looked.length > 1 ? looked.filter((each) => !isUnused(each)) : looked;
  // With wrong settings no runner can start, so a missing runner is no separate problem.
  const sources = used.map((each) =>
    reading.wrong === null || each.content?.deliverer.is === "running"
      ? each
      : { ...each, problems: withoutSymptoms(each.problems) },
  );
  const view = {
    ...inspector.view,
    naming: all[0]?.naming ?? { source: null, flags: "" },
    now: context.clock.now(),
  };
  const hasRunner = sources.some(({ content }) => content?.deliverer.is === "running");
  const runner = !isKnown ? "unknown" : hasRunner ? "at work" : "none";
  const common = reading.wrong === null ? [] : [wrongSettings(reading.wrong, runner, view)];
  if (reading.skipped) common.push(skippedProblem(reading.skipped.error, view));
  const isUnborn = sources.length > 0 && sources.every(isMissing);
  const isFresh = common.length === 0 && isUnborn;
  // The first message makes a missing file.
  const found = isUnborn ? [] : sources.flatMap(({ problems }) => problems);
  return {
    view,
    problems: inOrder(merged([...common, ...found])),
    common,
    sources,
    isFresh,
    hasSettings: reading.file !== null,
  };
}

function withoutSymptoms(problems: readonly Problem[]): readonly Problem[] {
  return problems.filter(({ isSymptom }) => isSymptom !== true);
}

/** Returns no source if the settings are too broken to identify the database. */
export async function knownSources({ context, reading }: Inspector): Promise<readonly Source[]> {
  const read = await reading();
  return isDatabaseKnown(context, read, null) ? sourcesOf(context, read.settings) : [];
}

/** If the settings do not tell the database for certain, `enqueue` refuses too. */
const NOTHING_STORED = "Until this is fixed, messages cannot be enqueued and runners cannot start.";

export function wrongSettings(
  wrong: OutboxError,
  runner: "at work" | "none" | "unknown",
  view: View,
): Problem {
  if (wrong instanceof SettingsError) return settingsProblem(wrong.first, runner, view);
  const { mistake } = wrong instanceof SettingsFileError ? wrong : {};
  // `config edit` opens a file that is no valid text too.
  if (mistake !== undefined)
    return settingsProblem(`${mistake.message} (line ${mistake.line})`, runner, view);
  const { then = "", fixes = [] } = hintOf(wrong);
  return problem({
    weight: runner === "none" ? "stops" : "all",
    tone: runner === "at work" ? "blocked" : "lost",
    why: `Cannot load settings: ${wrong.message}`,
    then: runner === "unknown" ? `${then} ${NOTHING_STORED}`.trimStart() : then,
    fixes,
  });
}

async function factsOf(
  source: Source,
  inspector: Inspector,
  isOnly: boolean,
  { allowNetworkFs, lockTimeoutMs, read }: StatusOptions,
): Promise<SourceStatus> {
  const { context } = inspector;
  const { path, naming } = source;
  const view = { ...inspector.view, naming, now: context.clock.now() };
  const where = { path, source: isOnly ? null : source.name };
  const disk = diskProblemAt(path, allowNetworkFs);
  const diskProblems = disk === null ? [] : [diskProblem(disk, view)];
  const isUnwritable = disk?.is === "full" || disk?.is === "read-only";
  // The database is opened read-only, so that a full or read-only disk does not prevent it.
  const usual = openOptions(source, context);
  const options = {
    ...usual,
    readOnly: true,
    lockTimeoutMs: lockTimeoutMs ?? usual.lockTimeoutMs,
  } as const;
  const work = (store: Store): Promise<Read> => contentOf(store, source, inspector, isOnly);
  try {
    const { problems, ...rest } = await (read?.(source, work) ?? withStore(options, context, work));
    // Little space matters only if it can explain why nothing is sent.
    const isHarmless = disk?.is === "almost full" && !problems.some(({ isSymptom }) => isSymptom);
    const denied = companionError(path);
    const own = [
      ...(denied === null ? [] : [unwritableProblem(denied, where)]),
      ...(isUnwritable || denied !== null ? withoutSymptoms(problems) : problems),
    ];
    return { ...rest, source, error: null, problems: isHarmless ? own : [...diskProblems, ...own] };
  } catch (caught) {
    if (!(caught instanceof OutboxError)) throw caught;
    const error = unmounted(caught, source) ?? caught;
    // SQLite cannot even read on a full disk. Then the disk is the only problem.
    if (isUnwritable && error.kind === "io")
      return { source, content: null, error, problems: diskProblems };
    if (error.kind === "no") {
      const schedules = await scheduleStates(
        context,
        (await inspector.reading()).settings,
        source,
        null,
      );
      const deliverer = { is: "none", last: null, path: null } as const;
      const problems = scheduleProblems(schedules, { ...view, deliverer });
      if (problems.length > 0) return { source, content: null, error, problems, schedules };
    }
    const own = unopenedProblem(error, { ...view, ...where });
    return { source, content: null, error, problems: [...diskProblems, own] };
  }
}

/**
 * Returns the error for a missing database whose directory is missing too. Only the default
 * directory is made by the first message. Any other may be on a disk that is not mounted.
 */
export function unmounted({ kind }: OutboxError, { path, isDefault }: Source): OutboxError | null {
  const directory = dirname(path);
  if (kind !== "no" || isDefault || isConnectionUrl(path) || existsSync(directory)) return null;
  const what = `database ${path}: directory ${directory} does not exist`;
  return new OutboxError("io", what, "mount its disk, or create the directory");
}

async function contentOf(
  store: Store,
  source: Source,
  inspector: Inspector,
  isOnly: boolean,
): Promise<Read> {
  const { naming, name, path } = source;
  const { view, runners, deliverer, faults, around } = await inspectSource(
    store,
    naming,
    inspector,
  );
  const groups = await store.waitingGroups(faults.groups);
  const surroundings = await around(groups.map(({ first }) => first));
  const setBackS = groups.some(({ ahead }) => ahead > 0) ? await store.setBackS() : 0;
  const seen = await store.seenAt();
  const seenAt = seen !== null && seen > view.now - NEW_DEAD_LETTER_S ? seen : null;
  const dead = deadLetterProblem(
    await store.newDeadLetters(NEW_DEAD_LETTER_S),
    seenAt,
    isOnly,
    view,
  );
  const metrics = await store.metrics();
  const { series, ...happened } = await store.samples();
  const coming = withClaimed(await store.waiting(), surroundings);
  const keeping = new Set(groups.map(({ first }) => first.held_by));
  const idle = [...surroundings.holds]
    .filter(([id, { moving_to }]) => !keeping.has(id) && moving_to === null)
    .map(([, hold]) => hold)
    .filter(({ ends_at }) => ends_at === null || ends_at > view.now);
  const delays = waitingProblems(groups, surroundings);
  const isNoticed = delays.some(({ cause }) => cause?.is === "no runner");
  // The runners of a server may be on other machines.
  const machine = isConnectionUrl(path) ? null : uptimeOf(inspector.context);
  const { settings } = await inspector.reading();
  const schedules = await scheduleStates(inspector.context, settings, source, store);
  const problems = [
    ...(isNoticed ? [] : unattendedProblems(groups, runners.once, machine, surroundings)),
    ...(setBackS > MOST_SKEW_S ? [clockProblem(setBackS, timeCommand())] : []),
    ...(dead === null ? [] : [dead]),
    ...(metrics.status.expired > 0 ? missedProblems(await unseenMissed(store), isOnly, view) : []),
    ...overdueProblems((await store.notices(OVERDUE_TOPIC)).values(), surroundings),
    ...delays,
    ...taskProblems(await store.notices(TASK_TOPIC)),
    ...scheduleProblems(schedules, surroundings),
    ...idle.map((hold) => idleHold(hold, surroundings)),
  ];
  const held = groups.filter(({ first }) => surroundings.holds.has(first.held_by ?? 0));
  const isLater = problems.every(({ count, weight }) => weight === "lost" || count === 0);
  const totals = {
    ...coming,
    held: held.reduce((sum, { count }) => sum + count, 0),
    isHeldLowerBound: held.some(({ isLowerBound }) => isLowerBound === true),
    dead: metrics.status.dead_letter,
    nextDueAt:
      isLater && coming.due === 0
        ? await byOwnClock(coming.nextDueAt, store, inspector.context)
        : null,
  };
  const deadLetters = await store.deadLetters();
  const health = await store.health();
  const named = isOnly ? null : name;
  const server = [
    ...(health === null ? [] : serverProblems(health, { path, source: named })),
    ...(health?.pendingMigration
      ? [migrationProblem(health.pendingMigration, { path, naming }, named)]
      : []),
  ];
  return {
    content: {
      metrics,
      happened,
      series,
      groups,
      deadLetters,
      runners,
      deliverer,
      now: view.now,
      totals,
    },
    schedules,
    problems: [...(health?.missingStandbys ? withoutSymptoms(problems) : problems), ...server],
  };
}

function uptimeOf({ clock }: Context): Uptime | null {
  const awakeS = clock.machine()?.s;
  if (awakeS === undefined) return null;
  return { awakeS, sleptS: Math.max(0, (clock.uptimeS?.() ?? 0) - awakeS) };
}

/** Smaller corrections of a clock are normal. */
const MOST_SKEW_S = 60;

function timeCommand(): string {
  return process.platform === "darwin" ? "sudo sntp -sS time.apple.com" : "timedatectl";
}

/** Adds up what happened in all sources. */
export function sumOf(all: readonly Happened[]): Happened {
  const sum = (of: (each: Happened) => number): number =>
    all.reduce((total, each) => total + of(each), 0);
  return {
    delivered: sum(({ delivered }) => delivered),
    failed: sum(({ failed }) => failed),
    died: sum(({ died }) => died),
    expired: sum(({ expired }) => expired),
  };
}

// Checks the disk of a database: whether it is full, read-only or on the network.

/** With less space, SQLite cannot create its log and commit even a short message. */
const LEAST_BYTES = 72 * 1_024;
/** Larger transactions need more, and some file systems refuse writes before they are full. */
const LOW_BYTES = 4 * 1_024 * 1_024;

/** Returns null if nothing is wrong, or if the disk cannot be checked. */
export function diskProblemAt(path: string, allowNetworkFs: boolean): Disk | null {
  if (isConnectionUrl(path)) return null;
  const directory = dirname(path);
  try {
    if (isFull(directory, () => LEAST_BYTES)) return { is: "full", mount: mountOf(directory) };
    if (isReadOnly(directory)) return { is: "read-only", mount: mountOf(directory) };
    if (!allowNetworkFs && networkAt(path) !== null)
      return { is: "network", mount: mountOf(directory) };
    const isLow = isFull(directory, (size) => Math.min(LOW_BYTES, size / 4));
    return isLow ? { is: "almost full", mount: mountOf(directory) } : null;
  } catch {
    return null; // opening the database reports the error
  }
}

/** Returns the mount point of a directory. */
function mountOf(directory: string): string {
  const { dev } = statSync(directory);
  const above = dirname(directory);
  return above === directory || statSync(above).dev !== dev ? directory : mountOf(above);
}

// Sums up the facts of all sources, in the words that `status` and the page share.

export function headlineOf(facts: StatusReport): readonly [first: string, rest: string] {
  if (facts.isFresh) return ["No messages yet.", "To get started:"];
  const read = facts.sources.flatMap(({ content }) => content ?? []);
  return headline(facts.problems, read.length === 0 ? null : totalsOf(read), facts.view);
}

/** Returns the commands that lead to a first delivery. For an outbox without any message. */
export function firstSteps({ hasSettings, view }: StatusReport): readonly Fix[] {
  const { configFlag, naming } = view;
  return [
    ...(hasSettings ? [] : [inShell("Create settings", `outbox init${configFlag}`)]),
    inShell("Enqueue a message", `outbox enqueue --kind test --to me --text hello${naming.flags}`),
    inShell("Deliver it", `outbox run${runnerFlags(view)}`),
  ];
}

export function totalsOf(all: readonly Content[]): Totals {
  const sum = (of: (totals: Totals) => number): number =>
    all.reduce((total, { totals }) => total + of(totals), 0);
  const waiting = all.filter(({ totals }) => totals.waiting > 0);
  const nextDueAt = waiting.map(({ totals }) => totals.nextDueAt);
  const isLater = nextDueAt.length > 0 && nextDueAt.every((at) => at !== null);
  return {
    waiting: sum((totals) => totals.waiting),
    sending: sum(({ sending }) => sending),
    due: sum(({ due }) => due),
    held: sum(({ held }) => held),
    isDueLowerBound: all.some(({ totals }) => totals.isDueLowerBound === true),
    isHeldLowerBound: all.some(({ totals }) => totals.isHeldLowerBound === true),
    dead: sum(({ dead }) => dead),
    nextDueAt: isLater ? Math.min(...nextDueAt) : null,
  };
}

/** Says who delivers. One runner serves all sources, so one source is enough. */
export function whoDelivers(read: readonly Content[]): readonly string[] {
  const team = read
    .map(({ runners }) => hostsAtWork(runners, { standingOf, parseHolder }))
    .find((hosts) => hosts.length > 1);
  if (team !== undefined) return [escapeControls(runnersText(team))];
  const found =
    read.find(({ deliverer }) => deliverer.is === "running") ??
    read.find(({ deliverer }) => deliverer.is === "cron") ??
    read.find(hadRunner) ??
    read[0];
  if (found === undefined) return [];
  const { deliverer, now } = found;
  return [escapeControls(delivererText(deliverer, { now }))];
}

/** Whether a runner was active and has ended. */
function hadRunner({ deliverer }: Content): boolean {
  return deliverer.is === "none" && deliverer.last !== null;
}

interface DeadOfReason {
  /** The last word of the reason code. */
  readonly reason: string;
  readonly why: string;
  readonly count: number;
  /** `16h ago`. */
  readonly newest: string;
}

/** Counts the dead letters by reason, the most frequent first. */
export function deadByReason(read: readonly Content[]): readonly DeadOfReason[] {
  const all = read.flatMap(({ deadLetters, now }) =>
    deadLetters.map(({ reason, count, newest }) => ({ reason, count, ageS: now - newest })),
  );
  return [...Map.groupBy(all, ({ reason }) => reason)]
    .map(([reason, alike]) => ({
      reason,
      why: deadLetterReason(reason),
      count: alike.reduce((sum, { count }) => sum + count, 0),
      newest: `${lasting(0, { now: Math.min(...alike.map(({ ageS }) => ageS)) })} ago`,
    }))
    .toSorted((one, other) => other.count - one.count);
}
