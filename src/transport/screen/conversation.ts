/** Says how the conversation on a screen ends, and what its agent is doing. */
import { sha256 } from "../../platform/hash.ts";
import type { Agent } from "./agent.ts";
import { agentNamed, boxOf, recognise } from "./agents.ts";
import { type Ending, endingOf } from "./ending.ts";
import { isTransient } from "./error_words.ts";
import type { Box } from "./input_box.ts";
import { type Notice, timeIn } from "./limit_words.ts";
import { historyEnd, isAnswered, latestNotice, promptLabel } from "./notices.ts";
import { readWithoutBox } from "./reading.ts";
import { type Screen, textOf } from "./screen.ts";
import { rowsOf, type Transcript, type Turn, turnsIn } from "./turns.ts";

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
  /** Whether the model has asked a question, and would take the next message for the reply. */
  readonly hasLostReply?: boolean | undefined;
  /** Set if a panel is open that Escape closes. It has a notice if it shows a used-up limit. */
  readonly panel?: { readonly notice?: Notice };
  /** What the user has typed into the input box, up to the cursor. */
  readonly draft?: string;
  /** The letters of what the user and the model have said, and of that up to the last answer. */
  readonly said: string;
  readonly answered: string;
  /** For a limited program that marks no turns: the letters of all its output. */
  readonly printed?: string;
}

/** Whether the agent has stopped in a way that a later ping can end. */
export function awaitsPing({ notice, failure }: Conversation): boolean {
  return notice !== undefined || failure === "transient";
}

/** So many letters tell one place in a conversation from another. */
const MARK_LENGTH = 80;

/** @param program the name of the program that draws the screen */
export function conversationOn(screen: Screen, program: string): Conversation {
  const named = agentNamed(program);
  const agent = named?.transcript ? named : recognise(screen);
  return agent?.transcript ? ofAgent(screen, agent, agent.transcript) : ofAnyProgram(screen);
}

function ofAgent(screen: Screen, agent: Agent, transcript: Transcript): Conversation {
  const box = boxOf(agent, screen);
  const conversation = ofTurns(screen, agent, transcript, box);
  if (box !== null) return { ...conversation, draft: draftIn(screen, box) };
  const rows = transcript.panel?.(screen.rows);
  if (rows == null) return conversation;
  const { notice } = limitedBy(rows, { said: "", answered: "" });
  return { ...conversation, panel: notice.time === null ? {} : { notice } };
}

function ofTurns(
  screen: Screen,
  agent: Agent,
  transcript: Transcript,
  box: Box | null,
): Conversation {
  const { scrolled, spinner, busyFooter, busyTitle, question, limitBelow } = transcript;
  const isPlain = box === null && recognise(screen, [agent]) === null;
  const view = box ? "ready" : readWithoutBox(screen, agent, "\0", "").state;
  const hasMenu = view === "limit" || view === "question";
  const isAtPrompt = box !== null || (isPlain && !hasMenu);
  const end = box?.top ?? (isAtPrompt ? historyEnd(screen) : screen.rows.length);
  const [shown, footer] = [screen.lines.slice(0, end), screen.rows.slice(box?.bottom ?? end + 1)];
  if (shown.slice(-4).some(({ text }) => scrolled?.test(text))) return without("unclear");

  const layout = { isPlain, hasMenu, hasLimitMenu: view === "limit" };
  const turns = turnsIn([...screen.history, ...shown], transcript, layout);
  const ending = endingOf(turns, transcript);
  const { last, stop, isSettled } = ending;
  const rest = turns.slice(ending.at).flatMap(rowsOf);
  const words = wordsOf(ending, transcript);

  if (rest.some((row) => spinner.test(row)) || busyFooter?.test(footer.join()))
    return { ...words, state: "working", activity: "working" };
  if (view === "question" && rest.some((row) => question.test(row)))
    return without(last === "limit" ? "unclear" : "answered", "asking");
  const resuming = stop && {
    resumeCommand: transcript.resumeCommand?.(turns, footer.join()),
    hasLostReply: transcript.forgetsFailedMessage && endsInReply(ending),
  };
  if (stop?.isLimit)
    return {
      ...limitedBy(stop.rows, words),
      isDeclined: transcript.isDeclined?.(rest),
      ...resuming,
    };
  // A full-screen agent has no scrollback in which to find a notice that has been pushed off.
  const below = limitBelow?.(view === "limit" ? rest : footer) ?? [];
  if (below.length > 0 && last !== "model") return limitedBy(below, words);
  const draft = box === null ? "" : draftIn(screen, box);
  // Between the conversation and the box's upper rule is otherwise an empty row or a hint.
  if (transcript.suggestsFor?.test(draft) && screen.rows[end - 2] !== "") return without("unclear");
  const state = last === "model" ? "answered" : "unanswered";
  const base = isAtPrompt && last !== null ? ({ ...words, state } as const) : without("unclear");
  if (stop !== null) {
    const failure = isTransient(stop.rows) ? "transient" : "lasting";
    return { ...base, ...words, activity: "failed", error: stop.rows[0], failure, ...resuming };
  }
  if (busyTitle?.test(screen.title)) return { ...base, activity: "working" };
  if (view === "limit" && isSettled) return { ...base, activity: "asking" };
  const hasEnded = last !== "model" || turns.slice(ending.at).some(({ is }) => is === "done");
  const mayBeBusy = transcript.draftHidesFooter && draft !== "" && !hasEnded;
  return { ...base, activity: isAtPrompt && isSettled && !mayBeBusy ? "idle" : "unknown" };
}

/** Whether only the user has spoken since an answer that asks a question. */
function endsInReply({ talk }: Ending): boolean {
  const answer = talk.findLast(({ is }) => is === "model");
  return (
    answer !== undefined && answer !== talk.at(-1) && /[?？](?!\w)/.test(rowsOf(answer).join("\n"))
  );
}

/** Returns the text before the cursor, which no placeholder is part of. */
function draftIn({ cells, cursor }: Screen, { top, left }: Box): string {
  return cells
    .slice(top, cursor.y + 1)
    .map((row, y) => textOf(row.slice(left, top + y === cursor.y ? cursor.x : undefined)))
    .join("\n");
}

type Words = Pick<Conversation, "said" | "answered">;

function limitedBy(rows: readonly string[], words: Words): Conversation & { notice: Notice } {
  const { time, isWait } = timeIn(rows.join("\n"));
  const notice = { time, isWait, mark: markOf(`${words.said}${time}`) };
  return { ...words, state: "limited", activity: "limited", error: rows[0], notice };
}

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
  // An input box and a footer may follow, and a countdown changes its numbers.
  const box = screen.rows.findIndex((row, y) => y > notice.y && /^[─╭]{8}/.test(row));
  const output = screen.rows.slice(0, box === -1 ? end : box).join("");
  return {
    ...without("limited", "limited"),
    notice,
    printed: output.replace(/\d[hms]|\P{L}/gu, ""),
  };
}

function wordsOf({ talk }: Ending, transcript: Transcript): Words {
  const answers = talk.slice(0, talk.findLastIndex(({ is }) => is === "model") + 1);
  return { said: lettersOf(talk, transcript), answered: lettersOf(answers, transcript) };
}

/** Leaves out what a redraw changes: the wrapping, and the hints that come and go. */
function lettersOf(turns: readonly Turn[], { hint }: Transcript): string {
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
