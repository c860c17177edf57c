/** Reads one database for `status`, and finds its problems. `status.ts` sums up all of them. */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { ALERT_KIND } from "../../core/alert.ts";
import { uptimeOf } from "../../core/clock.ts";
import { OutboxError } from "../../core/errors.ts";
import { LIMIT_TOPIC, REVIVAL_KIND } from "../../core/revival.ts";
import { TASK_TOPIC } from "../../core/tasks.ts";
import { isConnectionUrl } from "../../core/text.ts";
import type { Need } from "../../diagnostics/explain_context.ts";
import type { View } from "../../diagnostics/causes.ts";
import {
  CRON_TICK_S,
  type Deliverer,
  lateAfterS,
  type Runners,
} from "../../diagnostics/deliverer.ts";
import type { Problem } from "../../diagnostics/problems.ts";
import { type DeadLetterCount, NEW_DEAD_LETTER_S } from "../../diagnostics/losses.ts";
import { OVERDUE_TOPIC } from "../../diagnostics/overdue.ts";
import { type MessageTotals, withClaimed } from "../../diagnostics/overview.ts";
import type { ScheduleState } from "../../diagnostics/schedules.ts";
import { type DatabaseFacts, sourceProblems } from "../../diagnostics/status.ts";
import { sumOf as countIn } from "../../diagnostics/shares.ts";
import { MOST_APART } from "../../diagnostics/summary.ts";
import { isOverdue } from "../../diagnostics/waiting_cause.ts";
import { watchesAgents } from "../../settings/settings.ts";
import { companionError } from "../../store/sqlite/errors.ts";
import type { Store } from "../../store/store.ts";
import { unseenTimes } from "../../store/unseen.ts";
import type { DeadLetters, Metrics, Samples, WaitingGroup } from "../../store/view.ts";
import { databaseOf, type Source } from "../database/databases.ts";
import { byOwnClock } from "../database/database_clock.ts";
import { claimsElsewhere } from "./backlog.ts";
import { diskProblemAt } from "../database/disk.ts";
import { openOptions, withStore } from "../database/open.ts";
import { foreignSchedules, scheduleStates } from "../schedules/schedules.ts";
import { faultsOfKind, hasChanged, usesSettings } from "./runner_faults.ts";
import { inspectSource, type Inspector } from "./surroundings.ts";
import { unfiredSchedules } from "./unfired_schedules.ts";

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

/** @param isOnly whether it is the only source, whose problems need not name it */
export async function statusOf(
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

  const { configured: runner, reservations } = surroundings;
  const isCron = runner.is === "cron";
  const hasWaiting = groups.length > 0;
  const late = hasWaiting ? await store.late(lateAfterS(runner), reservations.size > 0) : [];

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

  // Who delivers a kind with an assumed reservation depends on the destination.
  const kinds = hasWaiting ? await store.waitingKinds() : [];
  const isAssumed = ({ kind }: Need): boolean => reservations.get(kind) === "assumed";

  const facts = {
    explainContext,
    groups,
    late,
    kinds: [...kinds.filter((each) => !isAssumed(each)), ...firsts.filter(isAssumed)],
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
    unfired: await unfiredSchedules(store, runner),
    failingSeries: await store.failingSeries(MOST_APART),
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
