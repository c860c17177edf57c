/** Finds the line that names the error in a command's output, which may be a stack trace. */
import { firstLine, prefix } from "./text.ts";

/**
 * Stands between the start of a truncated output and its error line. It is stored in `last_error`,
 * where released programs look for it, so it must not change.
 */
export const TRUNCATED = "\n[truncated]\n";

/** In order of precedence. The first group of each pattern is the error. */
const PATTERNS: readonly RegExp[] = [
  // The output of `truncateError`.
  new RegExp(`${TRUNCATED.replace(/\W/g, "\\$&")}(.+)$`),
  // Python: after the last frame of the last traceback.
  /^(?:[^]*\n)? *File ".*", line \d+.*\n(?: .*\n)*(\S.*)/,
  // Python's exception groups, whose lines have a margin.
  /^[^]*\n +\| ([\w.]+: .*)\n +\+-/,
  // Node and Bun: below the caret that points into the source.
  /^(?:\S.*:\d+\n.*| *\d+ \| .*)\n[ \t]*\^+\n+(\S.*)/m,
  // Rust.
  /^thread '.*panicked at .*:\n(.+)/m,
  // Java.
  /^Exception in thread ".*?" (.+)/m,
  // Ruby.
  /^\S+:\d+:in [`'].*?': (.+ \([\w:]+\))$/m,
  // Go, PHP, .NET, Deno, curl and logged exceptions, possibly after warnings or progress lines.
  /^((?:[\w.]*(?:error|exception)(?: \[\w+\])?:|panic:|(?:php )?(?:fatal|parse)(?: error)?:|unhandled exception\.|curl: \(\d+\)) .+)/im,
];

/** Returns the line that names the error, or null if the output has no known format. */
function findError(output: string): string | null {
  const text = output.replaceAll("\r\n", "\n");
  for (const pattern of PATTERNS) {
    const found = pattern.exec(text)?.[1];
    if (found !== undefined) return found;
  }
  return null;
}

const STACK_FRAME = /^\s+at /;

/** Whether a line has a letter or a digit, apart from those of colour codes. */
function hasWords(line: string): boolean {
  return /[\p{L}\p{N}]/u.test(line.replace(/\p{Cc}\[[\d;]*m/gu, ""));
}

/** Whether a line only introduces the next ones, as `Error:` or the first bracket of JSON does. */
function isLeadIn(line: string): boolean {
  return /[[{(:]$/.test(line.trimEnd());
}

/** Summarizes an error in one line, for a list or a log. An ellipsis marks that there is more. */
export function errorLine(output: string): string {
  const found = findError(output);
  if (found === null || found === output) return firstWords(output);
  return isLeadIn(found)
    ? firstWords(output.slice(output.indexOf(found)), !output.startsWith(found))
    : firstLine(`${found}\n`);
}

/**
 * Returns the first line that says something. A lead-in is joined with the lines that follow it, up
 * to a stack trace.
 * @param isPart whether something comes before this text
 */
function firstWords(text: string, isPart = false): string {
  const lines = text.split("\n");
  const start = lines.findIndex((line) => hasWords(line) || isLeadIn(line));
  const [first = "", ...rest] = lines.slice(Math.max(start, 0));
  if (!isLeadIn(first)) return firstLine([first.trim(), ...rest].join("\n"));

  const stackAt = rest.findIndex((line) => STACK_FRAME.test(line));
  const message = [first, ...(stackAt === -1 ? rest : rest.slice(0, stackAt))];
  const joined = message.join(" ").replace(/\s+/g, " ").trim();
  return firstLine(isPart || stackAt !== -1 ? `${joined}\n` : joined);
}

/** Summarizes the output of an attempt: the error that it names, or else its last line. */
export function attemptLine({ head, tail }: Readonly<Record<"head" | "tail", string>>): string {
  const output = head + tail;
  const lastLine = `${head}\n${tail}`.trimEnd().split("\n").at(-1) ?? "";
  const line = findError(output) ?? lastLine;
  const saysEnough = hasWords(line) && !isLeadIn(line) && !STACK_FRAME.test(line);
  return saysEnough ? firstLine(line) : errorLine(output.trim());
}

/** Truncates output to `limit` characters. Keeps its start and the line that names the error. */
export function truncateError(output: string, limit: number): string {
  if (output.length <= limit) return output;
  const start = prefix(output, limit);
  const found = findError(output);
  if (found === null || output.startsWith(found) || found === findError(start)) return start;
  const end = TRUNCATED + prefix(found, limit / 2);
  return prefix(output, limit - end.length) + end;
}
