/**
 * Reads the screen of a program that has no profile. The lowest prompt separates the history above
 * it from what is open below it, and the program is ready unless something is open.
 */
import { bytesOf } from "../../core/text.ts";
import {
  ANSWER,
  asks,
  findQuestion,
  GLYPH,
  isQuestion,
  isSelected,
  MARKER,
  type Page,
  pageOf,
} from "./questions.ts";
import { type Reading, type Screen, squash } from "./screen.ts";

/** Text of this many bytes is not on the screen by chance. */
const DISTINCT_BYTES = 40;

/** The rows that show the ping's end. `whole`: only a prompt is in front of the ping. */
interface Found {
  readonly first: number;
  readonly last: number;
  readonly as: "whole" | "part" | "collapsed";
}

/** A short text such as "continue" is `doubtful` behind other words, which may be a question. */
type Claim = "own" | "doubtful" | "echoed";

/** @param before the state before the ping was pasted; empty if it was not */
export function readAnyProgram(screen: Screen, text: string, before: string): Reading {
  const onlyEmoji = squash(text) === "";
  const page = pageOf(screen, onlyEmoji);
  const { at, cursor, column } = page;
  const found = findText(page, squash(text, onlyEmoji));
  const { prompt, claim } = findPrompt(page, found, (shown) => claimOf(page, shown, text, before));
  const head = claim === "own" ? (found?.first ?? 0) : prompt;
  const question = findQuestion(
    page,
    findStart(page, prompt, claim === "own"),
    at(head - 1).isRule,
  );
  if (question !== null) return question;
  const quote = at(prompt || cursor).text;
  if (at(head).text.startsWith("!") && !squash(text).startsWith("!"))
    return { state: "shell", quote };
  const isLive = found !== null && (found.last === cursor || isFramed(page, found));
  if ((claim === "own" || claim === "doubtful") && (isLive || before !== "echoed"))
    return { state: "typed", quote };
  // The cursor is at the start of a placeholder, and at the end of a draft.
  const isFilled =
    prompt === cursor && quote.replace(GLYPH, "") !== "" && column > at(prompt).indent + 2;
  if (isFilled || (claim !== null && found?.as === "collapsed" && isLive))
    return { state: "draft", quote };
  return { state: claim === null ? "ready" : "echoed", quote };
}

function isFramed({ at }: Page, { first, last }: Omit<Found, "as">): boolean {
  return at(first - 1).isRule && at(last + 1).isRule;
}

/** Looks for the end of the squashed ping, or for the marker of a collapsed paste. */
function findText({ at, height }: Page, ping: string): Found | null {
  for (let last = height; last > 0; last--) {
    if (at(last).flat === "") continue;
    let [first, rest] = [last, ping];
    for (; first > 0; first--) {
      const { flat } = at(first);
      const start = flat.replace(GLYPH, "");
      if (flat.endsWith(rest)) return { first, last, as: start === rest ? "whole" : "part" };
      if (rest.endsWith(flat)) rest = rest.slice(0, rest.length - flat.length);
      else if (start !== "" && rest.endsWith(start)) return { first, last, as: "part" };
      else break;
    }
    if (bytesOf(ping.slice(rest.length)) >= DISTINCT_BYTES)
      return { first: first + 1, last, as: "part" };
    // A hint can follow a slash command.
    if (ping.startsWith("/") && at(last).flat.replace(GLYPH, "").startsWith(ping))
      return { first: last, last, as: "part" };
    for (let [y, joined] = [last, ""]; y > last - 3; y--) {
      joined = at(y).flat + joined;
      if (/\[pasted[^[\]]*\](?:#\d+)?$/i.test(joined)) return { first: y, last, as: "collapsed" };
    }
  }
  return null;
}

function claimOf(page: Page, { first, last, as }: Found, text: string, before: string): Claim {
  const { at, cursor, column } = page;
  const [row, next, line] = [at(last), at(last + 1), text.replaceAll("\n", "")];
  const isAtCursor = last === cursor;
  if (before === "" && !(as === "whole" && isAtCursor && column > row.indent + 2)) return "echoed";
  if (MARKER.test(row.text) && (next.isNumbered || ANSWER.test(next.label))) return "echoed";
  if (first < last) return "own";
  if (isQuestion(row.text) && !isQuestion(line)) return "echoed";
  if (ANSWER.test(row.label) && ANSWER.test(at(last - 1).label)) return "echoed";
  if (as !== "part" || bytesOf(squash(text)) >= DISTINCT_BYTES) return "own";
  return isAtCursor && (isQuestion(line) || line.endsWith("?")) ? "own" : "doubtful";
}

/** Returns the row of the lowest prompt, or 0, and a claim if the ping is there or below. */
function findPrompt(
  page: Page,
  found: Found | null,
  judge: (found: Found) => Claim,
): { readonly prompt: number; readonly claim: Claim | null } {
  let claim: Claim | null = null;
  for (let [y, below] = [page.height, 0]; y > 0; y--) {
    const row = page.at(y);
    if (y === found?.last && (below <= 6 || y === page.cursor || isFramed(page, found)))
      claim = judge(found);
    const isShell = row.text.startsWith("!") && isFramed(page, { first: y, last: y });
    if (claim === "own" || isShell) return { prompt: y, claim };
    const hasGlyph = GLYPH.test(row.text) && /^(?: |$)/.test(row.text.replace(GLYPH, ""));
    if (isSelected(page, y)) row.option = "selected";
    else if (row.indent <= 3 && hasGlyph && (!row.text.startsWith("*") || page.at(y - 1).isRule))
      return { prompt: y, claim };
    if (row.text !== "") below++;
  }
  return { prompt: 0, claim };
}

/** Returns the first row that can belong to an open question. */
function findStart(page: Page, prompt: number, holdsPing: boolean): number {
  const { at, height } = page;
  // A line-based program asks its question directly above a bare prompt.
  if (prompt > 0 && !holdsPing && at(prompt).text.replace(GLYPH, "") === "") {
    let y = prompt - (/^[^a-z]+$/i.test(at(prompt - 1).text) ? 2 : 1);
    if (at(y).text !== "" && asks(page, y)) return y;
    for (y = prompt - 1; at(y).isNumbered && !MARKER.test(at(y).text);) y--;
    const isHeading = /\?$|choose|select/i.test(at(y).text) || ANSWER.test(at(y + 1).label);
    if (y < prompt - 2 && isHeading && !MARKER.test(at(y).text)) return y;
  }
  if (!holdsPing && isQuestion(at(prompt).text)) return prompt;
  // Without a prompt, a question is history once enough output has followed it.
  let y = height;
  for (let plain = 0; y > prompt + 1 && plain < 8; y--)
    if (at(y).text !== "" && at(y).indent === 0 && !at(y).isNumbered) plain++;
  return Math.max(y, prompt + 1);
}
