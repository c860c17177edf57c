/** Turns a job's output into the text that a terminal would show. */

/** Stands for a dropped part of a line, which may have had the label or a part of a secret. */
export const LOST_PART = "\uffff";

export function readable(raw: string): string {
  // A move to the first column works like a carriage return. A move up reaches earlier lines.
  const marked = raw
    .replaceAll("\0", "")
    .replace(/(?<![^\n])\u007f/g, LOST_PART)
    .replace(TO_FIRST_COLUMN, "\r")
    .replace(CURSOR_UP, (_, lines: string) => LINE_UP.repeat(Number(lines) || 1));
  const { stripVTControlCharacters } = process.getBuiltinModule("node:util");
  return finalLines(stripVTControlCharacters(marked)).join("\n").replace(/^\n+/, "").trimEnd();
}

const TO_FIRST_COLUMN = /\u001b\[[01]?G/g;
const CURSOR_UP = /\u001b\[(\d{0,2})[AF]/g;
/** Stands for a move up by one line. The output's own NULs have been removed. */
const LINE_UP = "\0";

/** Returns the last version of each line. Text after a return to a line replaces all of it. */
function finalLines(text: string): readonly string[] {
  const lines = [""];
  let row = 0;
  let isAtStart = true;
  for (const [piece] of text.matchAll(/[\t\P{Cc}]+|[\0\b\n\r]/gu)) {
    const line = lines[row] ?? "";
    if (piece === "\n") lines[++row] ??= "";
    else if (piece === LINE_UP) row = Math.max(0, row - 1);
    else if (piece === "\b") lines[row] = line.slice(0, -1);
    else if (piece !== "\r") lines[row] = isAtStart ? piece : line + piece;
    isAtStart = ["\n", "\r", LINE_UP].includes(piece);
  }
  return lines.map((line) => line.trimEnd().toWellFormed());
}
