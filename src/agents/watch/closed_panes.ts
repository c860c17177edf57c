/** Finds the pings whose pane has closed. The pane's record of them has gone with it. */
import { standingOf } from "../../platform/host.ts";
import type { Store } from "../../store/store.ts";
import { bootMark } from "../tmux/agent_process.ts";
import { bodyOf } from "./pings.ts";
import type { Watched } from "./watch.ts";

/**
 * Returns the IDs of the conditional pings whose agent has ended. A missing pane alone proves
 * nothing, because the agent may be in an unwatched session, or on another tmux server or host.
 */
export async function pingsOfClosedPanes(
  store: Store,
  panes: readonly Watched[],
): Promise<string[]> {
  const boot = bootMark();
  if (boot === undefined) return [];

  const recorded = new Set(panes.map(({ latest }) => latest?.id));
  const others = (await store.pendingPings(boot)).filter(({ id }) => !recorded.has(id));
  return others.flatMap((ping) => {
    const { limit } = bodyOf(ping);
    return limit?.boot === boot && standingOf(limit.process) === "gone" ? ping.id : [];
  });
}
