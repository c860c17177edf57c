/** Collects what `status` shows about all sources: problems, who delivers, what happened. */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { ALERT_KIND } from "../../core/alert.ts";
import { uptimeOf } from "../../core/clock.ts";
import { OutboxError } from "../../core/errors.ts";
import { LIMIT_TOPIC, REVIVAL_KIND } from "../../core/revival.ts";
import { TASK_TOPIC } from "../../core/tasks.ts";
import { escapeControls, isConnectionUrl } from "../../core/text.ts";
import { lasting, type View } from "../../diagnostics/causes.ts";
import { hintOf } from "../../diagnostics/database_problems.ts";
import {
  CRON_TICK_S,
  type Deliverer,
  hostsAtWork,
  LATE_S,
  type Runners,
} from "../../diagnostics/deliverer.ts";
import { inShell, type Fix, runnerFlags } from "../../diagnostics/fixes.ts";
import {
  MAYBE_REFUSED,
  merged,
  needsAttention,
  type Problem,
  problem,
  settingsProblem,
} from "../../diagnostics/problems.ts";
import { type DeadLetterCount, NEW_DEAD_LETTER_S } from "../../diagnostics/losses.ts";
import { OVERDUE_TOPIC } from "../../diagnostics/overdue.ts";
import {
  delivererText,
  drainText,
  headline,
  runnersText,
  type MessageTotals,
  withClaimed,
} from "../../diagnostics/overview.ts";
import { type ScheduleState, skippedProblem } from "../../diagnostics/schedules.ts";
import { type DatabaseFacts, sourceProblems } from "../../diagnostics/status.ts";
import { sumOf as countIn } from "../../diagnostics/shares.ts";
import { summarized } from "../../diagnostics/summary.ts";
import { isOverdue } from "../../diagnostics/waiting_cause.ts";
import { SettingsFileError } from "../../settings/file_error.ts";
import { SettingsError } from "../../settings/mistakes.ts";
import { type Settings, watchesAgents } from "../../settings/settings.ts";
import { companionError } from "../../store/sqlite/errors.ts";
import type { Store } from "../../store/store.ts";
import { unseenTimes } from "../../store/unseen.ts";
import type { DeadLetters, Metrics, Happened, Samples, WaitingGroup } from "../../store/view.ts";
import type { Context } from "../context.ts";
import { databaseOf, type Source, sourcesOf } from "../database/databases.ts";
import { byOwnClock } from "../database/database_clock.ts";
import { claimsElsewhere } from "./backlog.ts";
import { diskProblemAt } from "../database/disk.ts";
import { openOptions, withStore } from "../database/open.ts";
import { foreignSchedules, scheduleStates } from "../schedules/schedules.ts";
import { isDatabaseKnown } from "../database/settings.ts";
import { faultsOfKind, hasChanged, usesSettings } from "./runner_faults.ts";
import { inspectSource, type Inspector, createInspector } from "./surroundings.ts";
import { deadLetterReason } from "../../core/lifecycle.ts";
import { parseHolder, standingOf } from "../../platform/host.ts";

export interface StatusReport {
  readonly view: View;
  /** As people see them: the most important first, and many of one sort as one. */
  readonly problems: readonly Problem[];
  /** The problems of the settings, which concern all sources. */
  readonly common: readonly Problem[];
  readonly sources: readonly SourceStatus[];
  /** Whether there is no database yet, because nothing was ever enqueued. */
  readonly isFresh: boolean;
  readonly hasSettings: boolean;
  /** The settings as far as they could be read. */
  readonly settings: Settings;
  /** Set by `withAgents`. It replaces the usual first steps of a fresh outbox. */
  readonly start?: { readonly advice?: string; readonly steps: readonly Fix[] };
  /** Set by `withJobs`. They count for the headline, but not for monitors or the exit code. */
  readonly jobProblems?: readonly Problem[];
}

export interface SourceStatus {
  readonly source: Source;
  /** Null if the database could not be read. */
  readonly content: DatabaseState | null;
  /** Why the database could not be read; null if it could. */
  readonly error: OutboxError | null;
  /** The problems of this source alone. */
  readonly problems: readonly Problem[];
  readonly schedules?: readonly ScheduleState[];
}

export interface DatabaseState {
  readonly metrics: Metrics;
  readonly happened: Pick<Samples, "hour" | "day" | "week">;
  readonly series: Samples["series"];
  readonly groups: readonly WaitingGroup[];
  readonly deadLetters: readonly DeadLetters[];
  readonly runners: Runners;
  readonly deliverer: Deliverer;
  /** When an application last made an attempt without a worker; null unless that is recent. */
  readonly drainedAt: number | null;
  /** The time of the database, epoch seconds. */
  readonly now: number;
  /** Totals are added up over all sources, so `nextDueAt` is by the clock of this machine. */
  readonly totals: MessageTotals;
}

export interface StatusOptions {
  /** Returns the text to show for a destination. */
  readonly shown?: View["shown"];
  /** How long to wait for a locked source; by default, as long as every other command. */
  readonly lockTimeoutMs?: number;
  /** Opens a source for some work, if the caller has its own way to do that. */
  readonly read?: (source: Source, work: (store: Store) => Promise<Read>) => Promise<Read>;
}

/** The status of a database that could be read. */
interface Read {
  readonly content: DatabaseState;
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
    all.map((source) => statusOf(source, inspector, all.length === 1, options)),
  );
  const sources = looked.length > 1 ? looked.filter((each) => !isUnused(each)) : looked;
  const view = {
    ...inspector.view,
    naming: all[0]?.naming ?? { source: null, flags: "" },
    now: context.clock.now(),
  };

  const runner = isKnown ? runnerStateIn(sources) : "unknown";
  const common = reading.wrong === null ? [] : [wrongSettings(reading.wrong, runner, view)];
  if (reading.skipped) common.push(skippedProblem(reading.skipped.error, view));

  return {
    view,
    problems: allProblems(common, sources),
    common,
    sources,
    isFresh: common.length === 0 && hasNoDatabase(sources),
    hasSettings: reading.file !== null,
    settings: reading.settings,
  };
}

/** Returns the `problems` of a report. */
export function allProblems(
  common: readonly Problem[],
  sources: readonly SourceStatus[],
): readonly Problem[] {
  // A missing database is no problem yet: the first enqueue creates it.
  const found = hasNoDatabase(sources) ? [] : sources.flatMap(({ problems }) => problems);
  const circuits = sources.reduce((sum, it) => sum + (it.content?.metrics.open_circuits ?? 0), 0);
  return summarized(merged([...common, ...found]), circuits);
}

function hasNoDatabase(sources: readonly SourceStatus[]): boolean {
  return sources.length > 0 && sources.every(isMissing);
}

/** Whether the source is a SQLite file that does not exist yet, and that no schedule needs. */
function isMissing({ source, error, schedules }: SourceStatus): boolean {
  return error?.kind === "no" && !isConnectionUrl(source.path) && schedules === undefined;
}

/** The default database is not shown beside other sources until somebody uses it. */
function isUnused(status: SourceStatus): boolean {
  return status.source.isDefault && isMissing(status);
}

function runnerStateIn(sources: readonly SourceStatus[]): "at work" | "none" {
  return sources.some(({ content }) => content?.deliverer.is === "running") ? "at work" : "none";
}

/** Returns no source if the settings are too broken to identify the database. */
export async function knownSources({ context, reading }: Inspector): Promise<readonly Source[]> {
  const read = await reading();
  return isDatabaseKnown(context, read, null) ? sourcesOf(context, read.settings) : [];
}

export function wrongSettings(
  wrong: OutboxError,
  runner: "at work" | "none" | "unknown",
  view: View,
): Problem {
  if (wrong instanceof SettingsError) return settingsProblem(wrong.first, runner, view);
  const { mistake } = wrong instanceof SettingsFileError ? wrong : {};
  // Suggest `config edit` even if the file is not valid text, because it can open such a file.
  if (mistake !== undefined)
    return settingsProblem(`${mistake.message} (line ${mistake.line})`, runner, view);

  const { whatNext = "", fixes = [] } = hintOf(wrong);
  return problem({
    weight: runner === "none" ? "stops" : "all",
    tone: runner === "at work" ? "blocked" : "lost",
    why: `Cannot load settings: ${wrong.message}`,
    whatNext: runner === "unknown" ? `${whatNext} ${MAYBE_REFUSED}`.trimStart() : whatNext,
    fixes,
  });
}

async function statusOf(
  source: Source,
  inspector: Inspector,
  isOnly: boolean,
  { lockTimeoutMs, read }: StatusOptions,
): Promise<SourceStatus> {
  const { context } = inspector;
  const { path, naming } = source;
  const { settings, wrong } = await inspector.reading();
  const where = { path, source: isOnly ? null : source.name };
  const outside = {
    view: { ...inspector.view, ...where, naming, now: context.clock.now() },
    disk: diskProblemAt(path, context.allowNetworkFs),
    hasWrongSettings: wrong !== null,
  };

  // The database is opened read-only, so that a full or read-only disk does not prevent it.
  const usual = openOptions(source, context);
  const options = {
    ...usual,
    readOnly: true,
    lockTimeoutMs: lockTimeoutMs ?? usual.lockTimeoutMs,
  } as const;

  const work = async (store: Store): Promise<Read> => {
    const { content, facts } = await readDatabase(store, source, inspector);
    const problems = sourceProblems({ ...outside, found: facts, denied: companionError(path) });
    const isLater = problems.every(({ count, weight }) => weight === "lost" || count === 0);
    const totals = isLater ? content.totals : { ...content.totals, nextDueAt: null };
    return { content: { ...content, totals }, problems, schedules: facts.schedules };
  };

  try {
    return {
      ...(await (read?.(source, work) ?? withStore(options, context, work))),
      source,
      error: null,
    };
  } catch (caught) {
    if (!(caught instanceof OutboxError)) throw caught;
    const error = unmounted(caught, source) ?? caught;
    const schedules =
      error.kind === "no" ? await scheduleStates(context, settings, source, null) : [];
    const problems = sourceProblems({ ...outside, found: { error, schedules }, denied: null });
    return { source, content: null, error, problems, ...(schedules.length > 0 && { schedules }) };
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

/** Reads what `status` shows of one database, and the facts that `sourceProblems` judges. */
export async function readDatabase(
  store: Store,
  source: Source,
  inspector: Inspector,
): Promise<{ readonly content: DatabaseState; readonly facts: DatabaseFacts }> {
  const { context } = inspector;
  const localNow = context.clock.now();
  const surroundings = await inspectSource(store, source.naming, inspector);
  const { runners, active, deliverer, faults } = surroundings;
  const groups = await store.waitingGroups(faults.groups);
  const metrics = await store.metrics();

  const newDeadLetters = await store.newDeadLetters(NEW_DEAD_LETTER_S);
  const [seen, recent] = await unseenTimes(store);
  const searcher = await store.searcher();
  const losses = await searcher.lost(seen, recent);
  const hasNewDead = newDeadLetters.length > 0;
  const dead = hasNewDead ? await searcher.deadIfSuperseded(recent) : [];

  const hasSuperseded = dead.length > 0;
  const needsExpiry = !hasSuperseded && newDeadLetters.some((it) => it.expired);
  const mayProbeCircuit = metrics.open_circuits > 0 && losses.groups.length > 0;
  const hasOneRetry = !mayProbeCircuit && !hasSuperseded && !isPartlyExpired(newDeadLetters);

  const { configured: runner, handled } = surroundings;
  const isCron = runner.is === "cron";
  const hasWaiting = groups.length > 0;
  const lateAfterS = Math.max(LATE_S, isCron ? 2 * runner.gapS : 0);
  const late = hasWaiting ? await store.late(lateAfterS, handled) : [];

  const lost = losses.groups.flatMap(({ newest }) => newest ?? []);
  const firsts = groups.map(({ first }) => first);
  const here = await surroundings.explainContextFor([...firsts, ...lost, ...late], groups);
  const { now } = here;

  const mayLackSlots = runner.is !== "none" && firsts.some((row) => isOverdue(row, now));
  const elsewhere = mayLackSlots ? await claimsElsewhere(source, runner, inspector) : [];
  const explainContext = { ...here, isBusy: here.isBusy || elsewhere.length > 0 };

  const reading = await inspector.reading();
  const { settings, file } = reading;
  const { to } = settings.alerts;
  const sinceReadS = isCron ? now - runner.since : CRON_TICK_S;
  const isChanged = hasChanged(file, sinceReadS, localNow);

  const limitedPings = [];
  for (const id of (await store.notices(LIMIT_TOPIC)).values())
    limitedPings.push(await store.find({ id }));
  const isWatching =
    watchesAgents(settings, context.source) && source.path === databaseOf(context, settings).path;

  const facts = {
    explainContext,
    groups,
    late,
    kinds: hasWaiting ? await store.waitingKinds() : [],
    watched: isWatching ? [{ kind: REVIVAL_KIND }] : [],
    limitedPings: limitedPings.flatMap((found) => found?.row ?? []),
    runners,
    active,
    elsewhere,
    isForeign: (each: Deliverer) => !usesSettings(each, file) && !isChanged,
    faultsOf: (each: Deliverer, kind: string) => faultsOfKind(each, kind, reading, now, localNow),
    hasNewSettings: isChanged || (isCron && usesSettings(runner, file)),
    alerts: to === undefined ? null : { kind: ALERT_KIND, deliver_to: to },
    // The runners of a server may be on other machines.
    uptime: isConnectionUrl(source.path) ? null : uptimeOf(context.clock),
    setBackS: groups.some(({ ahead }) => ahead > 0) ? await store.setBackS() : 0,
    seenAt: seen,
    newDeadLetters,
    deadErrors: hasNewDead ? await searcher.deadErrors(recent) : [],
    newestDead: needsExpiry ? await searcher.newestDead(recent) : dead,
    losses,
    keys: await searcher.keyFacts({ seen, recent, losses, hasOneRetry }),
    overdue: await store.notices(OVERDUE_TOPIC),
    tasks: await store.notices(TASK_TOPIC),
    schedules: await scheduleStates(context, settings, source, store, runner.evidence?.sleptS),
    foreign: await foreignSchedules(context, store),
    health: await store.health(),
  };

  const { series, ...happened } = await store.samples();
  const coming = withClaimed(await store.waiting(), explainContext);
  const held = groups.filter(({ first }) => explainContext.holds.has(first.held_by ?? 0));
  const totals = {
    ...coming,
    held: countIn(held.flatMap((group) => [group, ...(group.unread ?? [])])),
    isHeldLowerBound: held.some(({ isLowerBound }) => isLowerBound === true),
    dead: metrics.status.dead_letter,
    nextDueAt: coming.due === 0 ? await byOwnClock(coming.nextDueAt, store, context) : null,
  };

  const deadLetters = await store.deadLetters();
  const drainTimes = [...(explainContext.drainedAt?.values() ?? [])];
  const who = {
    runners,
    deliverer,
    drainedAt: drainTimes.length > 0 ? Math.max(...drainTimes) : null,
  };
  return {
    content: { metrics, happened, series, groups, deadLetters, ...who, now, totals },
    facts,
  };
}

/** Only expired dead letters get a new expiry, so a mix with others needs two retries. */
function isPartlyExpired(deadLetters: readonly DeadLetterCount[]): boolean {
  const expired = deadLetters.reduce((sum, it) => sum + (it.expired ?? 0), 0);
  return expired !== 0 && expired !== countIn(deadLetters);
}

/** Adds up what happened in all sources. */
export function sumOf(all: readonly Happened[]): Happened {
  return sums(all, ["delivered", "failed", "died", "expired"]);
}

function sums<K extends string>(all: readonly Record<K, number>[], keys: K[]): Record<K, number> {
  const entries = keys.map((key) => [key, all.reduce((sum, each) => sum + each[key], 0)]);
  return Object.fromEntries(entries) as Record<K, number>;
}

// The rest sums up all sources, in the words that `status` and the dashboard share.

export function headlineOf(facts: StatusReport): readonly [first: string, rest: string] {
  if (facts.isFresh) return ["No messages yet.", facts.start?.advice ?? "To get started:"];
  const read = facts.sources.flatMap(({ content }) => content ?? []);
  return headline(shownProblems(facts), read.length === 0 ? null : totalsOf(read), facts.view);
}

/** Returns the problems for people. Those of jobs follow the ones that need attention. */
export function shownProblems({ problems, jobProblems = [] }: StatusReport): readonly Problem[] {
  const others = problems.filter((it) => !needsAttention(it));
  return [...problems.filter(needsAttention), ...jobProblems, ...others];
}

/** Returns the commands that lead to a first delivery. For an outbox without any message. */
export function firstSteps({ hasSettings, view, start }: StatusReport): readonly Fix[] {
  if (start !== undefined) return start.steps;
  const { configFlag, naming } = view;
  return [
    ...(hasSettings ? [] : [inShell("Create settings", `outbox init${configFlag}`)]),
    inShell("Enqueue a message", `outbox enqueue --kind test --to me --text hello${naming.flags}`),
    inShell("Deliver it", `outbox run${runnerFlags(view)}`),
  ];
}

export function totalsOf(read: readonly DatabaseState[]): MessageTotals {
  const all = read.map(({ totals }) => totals);
  const nextDueAt = all.filter(({ waiting }) => waiting > 0).map((totals) => totals.nextDueAt);
  const isLater = nextDueAt.length > 0 && nextDueAt.every((at) => at !== null);
  return {
    ...sums(all, ["waiting", "sending", "due", "held", "dead"]),
    isDueLowerBound: all.some((totals) => totals.isDueLowerBound === true),
    isHeldLowerBound: all.some((totals) => totals.isHeldLowerBound === true),
    nextDueAt: isLater ? Math.min(...nextDueAt) : null,
  };
}

/** Says who delivers: a runner, an application that drains, or both. */
export function whoDelivers(read: readonly DatabaseState[]): readonly string[] {
  const [drain] = read.flatMap(({ drainedAt, now }) =>
    drainedAt === null ? [] : drainText(drainedAt, { now }),
  );
  if (drain === undefined) return runnerLines(read);

  const hasHadRunner = read.some(({ deliverer: it }) => it.is !== "none" || it.last !== null);
  return hasHadRunner ? [...runnerLines(read), drain] : [drain];
}

/** One runner serves all sources, so one source is enough. */
function runnerLines(read: readonly DatabaseState[]): readonly string[] {
  const team = read
    .map(({ runners }) => hostsAtWork(runners, { standingOf, parseHolder }))
    .find((hosts) => hosts.length > 1);
  if (team !== undefined) return [escapeControls(runnersText(team))];
  const found =
    read.find(({ deliverer }) => deliverer.is === "running") ??
    read.find(({ deliverer }) => deliverer.is === "cron") ??
    read.find(({ deliverer }) => deliverer.is === "none" && deliverer.last !== null) ??
    read[0];
  if (found === undefined) return [];
  const { deliverer, now } = found;
  return [escapeControls(delivererText(deliverer, { now }))];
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
export function deadByReason(read: readonly DatabaseState[]): readonly DeadOfReason[] {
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
