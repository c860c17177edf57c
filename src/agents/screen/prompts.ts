/** Tells a prompt from a draft by its shape, on the screen of any program. */
import { GLYPH, type ParsedScreen, type ParsedScreenRow } from "./questions.ts";

const MAX_LENGTH = 40;
const FRAME = /^ *(?:[│┃║▌▍▎▏▐|] *)?/;

/**
 * A prompt is a label and then a mark, such as `agent` and `>`. A tag can be the mark, as in
 * `(Pdb) `, or part of the label, as in `[main] agent> `.
 */
const TAG = String.raw`(?:\([^()]*\)|\[[^[\]]*\]|<\w+>|\p{Emoji_Presentation})`;
const LEADING_TAG = String.raw`${TAG}(?=\S| (?:[\d.]+% )?(?:\S* ?[>❯›»$#]|[Yy]ou:|[Uu]ser:|[[(:]))`;
/** A percentage, as in `[developer] 2% > `, is a word of the label if a mark follows. */
const PERCENT = String.raw`(?<=(?:^| )[\d.]+)%(?= (?:\S+ )?\S?[>❯›»$#])`;
/** Punctuation inside a name, as in `me@gpt-4.1:~/shop> `, is no mark. */
const LABEL = String.raw`(?:[\p{L}\p{M}\p{N} ]|[_.@/~'-](?=\S)|:(?=[~/\w]\S*[>$])|${PERCENT}|${LEADING_TAG})*`;
const MARK = String.raw`(?:${TAG}|[^\p{L}\p{N} ]+)`;
const MARKED = new RegExp(`^${LABEL}${MARK}(?: +|(?<![.,;?]))$`, "u");
const UNMARKED = /^[\p{L}\p{M}\p{N} ]+ $/u;

/** The prompt symbol that begins a row. A label with a colon is left out: it is usually output. */
const HEAD = /^(?:[^\p{L}\p{N}\s-]{1,3}|\P{ASCII})(?: |$)/u;
/** Layouts for screen readers have a wide gap after the prompt, and indent no further row. */
const SCREEN_READER_PROMPT = /^[>❯›»$] {2}/;
const SHELL_COMMAND = /^\S*[$#%] \S/;

/** All that an empty input box may hold: a symbol, but not one with which drafts begin. */
const BOX_GLYPH = new RegExp(
  String.raw`^(?:${GLYPH.source}|[$#%λ]|(?!\p{ASCII}|\p{Emoji_Presentation})\p{S})?$`,
  "u",
);

/** `unmarked` is a label such as `You `, which may just as well be a draft. */
export type Prompt = "empty" | "marked" | "unmarked";

/** Classifies the start of a row as a prompt. Returns null if it holds more than a prompt. */
export function promptIn(front: string): Prompt | null {
  // Prompt libraries put a question mark before the label.
  const label = front
    .replace(FRAME, "")
    .replace(/^λ /, "> ")
    .replace(/^\? (?=.*[:›»] $)/, "");
  if (label === "") return "empty";

  // A bar followed by a wide margin is itself the prompt's mark, so the words after it are input.
  if (label.trimEnd().length > MAX_LENGTH || /^ *\S {2,}[\p{L}\p{N}]/u.test(front)) return null;
  if (MARKED.test(label)) return "marked";
  return UNMARKED.test(label) && front.trimStart() === label ? "unmarked" : null;
}

/**
 * The row `y` looks like a prompt, but may continue a draft. Returns that draft's row, or 0.
 * @param front the start of that row
 * @param isWrapped whether the row above is full
 */
export function draftAbove(
  { at }: ParsedScreen,
  y: number,
  front: string,
  isWrapped: boolean,
): number {
  const margin = FRAME.exec(front)?.[0] ?? "";
  const label = front.slice(margin.length).trim();
  const isMarked = promptIn(front) === "marked";

  // Walk upwards, in search of the prompt at which the draft began.
  let highestTextRow = 0;
  for (let above = y - 1; above > 0 && !at(above).isRule; above--) {
    const { text, raw, indent, option, isNumbered } = at(above);
    const isInSameFrame = raw.includes(margin.trim());
    if (!isInSameFrame) return 0;

    const isMenuOption = option !== undefined && isNumbered;
    if (text === "" || isMenuOption) continue;

    const hasSameIndent = indent > 0 && indent === margin.length;
    if (!isMarked && hasSameIndent) return above;

    // A prompt comes back after each turn. A repeated `-` or `*` may be a list in a draft.
    const isEarlierTurn = /[^-*]/.test(label) && raw.startsWith(margin + label);
    if (isEarlierTurn) return 0;

    // An indented prompt may follow any output, but an indented draft must follow its prompt.
    const isOutput = isMarked && indent < margin.length && !GLYPH.test(text);
    if (isOutput) return 0;

    const prompt = (HEAD.exec(text) ?? GLYPH.exec(text))?.[0];
    if (prompt === undefined) {
      highestTextRow = above;
      continue;
    }

    const isAligned = margin.length === indent + 2 || SCREEN_READER_PROMPT.test(text);
    // Any other row with a prompt may be history, such as the command that started the program.
    const isUnsent = label === "" ? !SHELL_COMMAND.test(text) : isWrapped && GLYPH.test(text);
    if (isAligned || isUnsent) return prompt === text ? highestTextRow : above;
    if (GLYPH.test(text)) return 0;
  }
  return 0;
}

/** The rows of the two rules around an input box. */
export interface InputBoxFrame {
  readonly top: number;
  readonly bottom: number;
}

/** A shorter rule, such as `---`, is part of a text. */
const MIN_RULE = 10;
const RULE_REST = /^[\u2500-\u259f-]+$/;

/** Returns the rules that directly enclose the block of text around a row. */
export function tightFrame({ at }: ParsedScreen, y: number): InputBoxFrame | null {
  let top = y - 1;
  let bottom = y + 1;
  while (at(top).text !== "") top--;
  while (at(bottom).text !== "") bottom++;
  return at(top).isRule && at(bottom).isRule ? { top, bottom } : null;
}

/**
 * Returns the rules above and below a row. A draft can contain empty rows, so two rules of equal
 * width count at any distance.
 */
export function frameAround(page: ParsedScreen, y: number): InputBoxFrame | null {
  const { at, height } = page;
  // A rule with a bottom corner closes another box, so it cannot be the top of this one.
  const isOpening = (row: number): boolean => !/^ *[╰└╚]/.test(at(row).raw);
  const widths = Array.from({ length: height + 1 }, (_, row) =>
    at(row).isRule ? Bun.stringWidth(at(row).raw.trimEnd()) : 0,
  );

  for (const [bottom, width] of widths.entries()) {
    const top = bottom > y && width >= MIN_RULE ? widths.lastIndexOf(width, y - 1) : -1;
    if (top <= 0 || !isOpening(top)) continue;

    // If the pane has been narrowed, both rules wrap, and leave remainders of the same length.
    const below = widths.findIndex((each, row) => row > bottom && each !== width);
    const [upper, lower] = [top + 1, below].map((row) => RULE_REST.exec(at(row).raw)?.[0].length);
    return { top: upper !== undefined && upper === lower ? top + 1 : top, bottom };
  }

  const tight = tightFrame(page, y);
  return tight !== null && isOpening(tight.top) ? tight : null;
}

/**
 * Returns the first row of a box that holds input, up to the row `y`; else 0. Between two rules,
 * everything but a glyph is input.
 * @param front the start of that row
 */
export function draftInFrame(
  { at }: ParsedScreen,
  { top }: InputBoxFrame,
  y: number,
  front: string,
): number {
  const textIn = ({ isRule, raw, text }: ParsedScreenRow): string => (isRule ? raw : text);
  for (let row = top + 1; row <= y; row++)
    if (!BOX_GLYPH.test(row < y ? textIn(at(row)) : front.replace(FRAME, "").trim())) return row;
  return 0;
}
