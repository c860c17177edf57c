/**
 * Recognises the input boxes of Claude Code, Codex, Gemini CLI and opencode. Whatever else these
 * agents show is no place to type. `npm run test:agents` checks the profiles against the programs.
 */
import { type Reading, type Screen, squash, textOf } from "./screen.ts";

export interface Profile {
  readonly name: string;
  /** Whether this agent draws the screen, with or without its input box. */
  readonly draws: (screen: Screen, text: string) => boolean;
  /** Returns the conversation's input box, if the cursor is in it. */
  readonly findBox: (screen: Screen) => Box | null;
  /** What an empty box shows. Themes colour it freely, so it is not recognised by being grey. */
  readonly placeholder?: RegExp;
}

/** The rows and columns of the input, without prompt and frame. `bottom` and `right` are outside. */
export interface Box {
  readonly top: number;
  readonly bottom: number;
  readonly left: number;
  readonly right?: number | undefined;
  readonly isShell: boolean;
}

const CLAUDE: Profile = {
  name: "Claude Code",
  draws: (screen, text) =>
    !screen.cursor.isVisible &&
    (/Showing detailed transcript|^ {2}enter to (?:return|create|open) · /m.test(text) ||
      (hasRule(screen, /^[─▔]/) && /^[❯!]\u00a0|⎿|^✻ |Claude Code v\d/m.test(text))),
  findBox(screen) {
    const { rows, cursor } = screen;
    const above = rows.findLastIndex((row, y) => y <= cursor.y && row.startsWith("─"));
    const below = rows.findIndex((row, y) => y >= cursor.y && row.startsWith("─"));
    if (!isRule(screen, above) || !isRule(screen, below)) return null;
    // In the list of sessions, a plain space follows the prompt. A scrolled box shows no prompt.
    const first = rows[above + 1] ?? "";
    if (!/^[❯>!]\u00a0/.test(first) && !/↑ \d+ more/.test(rows[above] ?? "")) return null;
    return { top: above + 1, bottom: below, left: 2, isShell: first.startsWith("!") };
  },
};

const CODEX: Profile = {
  name: "Codex",
  // A line-based program may have the same prompt, but shows nothing below its cursor.
  draws: ({ rows, cells, cursor }, text) =>
    /reverse-i-search: |\? help · esc /.test(text) ||
    ((!cursor.isVisible || !isBlank(rows.slice(cursor.y + 1).join(""))) &&
      cells.some(([first]) => first?.text === "›" && first.isBold)),
  findBox(screen) {
    const box = boxBehindPrompt(screen, /^[›»!]/, 2);
    const { rows, cells, cursor } = screen;
    if (box === null || !cursor.isVisible || cells[box.top]?.[0]?.isBold !== true) return null;
    const footer = rows.slice(box.bottom).join("\n");
    // Dialogs take their answers in such a box too.
    if (/enter (?:to )?submit|to submit (?:answer|all)/.test(footer)) return null;
    return !isBlank(footer) || rows.some((row) => /Codex|^[•■─]| ↑$/.test(row)) ? box : null;
  },
};

const GEMINI: Profile = {
  name: "Gemini CLI",
  draws: (screen, text) =>
    hasRule(screen, /^[▄▀─╭]/) &&
    /▄\n [>*!] |^ workspace \(\/directory\)|^ [>*] {3}Type your|^│ \/stats model|Shift\+Tab to (?:accept|plan|manual)/m.test(
      text,
    ),
  findBox: (screen) =>
    GEMINI.draws(screen, screen.rows.join("\n"))
      ? boxBehindPrompt(screen, /^ [>*!](?: |$)/, 3)
      : null,
  placeholder: /^ {2}(?:Type your|Press ')/,
};

const OPENCODE: Profile = {
  name: "opencode",
  draws: (_, text) => /╹▀▀▀|^ {5}▣ {2}\S|ctrl\+p commands/m.test(text),
  // A bar runs along the input and a row that names the agent and model. A sidebar may follow.
  findBox(screen) {
    const { rows, cells, cursor } = screen;
    const bar = cells[cursor.y]?.findIndex(({ text }) => text === "┃") ?? -1;
    if (bar === -1 || !cursor.isVisible || !OPENCODE.draws(screen, rows.join("\n"))) return null;
    const above = cells.findLastIndex((row, y) => y < cursor.y && row[bar]?.text !== "┃");
    const below = cells.findIndex((row, y) => y > cursor.y && row[bar]?.text !== "┃");
    const right = (cells[below]?.findLastIndex(({ text }) => text === "▀") ?? -1) + 1 || undefined;
    const inner = cells.slice(0, below).map((row) => textOf(row.slice(bar + 1, right)).trim());
    const bottom = inner.lastIndexOf("");
    const label = inner[bottom + 1] ?? "";
    if (bottom <= cursor.y || !/·|^Shell\b/.test(label)) return null;
    return { top: above + 2, bottom, left: bar + 3, right, isShell: !label.includes("·") };
  },
  placeholder: /^$|^Ask anything(?:…|\.{3})/,
};

const PROFILES: readonly Profile[] = [CLAUDE, GEMINI, OPENCODE, CODEX];

/** Returns null for any other program. */
export function recognise(screen: Screen): Profile | null {
  const text = screen.rows.join("\n");
  return (
    PROFILES.find((profile) => profile.findBox(screen) !== null) ??
    PROFILES.find((profile) => profile.draws(screen, text)) ??
    null
  );
}

/**
 * Says what a box holds, and quotes all of it.
 * @param isPasted whether a collapsed or scrolled text in the box can only be the ping
 */
export function readBox(
  { cells, cursor }: Screen,
  { placeholder }: Profile,
  box: Box,
  { text, isPasted }: { readonly text: string; readonly isPasted: boolean },
): Reading {
  const rows = cells.slice(box.top, box.bottom).map((row) => row.slice(box.left, box.right));
  const [x, y] = [cursor.x - box.left, cursor.y - box.top];
  // A placeholder or hint is faint and begins at the cursor, which may be drawn over its start.
  const inked = rows.map((row, at) =>
    row.filter((cell, column) => {
      const isAhead = at > y || (at === y && column >= x);
      const isUnderCursor = at === y && column === x && row[x + 1]?.isFaint === true;
      return !isUnderCursor && !(isAhead && cell.isFaint);
    }),
  );
  // Codex marks a scrolled box with an arrow.
  const input = inked.map((row) => plain(textOf(row)).replace(/ [↑↓]$/, "")).join("\n");
  const quote = input.replace(/\s+/g, " ").trim();
  const onlyEmoji = squash(text) === "";
  const [ping, held] = [squash(plain(text), onlyEmoji), squash(input, onlyEmoji)];
  if (box.isShell) return { state: ping === `!${held}` ? "typed" : "shell", quote };
  const isEmpty = placeholder?.test(rows.map(textOf).join("\n").trimEnd()) ?? quote === "";
  if (isEmpty && x === 0 && y === 0) return { state: "ready", quote: "" };
  const isShortened = /^\[Pasted[^\]]*\]$/.test(held) || (rows.length > 1 && ping.endsWith(held));
  const isPing = quote !== "" && (held === ping || (isPasted && held !== "" && isShortened));
  return { state: isPing ? "typed" : "draft", quote };
}

/** Codex scatters twinkling dots over its box. */
function plain(text: string): string {
  return text.replace(/[\u2800-\u28ff]/g, " ").trimEnd();
}

function isBlank(row = ""): boolean {
  return squash(plain(row)) === "";
}

/** Depending on the terminal, such a box has rules, a background colour or nothing around it. */
function boxBehindPrompt({ rows, cursor }: Screen, prompt: RegExp, left: number): Box | null {
  const top = rows.findLastIndex((row, y) => y <= cursor.y && plain(row.slice(0, left)) !== "");
  const bottom = rows.findIndex((row, y) => y > cursor.y && isBlank(row));
  const first = rows[top] ?? "";
  if (!prompt.test(first) || !isBlank(rows[top - 1]) || bottom === -1 || cursor.x < left)
    return null;
  return { top, bottom, left, isShell: first.trimStart().startsWith("!") };
}

/** Whether a row is a line across the whole pane, which may carry a title. */
function isRule({ rows, cells, width }: Screen, y: number): boolean {
  return (cells[y]?.length ?? 0) >= width && /[─▔▄▀]{3}/.test(rows[y] ?? "");
}

function hasRule(screen: Screen, start: RegExp): boolean {
  return screen.rows.some((row, y) => start.test(row) && isRule(screen, y));
}
