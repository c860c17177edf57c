/** Says how the conversation on a screen ends. An agent is limited only if its notice is last. */
import { sha256 } from "../../platform/hash.ts";
import { agentNamed, boxOf, recognise } from "./agents.ts";
import { readAnyProgram } from "./any_program.ts";
import {
  historyEnd,
  isAnswered,
  latestNotice,
  type Notice,
  promptLabel,
  timeIn,
} from "./notices.ts";
import type { Screen } from "./screen.ts";
import { mayBeReport, type Turn, turnsIn } from "./turns.ts";

export interface Conversation {
  /**
   * `unanswered`: a message of the user is last. `unclear`: the screen does not show the end, or
   * shows no conversation.
   */
  readonly state: "limited" | "working" | "answered" | "unanswered" | "unclear";
  /** Set if the agent is limited. */
  readonly notice?: Omit<Notice, "y">;
  /** The letters of what the user and the model have said, and of that up to the last answer. */
  readonly said: string;
  readonly answered: string;
  /** For a limited program that marks no turns: the letters of all its output. */
  readonly printed?: string;
}

const SCROLLED = /(?:to bottom|new messages?) .{0,20}↓|↓ .{0,20}to bottom/i;
const SPINNER =
  /^[·✢✳✶✻✽*] (?:\S+…|.*… \(\d)|^[^\s●⏺✦❯›>] .*esc to interr|^ [\u2801-\u28ff] [A-Z]|^ ?\w.*\(esc to cancel, /;
/** The options with which a model asks for a permission or a choice. */
const MODELS_QUESTION = /^[ │❯›●]*\d\. (?:Yes\b|Allow |Type something)/;
/** Claude Code's footer and its limit menu name the time too. */
const RESET_BELOW = /^ {2}⚠ Usage limit reached|\d\. (?:Stop and wait for|Wait here, then)/;

/** So many letters tell one place in a conversation from another. */
const MARK_LENGTH = 80;

/** @param program the name of the program that draws the screen */
export function conversationOn(screen: Screen, program: string): Conversation {
  const profile = recognise(screen);
  if (!agentNamed(program)?.isWatched && !profile?.isWatched) return ofAnyProgram(screen);
  const box = boxOf(profile, screen);
  const view = box ? "ready" : readAnyProgram(screen, "\0", "").state;
  const hasMenu = view === "limit" || view === "question";
  const isAtPrompt = Boolean(box) || (profile === null && !hasMenu);
  const end = box?.top ?? (isAtPrompt ? historyEnd(screen) : screen.rows.length);
  const [shown, footer] = [screen.rows.slice(0, end), screen.rows.slice(box?.bottom ?? end + 1)];
  if (shown.slice(-4).some((row) => SCROLLED.test(row))) return without("unclear");

  const layout = { isPlain: profile === null, hasMenu, hasLimitMenu: view === "limit" };
  const turns = turnsIn([...screen.history, ...shown], layout);
  const at = turns.findLastIndex(({ is }) => is === "user" || is === "model" || is === "notice");
  const [last, rest] = [turns[at], turns.slice(Math.max(at, 0)).flatMap(({ rows }) => rows)];
  const answers = turns.slice(0, turns.findLastIndex(({ is }) => is === "model") + 1);
  const words = { said: lettersOf(turns), answered: lettersOf(answers) };
  const limited = (text: string): Conversation => {
    const { time, isWait } = timeIn(text);
    return {
      ...words,
      state: "limited",
      notice: { time, isWait, mark: markOf(`${words.said}${time}`) },
    };
  };

  if (rest.some((row) => SPINNER.test(row)) || /esc to interr/.test(footer.join()))
    return { ...words, state: "working" };
  if (view === "question" && rest.some((row) => MODELS_QUESTION.test(row)))
    return without(last?.is === "notice" ? "unclear" : "answered");
  if (last?.is === "notice") return limited(last.rows.join("\n").split(/\n *\n/)[0] ?? "");
  // A full-screen agent has no scrollback in which to find a notice that has been pushed off.
  const below = (view === "limit" ? rest : footer).filter((row) => RESET_BELOW.test(row));
  if (below.length > 0 && last?.is !== "model")
    return limited(below.join("\n").replace("automatically at", "resets"));
  const lastCertain = turns.findLast((turn) => turn.is === "notice" || !mayBeReport(turn));
  if (!isAtPrompt || last === undefined || lastCertain?.is === "notice") return without("unclear");
  return { ...words, state: last.is === "model" ? "answered" : "unanswered" };
}

function without(state: Conversation["state"]): Conversation {
  return { state, said: "", answered: "" };
}

function ofAnyProgram(screen: Screen): Conversation {
  const notice = latestNotice(screen);
  if (isAnswered(screen, notice)) return without("answered");
  if (notice === null) return without("unclear");
  const end = historyEnd(screen);
  const marksTurns = recognise(screen) !== null || promptLabel(screen.rows[end]) !== undefined;
  if (marksTurns) return { ...without("limited"), notice };
  // An input box and a footer may follow, and a countdown changes its numbers.
  const box = screen.rows.findIndex((row, y) => y > notice.y && /^[─╭]{8}/.test(row));
  const output = screen.rows.slice(0, box === -1 ? end : box).join("");
  return { ...without("limited"), notice, printed: output.replace(/\d[hms]|\P{L}/gu, "") };
}

/** Leaves out what a redraw changes: the wrapping, and the hints that come and go. */
function lettersOf(turns: readonly Turn[]): string {
  const rows = turns.flatMap(({ is, rows }) => (is === "user" || is === "model" ? rows : []));
  const kept = rows.filter((row) => !/^(?: {6}| {2}[⎿└]\s+Tip: |$)/.test(row));
  return kept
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
