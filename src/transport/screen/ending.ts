/** Finds the turn that ends a conversation. An agent has stopped if that is its own error. */
import { namesLimit, timeIn } from "./limit_words.ts";
import { squash } from "./screen.ts";
import { isDone, rowsOf, type Sort, type Transcript, type Turn } from "./turns.ts";

export interface Ending {
  /** What the user and the model have said. */
  readonly talk: Turn[];
  /** Who has had the last word before any failure. */
  last: "user" | "model" | "limit" | null;
  /** The error at which the agent stands. */
  stop: Stop | null;
  /** Whether the screen shows that the last request has ended well, or that there was none. */
  isSettled: boolean;
  /** The index of the last turn that counts. */
  at: number;
}

interface Stop {
  readonly rows: readonly string[];
  readonly isLimit: boolean;
}

export function endingOf(turns: readonly Turn[], transcript: Transcript): Ending {
  const ending: Ending = {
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
      ending.stop = stopAt(turn);
      ending.at = at;
      ending.isSettled = false;
      isOpen = false;
      if (ending.stop.isLimit) ending.last = "limit";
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

/** Settles the sorts that look alike, by whether a request came before and its end after. */
function sortInPlace(
  turn: Turn,
  { mayBeReport }: Transcript,
  around: Readonly<Record<"isOpen" | "isDone" | "mayHideStop", boolean>>,
): Sort {
  const isAnswer = (): boolean => around.isDone || !mayBeReport?.(rowsOf(turn).join("\n"));
  const { is } = turn;
  if (is === "model") return around.isOpen || !around.mayHideStop || isAnswer() ? is : "report";
  if (is === "report") return around.isOpen && isAnswer() ? "model" : is;
  if (is !== "complaint") return is;
  // A command may quote the words of a limit, as in the name of a file, but hardly its time.
  const { rows, isLimit } = stopAt(turn);
  return around.isOpen || (isLimit && timeIn(rows.join("\n")).time !== null) ? "error" : is;
}

/** An error has its first paragraph and all that follows in its colour, but no hint at the right. */
function stopAt({ lines }: Turn): Stop {
  const rows: string[] = [];
  let isFirst = true;
  for (const { text, tone } of lines) {
    if (squash(text) === "") isFirst = false;
    else if (/^ {20}/.test(text) || (tone !== "warm" && (!isFirst || /^ {6}/.test(text)))) break;
    else rows.push(text.replace(/^\s*[^\p{ASCII}\p{L}]|│$/gu, "").trim());
  }
  return { rows, isLimit: namesLimit(rows) };
}
