/**
 * Removes the arguments from the lines that `set -x` prints. Any of them can be a password, and no
 * list can know the flag that each program takes for one. A check of a file or of numbers stays
 * whole, and so do the `+` lines of a diff.
 */
import { isCheckOfFileOrNumbers } from "./shell_checks.ts";

const LINE = /[^\n]*/y;
/**
 * A log can put the time before the plus, and `PS4` the script and the line number behind it. A
 * number is no command.
 */
const TRACE_START =
  /^(?:[^+\n]{0,20}\d\d:\d\d:\d\d\S{0,20} )?\++(?: ?\S{1,200}:\d+\)?[>:] | \[?\d{1,6}[:\]] | )(?=\S)(?!\d+\s)/;
/**
 * A trace also continues output that did not end its line. There, only a flag, an assignment
 * or a test tells it from a sentence with a plus. `g++` and `c++` are programs.
 */
const LATE_TRACE_START =
  /(?<![cg]\+)\+(?: |[^\s+]{1,200}:\d+> )(?=\w+=|'?\[\[?'? |[\w./-]+ (?:[^\s+]+ ){0,9}-)/;

/** A word in quotes can span lines. dash prints no quotes, so one that is not closed is plain. */
const COMMAND = /(?:(?<=[ =(])(?:'[^']*'|"[^"]*"|\\'){1,999}(?![^\s)])|[^\n][^\n'"]*)*/y;
/** The pattern of a command line, also for other places that print one. */
export const SHELL_COMMAND: string = COMMAND.source;
/** In a pipeline, dash can begin one trace within another, and finish it on the next line. */
const FURTHER_TRACE = /(?<=^|^(?:\+ ){1,9}|[^\s+])\+ /g;

export function withoutTraceArguments(text: string): string {
  if (!text.includes("+")) return text;

  const lines: string[] = [];
  let hasTrace = false;
  let unfinishedTraces = 0;
  let block = { end: 0, isDiff: false };
  for (let start = 0; start <= text.length;) {
    const line = matchAt(LINE, text, start);
    if (start >= block.end) block = blockAt(text, start);

    const isRestOfTrace: boolean = unfinishedTraces > 0 && !line.includes(": ");
    const offset = commandOffset(line, hasTrace) ?? (isRestOfTrace ? 0 : null);
    if (offset === null || block.isDiff) {
      lines.push(line);
      unfinishedTraces = 0;
      start += line.length + 1;
      continue;
    }

    const command = commandAt(text, start + offset);
    const shown = isCheckOfFileOrNumbers(command) ? command : firstWordOf(command);
    lines.push(line.slice(0, offset) + shown);
    hasTrace = true;
    if (offset === 0) unfinishedTraces -= 1;
    unfinishedTraces += matchAt(/[^']*/y, command, 0).match(FURTHER_TRACE)?.length ?? 0;
    start += offset + command.length + 1;
  }
  return lines.join("\n");
}

/** Lines that begin as those of a diff do. */
const BLOCK = /(?:[-+ ?@][^\n]*\n?)*/y;
const DIFF_MARK = /^(?:- |@@ -\d)/m;
/** A script can print a list with dashes. It shows by an `echo`, a flag or an unfinished quote. */
const PLAIN_COMMAND = /^\++ (?:echo |printf |.* --?[a-z]|.*[ =]'(?:[^'\n]|'\\'')*$)/im;

function blockAt(text: string, start: number): { end: number; isDiff: boolean } {
  const block = matchAt(BLOCK, text, start);
  return { end: start + block.length, isDiff: DIFF_MARK.test(block) && !PLAIN_COMMAND.test(block) };
}

function commandOffset(line: string, hasTrace: boolean): number | null {
  const start = TRACE_START.exec(line) ?? (hasTrace ? LATE_TRACE_START.exec(line) : null);
  return start && start.index + start[0].length;
}

const INDENTED_LINES = /(?:\n[ \t})\]][^\n]*){0,200}/y;

/** Without quotes, an argument of several lines shows only by a closing bracket or a later flag. */
function commandAt(text: string, start: number): string {
  const command = matchAt(COMMAND, text, start);
  const next = matchAt(INDENTED_LINES, text, start + command.length).split("\n");
  const last = next.findLastIndex(
    (line) => /^[})\]]/.test(line) || (/ --?[a-z]/i.test(line) && !line.includes(": ")),
  );
  return command + next.slice(0, last + 1).join("\n");
}

/** dash does not show where the value of an assignment ends, so no later word is safe. */
function firstWordOf(command: string): string {
  const word = matchAt(/[^\s=]*/y, command, 0);
  return word === command ? word : `${word} …`;
}

function matchAt(sticky: RegExp, text: string, start: number): string {
  sticky.lastIndex = start;
  return sticky.exec(text)?.[0] ?? "";
}
