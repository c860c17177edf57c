/** The output of `outbox test`: the command or request, and its result. */
import type { TestCommand, TestResult } from "../../app/setup/test_delivery.ts";
import type { Outcome, Report } from "../../core/dispatch.ts";
import { formatDuration, shortDuration } from "../../core/duration.ts";
import { escapeControls } from "../../core/text.ts";
import { find } from "../../transport/command/look_up.ts";
import type { RequestPreview } from "../../transport/http/http.ts";
import type { Terminal } from "../terminal/io.ts";
import { dim } from "../terminal/output.ts";
import { cut } from "./text_table.ts";

export function testJson({ input, outcome }: TestResult): unknown {
  const report = reportOf(outcome);
  return {
    ok: outcome.kind === "ok",
    exit: report?.exit ?? null,
    signal: report?.signal ?? null,
    duration_ms: report?.durationMs ?? null,
    error: outcome.kind === "ok" ? null : outcome.error,
    output: report === null ? null : outputOf(report),
    ...("job" in input
      ? {
          argv: input.job.argv,
          stdin: new TextDecoder().decode(input.job.stdin),
          env: input.variables,
        }
      : { status: report?.status ?? null, ...input }),
  };
}

export function testText(test: TestResult, terminal: Terminal): string {
  const fields = "job" in test.input ? commandFields(test.input) : requestFields(test.input);
  const lines = fields.map(([label = "", value = ""]) => field(label, value));
  return `${[headingOf(test), ...outputLines(test, terminal), "", ...lines].join("\n")}\n`;
}

function requestFields({ method, url, headers, body }: RequestPreview): string[][] {
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}`);
  return [
    ["method", method],
    ["url", url],
    ["headers", lines.join("\n")],
    ["body", body === "" ? "empty" : body],
  ];
}

function commandFields({ job, variables }: TestCommand): string[][] {
  const [program = "", ...values] = job.argv;
  const found = find(program, job.env);
  const stdin = new TextDecoder().decode(job.stdin).replace(/\n$/, "");
  return [
    ["command", found.kind === "found" ? found.path : program],
    ...values.map((value, at) => [`argument ${at + 1}`, value === "" ? '""' : value]),
    ["stdin", stdin === "" ? "empty" : stdin],
    ["environment", variables.join("\n")],
  ];
}

/** Returns a label, and beside it the lines of its value. */
function field(label: string, value: string): string {
  const [first = "", ...more] = value.split("\n").map(escapeControls);
  const indent = " ".repeat(LABEL_WIDTH);
  return [`${label.padEnd(LABEL_WIDTH)}${first}`, ...more.map((line) => indent + line)].join("\n");
}
const LABEL_WIDTH = 13;

function headingOf({ input, outcome, stoppedBy }: TestResult): string {
  const report = reportOf(outcome);
  if (report === null) {
    const error = outcome.kind === "ok" ? "" : outcome.error;
    return escapeControls(`Nothing was ${"job" in input ? "run" : "sent"}: ${error}`);
  }

  const after = `after ${shortDuration(report.durationMs)}`;
  if (stoppedBy !== null) return `Test delivery was interrupted ${after}`;
  const end = resultText(report);
  if (outcome.kind === "ok") return `Test delivery succeeded: ${end} ${after}`;
  if (outcome.kind === "rejected") return `Test delivery was permanently rejected: ${end} ${after}`;
  if ("job" in input && report.durationMs >= input.job.timeoutMs)
    return `Test delivery failed: timed out after ${formatDuration(input.job.timeoutMs)}`;
  // A network error or a redirect has no response body that explains it.
  const needsError = "url" in input && (report.status ?? 0) < 400;
  return `Test delivery failed: ${needsError ? escapeControls(outcome.error) : `${end} ${after}`}`;
}

function resultText({ status, signal, exit }: Report): string {
  if (status !== undefined) return `HTTP ${status}`;
  return signal === null ? `exit ${exit}` : `signal ${signal}`;
}

/** Returns null if the command never started. */
function reportOf(outcome: Outcome): Report | null {
  return "report" in outcome ? outcome.report : null;
}

function outputOf({ head, tail }: Report): string {
  return tail === "" ? head : `${head}\n…\n${tail}`;
}

/** The most lines of output on a terminal, so that the rest has room too. */
const MOST_LINES = 10;

/** Returns the output of the command. On a terminal, each line is cut to its width. */
function outputLines(
  { input, outcome }: TestResult,
  { columns, color }: Terminal,
): readonly string[] {
  const report = reportOf(outcome);
  const text = report === null ? "" : outputOf(report).trimEnd();
  if (text === "" || ("url" in input && report?.status === undefined)) return [];

  const lines = text.split(/\r?\n/).map(escapeControls);
  const shown = columns === null ? lines : lines.slice(0, MOST_LINES);
  const left = lines.length - shown.length;
  const all = left === 0 ? shown : [...shown, `… and ${left} more lines`];
  return all.map((line) => {
    const whole = `    ${columns === null ? line : cut(line, columns - 4)}`;
    return color ? dim(whole) : whole;
  });
}
