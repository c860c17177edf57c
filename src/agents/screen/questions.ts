/** Recognises open questions and menus by their shape, on the screen of any program. */
import { type PromptState, type Screen, squash } from "./screen.ts";

/** The beginning of a prompt. */
export const GLYPH = /^(?:>+|[❯›»*]|[A-Za-z][\w.-]*[>$]|(?:[Yy]ou|[Uu]ser):)/;
/** What marks the selected option of a menu. */
export const MARKER = /^(?:[>❯›»▶►▸→➜➤*●◉]|[-=]>|\(checked\)) */;
export const ANSWER =
  /^(?:yes|no|(?:always )?allow|deny|approve|reject|accept|decline|cancel)(?:[ ,(]|$)/;
const NUMBER = /^[[(]?(?:\d\d?[\]):.]|[a-z][\])]) */;
const NUMBERED = new RegExp(`${NUMBER.source}(?:[^ \\d]|$| \\d)`);
const RADIO = /^(?:[○◯◉☐]|[[(][ *xX•●][\])]) /;
const QUESTIONS: readonly RegExp[] = [
  /y(?:es)?\/no?(?![a-z])|[[(]y,n|\(y\)es|\[y\]es|yes or no/i,
  /(?:^|[[<( ])(?:yes|ok|allow|approve|accept)(?: [a-z]+)?(?: *[\]>)/|]| {2}).*[[<( ](?:no|cancel|deny|reject|decline)(?:[\]>) ]|$)/i,
  /(?:password|passphrase|choice|choose|select|option|enter |code).*:$/i,
  /press (?:enter|return|any key) to continue|press [^a-z]?[a-z][^a-z]? to /i,
  /^allow (?:once|always)|^--more--|^\(end\)$/i,
];

// These match squashed text. Options are joined with semicolons.
const ENTER_HINT =
  /(?:enter|return)(?:to|:)?(?:confirm|select|continue|accept|approve|choose)|arrowkeys/;
const ESCAPE_HINT = /esc(?:ape)?(?:to|:)?(?:cancel|goback|back|exit|close|dismiss|reject)/;
const LIMIT_OPTION =
  /upgrade(?:yourplan|plan|forhigherlimits)|addfunds|(?:extra|more)usage|;(?:stopand)?wait(?:for|until)(?:the|your|my)?(?:usage|rate)?(?:limit|quota|reset)|;stopandwait;/;
const LIKELY_OPTION =
  /^(?:stop(?:-|andwait|$)|wait$|upgrade(?:to(?:pro|plus|max)|$)|keeptrying$|keepcurrent|switch(?:to)?(?:gemini|gpt|claude|sonnet|opus|haiku|.*model))|credits/;
const OTHER_OPTION = /;(?:yes|no[,;(]|allow|approve|deny|typesomething|chataboutthis)/;
const LIMIT_HEADING = /(?:usage|rate|your[a-z]*)limit|limitreached|quota/;

export interface ParsedScreenRow {
  readonly raw: string;
  /** Without frame and indentation. Empty for a rule. */
  readonly text: string;
  readonly flat: string;
  /** In small letters, without the marker and number of an option. */
  readonly label: string;
  readonly indent: number;
  readonly isRule: boolean;
  readonly isNumbered: boolean;
  /** Set once the row is known to be an option of a menu. */
  option?: "selected" | "other";
}

/** The rows of a screen, counted from 1. Those outside it are empty. */
export interface ParsedScreen {
  readonly at: (y: number) => ParsedScreenRow;
  readonly height: number;
  /** The cursor's row, or -1 if it is hidden. */
  readonly cursor: number;
  readonly column: number;
}

export function pageOf({ rows, cursor }: Screen): ParsedScreen {
  const parsed = rows.map(rowOf);
  const at = (y: number): ParsedScreenRow => parsed[y - 1] ?? rowOf("");
  return {
    at,
    height: rows.length,
    cursor: cursor.isVisible ? cursor.y + 1 : -1,
    column: cursor.x,
  };
}

function rowOf(raw: string): ParsedScreenRow {
  const isRule = /^ *[╭╰┌└╔╚+]?[─━═╌▄▀-]{3}/.test(raw);
  const inner = raw
    .replaceAll("\u00a0", " ")
    .replace(/^( *)[│┃║▌|]/, "$1 ")
    .replace(/(?<![ │┃║▌|])[ │┃║▌|]+$/, "");
  const text = isRule ? "" : inner.trimStart();
  const choice = text.replace(MARKER, "");
  const label = choice.toLowerCase().replace(NUMBER, "");
  const flat = squash(raw);
  const indent = inner.length - inner.trimStart().length;
  return { raw, text, flat, label, indent, isRule, isNumbered: NUMBERED.test(choice) };
}

export function isQuestion(text: string): boolean {
  return QUESTIONS.some((pattern) => pattern.test(text));
}

/** Whether an unanswered question ends in this row. It may have wrapped. */
export function asks({ at }: ParsedScreen, y: number): boolean {
  const before = at(y - 1).text;
  const text = at(y).text;
  if (/[\])?:] *(?:y|n|yes|no)$/i.test(text)) return false;
  return isQuestion(text) || (!isQuestion(before) && isQuestion(before + text));
}

/**
 * Returns the question or menu that is open from the row `start` on; null if there is none.
 * @param isInFrame whether a framed prompt is above, whose footer may look like a menu
 */
export function findQuestion(
  page: ParsedScreen,
  start: number,
  isInFrame: boolean,
): PromptState | null {
  const { at, height } = page;
  let bottom = height;
  while (bottom > 0 && at(bottom).text === "") bottom--;
  const { menu, asked, flatText } = scanRows(page, start, bottom, isInFrame);
  const { top, options } = menu;

  const isMenu = options.length >= 2 || options.some(isSurelyOption);
  if (isMenu) {
    const heading = headingAbove(page, top);
    const state = isLimitMenu(menu, heading.flatText) ? "limit" : "question";
    return { state, quote: at(asked || heading.asked || top).text };
  }

  if (asked > 0) return { state: "question", quote: at(asked).text };

  const hasKeyHint = ENTER_HINT.test(flatText) || (ESCAPE_HINT.test(flatText) && !isInFrame);
  if (!hasKeyHint) return null;
  return { state: "question", quote: at(options.length > 0 ? top : bottom).text };
}

interface ScannedMenu {
  /** The row of the first option. */
  readonly top: number;
  /** The squashed labels with their wrapped rows, each after a semicolon. */
  labels: string;
  options: ParsedScreenRow[];
  /** Whether a hint about keys has followed the options. */
  hasEnded: boolean;
}

interface ScannedRows {
  /** The lowest row that asks a question, or 0. */
  readonly asked: number;
  /** All the rows, squashed and in lower case. */
  readonly flatText: string;
}

/** Finds the last menu and the last question. A question discards the options above it. */
function scanRows(
  page: ParsedScreen,
  start: number,
  bottom: number,
  isInFrame: boolean,
): ScannedRows & { readonly menu: ScannedMenu } {
  let menu: ScannedMenu = { top: 0, labels: "", options: [], hasEnded: false };
  let asked = 0;
  let flatText = "";

  for (let y = start; y <= bottom; y++) {
    const row = page.at(y);
    if (row.text === "") continue;
    const name = squash(row.label);
    flatText += row.flat.toLowerCase();

    if (looksLikeOption(row, isInFrame)) {
      const isNumberOne = /^[[(]?1[\]):.]/.test(row.text.replace(MARKER, ""));
      const beginsMenu = isNumberOne || menu.hasEnded || menu.options.length === 0;
      if (beginsMenu) menu = { top: y, labels: "", options: [], hasEnded: false };
      menu.labels += `;${name}`;
      menu.options.push(row);
    } else if (name.startsWith("selectwithnumbers") && menu.options.length > 1) {
      menu.hasEnded = true;
    } else if (looksLikeQuestion(page, y, bottom)) {
      asked = y;
      menu.options = [];
    } else if (/^(?:press)?(?:enter|esc)/.test(name)) {
      menu.hasEnded = true;
    } else if (!menu.hasEnded) {
      menu.labels += name;
    }
  }
  return { menu, asked, flatText };
}

function looksLikeOption(
  { option, isNumbered, text }: ParsedScreenRow,
  isInFrame: boolean,
): boolean {
  return option !== undefined || isNumbered || (RADIO.test(text) && !isInFrame);
}

function isSurelyOption({ option, label }: ParsedScreenRow): boolean {
  return option === "selected" || ANSWER.test(label);
}

/** A question mark alone counts only in an indented row, or in the last row. */
function looksLikeQuestion(page: ParsedScreen, y: number, bottom: number): boolean {
  if (asks(page, y)) return true;
  const { text, indent } = page.at(y);
  return /[^ ]\?$/.test(text) && (indent > 0 || y === bottom);
}

function headingAbove({ at }: ParsedScreen, top: number): ScannedRows {
  let asked = 0;
  let flatText = "";
  for (let y = top - 1; y > 0 && flatText.length < 300; y--) {
    flatText = at(y).flat.toLowerCase() + flatText;
    if (asked === 0 && at(y).text.endsWith("?")) asked = y;
  }
  return { asked, flatText };
}

/** The heading alone never decides, because a limit notice can stand above any question. */
function isLimitMenu({ labels, options }: ScannedMenu, heading: string): boolean {
  if (OTHER_OPTION.test(`${labels};`)) return false;
  if (LIMIT_OPTION.test(`${labels};`)) return true;

  const likely = options.filter(({ label }) => LIKELY_OPTION.test(squash(label)));
  return likely.length >= 2 && LIMIT_HEADING.test(heading);
}

/** Whether a row is the selected option of a menu, and no prompt or bullet. Marks its siblings. */
export function isSelected(page: ParsedScreen, y: number): boolean {
  const { at, cursor, column } = page;
  const { text, label, indent, isNumbered } = at(y);
  const hasMarkedText = MARKER.test(text) && text.replace(MARKER, "") !== "";
  if (!hasMarkedText) return false;
  if (isNumbered) return true;

  // Between two rules, a word such as "yes" is a draft in an input box.
  const above = at(y - 1);
  const isAnswer = ANSWER.test(label) && !(above.isRule && at(y + 1).isRule);
  if (isAnswer || ANSWER.test(at(y + 1).label)) return markSiblings(page, y) || isAnswer;

  const isPromptOfBox = above.isRule && GLYPH.test(text);
  const isCursorAtMarker = y === cursor && column <= indent + 2;
  if (isPromptOfBox || isCursorAtMarker) return false;

  const isBullet = /^[●*]/.test(text);
  if (isBullet) {
    const mayBeMenu = cursor < 0 || above.text.endsWith("?");
    return mayBeMenu && markSiblings(page, y);
  }

  return markSiblings(page, y) || /[?:]$/.test(above.text);
}

/** Marks the rows around `y` that line up with its label as options. Returns whether any do. */
function markSiblings({ at }: ParsedScreen, y: number): boolean {
  const labelIndent = at(y).indent + 2;
  let hasAny = false;
  for (const step of [-1, 1]) {
    for (let other = y + step; at(other).text !== ""; other += step) {
      const row = at(other);
      const isSibling = row.indent === labelIndent && /^[a-z\d]/i.test(row.text);
      if (!isSibling) continue;
      row.option ??= "other";
      hasAny = true;
    }
  }
  return hasAny;
}
