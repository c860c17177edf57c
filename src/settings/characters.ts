/**
 * Finds what copying from a web page, a chat or a word processor leaves in a settings file. YAML
 * reads these characters as text, so its own errors point to something that looks right.
 */
import type { SettingsWarning } from "./advice.ts";
import type { Mistake } from "./document.ts";

interface Stray {
  /** Searched outside comments and quoted strings, unless `isInQuotesToo` is set. */
  readonly pattern: RegExp;
  readonly isInQuotesToo?: true;
  /** Set if a valid file may have the character on purpose, so that it causes no warning there. */
  readonly isHarmless?: true;
  readonly repaired: (found: string) => string;
  readonly message: (code: string) => string;
}

const SPACE = "[\\u00a0\\u1680\\u2000-\\u200a\\u202f\\u205f\\u3000]";
const INVISIBLE = "[\\u00ad\\u200b-\\u200f\\u2028-\\u202e\\u2060-\\u2069\\ufeff]";

const STRAYS: readonly Stray[] = [
  {
    pattern: /^ {0,8}(?:`{3,9}|~{3,9}) ?\w{0,9}/g,
    isHarmless: true,
    repaired: () => "",
    message: () => "a Markdown code fence is not YAML; remove the line",
  },
  {
    pattern: new RegExp(`(?<=^|[\\s:,[{-])${SPACE}|${SPACE}(?=$|[\\s:,\\]}#])`, "g"),
    repaired: () => " ",
    message: (code) =>
      `a ${/00A0|202F|2007/.test(code) ? "no-break" : "Unicode"} space (${code}) is not a space in YAML; replace it with a plain one`,
  },
  {
    // Matches only next to ASCII or at either end of a line. Between other characters, these are
    // part of a script or an emoji.
    pattern: new RegExp(`(?<=^|[ -~])${INVISIBLE}{1,9}|${INVISIBLE}{1,9}(?=$|[ -~])`, "g"),
    isInQuotesToo: true,
    repaired: () => "",
    message: (code) => `an invisible zero-width character (${code}) is read as text; remove it`,
  },
  {
    pattern:
      /(?=[“”„‘’‚])(?<=(?:^|:|^\s{0,64}-|[[{]|[[{].{0,200},)\s{0,64})(?:[“”„][^“”]{0,999}[“”"]|[‘’‚].{0,999}?[‘’'](?!\w))/g,
    repaired: (found) =>
      /^[“”„]/.test(found) ? `"${found.slice(1, -1)}"` : `'${found.slice(1, -1)}'`,
    message: (code) =>
      `smart quotes (${code}) are not quotes in YAML; use straight quotes (" or ')`,
  },
  {
    pattern: /(?<=^\s{0,64})[–—•](?=\s)|(?<=[[,] ?)[–—](?=[a-z,])/g,
    repaired: () => "-",
    message: (code) =>
      `a typographic dash or bullet (${code}) is not a hyphen; type - or -- instead`,
  },
  {
    pattern: /(?<=^\s{0,64}\w{1,64})：/g,
    repaired: () => ": ",
    message: (code) => `a full-width colon (${code}) does not end a key; use a plain one`,
  },
  {
    pattern: /(?<=^[ \t]{0,64})\t/g,
    isHarmless: true,
    repaired: () => "  ",
    message: () => "tab in the indentation; use spaces",
  },
];

const QUOTED_OR_COMMENT =
  /(?<=^|[\s:,[{])(?:"(?:[^"\\]|\\.){0,999}"|'[^']{0,999}')|(?<=^|[ \t])#.*/g;

interface Found {
  readonly stray: Stray;
  readonly line: number;
  readonly at: number;
  readonly text: string;
}

function straysIn(text: string): Found[] {
  return text.split("\n").flatMap((whole, line) => {
    if (!/[^ -_a-}]/.test(whole)) return [];
    const blanked = (keepsQuoted: boolean): string =>
      whole.replace(QUOTED_OR_COMMENT, (part) =>
        keepsQuoted && !part.startsWith("#") ? part : "x".repeat(part.length),
      );
    return STRAYS.flatMap((stray) =>
      Array.from(blanked(stray.isInQuotesToo === true).matchAll(stray.pattern), (match) => {
        const at = match.index;
        return { stray, line, at, text: whole.slice(at, at + match[0].length) };
      }),
    );
  });
}

/**
 * Repairs one kind of stray character at a time, because one kind can hide another. Every line
 * keeps its number.
 */
function repair(text: string, strays: readonly Stray[]): string {
  let result = text;
  for (const stray of strays) {
    const lines = result.split("\n");
    const own = straysIn(result).filter((each) => each.stray === stray);
    for (const [line, all] of Map.groupBy(own, (each) => each.line)) {
      const whole = lines[line] ?? "";
      let end = 0;
      const parts = all.map(({ at, text: found }) => {
        const before = whole.slice(end, at);
        end = at + found.length;
        return before + stray.repaired(found);
      });
      lines[line] = parts.join("") + whole.slice(end);
    }
    result = lines.join("\n");
  }
  return result;
}

/** Returns one mistake for each kind of stray character, at its first occurrence. */
function reported(found: readonly Found[]): Mistake[] {
  return [...Map.groupBy(found, ({ stray }) => stray).values()].flatMap((all) => {
    const [first] = all;
    if (first === undefined) return [];
    const code = `U+${first.text.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}`;
    const others = [...new Set(all.map(({ line }) => line + 1))].slice(1);
    const list = `${others.slice(0, 10).join(", ")}${others.length > 10 ? " and more" : ""}`;
    const also =
      others.length === 0 ? "" : ` (also on line${others.length > 1 ? "s" : ""} ${list})`;
    const position = { line: first.line + 1, column: first.at + 1 };
    return [{ position, message: first.stray.message(code) + also }];
  });
}

/**
 * Reports stray characters in place of the mistakes that they cause. A kind of character is blamed
 * only if repairing it changes the mistakes.
 */
export function withCauses(
  text: string,
  mistakes: readonly Mistake[],
  mistakesIn: (text: string) => readonly Mistake[],
): readonly Mistake[] {
  const found = straysIn(text);
  const present = STRAYS.filter((stray) => found.some((each) => each.stray === stray));
  if (present.length === 0) return mistakes;

  const idOf = ({ position, message }: Mistake): string => `${position.line} ${message}`;
  const idsAfter = (strays: readonly Stray[]): string[] =>
    (strays.length === 0 ? mistakes : mistakesIn(repair(text, strays))).map(idOf);
  const left = idsAfter(present);
  const blamed = present.filter(
    (stray) => idsAfter(present.filter((each) => each !== stray)).join() !== left.join(),
  );
  if (blamed.length === 0) return mistakes;

  const stays = new Set(left);
  return [
    ...reported(found.filter(({ stray }) => blamed.includes(stray))),
    ...mistakes.filter((each) => stays.has(idOf(each))),
  ];
}

/** Returns the stray characters of a valid file, which have become part of its values. */
export function strayWarnings(text: string): readonly SettingsWarning[] {
  const found = straysIn(text).filter(({ stray }) => stray.isHarmless !== true);
  return reported(found).map(({ position, message }) => ({ line: position.line, message }));
}
