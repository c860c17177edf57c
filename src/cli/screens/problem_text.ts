/**
 * Formats problems: the reason, the last error, what happens next, and the commands that help. Each
 * command ends its line and is never cut, so that it can be copied.
 */
import { errorLine } from "../../core/error_line.ts";
import { copyable, escapeControls } from "../../core/text.ts";
import type { Tone } from "../../diagnostics/causes.ts";
import type { MessageExplanation } from "../../diagnostics/explain.ts";
import { type Note, noteLine, type Fix } from "../../diagnostics/fixes.ts";
import type { Problem } from "../../diagnostics/problems.ts";
import { sizeOf } from "../../diagnostics/shares.ts";
import { breakdownIn } from "../../diagnostics/summary.ts";
import type { Io } from "../terminal/io.ts";
import { dim, red, warn, yellow } from "../terminal/output.ts";
import { cut, type TableStyle } from "./text_table.ts";

/** Which parts of each problem are shown. */
export interface Parts {
  /** The last error, or the note of a hold. */
  readonly errorOrNote: boolean;
  /** How many problems are shown in full. The others have one line of errors and one command. */
  readonly detailed: number;
}

export const INDENT = "    ";

/** @param style only error lines are truncated to its width */
export function problemLines(
  problems: readonly Problem[],
  style: TableStyle,
  parts: Parts,
): readonly string[] {
  const shown = problems.map((problem, at) => {
    const isWhole = at < parts.detailed;
    return { problem, isWhole, fixes: problem.fixes.slice(0, isWhole ? undefined : 1) };
  });
  const width = labelWidth(shown.flatMap(({ fixes }) => fixes));
  return shown.flatMap(({ problem, isWhole, fixes }) => [
    toned(escapeControls(problem.why), problem.tone, style),
    ...(parts.errorOrNote ? errorLines(problem, isWhole, style) : []),
    ...(isWhole && problem.whatNext !== "" ? [escapeControls(INDENT + problem.whatNext)] : []),
    ...fixLines(fixes, width),
  ]);
}

/**
 * Returns a problem's last error. If the problem is broken down, for example by destination,
 * returns its largest shares with their errors: only one share unless `isWhole`.
 */
function errorLines(problem: Problem, isWhole: boolean, style: TableStyle): readonly string[] {
  const breakdown = breakdownIn(problem);
  if (breakdown === null)
    return problem.errorOrNote === null ? [] : [errorOrNoteLine(problem.errorOrNote, style)];

  const largest = breakdown.largest.slice(0, isWhole ? undefined : 1);
  const width = Math.max(...largest.map((share) => sizeOf(share).length));
  const label = problem.isSampled ? "Example" : "Largest";
  const lines = largest.map((share) => {
    const size = isWhole ? sizeOf(share).padStart(width) : `${label}: ${sizeOf(share)}`.trim();
    const errorOrNote = share.errorOrNote === null ? "" : `: ${errorLine(share.errorOrNote)}`;
    return `${size}${size === "" ? "" : " "}${share.name}${errorOrNote}`;
  });
  const more = isWhole && breakdown.more !== "" ? [breakdown.more] : [];
  return [...lines, ...more].map((line) => dimLine(line, style));
}

/** Returns the lines that explain a message. */
export function explanationLines(
  { tone, why, whatNext, fixes }: MessageExplanation,
  style: Pick<TableStyle, "color">,
): readonly string[] {
  const isToned = tone !== "over" && tone !== "waits";
  const heading = escapeControls(why);
  return [
    isToned ? toned(heading, tone, style) : heading,
    ...whatNext.map(escapeControls),
    ...fixLines(fixes),
  ];
}

/** Returns the line that names an error, indented. */
export function errorOrNoteLine(errorOrNote: string, style: TableStyle): string {
  return dimLine(errorLine(errorOrNote), style);
}

function dimLine(text: string, style: TableStyle): string {
  const whole = INDENT + escapeControls(text);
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
