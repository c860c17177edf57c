/** Decides whether an agent is still waiting at the limit of its ping, and when to ping next. */
import type { AgentStop } from "../../core/revival.ts";
import type { Reset } from "../../core/time.ts";
import { awaitsPing, type Conversation, endsAt, markOf } from "../screen/conversation.ts";
import type { Notice } from "../screen/limit_words.ts";
import { holderToday } from "../tmux/agent_process.ts";
import type { AgentScreen } from "../tmux/pane.ts";
import type { LatestPing } from "./pane_record.ts";

/** A notice stays on the screen, so a time of day up to this long ago is not read as tomorrow. */
export const STALE_S = 6 * 3_600;
/**
 * The backoff when there is no future reset to wait for. The first wait depends on the cause: the
 * notice's time has `passed`, that time is `unknown`, or the agent has met a transient `error`.
 * Each further refusal (a ping that has not helped) doubles the wait, up to `longest`.
 */
const AGAIN_S = { passed: 300, unknown: 900, error: 300, longest: 4 * 3_600 };
/** This long after a reset, a notice with the same time of day may belong to another limit. */
const SAME_TIME_S = 12 * 3_600;
/**
 * No limit lifts this long after its stated time. So if an agent refuses a ping with a time of day
 * that is further in the past, the notice means the next day.
 */
const OVERDUE_S = 3_600;
/** The furthest that "the same time tomorrow" can be: a day on which the clocks are set back. */
const LONGEST_DAY_S = 25 * 3_600;

export interface ResetClock {
  readonly now: number;
  /**
   * Parses the reset time of a notice. A time of day up to `lateS` seconds ago is read as past, and
   * an earlier one as its next occurrence. Returns null if the time is missing or invalid.
   */
  readonly read: (time: string | null | undefined, lateS?: number) => Reset | null;
}

/**
 * What has become of an agent since its limit.
 * - `waiting`: it is still at that stop, and needs a ping.
 * - `unclear`: the screen proves neither that it is waiting nor that it has continued.
 * - `answered`: it has continued, although it may have stopped again since.
 * - `working`: it is busy with a request, which may still be refused.
 * - `replaced`: its process has ended, or the pane shows another one.
 * - `cleared`: its conversation is empty, so there is no work to continue.
 */
export type AgentProgress = "waiting" | "unclear" | "answered" | "working" | "replaced" | "cleared";

/**
 * Compares the screen with the checksums that `limitOf` took when the agent stopped. A missing
 * notice alone proves nothing: the agent may have answered, or only redrawn its screen.
 */
export function progressSince(
  limit: AgentStop,
  { agent, conversation }: AgentScreen,
  now: number,
): AgentProgress {
  const { state, activity, failure, said, printed = "" } = conversation;
  if (agent.holder !== limit.process) return "replaced";
  if (state === "working") return state;
  if (conversation.isEmpty) return "cleared";
  if (conversation.hasHarmlessError) return "answered";

  // Only a usage panel showed this limit, so there is no earlier conversation to compare with.
  if (limit.isUnseen) {
    if (state === "limited") return "waiting";
    return activity === "unknown" && state !== "answered" ? "unclear" : "answered";
  }

  if (state === "unclear" && failure === undefined) return state;

  // If a program that marks no turns has printed more, that output may or may not be an answer.
  if (endsAt(printed, limit.printed ?? "") === false) return "unclear";

  const hasNewAnswer = hasAnsweredSince(limit.answered, conversation);
  if (awaitsPing(conversation)) {
    // An agent that has answered and then stopped with the same reset time is at the same limit,
    // until `SAME_TIME_S` after that reset.
    const isSame = namesSameTime(limit, conversation) && now < limit.reset + SAME_TIME_S;
    return hasNewAnswer && !isSame ? "answered" : "waiting";
  }

  // The notice may have vanished although nothing new was said, so the agent is still waiting.
  if (failure === undefined && endsAt(said, limit.said) === true) return "waiting";
  return state === "answered" || hasNewAnswer ? "answered" : "unclear";
}

/**
 * Whether the screen shows a newer answer than it did when `mark` was taken.
 * @param mark the checksum of the answers at that time. It begins with the number of letters that
 * it covers, so 0 means that no answer was visible.
 */
export function hasAnsweredSince(mark: string, { answered }: Conversation): boolean {
  return (parseInt(mark) === 0 && answered !== "") || endsAt(answered, mark) === false;
}

/**
 * Whether the user has sent a message since the error. A repeated message leaves the end of the
 * text unchanged, so the length is compared too.
 */
export function hasSpokenSince(limit: AgentStop, conversation: Conversation): boolean {
  const hasGrown = unansweredIn(conversation) > (limit.unanswered ?? Infinity);
  return hasGrown || endsAt(conversation.said, limit.said) === false;
}

/** Returns how many letters and digits the user has sent since the model's last answer. */
function unansweredIn({ said, answered }: Conversation): number {
  return said.length - answered.length;
}

/**
 * Returns the notice that a ping would wait for. The notice in a usage panel counts only while the
 * panel hides the conversation.
 */
export function noticeIn({ notice, panel, activity }: Conversation): Notice | undefined {
  return notice ?? (activity === "unknown" ? panel?.notice : undefined);
}

/** Updates the host name in a stored limit, in case this machine has been renamed. */
export function asOfToday(limit: AgentStop): AgentStop {
  return { ...limit, process: holderToday(limit.process, limit.boot) };
}

/**
 * Whether the notice on the screen names the reset time of a stored limit. A relative time such as
 * "in 2h" counts from its notice, so it matches only if the notice is the same too.
 */
export function namesSameTime(
  { time, notice: mark }: AgentStop,
  { notice }: Conversation,
): boolean {
  return notice?.time === time && time !== null && (!notice.isWait || notice.mark === mark);
}

/** Describes the stop on this screen, for the `limit` field of a ping and of the pane's record. */
export function limitOf(
  { pane, agent, conversation }: AgentScreen,
  reset: Reset,
  refusals = 0,
): AgentStop {
  const notice = noticeIn(conversation);
  return {
    pane,
    process: agent.holder,
    boot: agent.boot,
    time: notice?.time ?? null,
    reset: reset.epochS,
    slack: reset.slackS,
    notice: notice?.mark ?? "",
    said: markOf(conversation.said),
    answered: markOf(conversation.answered),
    ...(conversation.printed && { printed: markOf(conversation.printed, 24) }),
    refusals,
    ...(conversation.failure === "transient" && {
      isError: true,
      unanswered: unansweredIn(conversation),
    }),
    ...(notice !== conversation.notice && { isUnseen: true }),
  };
}

/** Adds the slack: for "resets 10:04pm", the ping is due at the end of that minute. */
export function dueAtOf({ epochS, slackS }: Reset): number {
  return epochS + slackS;
}

/**
 * Returns the backoff in seconds after so many refused pings, or 0 if none was refused. It is the
 * wait to use if the notice names no time ahead.
 * @param named the reset that the notice names, or null if it names none
 */
export function waitAfter(refusals: number, named: Reset | null, isError = false): number {
  const firstS = AGAIN_S[isError ? "error" : named === null ? "unknown" : "passed"];
  return refusals < 1 ? 0 : Math.min(firstS * 2 ** (refusals - 1), AGAIN_S.longest);
}

/**
 * Returns the limit of the next ping for a limited agent, and when that ping is due.
 * @param before the same limit, as an earlier ping had it
 * @param refusals how many pings have not helped
 * @param refusedAt when the agent printed this notice, if that was in answer to a ping
 */
export function nextPing(
  timing: ResetClock,
  seen: AgentScreen,
  before: AgentStop | null,
  refusals: number,
  refusedAt = 0,
): Pick<LatestPing, "limit" | "dueAt"> {
  const now = Math.floor(timing.now);
  const notice = noticeIn(seen.conversation);
  const read = (lateS: number): Reset | null => timing.read(notice?.time, lateS);

  // Reuse the stored reset: parsing "in 2h" again would move it later each time.
  const isKnown = before !== null && namesSameTime(before, seen.conversation);
  const named = isKnown ? { epochS: before.reset, slackS: before.slack } : read(STALE_S);

  // A time of day that has passed may mean tomorrow. `next` is its next occurrence, which becomes
  // the reset if the agent has refused a ping long after the named time.
  const next = notice?.isWait ? null : read(0);
  const isOverdue = named !== null && refusedAt - dueAtOf(named) > OVERDUE_S;
  const reset = isOverdue && next && next.epochS - named.epochS <= LONGEST_DAY_S ? next : named;

  const limit = limitOf(seen, reset ?? { epochS: now, slackS: 0 }, refusals);
  const after = (count: number): number => now + waitAfter(count, reset, limit.isError);

  // With no reset time, as after a transient error, even the first ping waits for the backoff.
  if (reset === null) return { limit, dueAt: after(Math.max(refusals, 1)) };
  // A future reset is trusted, but repeated refusals back off even if each names a short wait.
  if (dueAtOf(reset) > now) return { limit, dueAt: Math.max(dueAtOf(reset), after(refusals - 1)) };

  // The reset has passed, so the first ping is due now. Later pings back off, but not beyond the
  // next occurrence of that time of day.
  const coming = dueAtOf(next ?? reset);
  return {
    limit,
    dueAt: Math.min(after(refusals), coming > now ? coming : Infinity),
  };
}
