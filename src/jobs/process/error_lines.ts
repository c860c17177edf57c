/** Recognizes the lines of a job's output that look like errors. */
import type { Span } from "../../transport/secrets/spans.ts";

export interface ErrorLine extends Span {
  readonly text: string;
  /** Whether it seems to say what went wrong, and not only that something did. */
  readonly hasReason: boolean;
}

/** A word in a path, a flag or a counter does not count, as in `errors/` or `failed=0`. */
function wordsPattern(words: string): RegExp {
  return new RegExp(String.raw`(?<![\w/.=-]|\b(?:0|no) )(?:${words})(?![\w/=-]|\.\w|:? 0\b)`, "i");
}

const REASON_WORD = wordsPattern(
  "denied|refused|rejected|forbidden|unauthori[sz]ed|unreachable|unavailable|timed out|invalid|" +
    "incorrect|corrupt(?:ed)?|exceeded|expired|mismatch|cannot|can't|couldn't|could not|unable|" +
    "no such|no space|out of memory|read-only file|does(?:n't| not) exist|failed to|" +
    "insufficient|too many|segmentation fault|is (?:full|offline|read-only)|" +
    "not (?:found|permitted|allowed|mounted|match|ok|enough)",
);
const FAILURE_WORD = wordsPattern(
  "err|errors?|exception|fail(?:s|ed|ure)?|fatal|panic(?:ked)?|critical|aborted|aborting|killed|" +
    "giving up|missing|timeout|unexpected(?:ly)?",
);

/** A level or the class of an exception, which a message follows. */
const ERROR_LABEL =
  /(?:(?<![\w/.-])(?:error|fatal|panic)|Error|Exception|\bFAIL)(?:\[\w{1,9}\])?: +\S|\b(?:ERROR|FATAL)(?:\]? +|: *)\S|^E: |level\W{1,3}(?:error|fatal)/;
/** `program: subject: reason`, as Unix tools complain in every language. */
const UNIX_COMPLAINT = /^[a-z./][\w./-]*: .+: \S/;
const HARMLESS_LABEL = /\b(?:warn|warning|note|notice|hint|info|debug)\b\]?[: ]/i;

export function errorLines(output: string): ErrorLine[] {
  const lines: ErrorLine[] = [];
  for (const { 0: text, index: start } of output.matchAll(/[^\n]+/g)) {
    // Indented lines are mostly stack frames and source code, and a shell's trace has commands.
    const isCode = /^(?:\s|\++ )/.test(text);
    const isLabelled = ERROR_LABEL.test(text);
    const isSentence = text.includes(" ");
    if (!isSentence || (isCode && !isLabelled)) continue;

    const isHarmless = HARMLESS_LABEL.test(text);
    const isComplaint = !isHarmless && UNIX_COMPLAINT.test(text);
    const hasReasonWord = REASON_WORD.test(text);
    const hasReason = isLabelled || isComplaint || (hasReasonWord && !isHarmless);
    if (hasReason || hasReasonWord || FAILURE_WORD.test(text))
      lines.push({ text, start, end: start + text.length, hasReason });
  }
  return lines;
}

/** Errors with the same ending repeat one reason, such as a refusal for each of many files. */
export function endingOf({ text }: ErrorLine): string {
  return text.slice(text.lastIndexOf(": ") + 1).replace(/\d+/g, "0");
}

/** What separates the fields of a row in CSV, JSON, a dump or a table. */
const FIELD_SEPARATOR = /\t|[,;](?=\S)|, (?=["'])|\|/g;

/** How far into a line its label can stand, after a time or the name of a program. */
const LABEL_REACH = 80;

/**
 * Returns the errors among the last `length` characters of an output that may be data. A row can
 * have the word `failed` beside an address, and a whole export can be one line. So a row, and a
 * line that begins earlier, count only if a label marks them as errors.
 */
export function errorsAmongData(output: string, length: number): string[] {
  const cut = output.length - length;
  return errorLines(output).flatMap(({ text, start, end }) => {
    if (end <= cut) return [];

    const isLabelled = ERROR_LABEL.test(text.slice(0, LABEL_REACH));
    if (start < cut) return isLabelled ? `…${output.slice(cut, end).toWellFormed()}` : [];

    const isRow = (text.match(FIELD_SEPARATOR)?.length ?? 0) >= 2;
    return isLabelled || !isRow ? text : [];
  });
}
