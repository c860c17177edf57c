/** Decides whether an agent is still waiting at the limit of its ping, and when to ping next. */
import type { AgentStop } from "../../core/revival.ts";
import type { Reset } from "../../core/time.ts";
import {
  awaitsPing,
  type Conversation,
  endsAt,
  markOf,
} from "../../transport/screen/conversation.ts";
import type { Notice } from "../../transport/screen/limit_words.ts";
import { holderToday } from "../../transport/tmux/agent_process.ts";
import type { AgentScreen } from "../../transport/tmux/pane.ts";
import type { LatestPing } from "./pane_record.ts";

/** A notice stays on the screen, so a time of day up to this long ago is not read as tomorrow. */
export const STALE_S = 6 * 3_600;
/** The first wait if the time of a notice has passed or is unknown. Each refusal doubles it. */
const AGAIN_S = { passed: 300, unknown: 900, error: 300, longest: 4 * 3_600 };
/** This long after a reset, a notice with the same time of day may belong to another limit. */
const SAME_TIME_S = 12 * 3_600;
/** No limit lifts this late. If a refusal names a time so long past, it means the next day. */
const OVERDUE_S = 3_600;
/** A day on which the clocks are set back. */
const LONGEST_DAY_S = 25 * 3_600;

export interface ResetClock {
  readonly now: number;
  /** Reads the time of a notice, which may be `lateS` ago. Returns null if it is missing or invalid. */
  readonly read: (time: string | null | undefined, lateS?: number) => Reset | null;
}

/** What has become of an agent since its limit. */
export type AgentProgress = "waiting" | "unclear" | "answered" | "working" | "replaced";

export function progressSince(
  limit: AgentStop,
  { agent, conversation }: AgentScreen,
  now: number,
): AgentProgress {
  const { state, activity, failure, said, printed = "" } = conversation;
  if (agent.holder !== limit.process) return "replaced";
  if (state === "working") return state;

  if (limit.isUnseen) {
    if (state === "limited") return "waiting";
    return activity === "unknown" && state !== "answered" ? "unclear" : "answered";
  }

  if (state === "unclear" && failure === undefined) return state;
  if (endsAt(printed, limit.printed ?? "") === false) return "unclear";

  const hasNewAnswer = hasAnsweredSince(limit.answered, conversation);
  if (awaitsPing(conversation)) {
    const isSame = namesSameTime(limit, conversation) && now < limit.reset + SAME_TIME_S;
    return hasNewAnswer && !isSame ? "answered" : "waiting";
  }

  // The notice may have vanished although nothing new was said, so the agent is still waiting.
  if (failure === undefined && endsAt(said, limit.said) === true) return "waiting";
  return state === "answered" || hasNewAnswer ? "answered" : "unclear";
}

/** @param mark the checksum of the answers at an earlier time */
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

/** A relative time such as "in 2h" is the same time only if it comes from the same notice. */
export function namesSameTime(
  { time, notice: mark }: AgentStop,
  { notice }: Conversation,
): boolean {
  return notice?.time === time && time !== null && (!notice.isWait || notice.mark === mark);
}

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

export function dueAtOf({ epochS, slackS }: Reset): number {
  return epochS + slackS;
}

/** Returns how many seconds to wait after so many refusals, if the notice names no time ahead. */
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
  const isKnown = before !== null && namesSameTime(before, seen.conversation);
  const named = isKnown ? { epochS: before.reset, slackS: before.slack } : read(STALE_S);

  // A time of day that has passed may mean tomorrow.
  const next = notice?.isWait ? null : read(0);
  const isOverdue = named !== null && refusedAt - dueAtOf(named) > OVERDUE_S;
  const reset = isOverdue && next && next.epochS - named.epochS <= LONGEST_DAY_S ? next : named;

  const limit = limitOf(seen, reset ?? { epochS: now, slackS: 0 }, refusals);
  const after = (count: number): number => now + waitAfter(count, reset, limit.isError);
  if (reset === null) return { limit, dueAt: after(Math.max(refusals, 1)) };
  // A future reset is trusted, but repeated refusals back off even if each names a short wait.
  if (dueAtOf(reset) > now) return { limit, dueAt: Math.max(dueAtOf(reset), after(refusals - 1)) };

  const coming = dueAtOf(next ?? reset);
  return {
    limit,
    dueAt: Math.min(after(refusals), coming > now ? coming : Infinity),
  };
}
