/**
 * Formats problems: the reason, the last error, what happens next, and the commands that help. Each
 * command ends its line and is never cut, so that it can be copied.
 */
import { errorLine } from "../../core/error_line.ts";
import { copyable, escapeControls } from "../../core/text.ts";
import type { Tone } from "../../diagnostics/causes.ts";
import type { Explained } from "../../diagnostics/explain.ts";
import { type Note, noteLine, type Fix } from "../../diagnostics/fixes.ts";
import type { Problem } from "../../diagnostics/problems.ts";
import type { Io } from "../terminal/io.ts";
import { dim, red, warn, yellow } from "../terminal/output.ts";
import { cut, type TableStyle } from "./text_table.ts";

/** Which parts of each problem are shown. */
export interface Parts {
  /** The last error, or the note of a hold. */
  readonly said: boolean;
  /** What happens next, and all commands but the first. */
  readonly rest: boolean;
}

export const INDENT = "    ";
const WHOLE: Parts = { said: true, rest: true };

/** @param style its width cuts only the last error */
export function problemLines(
  problems: readonly Pick<Problem, "tone" | "why" | "said" | "then" | "fixes">[],
  style: TableStyle,
  parts: Parts = WHOLE,
): readonly string[] {
  const shown = problems.map((problem) => ({
    ...problem,
    fixes: parts.rest ? problem.fixes : problem.fixes.slice(0, 1),
  }));
  const width = labelWidth(shown.flatMap(({ fixes }) => fixes));
  return shown.flatMap(({ tone, why, said, then, fixes }) => [
    toned(escapeControls(why), tone, style),
    ...(parts.said && said !== null ? [saidLine(said, style)] : []),
    ...(parts.rest && then !== "" ? [escapeControls(INDENT + then)] : []),
    ...fixLines(fixes, width),
  ]);
}

/** Returns the lines that explain a message. */
export function explanationLines(
  { tone, why, then, fixes }: Explained,
  style: Pick<TableStyle, "color">,
): readonly string[] {
  const isToned = tone !== "over" && tone !== "waits";
  const heading = escapeControls(why);
  return [
    isToned ? toned(heading, tone, style) : heading,
    ...then.map(escapeControls),
    ...fixLines(fixes),
  ];
}

/** Returns the line that names an error, indented. */
export function saidLine(said: string, style: TableStyle): string {
  const whole = INDENT + escapeControls(errorLine(said));
  const line = style.columns === null ? whole : cut(whole, style.columns);
  return style.color ? dim(line) : line;
}

/** Returns a line for each command. All commands begin in the same column. */
export function fixLines(
  fixes: readonly Pick<Fix, "label" | "command">[],
  width = labelWidth(fixes),
): readonly string[] {
  return fixes.map(
    ({ label, command }) => `${INDENT}${`${label}:`.padEnd(width)}  ${copyable(command)}`,
  );
}

function labelWidth(fixes: readonly Pick<Fix, "label">[]): number {
  return Math.max(0, ...fixes.map(({ label }) => label.length + 1));
}

const COLORS = { lost: red, blocked: yellow, over: dim };

export function toned(text: string, tone: Tone, { color }: Pick<TableStyle, "color">): string {
  return color && tone !== "waits" ? COLORS[tone](text) : text;
}

/**
 * Prints hints on stderr. On a terminal the commands stand below each reason. Elsewhere each hint
 * is one line, like an error.
 */
export function printNotes(notes: readonly Note[], io: Io): void {
  const width = labelWidth(notes.flatMap(({ fixes }) => fixes));
  for (const { why, fixes } of notes) {
    if (!io.terminal().stderr) warn(io, noteLine({ why, fixes }));
    else for (const line of [escapeControls(why), ...fixLines(fixes, width)]) io.err(line);
  }
}
