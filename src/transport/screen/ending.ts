/** Finds the turn that ends a conversation. An agent has stopped if that is its own error. */
import { namesLimit } from "./limit_words.ts";
import { squash } from "./screen.ts";
import { isDone, rowsOf, type Transcript, type Turn } from "./turns.ts";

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
  /** What the next error or answer would be the result of. */
  let open: "request" | "command" | null = null;
  for (const [at, turn] of turns.entries()) {
    const { is } = turn;
    if (is === "command" || is === "shell") open = "command";
    else if (is === "done") {
      ending.isSettled ||= open === "request";
      open = null;
    } else if (is === "error" || is === "complaint") {
      const stop = stopAt(turn);
      if (stop.isLimit) ending.last = "limit";
      if (stop.isLimit || is === "error" || open === "request")
        [ending.stop, ending.at] = [stop, at];
      // Without a command, the agent may have made a request by itself.
      ending.isSettled &&= open === "command";
      open = null;
    } else if (is === "user" || is === "queued" || is === "interruption" || is === "model") {
      // Text that nobody has asked for must show that it is an answer before it can end a stop.
      const isUnasked = is === "model" && open !== "request" && !isDone(turns, at);
      const mayHideStop = ending.stop !== null || ending.last === null;
      if (isUnasked && mayHideStop && transcript.mayBeReport?.(rowsOf(turn).join("\n"))) continue;
      ending.talk.push(turn);
      open = is === "interruption" ? null : "request";
      if (is === "queued" && ending.stop !== null) continue;
      ending.last = is === "model" ? "model" : "user";
      ending.isSettled = is === "model" || is === "interruption";
      [ending.stop, ending.at] = [null, at];
    }
  }
  return ending;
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
