/** Looks at the agents in tmux, and keeps one ping pending for each that stands at its limit. */
import { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import { standingOf } from "../../platform/host.ts";
import type { Settings } from "../../settings/settings.ts";
import { agentNamed } from "../../transport/screen/agents.ts";
import { type Conversation, conversationOn } from "../../transport/screen/conversation.ts";
import { Tmux } from "../../transport/tmux/client.ts";
import type { Context } from "../context.ts";
import { databaseOf, type NamedDatabase, sourcesOf } from "../database/databases.ts";
import { createOptions, openOptions, withStore } from "../database/open.ts";
import { isOpen, type RecordedPane, recordedPanes, recordEnd, recordPing } from "./pane_record.ts";
import { bodyOf, checksumOf, enqueuePing, keyAfter, type Pings, withdraw } from "./pings.ts";
import { routeEnv } from "./route.ts";
import { type PaneFacts, stepFor } from "./steps.ts";
import { timingFor } from "./timing.ts";

export type Watched = RecordedPane & PaneFacts;

/**
 * Lists the panes of the watched sessions. `agent` is null unless it is a watched one.
 * @throws OutboxError `no`
 */
export async function watchedPanes(tmux: Tmux, { run }: Settings): Promise<RecordedPane[]> {
  return (await recordedPanes(tmux, run.watch_sessions)).map((pane) =>
    agentNamed(pane.agent?.program)?.transcript ? pane : { ...pane, agent: null },
  );
}

/** @throws OutboxError `no` */
export async function lookAtPanes({ env }: Context, settings: Settings): Promise<Watched[]> {
  const tmux = new Tmux(routeEnv(env, settings));
  const panes = await watchedPanes(tmux, settings);
  const conversations = await conversationsIn(
    tmux,
    panes.filter(({ agent }) => agent !== null),
  );
  return panes.map((pane) => {
    const [{ id, agent, latest }, conversation] = [pane, conversations.get(pane.id)];
    const seen = agent && conversation ? { pane: id, agent, conversation } : null;
    const isGone = seen === null && isOpen(latest) && standingOf(latest.limit.process) === "gone";
    return { ...pane, seen, isGone };
  });
}

/** The scrollback is most of the work, and an agent that is visibly fine and has no ping needs none. */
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
 * Passes each pane to `work` with the source that has its latest ping. The main database gets the
 * other panes, and those of a source that fails.
 */
export async function inEachDatabase(
  context: Context,
  settings: Settings,
  panes: readonly Watched[],
  work: (database: NamedDatabase, panes: readonly Watched[], isMain: boolean) => Promise<void>,
): Promise<void> {
  if (panes.length === 0) return;
  const [main, others] = [databaseOf(context, settings), sourcesOf(context, settings).slice(1)];
  const groups = Map.groupBy(panes, ({ latest }) =>
    others.find((source) => isOpen(latest) && latest.database === checksumOf(source)),
  );
  for (const [source, group] of groups) {
    const inMain = (): Promise<void> => work(main, group, true);
    await (source === undefined ? inMain() : work(source, group, false).catch(inMain));
  }
}

/**
 * Looks once. The runner itself reports a database that fails.
 * @returns a problem to log, at most once an hour
 */
export async function watchAgents(context: Context, settings: Settings): Promise<string | null> {
  const main = databaseOf(context, settings);
  const options = { ...createOptions(main, context), checkFileSystem: true };
  try {
    const panes = (await lookAtPanes(context, settings)).filter(
      ({ latest, seen }) => isOpen(latest) || seen?.conversation.notice !== undefined,
    );
    await inEachDatabase(context, settings, panes, (database, group, isMain) =>
      withStore(isMain ? options : openOptions(database, context), context, async (store) => {
        for (const pane of group) await takeStep(context, { store, database, settings }, pane);
      }),
    );
    return null;
  } catch (error) {
    if (error instanceof OutboxError && error.kind === "busy") return null;
    const text = `cannot watch the agents: ${errorText(error)}`;
    const noted = withStore(options, context, (store) => store.beginNotice("watch", text));
    return (await noted.catch(() => "quiet")) === "report" ? text : null;
  }
}

async function takeStep(context: Context, pings: Pings, pane: Watched): Promise<void> {
  const { store, database } = pings;
  const { latest } = pane;
  const row = latest === null ? undefined : (await store.find({ id: latest.id }))?.row;
  const timing = timingFor(context, pane.agent);
  const { withdraws, ends, ping, isFollowUp } = stepFor(timing, pane, row, checksumOf(database));
  // `--from-pane` may have found a ping by hand for the same reset, which stays unconditional.
  const own = bodyOf(row).limit && row;
  if (withdraws && own?.status === "pending" && !(await withdraw(store, own.id, withdraws))) return;
  if (ping !== undefined) {
    const [seat, key] = [`${pane.session}:.${pane.id}`, keyAfter(latest?.id, ping.limit)];
    const previous = isFollowUp ? own : undefined;
    await recordPing(pane, await enqueuePing(pings, { ...ping, seat, key }, previous));
  } else if (latest && ends) await recordEnd(pane, latest, ends);
}
