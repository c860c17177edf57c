/**
 * The watcher keeps one ping pending for each agent in tmux that is waiting at a rate limit or,
 * with `run.watch_errors`, at a transient error. Each look reads the screens of the watched panes.
 * For every agent that has stopped, it finds the latest ping in its database, lets `stepFor` decide
 * what to withdraw or enqueue, does that, and records the result in the pane. It then raises one
 * alert, if configured, for the agents that no ping can resume or that make no progress, and notes
 * which agents have answered their pings. The watcher's only key is Ctrl+End, for a view that was
 * left scrolled back: `wake` types the ping when it is delivered. All state is in pane options and
 * the database, and a ping's dedup key follows from its predecessor, so two runners that look at
 * once enqueue only one ping.
 */
import type { StrandedAgent } from "../alerts.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import { standingOf } from "../../platform/host.ts";
import type { Settings } from "../../settings/settings.ts";
import { agentNamed } from "../screen/agents.ts";
import { type Conversation, conversationOn } from "../screen/conversation.ts";
import { Tmux } from "../tmux/client.ts";
import type { Context } from "../../app/context.ts";
import { databaseOf, type NamedDatabase, sourcesOf } from "../../app/database/databases.ts";
import { createOptions, noteOptions, openOptions, withStore } from "../../app/database/open.ts";
import { pingsOfClosedPanes } from "./closed_panes.ts";
import { noticeIn } from "./limits.ts";
import {
  isOpen,
  record,
  recordActivities,
  type RecordedPane,
  recordedPanes,
  recordEnd,
  recordPing,
} from "./pane_record.ts";
import { bodyOf, checksumOf, enqueuePing, keyAfter, type Pings, withdraw } from "./pings.ts";
import { routeEnv } from "./route.ts";
import {
  type CurrentActivity,
  currentActivity,
  scrollToEnds,
  stalledAgent,
} from "./stalled_panes.ts";
import { type PaneFacts, type WatcherStep, stepFor } from "./steps.ts";
import { findingFor } from "./stranded.ts";
import {
  alertOfStranded,
  alertOptionsOf,
  forgetPastError,
  isNews,
  type StrandedPane,
} from "./stranded_alerts.ts";
import { withOutcome } from "./taken.ts";
import { timingFor } from "./timing.ts";
import { failedLooksIn, forgetFailedLooks, recordFailedLook } from "./unwatched.ts";

export type Watched = RecordedPane & PaneFacts & { readonly current: CurrentActivity | null };

/**
 * Lists the panes of the watched sessions. A pane's `agent` is null unless outbox can read that
 * agent's conversation, which takes a `transcript`.
 * @throws OutboxError `no`
 */
export async function watchedPanes(tmux: Tmux, { run }: Settings): Promise<RecordedPane[]> {
  return (await recordedPanes(tmux, run.watch_sessions)).map((pane) =>
    agentNamed(pane.agent?.program)?.transcript ? pane : { ...pane, agent: null },
  );
}

/**
 * Reads the records and screens of the watched panes, on the tmux server that `wake` would use.
 * @throws OutboxError `no`
 */
export async function lookAtPanes({ env, clock }: Context, settings: Settings): Promise<Watched[]> {
  const tmux = new Tmux(await routeEnv(env, settings));
  const panes = await watchedPanes(tmux, settings);
  const conversations = await conversationsIn(
    tmux,
    panes.filter(({ agent }) => agent !== null),
  );

  return panes.map((pane) => {
    const { id, agent, latest } = pane;
    const conversation = conversations.get(pane.id);
    const seen = agent && conversation ? { pane: id, agent, conversation } : null;
    const isGone = seen === null && isOpen(latest) && standingOf(latest.limit.process) === "gone";
    return { ...pane, seen, isGone, current: currentActivity(clock, settings, { ...pane, seen }) };
  });
}

/**
 * Reading the scrollback is most of the work, so panes with no open ping are first read without it.
 * That is enough if the agent is working or has answered. All other panes are read with it.
 */
async function conversationsIn(
  tmux: Tmux,
  panes: readonly RecordedPane[],
): Promise<Map<string, Conversation>> {
  const found = new Map<string, Conversation>();
  const read = async (some: readonly RecordedPane[], historyRows?: number): Promise<void> => {
    const programs = new Map(some.map(({ id, agent }) => [id, agent?.program]));
    for await (const [id, screen] of tmux.captureAll([...programs.keys()], historyRows))
      found.set(id, conversationOn(screen, programs.get(id) ?? ""));
  };

  await read(
    panes.filter(({ latest }) => !isOpen(latest)),
    0,
  );
  await read(
    panes.filter(({ id }) => !["answered", "working"].includes(found.get(id)?.state ?? "")),
  );
  return found;
}

/**
 * Groups the panes by the database that has their open ping, and calls `work` for each group.
 * `revive --from-pane` may have put a ping into any of the `sources`. The main database gets the
 * other panes, and those of a source for which `work` fails.
 */
export async function inEachDatabase(
  context: Context,
  settings: Settings,
  panes: readonly Watched[],
  work: (database: NamedDatabase, panes: readonly Watched[], isMain: boolean) => Promise<void>,
): Promise<void> {
  if (panes.length === 0) return;
  const main = databaseOf(context, settings);
  const others = sourcesOf(context, settings).slice(1);
  const groups = Map.groupBy(panes, ({ latest }) =>
    others.find((source) => isOpen(latest) && latest.database === checksumOf(source)),
  );

  for (const [source, group] of groups) {
    const inMain = (): Promise<void> => work(main, group, true);
    await (source === undefined ? inMain() : work(source, group, false).catch(inMain));
  }
}

/**
 * Looks at all panes once. A failing database is left for the runner to report.
 * @returns a problem to log, at most once an hour
 */
export async function watchAgents(context: Context, settings: Settings): Promise<string | null> {
  const main = databaseOf(context, settings);
  const options = { ...createOptions(main, context), checkFileSystem: true };

  try {
    const panes = await lookAndRecord(context, settings);

    const allStranded: StrandedPane[] = [];
    await inEachDatabase(context, settings, panes.filter(hasStopped), (database, group, isMain) =>
      withStore(isMain ? options : openOptions(database, context), context, async (store) => {
        for (const pane of group) {
          const stranded = await takeStep(context, { store, database, settings }, pane);
          if (stranded !== null) allStranded.push({ pane, stranded });
        }
      }),
    );

    const news = needingAlerts(settings, panes, allStranded).filter(isNews);
    const alerts = alertOptionsOf(settings, main);
    if (news.length > 0 && alerts !== null)
      await withStore(options, context, (store) =>
        alertOfStranded(store, news, alerts, context.clock.now()),
      );

    for (const pane of panes) {
      const taken = pane.seen && withOutcome(pane.taken, pane.seen);
      if (taken !== null) await record(pane, "taken", taken);
      await forgetPastError(pane);
    }
    await tidyDatabase(context, settings, panes);
    return null;
  } catch (error) {
    if (error instanceof OutboxError && error.kind === "busy") return null;

    const text = `cannot watch the agents: ${errorText(error)}`;
    const noted = withStore(options, context, async (store) => {
      const pings = { store, database: main, settings };
      // An alert that cannot be stored must not suppress the log, and the next look tries again.
      await recordFailedLook(context, pings, errorText(error)).catch(() => {});
      return store.beginNotice("watch", text);
    });
    return (await noted.catch(() => "quiet")) === "report" ? text : null;
  }
}

/** Looks at the panes. With `run.watch_alerts`, it uncovers scrolled views and records progress. */
async function lookAndRecord(context: Context, settings: Settings): Promise<Watched[]> {
  const first = await lookAtPanes(context, settings);
  if (settings.run.watch_alerts == null) return first;

  const hasScrolled = await scrollToEnds(context.clock, first);
  const panes = hasScrolled ? await lookAtPanes(context, settings) : first;
  await recordActivities(panes.map((pane) => [pane, pane.current?.record ?? null]));
  return panes;
}

/** Returns the agents for which the settings want an alert. Stranded ones come first. */
function needingAlerts(
  settings: Settings,
  panes: readonly Watched[],
  allStranded: readonly StrandedPane[],
): StrandedPane[] {
  const reported = settings.run.watch_errors ? allStranded : [];
  const others = panes.filter((pane) => !reported.some((each) => each.pane === pane));
  const stalled = others.flatMap((pane) => {
    const stranded = stalledAgent(settings, pane);
    return stranded === null ? [] : { pane, stranded };
  });
  return [...reported, ...stalled];
}

/**
 * After a successful look, ends the watcher's outage and cancels the pings of closed panes. Usually
 * there is neither, so it first only reads. A missing or failing database is left to the runner.
 */
async function tidyDatabase(
  context: Context,
  settings: Settings,
  panes: readonly Watched[],
): Promise<void> {
  const main = databaseOf(context, settings);
  const found = await withStore(noteOptions(main, context), context, async (store) => ({
    outage: await failedLooksIn(store, context, settings),
    unneeded: await pingsOfClosedPanes(store, panes),
  })).catch(() => null);
  if (found === null || (found.outage === null && found.unneeded.length === 0)) return;

  await withStore(openOptions(main, context), context, async (store) => {
    if (found.outage !== null) await forgetFailedLooks(store, context, settings);
    for (const id of found.unneeded) await withdraw(store, id, "replaced");
  });
}

/** Whether a pane's agent is at a limit or an error, or was at the last look. */
function hasStopped({ latest, seen }: Watched): boolean {
  if (isOpen(latest)) return true;
  return seen !== null && (noticeIn(seen.conversation) ?? seen.conversation.failure) !== undefined;
}

/** Decides and applies the step for one pane. Returns the agent if it is stranded, or else null. */
async function takeStep(
  context: Context,
  pings: Pings,
  pane: Watched,
): Promise<StrandedAgent | null> {
  const { store, database, settings } = pings;
  const found = pane.latest && (await store.find({ id: pane.latest.id }));
  const timing = timingFor(context, pane.agent);
  const step = stepFor(timing, pane, found?.row, checksumOf(database), settings.run.watch_errors);
  await changePing(pings, pane, found?.row, step);
  const { stranded, sighting } = findingFor(pane, found, step, timing.now);
  await record(pane, "sighting", sighting);
  return stranded && { ...stranded, naming: database.naming };
}

async function changePing(
  pings: Pings,
  pane: Watched,
  row: Dispatch | undefined,
  { withdraws, ends, ping, isFollowUp, isDeclined }: WatcherStep,
): Promise<void> {
  const { store } = pings;
  const { latest } = pane;
  // `--from-pane` may have recorded a manual ping for the same reset. That ping has no `limit` and
  // stays unconditional, so the watcher does not withdraw it.
  const own = bodyOf(row).limit && row;

  // The withdrawal fails if the ping has been claimed or has ended since it was read. The step is
  // then out of date, and the next look decides again.
  if (withdraws && own?.status === "pending" && !(await withdraw(store, own.id, withdraws))) return;

  if (ping !== undefined) {
    const seat = `${pane.session}:.${pane.id}`;
    const key = keyAfter(latest?.id, ping.limit);
    const previous = isFollowUp ? own : undefined;
    const next = await enqueuePing(pings, { ...ping, seat, tmux: pane.tmux, key }, previous);
    const isCancelled = isDeclined && (await withdraw(store, next.id, "declined"));
    await recordPing(pane, isCancelled ? { ...next, ended: "cancelled" } : next);
  } else if (latest && ends) await recordEnd(pane, latest, ends);
}
