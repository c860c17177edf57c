/**
 * Reads the screen of a program that has no profile. The program is `ready` only if nothing but a
 * prompt is in front of the cursor, and no question is open. The ping counts as `typed` only if it
 * is the only text at that prompt.
 *
 * - profile: the description of a known agent's screen
 * - ping: the text that we paste to wake the program; any other input is the user's draft
 * - caret: where input would appear; the terminal's cursor, or one that the program draws
 * - glyph: the start of a prompt, such as `>`
 * - rule: a horizontal line, such as the edge of an input box
 * - line mode: the terminal collects and echoes each line, not the program
 *
 * "In front of" is to the left, and "behind" is to the right. Row numbers, such as `prompt`, count
 * from 1, and 0 means none. Only the fields of `Screen` count rows from 0.
 */
import {
  draftAbove,
  draftInFrame,
  frameAround,
  type Prompt,
  promptIn,
  tightFrame,
} from "./prompts.ts";
import {
  ANSWER,
  asks,
  findQuestion,
  GLYPH,
  isQuestion,
  isSelected,
  MARKER,
  type ParsedScreen,
  pageOf,
} from "./questions.ts";
import { type Cell, type PromptState, type Screen, squash, textOf } from "./screen.ts";

/** The label that replaces a long paste, such as `[Pasted text #1]`, with its spaces removed. */
const COLLAPSED = /\[paste[^[\]]*\](?:#\d+)?$/i;
const SHELL_MODE = /^!|^shell mode/i;

/** A place between two columns. Its row is counted from 1. */
interface Place {
  readonly x: number;
  readonly y: number;
}

interface PastedPing {
  readonly text: string;
  /** The prompt's `state` before the ping was pasted; empty if it was not. */
  readonly before: string;
}

/** @param before the prompt's `state` before the ping was pasted; empty if it was not */
export function readAnyProgram(screen: Screen, text: string, before: string): PromptState {
  const page = pageOf(screen);
  const { at } = page;
  const caret = caretOf(screen, page);
  const prompt = lowestPrompt(page, caret);
  const frame = frameAround(page, caret.y);
  const isParked = frame === null && isParkedBelowInput(screen, page, caret, prompt);

  // A parked cursor does not show where the input ends, so any row above it may be the last.
  const rowEnds = screen.cells.map((row, y) => ({ x: row.length, y: y + 1 }));
  const otherEnds = isParked ? rowEnds.slice(Math.max(prompt - 1, 0), caret.y - 1) : [];
  const withPing = readTypedPing(screen, page, caret, otherEnds, { text, before });
  if (withPing !== null) return withPing;

  // Everything above an input box is history, even if no glyph in the box marks the prompt.
  const isInUnmarkedBox = frame !== null && prompt < frame.top;
  const question = isInUnmarkedBox
    ? findQuestion(page, frame.top + 1, true)
    : findQuestion(page, findStart(page, prompt), at(prompt - 1).isRule);
  if (question !== null) return question;

  const y = isParked && prompt > 0 ? prompt : caret.y;
  const quote = at(y).text;
  if (SHELL_MODE.test(quote)) return { state: "shell", quote };
  if (y !== caret.y) return { state: stateWithoutCursor(screen, page, y, text), quote };
  return readAtCaret(screen, page, caret);
}

/** Some programs leave the cursor below their input box, and draw no cursor inside the box. */
function isParkedBelowInput(
  screen: Screen,
  page: ParsedScreen,
  caret: Place,
  prompt: number,
): boolean {
  if (caret.x !== 0 || screen.isLineMode) return false;
  return prompt < caret.y && (!screen.cursor.isVisible || isFramed(page, prompt));
}

/** Returns null unless the prompt holds only the ping, ending at the caret or at another end. */
function readTypedPing(
  screen: Screen,
  page: ParsedScreen,
  caret: Place,
  otherEnds: readonly Place[],
  ping: PastedPing,
): PromptState | null {
  const { at } = page;
  for (const end of [caret, ...otherEnds.toReversed()]) {
    const pingRow = rowOfLonePing(screen, page, end, ping);
    if (pingRow === 0) continue;

    // Away from the caret, the same text may be an earlier message or an option such as "yes".
    const mayBeLookalike = end !== caret && (ping.before === "" || ANSWER.test(at(pingRow).label));
    if (mayBeLookalike) continue;

    const isShell = SHELL_MODE.test(at(pingRow).text) && !SHELL_MODE.test(ping.text);
    const isInFrame = at(pingRow - 1).isRule;
    // A fresh page lacks the menu options that `lowestPrompt` has marked.
    const question = findQuestion(pageOf(screen), end.y + 1, isInFrame);
    return question ?? { state: isShell ? "shell" : "typed", quote: at(end.y).text };
  }
  return null;
}

/** Looks for a draft in front of the caret, in the rows above, in those below, then at it. */
function readAtCaret(screen: Screen, page: ParsedScreen, caret: Place): PromptState {
  const { x, y } = caret;
  const cells = screen.cells[y - 1] ?? [];
  const draftAt = (row: number): PromptState => ({ state: "draft", quote: page.at(row).text });

  const front = frontOf(screen, caret);
  const kind = promptIn(front);
  if (kind === null) return draftAt(y);

  const above = rowOfContinuedDraft(screen, page, y, front);
  if (above > 0) return draftAt(above);

  // A drawn cursor in front of a placeholder is as good as a visible one.
  const hasPlaceholder = cells[x + 1]?.isFaint === true;
  const isVisible = screen.cursor.isVisible || hasPlaceholder;
  if (kind === "unmarked" && !isVisible) return draftAt(y);

  // If text follows the cursor in its row, the rows below may be the rest of a placeholder.
  const isRowEmpty = squash(inked(cells.slice(x))) === "";
  const below = isRowEmpty ? inputBelow(screen, page, y, inked) : 0;
  if (below > 0) return draftAt(below);

  const isOnText = squash(inked(cells.slice(x, x + 2))) !== "";
  return { state: isOnText && !hasPlaceholder ? "unsure" : "ready", quote: page.at(y).text };
}

/** Whether the cursor is in an input box between two rules. */
export function hasFramedInput(screen: Screen): boolean {
  const page = pageOf(screen);
  const { y } = caretOf(screen, page);
  const isBelowInput = page.at(y).text === "" && !page.at(y - 1).isRule;
  return isFramed(page, isBelowInput ? y - 1 : y);
}

/** Whether the text behind the cursor is in a box, and lacks the colour of a placeholder. */
export function hasInputBehindCursor(screen: Screen): boolean {
  const page = pageOf(screen);
  const { x, y } = caretOf(screen, page);
  const behind = screen.cells[y - 1]?.slice(x, x + 2) ?? [];
  return frameAround(page, y) !== null && !behind.some(({ hasColor }) => hasColor);
}

/**
 * A program may draw a cursor of its own, and leave that of the terminal after its output. A drawn
 * cursor in the row of the terminal's cursor wins. Next comes the terminal's, if it is visible or
 * at a prompt. Otherwise the last drawn cursor counts, unless it is in the first column.
 */
function caretOf({ cursor, carets }: Screen, { at }: ParsedScreen): Place {
  const isInRow = cursor.isVisible || GLYPH.test(at(cursor.y + 1).text);
  const drawn = carets.findLast(({ y }) => y === cursor.y) ?? (isInRow ? cursor : carets.at(-1));
  const { x, y } = drawn !== undefined && (drawn.x > 0 || drawn.y === cursor.y) ? drawn : cursor;
  return { x, y: y + 1 };
}

function frontOf({ cells }: Screen, { x, y }: Place): string {
  const row = cells[y - 1]?.slice(0, x) ?? [];
  return textOf(row).replaceAll("\u00a0", " ") + " ".repeat(x - row.length);
}

/** Returns the text of these cells, with spaces in place of faint text such as a placeholder. */
function inked(cells: readonly Cell[] = []): string {
  return cells.map(({ text, isFaint }) => (isFaint ? " " : text)).join("");
}

function isFramed(page: ParsedScreen, y: number): boolean {
  return tightFrame(page, y) !== null;
}

/**
 * Returns the row of a draft that the row `y` continues, or 0. In line mode, the rows above have
 * already been sent, unless the line has wrapped.
 */
function rowOfContinuedDraft(screen: Screen, page: ParsedScreen, y: number, front: string): number {
  const frame = frameAround(page, y);
  if (frame !== null) return draftInFrame(page, frame, y, front);
  const isWrapped = front !== "" && screen.cells[y - 2]?.length === screen.width;
  if (isWrapped && promptIn(front) === "unmarked" && /\p{L}/u.test(page.at(y - 1).text))
    return y - 1;
  return screen.isLineMode && !isWrapped ? 0 : draftAbove(page, y, front, isWrapped);
}

/**
 * Plain text in a box may be a placeholder or a draft. Only a paste can tell them apart, so the
 * state is `unsure` until the screen shows a paste.
 */
function stateWithoutCursor(
  screen: Screen,
  page: ParsedScreen,
  y: number,
  text: string,
): PromptState["state"] {
  const input = squash(inked(screen.cells[y - 1])).replace(GLYPH, "");
  if (input === "") return "ready";
  const isPasted = squash(screen.rows.slice(y - 1).join("")).includes(squash(text).slice(-20));
  return isFramed(page, y) && !isPasted && !COLLAPSED.test(input) ? "unsure" : "draft";
}

/** Returns the row of the prompt if it holds only the ping, ending at `end`; otherwise 0. */
function rowOfLonePing(
  screen: Screen,
  page: ParsedScreen,
  end: Place,
  { text, before }: PastedPing,
): number {
  const isPasted = before !== "";
  const rows = rowsUpTo(screen, end);
  if (!endsInText(screen, rows, isPasted) || hasTextBehind(screen, page, end)) return 0;

  const isOnlyEmoji = squash(text.slice(0, 999)) === "";
  const flatten = (words: string): string => squash(words, isOnlyEmoji);

  // A program may collapse a long paste into a label, or scroll its beginning out of view. A
  // text of up to 20 columns is assumed to fit, and a label to wrap over at most three rows.
  const isLongPaste = isPasted && (text.includes("\n") || Bun.stringWidth(text) > 20);
  const mayScroll = isLongPaste && before !== "unsure";
  const collapsed = isLongPaste ? COLLAPSED.exec(squash(rows.slice(-3).join(""))) : null;
  const ping = collapsed?.[0] ?? flatten(text);
  const allowed: (Prompt | null)[] = isPasted
    ? ["empty", "marked", "unmarked"]
    : ["empty", "marked"];

  // Match the ping from its end, row by row upwards. `rest` is the part not yet found.
  let rest = ping;
  const isScrolledPing = (): boolean => mayScroll && rest !== ping;
  for (let y = end.y; y > 0; y--) {
    const row = rows[y - 1] ?? "";
    const { isRule, text: shown } = page.at(y);
    const flat = flatten(row);
    const fitsPing = rest.endsWith(flat);

    const isTopOfBox = isRule && (flat === "" || !fitsPing) && !/[─━═]{3}/.test(text);
    if (isTopOfBox) return isScrolledPing() ? y + 1 : 0;

    const beginsFurtherUp = fitsPing && flat !== rest;
    if (beginsFurtherUp) {
      rest = rest.slice(0, rest.length - flat.length);
      continue;
    }

    // This is the first row of the input, so it must split into a prompt and the rest of the ping.
    if (isQuestion(shown) && !isQuestion(text)) return 0;
    for (let x = row.length - 1; x >= 0; x--) {
      const front = row.slice(0, x);
      const input = flatten(row.slice(x));
      const splitsHere = input !== "" && rest.endsWith(input) && allowed.includes(promptIn(front));
      if (!splitsHere) continue;
      if (input === rest) return rowOfContinuedDraft(screen, page, y, front) === 0 ? y : 0;

      const isStartScrolledOff = mayScroll && !flat.endsWith(rest) && promptIn(front) === "marked";
      if (isStartScrolledOff) return y;
    }
    return 0;
  }
  return isScrolledPing() ? 1 : 0;
}

function rowsUpTo(screen: Screen, end: Place): string[] {
  return screen.cells
    .slice(0, end.y)
    .map((row, y) => frontOf(screen, { x: y + 1 < end.y ? row.length : end.x, y: y + 1 }));
}

function endsInText(screen: Screen, rows: readonly string[], isPasted: boolean): boolean {
  if (squash(rows.at(-1) ?? "", true) !== "") return true;

  // The cursor moves on to an empty row when the ping fills the row above. A frame and its padding
  // may take a few columns of that row.
  const isRowAboveFull = (rows.at(-2)?.length ?? 0) > screen.width - 6;
  return isPasted && isRowAboveFull && !screen.isLineMode;
}

/**
 * Whether more input follows this position. Hints do not count: they are fainter than the input,
 * name a command's arguments, or stand far to the right.
 */
function hasTextBehind(screen: Screen, page: ParsedScreen, { x, y }: Place): boolean {
  const row = screen.cells[y - 1] ?? [];
  const read = row[x - 1]?.isFaint === true ? textOf : inked;
  const hasHint =
    read === inked && row[x + 1]?.isFaint === true && /\w/.test(row[x + 1]?.text ?? "");
  const behind = read(row.slice(hasHint ? x + 1 : x)).replace(/(?: {5}|[│┃║]).*/, "");
  const isUsage = /^ [<[]/.test(behind) && /(?:^|\s)\/\S+$/.test(textOf(row.slice(0, x)));
  return (squash(behind, true) !== "" && !isUsage) || inputBelow(screen, page, y, read) > 0;
}

/** Returns the first row below `y` that has input, in the box around `y`; else 0. */
function inputBelow(
  { cells }: Screen,
  page: ParsedScreen,
  y: number,
  read: (cells: readonly Cell[]) => string,
): number {
  const bottom = frameAround(page, y)?.bottom ?? 0;
  return cells.findIndex((row, at) => at >= y && at + 1 < bottom && squash(read(row)) !== "") + 1;
}

/**
 * Returns the row that separates the history above it from what is open below it, or 0. Also marks
 * the menu options that it passes in `page`, where `findQuestion` reads them.
 */
function lowestPrompt(page: ParsedScreen, caret: Place): number {
  for (let y = page.height; y > 0; y--) {
    const row = page.at(y);
    const above = page.at(y - 1);
    const isLoneMark = y === caret.y && /^[\p{S}#%]$/u.test(row.text) && !above.isNumbered;
    if (isLoneMark || (row.text.startsWith("!") && isFramed(page, y))) return y;
    const hasGlyph = GLYPH.test(row.text) && /^(?: |$)/.test(row.text.replace(GLYPH, ""));
    if (isSelected(page, y)) row.option = "selected";
    else if (row.indent <= 3 && hasGlyph && (!row.text.startsWith("*") || above.isRule)) return y;
  }
  return 0;
}

/** Returns the first row that can belong to an open question. */
function findStart(page: ParsedScreen, prompt: number): number {
  const { at, height } = page;

  // A line-based program asks its question directly above a bare prompt.
  if (prompt > 0 && !at(prompt).text.includes(" ")) {
    const hasSeparatorAbove = /^[^a-z]+$/i.test(at(prompt - 1).text);
    let y = prompt - (hasSeparatorAbove ? 2 : 1);
    if (at(y).text !== "" && asks(page, y)) return y;
    // Or it lists at least two numbered options between a heading and the prompt.
    for (y = prompt - 1; at(y).isNumbered && !MARKER.test(at(y).text);) y--;
    const isHeading = /\?$|choose|select/i.test(at(y).text) || ANSWER.test(at(y + 1).label);
    if (y < prompt - 2 && isHeading && !MARKER.test(at(y).text)) return y;
  }

  if (isQuestion(at(prompt).text)) return prompt;

  // Without a prompt, a question is history once eight rows of plain output have followed it.
  let y = height;
  for (let plain = 0; y > prompt + 1 && plain < 8; y--)
    if (at(y).text !== "" && at(y).indent === 0 && !at(y).isNumbered) plain++;
  return Math.max(y, prompt + 1);
}
