/** Keeps track of when an agent last took a ping, and whether it then answered. */
import { type Conversation, markOf } from "../screen/conversation.ts";
import { nullIfRefused } from "../tmux/client.ts";
import type { Pane, AgentScreen } from "../tmux/pane.ts";
import { hasAnsweredSince } from "./limits.ts";
import { record, type TakenPing } from "./pane_record.ts";

/** The ping has been typed by now, so a failure of tmux must not fail its attempt. */
export async function recordTaken(
  pane: Pane,
  at: number,
  before: Conversation,
  after: AgentScreen,
): Promise<void> {
  const taken = { pid: after.agent.pid, at: Math.floor(at), answered: markOf(before.answered) };
  await record(pane, "taken", withOutcome(taken, after)).catch(nullIfRefused);
}

/**
 * Fills in `hasAnswered`, from the first answer or error after the ping. Returns null unless this
 * agent's process took the ping.
 */
export function withOutcome(
  taken: TakenPing | null,
  { agent, conversation }: AgentScreen,
): TakenPing | null {
  if (taken?.pid !== agent.pid) return null;
  if (taken.hasAnswered !== undefined) return taken;
  const { state, activity } = conversation;
  if (hasAnsweredSince(taken.answered, conversation)) return { ...taken, hasAnswered: true };
  if (activity === "limited" || activity === "failed") return { ...taken, hasAnswered: false };
  return state === "answered" ? { ...taken, hasAnswered: true } : taken;
}
