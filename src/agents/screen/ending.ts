/**
 * Finds the turn that ends a conversation. An agent has stopped if that turn is its own error. The
 * turns are read from oldest to newest, while tracking whether a request to the model is open. That
 * tells lookalikes apart: the same row may be an answer or an error during a request, and the
 * output of a slash command outside one. An error sets `stop`. Only a later answer, interruption or
 * sent message clears it. Commands, status lines and queued messages do not, so an agent is still
 * at its limit after the user has run /usage.
 */
import { isTransient } from "./error_words.ts";
import { namesLimit, timeIn } from "./limit_words.ts";
import { squash } from "./screen.ts";
import { isDone, rowsOf, type RowType, type Transcript, type ConversationTurn } from "./turns.ts";

export interface ConversationEnding {
  /** What the user and the model have said. */
  readonly talk: ConversationTurn[];
  /** Whose turn came last. A limit counts, but any other error leaves this unchanged. */
  last: "user" | "model" | "limit" | null;
  /** The error at which the agent has stopped. */
  stop: Stop | null;
  /** Whether the screen shows that the last request has ended well, or that there was none. */
  isSettled: boolean;
  /** The index of the turn that ends the conversation. */
  at: number;
}

interface Stop {
  readonly rows: readonly string[];
  readonly cause: "limit" | "transient" | "lasting";
}

export function endingOf(
  turns: readonly ConversationTurn[],
  transcript: Transcript,
): ConversationEnding {
  const ending: ConversationEnding = {
    talk: [],
    last: null,
    stop: null,
    isSettled: turns[0]?.is === "banner",
    at: 0,
  };
  /** Whether the next error or answer would be the result of a request to the model. */
  let isOpen = false;

  for (const [at, turn] of turns.entries()) {
    const mayHideStop = ending.stop !== null || ending.last === null;
    const is = sortInPlace(turn, transcript, { isOpen, mayHideStop, isDone: isDone(turns, at) });

    if (is === "command" || is === "shell" || is === "done") isOpen = false;
    else if (is === "complaint") ending.isSettled = false;
    else if (is === "error") {
      ending.stop = stopAt(turn, transcript);
      ending.at = at;
      ending.isSettled = false;
      isOpen = false;
      if (ending.stop.cause === "limit") ending.last = "limit";
    } else if (is === "user" || is === "queued" || is === "interruption" || is === "model") {
      ending.talk.push({ ...turn, is });
      isOpen = is !== "interruption";
      if (is === "queued" && ending.stop !== null) continue;
      ending.last = is === "model" ? "model" : "user";
      ending.isSettled = is === "model" || is === "interruption";
      ending.stop = null;
      ending.at = at;
    }
  }
  return ending;
}

/**
 * Tells an answer from a command's report, and a failed request from a command's complaint. They
 * look alike, so it matters whether a request is open, and whether a `done` turn follows.
 */
function sortInPlace(
  turn: ConversationTurn,
  transcript: Transcript,
  around: Readonly<Record<"isOpen" | "isDone" | "mayHideStop", boolean>>,
): RowType {
  const { mayBeReport } = transcript;
  const isAnswer = (): boolean => around.isDone || !mayBeReport?.(rowsOf(turn).join("\n"));
  const { is } = turn;
  if (is === "model") return around.isOpen || !around.mayHideStop || isAnswer() ? is : "report";
  if (is === "report") return around.isOpen && isAnswer() ? "model" : is;
  if (is !== "complaint") return is;

  // A command may quote the words of a limit, as in the name of a file, but hardly its time.
  const { rows, cause } = stopAt(turn, transcript);
  const isLimitWithTime = cause === "limit" && timeIn(rows.join("\n")).time !== null;
  return around.isOpen || isLimitWithTime ? "error" : is;
}

/**
 * Collects the text of an error: its first paragraph, and any further rows in a warm colour. A hint
 * that is indented far to the right ends it.
 */
function stopAt(turn: ConversationTurn, { lastingError }: Transcript): Stop {
  const rows: string[] = [];
  let isFirst = true;
  for (const { text, tone } of turn.lines) {
    if (squash(text) === "") isFirst = false;
    else if (/^ {20}/.test(text) || (tone !== "warm" && (!isFirst || /^ {6}/.test(text)))) break;
    else rows.push(text.replace(/^\s*[^\p{ASCII}\p{L}]|│$/gu, "").trim());
  }

  if (lastingError?.test(squash(rowsOf(turn).join("")))) return { rows, cause: "lasting" };
  if (namesLimit(rows)) return { rows, cause: "limit" };
  return { rows, cause: isTransient(rows) ? "transient" : "lasting" };
}
