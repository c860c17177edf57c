/** Applies the rules of `stalls.ts` to the watched panes, if `run.watch_alerts` is set. */
import type { StrandedAgent } from "../alerts.ts";
import type { Clock } from "../../core/clock.ts";
import type { Settings } from "../../settings/settings.ts";
import { agentNamed } from "../screen/agents.ts";
import { conversationOn } from "../screen/conversation.ts";
import { nullIfRefused } from "../tmux/client.ts";
import { Pane } from "../tmux/pane.ts";
import { activityIn, isOpen, record } from "./pane_record.ts";
import { activityAfter, type ActivityRecord, isLeftScrolled, stallOf } from "./stalls.ts";
import type { Watched } from "./watch.ts";

/** How long an agent gets to redraw after Ctrl+End. */
const REDRAW_MS = 1_000;

/** An agent's activity as of the current look. */
export interface CurrentActivity {
  readonly record: ActivityRecord;
  /** The time of that look, on the clock of the record. */
  readonly now: number;
}

/** Returns null without the setting, or if the pane shows no agent. */
export function currentActivity(
  clock: Clock,
  { run }: Settings,
  { activity, seen, keystroke }: Pick<Watched, "activity" | "seen" | "keystroke">,
): CurrentActivity | null {
  if (run.watch_alerts == null || seen === null) return null;
  const now = Math.floor(clock.machine()?.s ?? clock.now());
  return { record: activityAfter(activity, seen, keystroke, now), now };
}

/** Returns the pane's agent if it is stalled, or else null. */
export function stalledAgent(
  { run }: Settings,
  { name, label, seen, latest, current }: Watched,
): StrandedAgent | null {
  const stall = current && stallOf(current.record, run.watch_alerts ?? {}, current.now);
  if (stall === null || seen === null) return null;

  // `wake` closes such a panel when the ping is due, so the user is not needed.
  const awaitsPingBehindPanel = seen.conversation.panel !== undefined && isOpen(latest);
  if (awaitsPingBehindPanel) return null;

  const agent = agentNamed(seen.agent.program)?.name ?? "The agent";
  return { pane: name, label, agent, reason: stall.text, stall };
}

/**
 * Sends Ctrl+End to each agent that was left scrolled back. Escape would scroll in Codex too, but
 * it also rejects a dialog. Returns whether any key was sent, so that the panes need another look.
 */
export async function scrollToEnds(clock: Clock, panes: readonly Watched[]): Promise<boolean> {
  let hasSent = false;
  for (const pane of panes) {
    const { seen, current, isInMode } = pane;
    if (seen === null || current === null || isInMode) continue;
    if (!isLeftScrolled(current.record, seen.conversation, current.now)) continue;
    if (await scrollToEnd(pane, current.record).catch(nullIfRefused)) hasSent = true;
  }

  if (hasSent) await clock.sleep(REDRAW_MS);
  return hasSent;
}

/** @throws OutboxError `no` if a ping is being typed, or another program would get the key */
async function scrollToEnd({ tmux, id }: Watched, activity: ActivityRecord): Promise<boolean> {
  const pane = new Pane(tmux, id, null);
  await using _ = await pane.lock();

  // Another runner may have sent the key since our look.
  const { agent, screen } = await pane.requireAgent();
  const isScrolled = agent?.pid === activity.pid && conversationOn(screen, agent.program).scrolled;
  if (!isScrolled || (await activityIn(pane))?.hasSentKey) return false;

  // If the key does not help, the hidden conversation must lead to an alert.
  await record(pane, "activity", { ...activity, wasIdle: false, hasSentKey: true });
  await pane.press("C-End", { leavesCopyMode: false });
  return true;
}
