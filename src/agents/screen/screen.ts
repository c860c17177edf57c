/** A picture of a tmux pane, as the rules for agents, other programs and limit notices read it. */
import { isFaint, restyled, type Style, type ColorGroup, toneOf, UNSTYLED } from "./styles.ts";

/** One column of a row. The second column of a wide character has no text. */
export interface Cell {
  readonly text: string;
  /** Dim or grey, like a placeholder. */
  readonly isFaint: boolean;
  readonly hasColor: boolean;
  readonly isBold: boolean;
  readonly isInverse: boolean;
}

/** A row with its colours, which help to tell an answer from an error or a status line. */
export interface ScreenLine {
  readonly text: string;
  /** The tones of its first visible character, and of its first letter or digit. */
  readonly glyphTone: ColorGroup;
  readonly tone: ColorGroup;
}

export interface Screen {
  readonly width: number;
  readonly title: string;
  /** Counted from 0. A hidden cursor still has a position. */
  readonly cursor: { readonly x: number; readonly y: number; readonly isVisible: boolean };
  /** Single cells in inverse video, which is how programs draw a cursor of their own. */
  readonly carets: readonly { readonly x: number; readonly y: number }[];
  /** Whether the terminal collects and echoes each line, and not the program. */
  readonly isLineMode?: boolean | undefined;
  readonly rows: readonly string[];
  readonly lines: readonly ScreenLine[];
  /** The rows that have scrolled off its top. */
  readonly history: readonly ScreenLine[];
  readonly cells: readonly (readonly Cell[])[];
}

/** What a screen means for a ping. `quote` is the row that says most about it. */
export interface PromptState {
  /**
   * `ready`: the prompt is empty. `typed`: it holds the ping. `draft`: it holds other text.
   * `unsure`: it holds a placeholder or a draft. `shell`: input would run as a command.
   * `limit`: a rate limit menu is open. `question`: another menu is open. `elsewhere`: an agent
   * shows neither its prompt nor a question.
   */
  readonly state: State;
  readonly quote: string;
}

type State = "ready" | "typed" | "draft" | "unsure" | "shell" | "limit" | "question" | "elsewhere";

/** Text in one style. */
interface Run {
  readonly text: string;
  readonly style: Style;
}

/** A change of style, a link, or a switch of character sets. */
const CONTROL = /\p{Cc}(?:\[([\d;:]*)m|\]8;\P{Cc}*\p{Cc}\\?)?/u;
/** These take no column. A joiner belongs to its emoji, and a soft hyphen is drawn. */
const ZERO_WIDTH = /(?![\u200d\u00ad])\p{Cf}/gu;

/**
 * @param captured a header line, and the output of `capture-pane -e`, in which a style carries over
 * to the next row
 */
export function parseScreen(captured: string): Screen {
  const [header = "", ...lines] = captured.replace(ZERO_WIDTH, "").split("\n");
  const [width = 0, x = 0, y = 0, flag, height, isAlternate] = header.split(" ").map(Number);

  const above = runsOf(lines);
  const top = Math.max(lines.length - (height ?? Infinity), 0);
  const shown = above.splice(top);
  // Behind a full-screen program, the scrollback is that of the shell.
  const history = isAlternate === 1 ? [] : above.map(lineOf);

  const carets: { x: number; y: number }[] = [];
  const cells = shown.map((runs, y) => {
    const row = cellsOf(runs);
    const line = lines[top + y] ?? "";
    const [first, second] = row.filter((cell) => cell.isInverse && cell.text !== "");
    // tmux drops the spaces at the end of a row, but not their style.
    const isAtEnd = /\p{Cc}\[(?:\d;)*7m(?:\p{Cc}\[[\d;]*m)*$/u.test(line);
    if (second === undefined && (first !== undefined || isAtEnd))
      carets.push({ x: first === undefined ? row.length : row.indexOf(first), y });
    return row;
  });

  const cursor = { x, y, isVisible: flag === 1 };
  const visible = shown.map(lineOf);
  return {
    width,
    title: header.split(" ").slice(6).join(" "),
    cursor,
    carets,
    cells,
    history,
    lines: visible,
    rows: visible.map(({ text }) => text),
  };
}

function runsOf(lines: readonly string[]): Run[][] {
  let style = UNSTYLED;
  return lines.map((line) => {
    const runs: Run[] = [];
    // `split` alternates text with the captured style codes, which are undefined for other escapes.
    line.split(CONTROL).forEach((part: string | undefined, at) => {
      if (part === undefined) return;
      if (at % 2 === 1) style = restyled(style, part);
      else if (part !== "") runs.push({ text: part, style });
    });
    return runs;
  });
}

function lineOf(runs: readonly Run[]): ScreenLine {
  const toneAt = (first: RegExp): ColorGroup =>
    toneOf(runs.find(({ text }) => first.test(text))?.style ?? UNSTYLED);
  return { text: textOf(runs), glyphTone: toneAt(/\S/), tone: toneAt(/[\p{L}\p{N}]/u) };
}

/** ASCII and frames fill most of a screen, and need no measuring. */
const ONE_COLUMN_EACH = /^[ -~\u2500-\u259f]*$/;

function cellsOf(runs: readonly Run[]): Cell[] {
  const cells: Cell[] = [];
  for (const { text: all, style } of runs) {
    const { isBold, isInverse } = style;
    const faint = isFaint(style);
    const hasColor = style.color !== "";
    const isNarrow = ONE_COLUMN_EACH.test(all);
    for (const text of isNarrow ? all.split("") : (all.match(/.\p{M}*/gu) ?? [])) {
      const cell = { text, isFaint: faint, hasColor, isBold, isInverse };
      cells.push(cell);
      if (!isNarrow && Bun.stringWidth(text) > 1) cells.push({ ...cell, text: "" });
    }
  }
  return cells;
}

export function textOf(cells: readonly Pick<Cell, "text">[]): string {
  return cells.map(({ text }) => text).join("");
}

/**
 * Removes spaces and frame characters, so that wrapping does not matter. By default it also removes
 * emoji, which tmux may drop.
 */
export function squash(text: string, keepsEmoji = false): string {
  const flat = text.replace(ZERO_WIDTH, "").replace(/[\s|\u2500-\u259f]|\^\[\[20[01]~/g, "");
  return keepsEmoji ? flat : flat.replace(/[\u{10000}-\u{3ffff}]|\ufe0f|\u200d/gu, "");
}
