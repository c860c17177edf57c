/**
 * When a watched agent refuses a manually scheduled ping, passes its text on to the watcher's ping,
 * so that the limit has only one ping.
 */
import type { Dispatch } from "../../core/dispatch.ts";
import { inheritedOrigin } from "../../core/origin.ts";
import { DEFAULT_PING_TEXT, REVIVAL_KIND } from "../../core/revival.ts";
import type { Settings } from "../../settings/settings.ts";
import type { Pane, AgentScreen } from "../tmux/pane.ts";
import type { Context } from "../../app/context.ts";
import { nextPing, progressSince } from "../watch/limits.ts";
import { isOpen, latestIn, recordPing } from "../watch/pane_record.ts";
import { bodyOf, enqueuePing, keyAfter, type Pings, withdraw } from "../watch/pings.ts";
import { timingFor } from "../watch/timing.ts";
import { watchedPanes } from "../watch/watch.ts";

interface Refused {
  readonly seat: string;
  readonly text: string;
  readonly row: Dispatch | undefined;
  readonly pane: Pane;
  readonly seen: AgentScreen;
}

/** Returns when the watcher's ping is due, or null if the watcher would not ping this agent. */
export async function handOver(
  context: Context,
  pings: Pings,
  refused: Refused,
): Promise<number | null> {
  if (!(await concernsWatcher(pings.settings, refused))) return null;

  const { row, pane, seen } = refused;
  const latest = await latestIn(pane);
  const timing = timingFor(context, seen.agent);
  const progress = isOpen(latest) && progressSince(latest.limit, seen, timing.now);
  const before = progress === "waiting" ? latest : null;
  const found = before === null ? undefined : (await pings.store.find({ id: before.id }))?.row;

  // The pane may record an unconditional ping, which has no `limit` and must not be replaced.
  const previous = bodyOf(found).limit && found;

  // Manual pings can come at any rate, so their refusals neither lengthen nor restart the wait.
  const refusals = before?.limit.refusals || 1;
  const next = nextPing(timing, seen, before?.limit ?? null, refusals, timing.now);
  const keepsTime = previous?.status === "pending" && before?.limit.time === next.limit.time;
  const ping = {
    limit: next.limit,
    dueAt: keepsTime ? before.dueAt : next.dueAt,
    seat: (previous ?? row)?.deliver_to ?? refused.seat,
    tmux: pane.tmux,
    key: keyAfter(latest?.id, next.limit),
  };

  // With the default text there is nothing to hand over, so the new ping keeps the text and origin
  // of the previous one, if any.
  const text = refused.text === DEFAULT_PING_TEXT ? undefined : refused.text;
  const content = { text, origin: inheritedOrigin(context.env) };
  const addsNothing = previous !== undefined && text === undefined;
  const enqueued = await enqueuePing(pings, ping, previous, addsNothing ? undefined : content);
  if (previous?.status === "pending") await withdraw(pings.store, previous.id, "renewed");
  await recordPing(pane, enqueued);
  return ping.dueAt;
}

async function concernsWatcher(settings: Settings, { row, pane, seen }: Refused): Promise<boolean> {
  if (!settings.run.watch_agents || (row?.kind ?? REVIVAL_KIND) !== REVIVAL_KIND) return false;
  if (seen.conversation.notice === undefined) return false;
  const panes = await watchedPanes(pane.tmux, settings);
  return panes.some(({ id, agent }) => id === pane.id && agent !== null);
}
