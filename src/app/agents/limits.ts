/** The limit that a ping belongs to: whether its agent still stands there, and when to ping. */
import type { Limit } from "../../core/revival.ts";
import type { Reset } from "../../core/time.ts";
import { type Conversation, endsAt, markOf } from "../../transport/screen/conversation.ts";
import type { Seen } from "../../transport/tmux/pane.ts";
import type { Latest } from "./pane_record.ts";

/** A notice stays in its pane, so its time may have passed this long ago and still mean now. */
export const STALE_S = 6 * 3_600;
/** The first wait if a notice names a time that has passed, or none. Each refusal doubles it. */
const AGAIN_S = { passed: 300, unknown: 900, longest: 4 * 3_600 };
/** After this, the same time of day may be that of another limit. */
const SAME_TIME_S = 12 * 3_600;

export interface Timing {
  readonly now: number;
  /** Reads the time of a notice, which may be `lateS` ago. Returns null if it is missing or invalid. */
  readonly read: (time: string | null | undefined, lateS?: number) => Reset | null;
}

/** What has become of an agent since its limit. */
export type Progress = "waiting" | "unclear" | "answered" | "working" | "replaced";

export function progressSince(limit: Limit, { agent, conversation }: Seen, now: number): Progress {
  const { state, said, answered, printed = "" } = conversation;
  if (agent.holder !== limit.process) return "replaced";
  if (state === "unclear" || state === "working") return state;
  if (endsAt(printed, limit.printed ?? "") === false) return "unclear";
  const isFirstAnswer = parseInt(limit.answered) === 0 && answered !== "";
  const hasNewAnswer = isFirstAnswer || endsAt(answered, limit.answered) === false;
  if (state === "limited") {
    const isSame = namesSameTime(limit, conversation) && now < limit.reset + SAME_TIME_S;
    return hasNewAnswer && !isSame ? "answered" : "waiting";
  }
  // A notice may vanish, while nothing else has changed.
  if (endsAt(said, limit.said) === true) return "waiting";
  return state === "answered" || hasNewAnswer ? "answered" : "unclear";
}

/** "In 2h" is another time in each notice. */
export function namesSameTime({ time, notice: mark }: Limit, { notice }: Conversation): boolean {
  return notice?.time === time && time !== null && (!notice.isWait || notice.mark === mark);
}

export function limitOf({ pane, agent, conversation }: Seen, reset: Reset, refusals = 0): Limit {
  return {
    pane,
    process: agent.holder,
    time: conversation.notice?.time ?? null,
    reset: reset.epochS,
    slack: reset.slackS,
    notice: conversation.notice?.mark ?? "",
    said: markOf(conversation.said),
    answered: markOf(conversation.answered),
    ...(conversation.printed && { printed: markOf(conversation.printed, 24) }),
    refusals,
  };
}

export function dueAtOf({ epochS, slackS }: Reset): number {
  return epochS + slackS;
}

/** Returns how many seconds to wait after so many refusals, if the notice names no time ahead. */
export function waitAfter(refusals: number, named: Reset | null): number {
  const firstS = named === null ? AGAIN_S.unknown : AGAIN_S.passed;
  return refusals < 1 ? 0 : Math.min(firstS * 2 ** (refusals - 1), AGAIN_S.longest);
}

/**
 * Returns the limit of the next ping for a limited agent, and when that ping is due.
 * @param before the same limit, as an earlier ping had it
 * @param refusals how many pings have not helped
 */
export function nextPing(
  timing: Timing,
  seen: Seen,
  before: Limit | null,
  refusals: number,
): Pick<Latest, "limit" | "dueAt"> {
  const now = Math.floor(timing.now);
  const { notice } = seen.conversation;
  const read = (lateS: number): Reset | null => timing.read(notice?.time, lateS);
  const isKnown = before !== null && namesSameTime(before, seen.conversation);
  const reset = isKnown ? { epochS: before.reset, slackS: before.slack } : read(STALE_S);
  const limit = limitOf(seen, reset ?? { epochS: now, slackS: 0 }, refusals);
  const after = (count: number): number => now + waitAfter(count, reset);
  if (reset === null) return { limit, dueAt: after(Math.max(refusals, 1)) };
  // A new time is believed at once, but not a short wait that comes again and again.
  if (dueAtOf(reset) > now) return { limit, dueAt: Math.max(dueAtOf(reset), after(refusals - 1)) };
  // A time of day that has passed may mean tomorrow.
  const coming = notice?.isWait ? now : dueAtOf(read(0) ?? reset);
  return {
    limit,
    dueAt: Math.min(after(refusals), coming > now ? coming : Infinity),
  };
}
