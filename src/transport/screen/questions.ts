/** Recognises open questions and menus by their shape, on the screen of any program. */
import { type Reading, type Screen, squash } from "./screen.ts";

export const GLYPH = /^(?:>+|[❯›»*]|[A-Za-z][\w.-]*[>$]|(?:[Yy]ou|[Uu]ser):)/;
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

export interface Row {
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
export interface Page {
  readonly at: (y: number) => Row;
  readonly height: number;
  /** The cursor's row, or -1 if it is hidden. */
  readonly cursor: number;
  readonly column: number;
}

export function pageOf({ rows, cursor }: Screen): Page {
  const parsed = rows.map(rowOf);
  const at = (y: number): Row => parsed[y - 1] ?? rowOf("");
  return {
    at,
    height: rows.length,
    cursor: cursor.isVisible ? cursor.y + 1 : -1,
    column: cursor.x,
  };
}

function rowOf(raw: string): Row {
  const isRule = /^ *[╭╰┌└╔╚+]?[─━═╌▄▀-]{3}/.test(raw);
  const inner = raw
    .replaceAll("\u00a0", " ")
    .replace(/^( *)[│┃║▌|]/, "$1 ")
    .replace(/(?<![ │┃║▌|])[ │┃║▌|]+$/, "");
  const text = isRule ? "" : inner.trimStart();
  const choice = text.replace(MARKER, "");
  const label = choice.toLowerCase().replace(NUMBER, "");
  const [flat, indent] = [squash(raw), inner.length - inner.trimStart().length];
  return { raw, text, flat, label, indent, isRule, isNumbered: NUMBERED.test(choice) };
}

export function isQuestion(text: string): boolean {
  return QUESTIONS.some((pattern) => pattern.test(text));
}

/** Whether an unanswered question ends in this row. It may have wrapped. */
export function asks({ at }: Page, y: number): boolean {
  const [before, text] = [at(y - 1).text, at(y).text];
  if (/[\])?:] *(?:y|n|yes|no)$/i.test(text)) return false;
  return isQuestion(text) || (!isQuestion(before) && isQuestion(before + text));
}

/**
 * Returns the question or menu that is open from the row `start` on; null if there is none.
 * @param isInFrame whether a framed prompt is above, whose footer may look like a menu
 */
export function findQuestion(page: Page, start: number, isInFrame: boolean): Reading | null {
  const { at, height } = page;
  let bottom = height;
  while (bottom > 0 && at(bottom).text === "") bottom--;
  let menu = { top: 0, labels: "", options: [] as Row[], hasEnded: false };
  let [asked, open] = [0, ""];
  for (let y = start; y <= bottom; y++) {
    const row = at(y);
    if (row.text === "") continue;
    const name = squash(row.label);
    open += row.flat.toLowerCase();
    if (row.option !== undefined || row.isNumbered || (RADIO.test(row.text) && !isInFrame)) {
      const isFirst = /^[[(]?1[\]):.]/.test(row.text.replace(MARKER, ""));
      if (isFirst || menu.hasEnded || menu.options.length === 0)
        menu = { top: y, labels: "", options: [], hasEnded: false };
      menu.labels += `;${name}`;
      menu.options.push(row);
    } else if (name.startsWith("selectwithnumbers") && menu.options.length > 1)
      menu.hasEnded = true;
    else if (asks(page, y) || (/[^ ]\?$/.test(row.text) && (row.indent > 0 || y === bottom)))
      [asked, menu.options] = [y, []];
    else if (/^(?:press)?(?:enter|esc)/.test(name)) menu.hasEnded = true;
    else if (!menu.hasEnded) menu.labels += name;
  }
  const { top, labels, options } = menu;
  const isSure = options.some(({ option, label }) => option === "selected" || ANSWER.test(label));
  if (options.length < 2 && !isSure) {
    const isOpen = asked > 0 || ENTER_HINT.test(open) || (ESCAPE_HINT.test(open) && !isInFrame);
    const quote = at(asked || (options.length > 0 ? top : bottom)).text;
    return isOpen ? { state: "question", quote } : null;
  }
  let heading = "";
  for (let y = top - 1; y > 0 && heading.length < 300; y--) {
    heading = at(y).flat.toLowerCase() + heading;
    if (asked === 0 && at(y).text.endsWith("?")) asked = y;
  }
  // The options decide, because a limit notice can stand above any question.
  const isLikely =
    options.filter(({ label }) => LIKELY_OPTION.test(squash(label))).length >= 2 &&
    /(?:usage|rate|your[a-z]*)limit|limitreached|quota/.test(heading);
  const isLimit = !OTHER_OPTION.test(`${labels};`) && (LIMIT_OPTION.test(`${labels};`) || isLikely);
  return { state: isLimit ? "limit" : "question", quote: at(asked || top).text };
}

/** Whether a row is the selected option of a menu, and no prompt or bullet. Marks its siblings. */
export function isSelected({ at, cursor, column }: Page, y: number): boolean {
  const { text, label, indent, isNumbered } = at(y);
  if (!MARKER.test(text) || text.replace(MARKER, "") === "") return false;
  if (isNumbered) return true;
  const markSiblings = (): boolean => {
    let hasAny = false;
    for (const step of [-1, 1])
      for (let other = y + step; at(other).text !== ""; other += step)
        if (at(other).indent === indent + 2 && /^[a-z\d]/i.test(at(other).text))
          [at(other).option, hasAny] = [at(other).option ?? "other", true];
    return hasAny;
  };
  const above = at(y - 1);
  const isAnswer = ANSWER.test(label) && !(above.isRule && at(y + 1).isRule);
  if (isAnswer || ANSWER.test(at(y + 1).label)) return markSiblings() || isAnswer;
  if ((above.isRule && GLYPH.test(text)) || (y === cursor && column <= indent + 2)) return false;
  if (/^[●*]/.test(text)) return (cursor < 0 || above.text.endsWith("?")) && markSiblings();
  return markSiblings() || /[?:]$/.test(above.text);
}
