/**
 * Formats a message for a terminal: first its explanation, then as many details as there is room
 * for. The last lines name what was left out.
 */
import { linksOf } from "../../app/messages/message_details.ts";
import { shortDuration } from "../../core/duration.ts";
import { rawBody } from "../../core/envelope.ts";
import { attemptLine } from "../../core/error_line.ts";
import { count } from "../../core/format.ts";
import { compactJson } from "../../core/json.ts";
import { commandFor } from "../../core/ref.ts";
import { escapeControls } from "../../core/text.ts";
import { type RecordedAttempt, attemptsOf, workerOf } from "../../diagnostics/attempt_report.ts";
import { ahead, inLocalTime, lasting, whenText } from "../../diagnostics/causes.ts";
import type { MessageWithHistory } from "../../store/view.ts";
import type { PageView } from "./message_text.ts";
import { type Column, cut, tableLines } from "./text_table.ts";
import { explanationLines, fixLines, errorOrNoteLine } from "./problem_text.ts";

/** How many lines of the last output are shown. */
const OUTPUT_LINES = 3;
/** Rows for the command and the next prompt. */
const OTHER_LINES = 2;
/** Rows at the end: a blank line, what was left out, and the command that shows it. */
const END_LINES = 3;
const USUAL_ROWS = 24;

export function messageScreen(found: MessageWithHistory, view: PageView): string {
  const { row, history } = found;
  const { terminal } = view;
  const attempts = attemptsOf(history, view.explained.is === "running");
  const output = attempts.slice(-1).flatMap(linesOf);
  const end = output.length > 1 ? output.slice(-OUTPUT_LINES) : [];
  const blocks = [[...explanationLines(view.explained, terminal)], fieldLines(found, view)];

  const taken = blocks.reduce((sum, lines) => sum + lines.length + 1, 0) - 1;
  const forOutput = end.length === 0 ? 0 : end.length + 2;
  const room =
    (terminal.rows ?? USUAL_ROWS) -
    OTHER_LINES -
    taken -
    END_LINES -
    forOutput -
    ATTEMPT_HEAD_LINES;
  const shown = attempts.slice(-Math.max(1, room));

  if (shown.length > 0) blocks.push(attemptLines(shown, view));
  if (end.length > 0)
    blocks.push([
      "Output of the last attempt ends with:",
      ...end.map((line) => errorOrNoteLine(line, terminal)),
    ]);

  const hidden = attempts.length - shown.length;
  const lines = attempts.reduce((sum, each) => sum + linesOf(each).length, 0);
  // The table has one line of output for each attempt.
  const left =
    lines - Math.max(end.length, shown.filter((each) => linesOf(each).length > 0).length);
  blocks.push([
    `Not shown: ${[
      ...(hidden > 0 ? [count(hidden, "attempt")] : []),
      ...(left > 0 && end.length > 0 ? [`${count(left, "line")} of output`] : []),
      "history",
    ].join(", ")}.`,
    ...fixLines([
      { label: "Show all", command: `${commandFor("show", row.seq, view.naming)} | less` },
    ]),
  ]);
  return `${blocks.map((each) => each.join("\n")).join("\n\n")}\n`;
}

function fieldLines(found: MessageWithHistory, view: PageView): string[] {
  const { row, sequel } = found;
  const body = rawBody(row.payload);
  const fields: readonly (readonly [name: string, value: string | null])[] = [
    ["destination", row.deliver_to],
    ["kind", row.kind],
    ["body", body === null ? null : compactJson(body)],
    // The time comes first, because a long line is cut.
    [
      "progress",
      sequel.progress && `${lasting(sequel.progress.at, view)} ago: ${sequel.progress.value}`,
    ],
    ["result", sequel.result],
    ["no result", sequel.result_error],
    ["ordering key", row.ordering_key],
    ["enqueued", `${whenText(row.created_at, view)}, ${lasting(row.created_at, view)} ago`],
    ["expires", expiryText(row, view)],
    ["attempts", `${row.attempt}/${row.max_attempts}`],
    ...linksOf(found, view).map(({ label, value }) => [label, value] as const),
    ["id", row.id],
    ["ack token", row.ack_token],
  ];

  return fields.flatMap(([name, value]) => {
    if (value === null) return [];
    const line = escapeControls(`${name.padEnd(13)}${value}`);
    return view.terminal.columns === null ? line : cut(line, view.terminal.columns);
  });
}

/** Returns null if the message never expires or has ended. */
function expiryText(
  { expires_at, status }: MessageWithHistory["row"],
  view: PageView,
): string | null {
  if (expires_at === null || (status !== "pending" && status !== "delivering")) return null;
  const when = whenText(expires_at, view);
  return expires_at > view.now ? `${when}, in ${ahead(expires_at, view)}` : when;
}

function linesOf({ head, tail }: Pick<RecordedAttempt, "head" | "tail">): readonly string[] {
  return `${head}\n${tail}`.split(/\r?\n/).filter((line) => line.trim() !== "");
}

/** Rows for a blank line and the titles. */
const ATTEMPT_HEAD_LINES = 2;
const COLUMNS: readonly Column[] = [
  { title: "ATTEMPT", right: true },
  { title: "STARTED" },
  { title: "TOOK", right: true },
  { title: "RESULT" },
];
const WORKER: Column = { title: "WORKER", elastic: true };
const OUTPUT: Column = { title: "OUTPUT", elastic: true };

function attemptLines(attempts: readonly RecordedAttempt[], view: PageView): string[] {
  const isToday = attempts.every(({ startedAt }) => whenText(startedAt, view).length === 8);
  const isNamed = attempts.some(({ report }) => workerOf(report) !== null);
  const rows = attempts.map(({ number, startedAt, tookMs, result, report, ...output }) => [
    number,
    isToday ? inLocalTime(startedAt, view) : whenText(startedAt, view),
    tookMs === null ? "-" : shortDuration(tookMs),
    result.text,
    ...(isNamed ? [workerOf(report) ?? "-"] : []),
    result.is === "http" ? output.head.replace(/\s+/g, " ").trim() : attemptLine(output),
  ]);
  return tableLines([...COLUMNS, ...(isNamed ? [WORKER] : []), OUTPUT], rows, view.terminal);
}
