/** Gives the text of a refused ping by hand to the one ping that a watched agent has for its limit. */
import type { Dispatch } from "../../core/dispatch.ts";
import { inheritedOrigin } from "../../core/origin.ts";
import { DEFAULT_PING_TEXT, REVIVAL_KIND } from "../../core/revival.ts";
import type { Settings } from "../../settings/settings.ts";
import type { Pane } from "../../transport/tmux/pane.ts";
import { WATCHED } from "../../transport/tmux/program_names.ts";
import type { Context } from "../context.ts";
import { isOpen, LATEST, nextPing, parseLatest, progressSince, type Seen } from "./limits.ts";
import { bodyOf, enqueuePing, keyAfter, type Pings, withdraw } from "./pings.ts";

interface Refused {
  readonly seat: string;
  readonly text: string;
  readonly row: Dispatch | undefined;
  readonly pane: Pane;
  readonly seen: Seen;
}

/** Returns when that ping is due, or null if the watcher would make none. */
export async function handOver(
  context: Context,
  pings: Pings,
  refused: Refused,
): Promise<number | null> {
  if (!concernsWatcher(pings.settings, refused)) return null;
  const { row, pane, seen } = refused;
  const latest = parseLatest(pane.format(`#{${LATEST}}`));
  const progress = isOpen(latest) && progressSince(latest.limit, seen, context.clock.now());
  const before = progress === "waiting" ? latest : null;
  const found = before === null ? undefined : (await pings.store.find({ id: before.id }))?.row;
  const previous = bodyOf(found).limit && found;
  // Pings by hand can come at any rate, so they neither lengthen the wait nor begin it again.
  const next = nextPing(context, seen, before?.limit ?? null, before?.limit.refusals || 1);
  const keepsTime = previous?.status === "pending" && before?.limit.time === next.limit.time;
  const ping = {
    limit: next.limit,
    dueAt: keepsTime ? before.dueAt : next.dueAt,
    seat: (previous ?? row)?.deliver_to ?? refused.seat,
    key: keyAfter(latest?.id, next.limit),
  };
  const text = refused.text === DEFAULT_PING_TEXT ? undefined : refused.text;
  const content = { text, origin: inheritedOrigin(context.env) };
  const addsNothing = previous !== undefined && text === undefined;
  const enqueued = await enqueuePing(pings, ping, previous, addsNothing ? undefined : content);
  if (previous?.status === "pending") await withdraw(pings.store, previous.id, "renewed");
  pane.set(LATEST, JSON.stringify(enqueued));
  return ping.dueAt;
}

function concernsWatcher({ run }: Settings, { row, pane, seen }: Refused): boolean {
  if (!run.watch_agents || (row?.kind ?? REVIVAL_KIND) !== REVIVAL_KIND) return false;
  if (!WATCHED.has(seen.agent.program) || seen.conversation.notice === undefined) return false;
  const sessions = pane.format("#S,#{session_group},#{session_group_list}");
  return run.watch_sessions?.some((name) => `,${sessions},`.includes(`,${name},`)) ?? true;
}
