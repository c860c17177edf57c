/** A picture of a tmux pane, as the rules for agents, other programs and limit notices read it. */

/** One column of a row. The second column of a wide character has no text. */
export interface Cell {
  readonly text: string;
  /** Dim or grey, like a placeholder. */
  readonly isFaint: boolean;
  readonly hasColor: boolean;
  readonly isBold: boolean;
  readonly isInverse: boolean;
}

export interface Screen {
  readonly width: number;
  /** Counted from 0. A hidden cursor still has a position. */
  readonly cursor: { readonly x: number; readonly y: number; readonly isVisible: boolean };
  /** Single cells in inverse video, which is how programs draw a cursor of their own. */
  readonly carets: readonly { readonly x: number; readonly y: number }[];
  /** Whether the terminal collects and echoes each line, and not the program. */
  readonly isLineMode?: boolean | undefined;
  readonly rows: readonly string[];
  /** The rows that have scrolled off its top. */
  readonly history: readonly string[];
  readonly cells: readonly (readonly Cell[])[];
}

/** What a screen means for a ping. `quote` is the row that says most about it. */
export interface Reading {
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

/** A change of style, a link, a switch of character sets, or a character with its accents. */
const TOKEN = /\p{Cc}\[([\d;:]*)m|\p{Cc}\]8;\P{Cc}*\p{Cc}\\?|\p{Cc}|(.\p{M}*)/gu;
const STYLE = /[345]8;(?:5;\d+|2;\d+;\d+;\d+)|[\d:]+/g;
const GREY = /^(?:90|38;5;(?:8|24\d)|38;2;(9\d|1[0-7]\d);\1;\1)$/;
/** These take no column. A joiner belongs to its emoji, and a soft hyphen is drawn. */
const ZERO_WIDTH = /(?![\u200d\u00ad])\p{Cf}/gu;

const CONTROL = /\p{Cc}(?:\[[\d;:]*m|\]8;\P{Cc}*\p{Cc}\\?)?/gu;

/** @param captured a header, and the output of `capture-pane -e`, whose styles outlast a row */
export function parseScreen(captured: string): Screen {
  const [header = "", ...lines] = captured.replace(ZERO_WIDTH, "").split("\n");
  const [width = 0, x = 0, y = 0, flag, height, isAlternate] = header.split(" ").map(Number);
  const above = lines.splice(0, lines.length - (height ?? Infinity));
  // Behind a full-screen program, the scrollback is that of the shell.
  const history = isAlternate === 1 ? [] : above.map((line) => line.replace(CONTROL, ""));
  // A style may have begun above the first row.
  const inherited =
    above
      .join("")
      .match(/\p{Cc}\[[\d;:]*m/gu)
      ?.slice(-20)
      .join("") ?? "";
  let [isDim, isBold, isInverse, color] = [false, false, false, "0"];
  const carets: { x: number; y: number }[] = [];
  const cells = lines.map((line, y) => {
    const row = [...(y === 0 ? inherited + line : line).matchAll(TOKEN)].flatMap(
      ([, styles, text]): Cell[] => {
        for (const code of styles === undefined ? [] : (styles.match(STYLE) ?? ["0"])) {
          if (code === "0" || code === "22") isDim = isBold = false;
          if (/^(?:0|[39]\d)(?:;|$)/.test(code)) color = code;
          isBold ||= code === "1";
          isDim ||= code === "2";
          if (/^(?:0|2?7)$/.test(code)) isInverse = code === "7";
        }
        if (text === undefined) return [];
        const hasColor = color !== "0" && color !== "39";
        const cell = { text, isFaint: isDim || GREY.test(color), hasColor, isBold, isInverse };
        return Bun.stringWidth(text) > 1 ? [cell, { ...cell, text: "" }] : [cell];
      },
    );
    const [first, second] = row.filter((cell) => cell.isInverse && cell.text !== "");
    // tmux drops the spaces at the end of a row, but not their style.
    const isAtEnd = /\p{Cc}\[(?:\d;)*7m(?:\p{Cc}\[[\d;]*m)*$/u.test(line);
    if (second === undefined && (first !== undefined || isAtEnd))
      carets.push({ x: first === undefined ? row.length : row.indexOf(first), y });
    return row;
  });
  const cursor = { x, y, isVisible: flag === 1 };
  return { width, cursor, carets, cells, history, rows: cells.map(textOf) };
}

export function textOf(cells: readonly Cell[]): string {
  return cells.map(({ text }) => text).join("");
}

/** Removes what a layout adds, so that wrapping does not matter, and emoji, which tmux may drop. */
export function squash(text: string, keepsEmoji = false): string {
  const flat = text.replace(ZERO_WIDTH, "").replace(/[\s|\u2500-\u259f]|\^\[\[20[01]~/g, "");
  return keepsEmoji ? flat : flat.replace(/[\u{10000}-\u{3ffff}]|\ufe0f|\u200d/gu, "");
}
