/** Sends a ping that belongs to a limit, but only if its agent is still waiting there. */
import type { Clock } from "../../core/clock.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import { originalOf } from "../../core/fallback.ts";
import { DEFAULT_PING_TEXT, type AgentStop } from "../../core/revival.ts";
import { standingOf } from "../../platform/host.ts";
import { conversationOn } from "../screen/conversation.ts";
import { nullIfRefused } from "../tmux/client.ts";
import type { Pane, AgentScreen } from "../tmux/pane.ts";
import { Typist } from "../tmux/typist.ts";
import type { Context } from "../../app/context.ts";
import { limitOf, nextPing, type AgentProgress, progressSince } from "../watch/limits.ts";
import { isWantedAnyway, latestIn, recordEnd, recordPing } from "../watch/pane_record.ts";
import {
  bodyOf,
  enqueuePing,
  keyAfter,
  type Pings,
  type Unneeded,
  withdraw,
} from "../watch/pings.ts";
import { isStillLimited, REFUSAL_MS } from "./refusals.ts";
import { recordTaken } from "../watch/taken.ts";
import { timingFor } from "../watch/timing.ts";

/** How long to wait after closing a panel. */
const PANEL_MS = 3_000;

const LOST_REPLY =
  "the agent forgets a message that has failed, so a ping would answer its question; send your reply again";

export type Woken =
  | { readonly is: "taken" }
  /** The ping has ended, and nothing was typed. */
  | { readonly is: "unneeded"; readonly why: string }
  /** `until` is when the next ping is due, or with `retry`, the next attempt of this one. */
  | { readonly is: "limited" | "retry"; readonly until: number };

interface Attempt {
  readonly row: Dispatch;
  readonly limit: AgentStop;
  readonly text: string;
  /** @throws OutboxError `no` */
  readonly findPane: () => Promise<Pane>;
}

/**
 * Makes one attempt at a conditional ping:
 * 1. Read the pane, and cancel the ping if it is no longer needed.
 * 2. Choose the text and type it.
 * 3. Read the agent's reaction, and enqueue the next ping if it is still stopped.
 *
 * @throws OutboxError `no`, which fails the attempt, as when the screen is unclear
 */
export async function wakeAtLimit(
  context: Context,
  pings: Pings,
  attempt: Attempt,
): Promise<Woken> {
  const { clock } = context;
  const { row, limit, findPane } = attempt;

  // A missing pane fails the attempt unless the agent is known to have ended, because the agent may
  // be on another tmux server or host.
  const isGone = standingOf(limit.process) === "gone";
  const pane = await (isGone ? findPane().catch(nullIfRefused) : findPane());
  const latest = pane && (await latestIn(pane));

  const end = async (why: Unneeded): Promise<Woken> => {
    const summary = await withdraw(pings.store, row.id, why, true);
    if (pane && latest?.id === row.id)
      await recordEnd(pane, latest, why === "declined" ? "cancelled" : "over");
    return { is: "unneeded", why: summary ?? "the ping has already ended" };
  };
  if (pane === null) return end("replaced");

  const look = async (): Promise<AgentProgress | "declined"> => {
    const seen = await agentOf(pane, limit);
    const progress = seen ? progressSince(limit, seen, clock.now()) : "replaced";
    const isDeclined = seen?.conversation.isDeclined && !isWantedAnyway(limit, latest);
    return progress === "waiting" && isDeclined ? "declined" : progress;
  };

  const before = await uncovered(pane, limit, clock);
  if (before === null) return end("replaced");
  const progress = await look();
  if (progress === "unclear")
    throw pane.failure("cannot tell whether the agent is still at its limit, so nothing was typed");
  if (progress !== "waiting") return end(progress);

  // `revive --from-pane` and the watcher may have found the same limit at once, and each enqueued a
  // ping. The one that the pane records wins. A fallback's copy counts as its original.
  const remembersOtherPing = latest && latest.id !== row.id && latest.id !== originalOf(row);
  const other = remembersOtherPing && (await pings.store.find({ id: latest.id }));
  const isSuperseded = other && isUnfinished(other.row) && latest.limit.process === limit.process;
  if (isSuperseded) return end("renewed");

  // The typist checks again before it pastes and submits, as the agent may resume by itself.
  const objection = async (): Promise<Unneeded | null> => {
    const now = await look();
    return now === "waiting" || now === "unclear" ? null : now;
  };

  // The user's --text comes first, then a resume command such as Codex's `/goal resume`, then
  // `run.wake_text`, and last the default text.
  const hasOwnText = bodyOf(row).text !== undefined;
  const preferredText = before.conversation.resumeCommand ?? pings.settings.run.wake_text;
  const hasDefaultText = !hasOwnText && attempt.text === DEFAULT_PING_TEXT;
  const text = hasDefaultText && preferredText ? preferredText : attempt.text;
  const isStandardText = text === DEFAULT_PING_TEXT || text === pings.settings.run.wake_text;
  const wouldAnswerQuestion = before.conversation.hasLostReply && isStandardText;
  const veto = wouldAnswerQuestion ? LOST_REPLY : null;

  const typed = await new Typist(pane, text, clock).submit(row.id, { objection, hasOwnText, veto });
  if (typed.objection) return end(typed.objection);
  const typedAt = clock.now();
  if (typed.isTaken) await clock.sleep(REFUSAL_MS);

  const seen = await pane.see().catch(nullIfRefused);
  if (seen) await recordTaken(pane, typedAt, before.conversation, seen);
  // If only a panel showed the limit, compare with the conversation as it was just before typing.
  const known = limit.isUnseen
    ? limitOf(before, { epochS: limit.reset, slackS: limit.slack })
    : limit;
  const isRefused = seen !== null && isStillLimited(known, seen, { ...typed, text }, clock.now());
  if (!isRefused) {
    if (!typed.isTaken) throw pane.failure("the agent is still at its limit");
    // The resume command is still to be sent if a menu hid the need, or the ping had its own text.
    const { resumeCommand = text } = conversationOn(typed.screen, before.agent.program);
    if (resumeCommand !== text)
      await new Typist(pane, resumeCommand, clock).submit(row.id).catch(nullIfRefused);
    return { is: "taken" };
  }

  const timing = timingFor(context, seen.agent);
  const next = nextPing(timing, seen, limit, limit.refusals + 1, timing.now);
  const ping = { ...next, seat: row.deliver_to, tmux: pane.tmux, key: keyAfter(row.id, limit) };
  await recordPing(pane, await enqueuePing(pings, ping, row));

  // A text that was never typed must not count as delivered. The next ping has inherited it.
  const isOwnTextUnsent = !typed.isTaken && hasOwnText;
  if (isOwnTextUnsent) await withdraw(pings.store, row.id, "renewed", true);
  return { is: "limited", until: next.dueAt };
}

function isUnfinished({ status }: Dispatch): boolean {
  return status === "pending" || status === "delivering";
}

/**
 * Closes a panel that covers the conversation. Escape is pressed only once, because a second one
 * would cancel the agent's own plan to continue.
 */
async function uncovered(pane: Pane, limit: AgentStop, clock: Clock): Promise<AgentScreen | null> {
  const seen = await agentOf(pane, limit);
  if (seen?.conversation.panel === undefined) return seen;
  await using _ = await pane.lock();
  const { screen } = await pane.requireAgent();
  if (conversationOn(screen, seen.agent.program).panel !== undefined) await pane.press("Escape");
  // The agent may continue by itself as soon as the panel has closed.
  await clock.sleep(PANEL_MS);
  return agentOf(pane, limit);
}

/**
 * Reads the screen of the process that met this limit. Returns null if that process has ended.
 * @throws OutboxError `no` if it may be alive, but is not in the pane's foreground
 */
async function agentOf(pane: Pane, limit: AgentStop): Promise<AgentScreen | null> {
  const seen = await pane.see();
  if (seen?.agent.holder === limit.process) return seen;
  if (standingOf(limit.process) === "gone") return null;
  throw pane.failure(
    "the limited agent is not in the foreground of this pane; it may be suspended, or on another tmux server or host",
  );
}
