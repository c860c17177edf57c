/** The limit that a ping belongs to: whether its agent still stands there, and when to ping. */
import { parseOrText } from "../../core/json.ts";
import type { Limit } from "../../core/revival.ts";
import type { Reset } from "../../core/time.ts";
import { type AgentProcess, zoneOf } from "../../transport/tmux/agent_process.ts";
import { type Conversation, endsAt, markOf } from "../../transport/tmux/conversation.ts";
import { unlessRefused } from "../../transport/tmux/pane.ts";
import type { Context } from "../context.ts";
import { readReset } from "../values.ts";

/** A notice stays in its pane, so its time may have passed this long ago and still mean now. */
export const STALE_S = 6 * 3_600;
/** The first wait if a notice names a time that has passed, or none. Each refusal doubles it. */
export const AGAIN_S = { passed: 300, unknown: 900, longest: 4 * 3_600 };
/** After this, the same time of day may be that of another limit. */
const SAME_TIME_S = 12 * 3_600;

/** An agent at one moment. */
export interface Seen {
  readonly pane: string;
  readonly agent: AgentProcess;
  readonly conversation: Conversation;
}

/** The pane option that has a `Latest`, as JSON. It ends with its pane, and survives a rename. */
export const LATEST = "@outbox-ping";

/** The latest ping for a limit in a pane. */
export interface Latest {
  readonly id: string;
  readonly key: string;
  /** A checksum of the path of its database. */
  readonly database: string;
  readonly dueAt: number;
  readonly limit: Limit;
  /** `cancelled` by the user, or `over` because the agent has gone on. */
  readonly ended?: "cancelled" | "over";
}

export function parseLatest(option: string): Latest | null {
  const latest = Object(parseOrText(option)) as Partial<Latest>;
  return latest.id === undefined || latest.limit === undefined ? null : (latest as Latest);
}

export function isOpen(latest: Latest | null): latest is Latest {
  return latest !== null && latest.ended !== "over";
}

/** What has become of an agent since its limit. */
export type Progress = "waiting" | "unclear" | "answered" | "working" | "replaced";

export function progressSince(limit: Limit, { agent, conversation }: Seen, now: number): Progress {
  const { state, said, answered, printed = "" } = conversation;
  if (agent.holder !== limit.process) return "replaced";
  if (state === "unclear" || state === "working") return state;
  if (endsAt(printed, limit.printed ?? "") === false) return "unclear";
  const hasNewAnswer = endsAt(answered, limit.answered) === false;
  if (state === "limited") {
    const isSame = namesSameTime(limit, conversation) && now < limit.reset + SAME_TIME_S;
    const isFirstAnswer = parseInt(limit.answered) === 0 && answered !== "";
    return (hasNewAnswer || isFirstAnswer) && !isSame ? "answered" : "waiting";
  }
  // A notice may vanish, while nothing else has changed.
  if (endsAt(said, limit.said) === true) return "waiting";
  return state === "answered" ? "answered" : "unclear";
}

/** "In 2h" is another time in each notice. */
export function namesSameTime({ time, notice: mark }: Limit, { notice }: Conversation): boolean {
  return notice?.time === time && time !== null && (!/ in /.test(time) || notice.mark === mark);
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

/**
 * Reads the time of a notice, in the zone of the agent that has printed it.
 * @throws OutboxError `usage`
 */
export function resetOf(
  context: Context,
  time: string | null | undefined,
  agent: AgentProcess | null,
  lateS?: number,
): Reset | null {
  if (time == null) return null;
  const own = agent && zoneOf(agent, context.env["TZ"]);
  const reader = own ? { ...context, zone: own.zone, env: { TZ: own.TZ } } : context;
  const how = { name: "the notice", reader, past: false, after: undefined, lateS };
  const { epochS, slackS } = readReset(time, how);
  return { epochS: Math.ceil(epochS), slackS };
}

export function dueAtOf({ epochS, slackS }: Reset): number {
  return epochS + slackS;
}

/**
 * Returns the limit of the next ping for a limited agent, and when that ping is due.
 * @param before the same limit, as an earlier ping had it
 * @param refusals how many pings have not helped
 */
export function nextPing(
  context: Context,
  seen: Seen,
  before: Limit | null,
  refusals: number,
): Pick<Latest, "limit" | "dueAt"> {
  const now = Math.floor(context.clock.now());
  const time = seen.conversation.notice?.time;
  const read = (lateS: number): Reset | null =>
    unlessRefused(() => resetOf({ ...context, warn() {} }, time, seen.agent, lateS));
  const isKnown = before !== null && namesSameTime(before, seen.conversation);
  const reset = isKnown ? { epochS: before.reset, slackS: before.slack } : read(STALE_S);
  const limit = limitOf(seen, reset ?? { epochS: now, slackS: 0 }, refusals);
  const after = (firstS: number, count: number): number =>
    now + (count < 1 ? 0 : Math.min(firstS * 2 ** (count - 1), AGAIN_S.longest));
  if (reset === null) return { limit, dueAt: after(AGAIN_S.unknown, Math.max(refusals, 1)) };
  // A new time is believed at once, but not a short wait that comes again and again.
  if (dueAtOf(reset) > now)
    return { limit, dueAt: Math.max(dueAtOf(reset), after(AGAIN_S.passed, refusals - 1)) };
  // A time of day that has passed may mean tomorrow.
  const coming = / in /.test(time ?? "") ? now : dueAtOf(read(0) ?? reset);
  return {
    limit,
    dueAt: Math.min(after(AGAIN_S.passed, refusals), coming > now ? coming : Infinity),
  };
}
