/** Finds the line that names the error in a command's output, which may be a stack trace. */
import { firstLine, prefix } from "./text.ts";

/**
 * Stands between the start of a truncated output and its error line. It is stored in `last_error`,
 * where released programs look for it, so it must not change.
 */
const TRUNCATED = "\n[truncated]\n";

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
export function findError(output: string): string | null {
  const text = output.replaceAll("\r\n", "\n");
  for (const pattern of PATTERNS) {
    const found = pattern.exec(text)?.[1];
    if (found !== undefined) return found;
  }
  return null;
}

/** Summarizes an error in one line, for a list or a log. An ellipsis marks that there is more. */
export function errorLine(output: string): string {
  const found = findError(output);
  return firstLine(found === null || found === output ? output : `${found}\n`);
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
