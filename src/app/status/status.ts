/**
 * Sums up all sources for `status`: their problems, who delivers, and what happened.
 * `source_status.ts` reads each one. The adapters then add the parts of agents and jobs.
 */
import { OutboxError } from "../../core/errors.ts";
import { escapeControls, isConnectionUrl } from "../../core/text.ts";
import { lasting, type View } from "../../diagnostics/causes.ts";
import { hintOf } from "../../diagnostics/database_problems.ts";
import { hostsAtWork } from "../../diagnostics/deliverer.ts";
import { inShell, type Fix, runnerFlags } from "../../diagnostics/fixes.ts";
import {
  MAYBE_REFUSED,
  merged,
  needsAttention,
  type Problem,
  problem,
  settingsProblem,
} from "../../diagnostics/problems.ts";
import {
  delivererText,
  drainText,
  headline,
  runnersText,
  type MessageTotals,
} from "../../diagnostics/overview.ts";
import { skippedProblem } from "../../diagnostics/schedules.ts";
import { summarized } from "../../diagnostics/summary.ts";
import { SettingsFileError } from "../../settings/file_error.ts";
import { SettingsError } from "../../settings/mistakes.ts";
import type { Settings } from "../../settings/settings.ts";
import type { Happened } from "../../store/view.ts";
import type { Context } from "../context.ts";
import { type Source, sourcesOf } from "../database/databases.ts";
import { isDatabaseKnown } from "../database/settings.ts";
import {
  type DatabaseState,
  type SourceStatus,
  statusOf,
  type StatusOptions,
} from "./source_status.ts";
import { type Inspector, createInspector } from "./surroundings.ts";
import { deadLetterReason } from "../../core/lifecycle.ts";
import { parseHolder, standingOf } from "../../platform/host.ts";

export interface StatusReport {
  readonly view: View;
  /** As people see them: the most important first, and many of one sort as one. */
  readonly problems: readonly Problem[];
  /** The problems that belong to no single source, such as those of the settings. */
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

/** Adds up what happened in all sources. */
export function sumOf(all: readonly Happened[]): Happened {
  return sums(all, ["delivered", "failed", "died", "expired"]);
}

function sums<K extends string>(all: readonly Record<K, number>[], keys: K[]): Record<K, number> {
  const entries = keys.map((key) => [key, all.reduce((sum, each) => sum + each[key], 0)]);
  return Object.fromEntries(entries) as Record<K, number>;
}

// The rest puts the report into the words that `status` and the dashboard share.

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
