/**
 * Says how the conversation on a screen ends, and what its agent is doing. For an agent with a
 * transcript, the screen is divided into conversation, input box and footer. `turnsIn` splits the
 * conversation into turns, and `endingOf` finds the turn that ends it. The first case that applies
 * then decides: the agent is working, asking, limited, stopped on another error, or idle. If the
 * end may be hidden, as when the user has scrolled back, the state is `unclear` rather than a
 * guess. Any other program has no known turns, so its rows are searched for a limit notice. The
 * result includes the letters of what was said, whose checksums let a later look tell whether the
 * conversation has moved on.
 */
import { sha256 } from "../../platform/hash.ts";
import type { Agent } from "./agent.ts";
import { agentNamed, boxOf, recognise } from "./agents.ts";
import { type ConversationEnding, endingOf } from "./ending.ts";
import { type Notice, timeIn } from "./limit_words.ts";
import { historyEnd, isAnswered, latestNotice, promptLabel } from "./notices.ts";
import {
  type AgentOutput,
  outputOn,
  partsOf,
  type ScreenParts,
  type ScrolledView,
  scrolledView,
} from "./parts.ts";
import type { Screen } from "./screen.ts";
import { rowsOf, type Transcript, type ConversationTurn, turnsIn } from "./turns.ts";

export type Activity = "working" | "idle" | "asking" | "limited" | "failed" | "unknown";

export interface Conversation {
  /**
   * What it means for a ping. `unanswered`: the model has not answered the last message. `unclear`:
   * the screen does not show the end, or shows no conversation.
   */
  readonly state: "limited" | "working" | "answered" | "unanswered" | "unclear";
  readonly activity: Activity;
  /** The first line of the error at which the agent has stopped. */
  readonly error?: string | undefined;
  /** Set if the agent is limited. */
  readonly notice?: Notice;
  /** Set if it has stopped on another error. An overload or a lost connection is `transient`. */
  readonly failure?: "transient" | "lasting";
  /** Whether the user has cancelled the agent's own plan to continue at the reset. */
  readonly isDeclined?: boolean | undefined;
  /** The command that resumes its work, if a message would start only one turn. */
  readonly resumeCommand?: string | undefined;
  /** Whether the reply to the model's question was lost, so a ping would be taken as the reply. */
  readonly hasLostReply?: boolean | undefined;
  /** Set if a panel is open that Escape closes. It has a notice if it shows a used-up limit. */
  readonly panel?: { readonly notice?: Notice };
  /** Set if the user has scrolled back in the agent's own view. */
  readonly scrolled?: ScrolledView;
  /** Whether nothing has been said below the agent's banner, as after `/clear`. */
  readonly isEmpty?: boolean;
  /** Whether an idle agent shows an error that has interrupted no work, and so needs no ping. */
  readonly hasHarmlessError?: boolean;
  /** Set if the agent has a transcript. */
  readonly output?: AgentOutput;
  /** What the user has typed into the input box, up to the cursor. */
  readonly draft?: string;
  /** The letters and digits of the latest rows that the user and the model have written. */
  readonly said: string;
  /** Like `said`, but ending with the model's last answer. */
  readonly answered: string;
  /** For a limited program that marks no turns: the letters of all its output. */
  readonly printed?: string;
}

/** Whether the agent has stopped in a way that a later ping can end. */
export function awaitsPing({ notice, failure }: Conversation): boolean {
  return notice !== undefined || failure === "transient";
}

/** This many letters are enough to tell one place in a conversation from another. */
const MARK_LENGTH = 80;

/** @param program the name of the program that draws the screen */
export function conversationOn(screen: Screen, program: string): Conversation {
  const named = agentNamed(program);
  const agent = named?.transcript ? named : recognise(screen);
  return agent?.transcript ? ofAgent(screen, agent, agent.transcript) : ofAnyProgram(screen);
}

function ofAgent(screen: Screen, agent: Agent, transcript: Transcript): Conversation {
  const box = boxOf(agent, screen);
  const parts = partsOf(screen, agent, box);
  const output = outputOn(screen, parts, transcript);
  const conversation = { ...ofTurns(screen, parts, transcript), output };
  if (box !== null) return { ...conversation, draft: parts.draft };

  const rows = transcript.panel?.(screen.rows);
  if (rows == null) return conversation;
  const { notice } = limitedBy(rows, { said: "", answered: "" });
  return { ...conversation, panel: notice.time === null ? {} : { notice } };
}

function ofTurns(screen: Screen, parts: ScreenParts, transcript: Transcript): Conversation {
  const { spinner, busyFooter, busyTitle, busyRow, question, limitBelow, revised } = transcript;
  const { view, layout, isAtPrompt, end, shown, draft, footer } = parts;
  const scrolled = scrolledView(screen, parts, transcript);
  if (scrolled !== null)
    return { ...without("unclear", scrolled.isAsking ? "asking" : "unknown"), scrolled };

  const drawn = turnsIn([...screen.history, ...shown], transcript, layout);
  const turns = revised?.(drawn, { width: screen.width, draft, footer }) ?? drawn;
  const ending = endingOf(turns, transcript);
  const { last, stop, isSettled } = ending;
  const lastRows = turns.slice(ending.at).flatMap(rowsOf);
  const words = wordsOf(ending, transcript);

  const isWorking = lastRows.some((row) => spinner.test(row)) || busyFooter?.test(footer.join());
  if (isWorking) return { ...words, state: "working", activity: "working" };

  const showsDialog = view === "question" && lastRows.some((row) => question.test(row));
  const hidesDialog = stop === null && lastRows.some((row) => transcript.hiddenQuestion?.test(row));
  const isAsking = showsDialog || hidesDialog;
  if (isAsking) return without(last === "limit" ? "unclear" : "answered", "asking");

  const resuming = stop && howToResume(transcript, turns, footer);
  if (stop?.cause === "limit") {
    const isDeclined = transcript.isDeclined?.(lastRows);
    return { ...limitedBy(stop.rows, words), isDeclined, ...resuming };
  }

  // A full-screen agent has no scrollback, so only its footer or menu may still show the limit.
  const limitRows = limitBelow?.(layout.hasLimitMenu ? lastRows : footer) ?? [];
  if (limitRows.length > 0 && last !== "model") return limitedBy(limitRows, words);

  // Unless suggestions cover it, the row above the box's upper rule is empty or holds a hint.
  const mayBeCovered = transcript.suggestsFor?.test(draft) && screen.rows[end - 2] !== "";
  if (mayBeCovered) return without("unclear");

  const showsEnd = isAtPrompt && last !== null;
  const state = last === "model" ? "answered" : "unanswered";
  const base = showsEnd ? ({ ...words, state } as const) : without("unclear");
  if (stop !== null) {
    const failure = stop.cause;
    return { ...base, ...words, activity: "failed", error: stop.rows[0], failure, ...resuming };
  }

  const isBusy = busyTitle?.test(screen.title) || lastRows.some((row) => busyRow?.test(row));
  if (isBusy) return { ...base, activity: "working" };
  if (layout.hasLimitMenu && isSettled) return { ...base, activity: "asking" };

  const isFooterHidden = transcript.draftHidesFooter && draft !== "";
  const mayBeBusy = isFooterHidden && endsInUnfinishedAnswer(turns, ending);
  const isIdle = isAtPrompt && isSettled && !mayBeBusy;
  if (!isIdle) return { ...base, activity: "unknown" };

  const hasHarmlessError = turns.some(({ is }) => is === "harmless");
  return { ...base, activity: "idle", isEmpty: last === null, hasHarmlessError };
}

function howToResume(
  transcript: Transcript,
  turns: readonly ConversationTurn[],
  footer: readonly string[],
): Pick<Conversation, "resumeCommand" | "hasLostReply"> {
  return {
    resumeCommand: transcript.resumeCommand?.(turns, footer.join()),
    hasLostReply: hasLostReply(turns, transcript),
  };
}

function endsInUnfinishedAnswer(
  turns: readonly ConversationTurn[],
  { last, at }: ConversationEnding,
): boolean {
  return last === "model" && !turns.slice(at).some(({ is }) => is === "done");
}

const ASKS_FOR_REPLY = /[?？](?!\w)|\b(?:let\s+me\s+know|please\s+(?:confirm|reply|tell))\b/i;

/**
 * Whether the last answer asks a question, and the model has not received the user's reply. A
 * message that follows an error is no reply: it may be an earlier ping for the unfinished answer.
 */
function hasLostReply(
  turns: readonly ConversationTurn[],
  { forgetsFailedMessage }: Transcript,
): boolean {
  const answer = turns.findLast(({ is }) => is === "model");
  if (forgetsFailedMessage === undefined || answer === undefined) return false;
  const since = turns.slice(turns.indexOf(answer));

  const asksQuestion = ASKS_FOR_REPLY.test(rowsOf(answer).join("\n"));
  const hasReply = since.find(({ is }) => is === "user" || is === "error")?.is === "user";
  const hasActed = since.flatMap(rowsOf).some((row) => forgetsFailedMessage.unless.test(row));
  return asksQuestion && hasReply && !hasActed;
}

type Words = Pick<Conversation, "said" | "answered">;

function limitedBy(rows: readonly string[], words: Words): Conversation & { notice: Notice } {
  const { time, isWait } = timeIn(rows.join("\n"));
  const notice = { time, isWait, mark: markOf(`${words.said}${time}`) };
  return { ...words, state: "limited", activity: "limited", error: rows[0], notice };
}

/** Returns a conversation without any record of what was said. */
function without(state: Conversation["state"], activity: Activity = "unknown"): Conversation {
  return { state, activity, said: "", answered: "" };
}

function ofAnyProgram(screen: Screen): Conversation {
  const notice = latestNotice(screen);
  if (isAnswered(screen, notice)) return without("answered");
  if (notice === null) return without("unclear");

  const end = historyEnd(screen);
  const marksTurns = recognise(screen) !== null || promptLabel(screen.rows[end]) !== undefined;
  if (marksTurns) return { ...without("limited", "limited"), notice };

  // `printed` leaves out what changes by itself: the input box, the footer and any countdown.
  const box = screen.rows.findIndex((row, y) => y > notice.y && /^[─╭]{8}/.test(row));
  const output = screen.rows.slice(0, box === -1 ? end : box).join("");
  return {
    ...without("limited", "limited"),
    notice,
    printed: output.replace(/\d[hms]|\P{L}/gu, ""),
  };
}

function wordsOf({ talk }: ConversationEnding, transcript: Transcript): Words {
  const answers = talk.slice(0, talk.findLastIndex(({ is }) => is === "model") + 1);
  return { said: lettersOf(talk, transcript), answered: lettersOf(answers, transcript) };
}

/** Leaves out what a redraw changes: the wrapping, and the hints that come and go. */
function lettersOf(turns: readonly ConversationTurn[], { hint }: Transcript): string {
  return turns
    .flatMap(rowsOf)
    .filter((row) => !/^(?: {6}|$)/.test(row) && !hint?.test(row))
    .slice(-MARK_LENGTH)
    .join("")
    .replace(/[^\p{L}\p{N}]/gu, "");
}

/** Returns a checksum of the end of a text, which can be stored without the conversation. */
export function markOf(text: string, length: number = MARK_LENGTH): string {
  const end = text.slice(-length);
  return `${end.length}:${sha256(end).slice(0, 12)}`;
}

/** Whether a text still ends as it did. Undefined if too little of it was, or is, on the screen. */
export function endsAt(text: string, mark: string): boolean | undefined {
  const length = parseInt(mark);
  return length > 0 && text.length >= length ? markOf(text, length) === mark : undefined;
}
