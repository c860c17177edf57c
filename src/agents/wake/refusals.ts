/** Decides whether an agent has answered a ping with a limit. */
import type { AgentStop } from "../../core/revival.ts";
import { awaitsPing, conversationOn } from "../screen/conversation.ts";
import type { Notice } from "../screen/limit_words.ts";
import { newNotice } from "../screen/notices.ts";
import type { Screen } from "../screen/screen.ts";
import type { AgentScreen } from "../tmux/pane.ts";
import { progressSince } from "../watch/limits.ts";

/** How long `wake` waits after typing, before it checks the screen for a new limit notice. */
export const REFUSAL_MS = 5_000;

interface After extends AgentScreen {
  readonly screen: Screen;
}

interface Typed {
  readonly text: string;
  readonly isTaken: boolean;
  /** The screen before the ping. */
  readonly screen: Screen;
}

/** Returns the notice with which an unconditional ping was refused, or null. */
export function refusalIn(
  { agent, conversation, screen }: After,
  before: Screen,
  text: string,
): Notice | null {
  const { state, activity, notice, said } = conversation;
  // A tool's output may look like a notice.
  if (state === "answered" || state === "working" || activity === "failed") return null;

  // If the ping has appeared in the conversation, a notice at the end is the reply to it. But
  // `said` does not change if the ping is a slash command, or the program's turns are unknown.
  // `newNotice` then compares the two screens.
  const isEchoed = said !== "" && said !== conversationOn(before, agent.program).said;
  return (isEchoed && notice) || newNotice(before, screen, text);
}

/** Whether an agent has met a limit or a transient error again after the ping for a limit. */
export function isStillLimited(limit: AgentStop, after: After, typed: Typed, now: number): boolean {
  const { said } = after.conversation;
  if (!awaitsPing(after.conversation)) return false;
  if (!["waiting", "unclear"].includes(progressSince(limit, after, now))) return false;
  // A program whose turns are unknown may not have answered yet, and still show the old notice.
  return (
    said !== "" || !typed.isTaken || newNotice(typed.screen, after.screen, typed.text) !== null
  );
}
