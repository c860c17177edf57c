/** Finds and reads the input box of an agent. Whatever else an agent shows is no place to type. */
import { type Cell, type PromptState, type Screen, squash, textOf } from "./screen.ts";

export interface Profile {
  /** Whether this agent draws the screen, with or without its input box. */
  readonly draws: (screen: Screen, text: string) => boolean;
  /** Returns the conversation's input box, if the cursor is in it. */
  readonly findBox: (screen: Screen) => Box | null;
  /** What an empty box shows. Themes colour it freely, so it is not recognised by being grey. */
  readonly placeholder?: RegExp;
  /** Removes what the agent draws over a row of its box. */
  readonly undecorated?: (row: string) => string;
}

/** The area of the input, without prompt and frame. `bottom` and `right` are exclusive. */
export interface Box {
  readonly top: number;
  readonly bottom: number;
  readonly left: number;
  readonly right?: number | undefined;
  readonly isShell: boolean;
}

/**
 * Says what a box holds, and quotes all of it.
 * @param isPasted whether a collapsed or scrolled text in the box can only be the ping
 */
export function readBox(
  { cells, cursor }: Screen,
  { placeholder, undecorated }: Profile,
  box: Box,
  { text, isPasted }: { readonly text: string; readonly isPasted: boolean },
): PromptState {
  const rows = cells.slice(box.top, box.bottom).map((row) => row.slice(box.left, box.right));
  const x = cursor.x - box.left;
  const y = cursor.y - box.top;
  const plain = undecorated ?? String;
  const input = withoutHints(rows, x, y)
    .map((row) => plain(textOf(row)))
    .join("\n");
  const quote = input.replace(/\s+/g, " ").trim();

  const onlyEmoji = squash(text) === "";
  const ping = squash(plain(text), onlyEmoji);
  const held = squash(input, onlyEmoji);
  if (box.isShell) return { state: ping === `!${held}` ? "typed" : "shell", quote };

  const isEmpty = placeholder?.test(rows.map(textOf).join("\n").trimEnd()) ?? quote === "";
  const isCursorAtStart = x === 0 && y === 0;
  if (isEmpty && isCursorAtStart) return { state: "ready", quote: "" };

  const isCollapsed = /^\[Pasted[^\]]*\]$/.test(held);
  const isScrolled = rows.length > 1 && held !== "" && ping.endsWith(held);
  const isShortenedPing = isPasted && (isCollapsed || isScrolled);
  const isPing = quote !== "" && (held === ping || isShortenedPing);
  return { state: isPing ? "typed" : "draft", quote };
}

/** A placeholder or hint is faint and begins at the cursor, which may be drawn over its start. */
function withoutHints(rows: readonly Cell[][], x: number, y: number): Cell[][] {
  return rows.map((row, at) =>
    row.filter((cell, column) => {
      const isAhead = at > y || (at === y && column >= x);
      const isUnderCursor = at === y && column === x && row[x + 1]?.isFaint === true;
      return !isUnderCursor && !(isAhead && cell.isFaint);
    }),
  );
}

export function isBlank(row = ""): boolean {
  return squash(row) === "";
}

/**
 * Finds an input box by its prompt. Its frame is no help: depending on the terminal, the box has
 * rules, a background colour or nothing around it.
 */
export function boxBehindPrompt(
  { rows, cursor }: Screen,
  prompt: RegExp,
  left: number,
): Box | null {
  const top = rows.findLastIndex((row, y) => y <= cursor.y && row.slice(0, left).trim() !== "");
  const bottom = rows.findIndex((row, y) => y > cursor.y && isBlank(row));
  const first = rows[top] ?? "";
  if (!prompt.test(first) || !isBlank(rows[top - 1]) || bottom === -1 || cursor.x < left)
    return null;
  return { top, bottom, left, isShell: first.trimStart().startsWith("!") };
}

/** Whether a row is a line across the whole pane, which may carry a title. */
export function isRule({ rows, cells, width }: Screen, y: number): boolean {
  return (cells[y]?.length ?? 0) >= width && /[─▔▄▀]{3}/.test(rows[y] ?? "");
}

export function hasRule(screen: Screen, start: RegExp): boolean {
  return screen.rows.some((row, y) => start.test(row) && isRule(screen, y));
}
