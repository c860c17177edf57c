/**
 * Finds the typing error behind a syntax error. The parser reports where it gave up, which can be
 * many lines before or after that.
 *
 * A quote or bracket that was left open shows in the tree. For indentation and colons, nearby lines
 * are repaired one at a time. The repair that leaves valid YAML with the fewest wrong settings
 * names the line. Bun's parser judges the repairs, because it is fast enough for hundreds.
 */
import * as v from "valibot";
import { type Document, type Node, visit } from "yaml";
import { orNull } from "../platform/system.ts";
import { FILE } from "./schema.ts";

interface Typo {
  readonly offset: number;
  readonly message: string;
}

/** A line with more than a comment. */
interface Line {
  readonly start: number;
  readonly end: number;
  readonly indent: number;
  /** The line without its indentation. */
  readonly content: string;
}

interface Repair extends Pick<Line, "indent" | "content">, Pick<Typo, "message"> {
  readonly line: Line;
}

/** The most lines that are repaired, and the most characters that they cause to be parsed. */
const MOST_LINES = 60;
const MOST_CHARACTERS = 500_000;
/** How many other indentations are tried for each line. */
const MOST_INDENTS = 6;

/**
 * Returns where the mistake is. The message is null if the parser's own explains it best.
 * @param offset where the parser reports its first error
 */
export function findTypo(
  document: Document.Parsed,
  text: string,
  offset: number,
): Typo | { readonly offset: number; readonly message: null } {
  const lines = linesOf(text);
  // The parser counts the comments before a setting as a part of it.
  const reported = lines.find(({ end }) => end >= offset);
  const inLine = Math.max(offset, reported ? reported.start + reported.indent : 0);

  const asReported = { offset: inLine, message: null };
  // Bun's parser is more lenient, and cannot judge the repairs of a text that it accepts.
  if (wrongSettingsIn(text) !== null) return asReported;

  // A bracket also seems open if a line in it is indented wrongly, but no earlier line is to blame.
  const open = unclosed(document, text, lines, inLine);
  const repair = reported && repairable(text, lines, reported);
  const isTooEarly = repair !== undefined && repair.line.end < (open?.offset ?? 0);
  return (isTooEarly ? undefined : repair) ?? open ?? asReported;
}

function linesOf(text: string): Line[] {
  return [...text.matchAll(/^( *)([^ \n].*)/gm)].flatMap((match) => {
    const { 0: whole, 1: spaces = "", 2: content = "", index: start } = match;
    const line = { start, end: start + whole.length, indent: spaces.length, content };
    return /^\s*(?:#|$)/.test(content) ? [] : [line];
  });
}

/** Returns a quote or bracket that is still open at the error. */
function unclosed(
  document: Document.Parsed,
  text: string,
  lines: readonly Line[],
  errorAt: number,
): Typo | undefined {
  const lineAt = (offset: number): Line | undefined =>
    lines.findLast(({ start }) => start <= offset);
  const errorLine = lineAt(errorAt);
  const lineBefore = lineAt((errorLine?.start ?? 0) - 1);

  const around: Node[] = [];
  visit(document, {
    Node(_, node) {
      const [start = 0, end = 0] = node.range ?? [];
      if (start <= errorAt && end >= (lineBefore?.start ?? 0)) around.push(node);
    },
  });

  const open = around.flatMap((node) => {
    const [start = 0, end = 0] = node.range ?? [];
    const source = text.slice(start, end).trimEnd();
    const [first = ""] = source;
    const isQuoted = "type" in node && node.type.startsWith("QUOTE");
    const isBracketed = "flow" in node && node.flow && "[{".includes(first);
    if (!isQuoted && !isBracketed) return [];

    const closer = { "[": "]", "{": "}" }[first] ?? first;
    const [firstLine, lastLine] = [lineAt(start), lineAt(start + source.length - 1)];
    // Without its own end, it takes the next quote, or the bracket of the collection around it.
    const hasTakenAnother = isQuoted
      ? lastLine !== firstLine && end >= (errorLine?.start ?? 0)
      : (lastLine?.indent ?? 0) < (firstLine?.indent ?? 0);
    const isClosed = source.length > 1 && source.endsWith(closer) && !hasTakenAnother;
    const message = `the ${first} that opens here has no closing ${closer}`;
    return isClosed ? [] : [{ offset: start, message, isQuoted }];
  });
  // An open quote also swallows the brackets behind it.
  return open.find(({ isQuoted }) => isQuoted) ?? open.at(-1);
}

/** Returns the line whose indentation or colon explains the error best. */
function repairable(text: string, lines: readonly Line[], reported: Line) {
  const at = lines.indexOf(reported);
  const next = lines[at + 1] ?? reported;
  const count = Math.min(MOST_LINES, Math.ceil(MOST_CHARACTERS / text.length));
  const nearby = [reported, next, ...lines.slice(Math.max(0, at - count), at).toReversed()];
  const indents = new Set([0, 2, ...nearby.flatMap(({ indent }) => [indent, indent + 2])]);
  // A line that is invalid in itself must not be "repaired" by moving it into a text above it.
  const repairs = nearby
    .flatMap((line) => repairsOf(line, indents))
    .filter(({ content }) => /[[{]$/.test(content) || wrongSettingsIn(content) !== null);

  // If the file has further mistakes, only its beginning can become valid.
  for (const end of [text.length, next.end, reported.end]) {
    if (wrongSettingsIn(text.slice(0, end)) !== null) return undefined;

    const results = repairs.flatMap(({ line, indent, content, message }) => {
      if (line.end > end) return [];
      const repaired = " ".repeat(indent) + content;
      const wrong = wrongSettingsIn(
        text.slice(0, line.start) + repaired + text.slice(line.end, end),
      );
      if (wrong === null) return [];
      const uneven = unevenSteps(lines.map((each) => (each === line ? indent : each.indent)));
      return [{ line, offset: line.start + line.indent, message, wrong, uneven }];
    });
    const [best] = results.toSorted((a, b) => a.wrong - b.wrong || a.uneven - b.uneven);
    if (best !== undefined) return best;
  }
  return undefined;
}

function repairsOf(line: Line, indents: ReadonlySet<number>): Repair[] {
  const { indent, content } = line;
  const moved = [...indents]
    .filter((other) => other !== indent)
    .toSorted((a, b) => Math.abs(a - indent) - Math.abs(b - indent))
    .slice(0, MOST_INDENTS)
    .map((other) => {
      const message = `this line is indented by ${indent} instead of ${other}`;
      return { line, indent: other, content, message };
    });
  if (/^\S*:(?:\s|$)/.test(content)) return moved;

  const withColon = content.replace(/^([\w.-]*\w|"[^"]*")\s*[:=;]?/, "$1: ");
  const message = "this key needs a colon and a space after it";
  return [{ line, indent, content: withColon, message }, ...moved];
}

/** Counts how often the indentation grows by an odd step, or not by its most common one. */
function unevenSteps(indents: readonly number[]): number {
  const steps = indents.map((indent, at) => indent - (indents[at - 1] ?? 0)).filter((it) => it > 0);
  const counts = Array.from(Map.groupBy(steps, (step) => step).values(), (all) => all.length);
  const odd = steps.filter((step) => step % 2 === 1);
  return steps.length - Math.max(0, ...counts) + odd.length;
}

/** Returns how many settings of a text are wrong; null if it is not YAML. */
function wrongSettingsIn(text: string): number | null {
  return orNull(() => {
    const { issues = [] } = v.safeParse(FILE, Bun.YAML.parse(text), { abortPipeEarly: true });
    return issues.length;
  });
}
