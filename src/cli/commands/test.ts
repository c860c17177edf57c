/**
 * `outbox test DEST`: runs the command once with a test message, and prints its input and its
 * result.
 */
import { defineCommand } from "citty";
import type { CommandFields } from "../../core/template.ts";
import type { Outcome, Report } from "../../core/dispatch.ts";
import { formatDuration, shortDuration } from "../../core/duration.ts";
import { envelope } from "../../core/envelope.ts";
import { checkRequest } from "../../core/request.ts";
import { escapeControls } from "../../core/text.ts";
import { NO_ROUTE } from "../../runner/plan.ts";
import { policyFor, type RunnerSettings } from "../../settings/settings.ts";
import { find } from "../../transport/command/look_up.ts";
import { createSpawn } from "../../transport/command/spawn.ts";
import type { Job } from "../../transport/command/start.ts";
import type { Args } from "../args/args.ts";
import { commandFaults } from "../../app/command_faults.ts";
import { strictSettings } from "../context.ts";
import { databaseOf } from "../database.ts";
import { exitCode, interruptedCode, OK } from "../exit.ts";
import { type Io, StdoutClosed, type Terminal } from "../terminal/io.ts";
import { dim, jsonLine } from "../terminal/output.ts";
import { transportFor } from "../../app/worker.ts";
import { onlookerOf } from "../../app/surroundings.ts";
import { cut } from "../screens/text_table.ts";
import { printNotes } from "../screens/trouble_text.ts";
import { exactText, freeText, notUtf8 } from "../args/values.ts";
import { type Arguments, handler } from "../args/command.ts";
import { JSON_FLAG } from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "test",
    group: "Send",
    description: "Run your command once with a test message",
    usage: "test DEST [--kind KIND] [--text TEXT]",
    details: [
      "Shows what the command was given and what it answered. Exit 0 if it took the message, 1 if not.",
      "Nothing is stored: an `outbox ack` or `outbox inbox run` within the command does not find the message. The command has the environment of this shell; under cron or systemd it has that of the runner.",
    ],
    examples: [
      { line: "outbox test me", description: "Does it work?" },
      {
        line: "outbox test seat-1 --kind revival_ping",
        description: "With the command of that kind",
      },
    ],
    exits: [1, 65, 77, 78, 130, 143],
  },
  args: {
    DEST: { type: "positional", description: "Where the test message goes" },
    kind: {
      type: "string",
      valueHint: "KIND",
      description: "Its kind, which selects a route (test)",
    },
    text: { type: "string", valueHint: "TEXT", description: "Its text", allowEmpty: true },
    ...JSON_FLAG,
  },
  run: handler(run),
});

const KIND = "test";
const TEXT = "Test message of outbox";

async function run(args: Args, io: Io): Promise<number> {
  const loaded = await strictSettings(args, io);
  const { settings } = loaded;
  const message = testMessage(args, io, settings);
  const policy = policyFor(settings, message.kind);
  const transport = policy && transportFor(policy, loaded, { io, spawn: createSpawn(io.clock) });
  const fault = transport === null ? NO_ROUTE : transport.check();
  if (transport === null || policy === null || fault !== null) {
    const { reading, view } = onlookerOf(args, io);
    const whole = { ...view, naming: { source: null, flags: "" }, now: io.clock.now() };
    const cause = commandFaults(await reading(), null, io, whole).faultOf(message.kind);
    const why = `Nothing was run: ${cause?.why ?? fault ?? NO_ROUTE}`;
    printNotes([{ why, remedies: cause?.remedies ?? [] }], io);
    return exitCode("no");
  }
  const { path: database } = databaseOf(args, io, settings);
  const { stop, now } = io.interrupts();
  const options = { database, timeoutMs: policy.timeoutMs, abort: stop, force: now };
  const job = transport.job(message, options);
  const outcome = await transport.send(message, options);
  const variables = [
    ...SHOWN.map((name) => `${name}=${job.env[name] ?? ""}`),
    // The values of these variables are often secrets.
    ...Object.keys(policy.env).map((name) => `${name}=…`),
  ];
  const test = { job, variables, outcome, isStopped: stop.aborted };
  await print(args.on("json") ? jsonLine(testJson(test)) : testText(test, io.terminal()), io);
  if (stop.aborted) return interruptedCode(stop);
  return outcome.kind === "ok" ? OK : exitCode("no");
}

/** Prints the result. If the reader closes stdout early, the exit code still reports the result. */
async function print(text: string, io: Io): Promise<void> {
  try {
    await io.outAsync(text);
  } catch (error) {
    if (!(error instanceof StdoutClosed)) throw error;
  }
}

/** The variables that are useful to see for a test message. */
const SHOWN = [
  "OUTBOX_KIND",
  "OUTBOX_DELIVER_TO",
  "OUTBOX_ID",
  "OUTBOX_ATTEMPT",
  "OUTBOX_MAX_ATTEMPTS",
] as const;

/** @throws OutboxError `data` if `enqueue` would refuse the message too */
function testMessage(args: Args, io: Io, { limits }: RunnerSettings): CommandFields {
  const [destination = ""] = args.words;
  if (destination.includes("\ufffd")) throw notUtf8("the destination", "convert it");
  const request = checkRequest(
    {
      kind: exactText(args, "kind") ?? KIND,
      deliver_to: destination,
      body: { text: freeText(args, "text", io) ?? TEXT },
    },
    { payloadBytes: limits.payloadBytes, maxAttempts: 1 },
  );
  const id = io.entropy.id();
  const payload = envelope({
    signalId: io.entropy.signalId(),
    createdAt: Math.round(io.clock.now() * 1_000) / 1_000,
    emitterRole: null,
    dispatchId: id,
    kind: request.kind,
    deliverTo: request.deliver_to,
    ackToken: null,
    body: request.body,
  });
  return { ...request, id, payload, attempt: 1, ack_token: null };
}

/** A command and its outcome, even if it did not start. */
interface Test {
  readonly job: Job;
  readonly variables: readonly string[];
  readonly outcome: Outcome;
  /** Whether a signal to this process ended the command. */
  readonly isStopped: boolean;
}

function testJson({ job, variables, outcome }: Test): unknown {
  const report = reportOf(outcome);
  return {
    ok: outcome.kind === "ok",
    exit: report?.exit ?? null,
    signal: report?.signal ?? null,
    duration_ms: report?.durationMs ?? null,
    error: outcome.kind === "ok" ? null : outcome.error,
    output: report === null ? null : outputOf(report),
    argv: job.argv,
    stdin: new TextDecoder().decode(job.stdin),
    env: variables,
  };
}

function testText(test: Test, terminal: Terminal): string {
  const { job, variables } = test;
  const [program = "", ...values] = job.argv;
  const found = find(program, job.env);
  const stdin = new TextDecoder().decode(job.stdin).replace(/\n$/, "");
  const lines = [
    ["command", found.kind === "found" ? found.path : program],
    ...values.map((value, at) => [`argument ${at + 1}`, value === "" ? '""' : value]),
    ["stdin", stdin === "" ? "empty" : stdin],
    ["environment", variables.join("\n")],
  ].map(([label = "", value = ""]) => field(label, value));
  return `${[headingOf(test), ...outputLines(test, terminal), "", ...lines].join("\n")}\n`;
}

/** Returns a label, and beside it the lines of its value. */
function field(label: string, value: string): string {
  const [first = "", ...more] = value.split("\n").map(escapeControls);
  const indent = " ".repeat(LABEL_WIDTH);
  return [`${label.padEnd(LABEL_WIDTH)}${first}`, ...more.map((line) => indent + line)].join("\n");
}
const LABEL_WIDTH = 13;

function headingOf({ job, outcome, isStopped }: Test): string {
  const report = reportOf(outcome);
  if (report === null) {
    const error = outcome.kind === "ok" ? "" : outcome.error;
    return escapeControls(`Nothing was run: ${error}`);
  }
  const after = `after ${shortDuration(report.durationMs)}`;
  if (isStopped) return `Your command was stopped ${after}`;
  const end = report.signal === null ? `exit ${report.exit}` : `signal ${report.signal}`;
  if (outcome.kind === "ok") return `Your command took it: ${end} ${after}`;
  if (outcome.kind === "rejected") return `Your command refused it for good: ${end} ${after}`;
  const isLate = report.durationMs >= job.timeoutMs;
  const late = `timed out after ${formatDuration(job.timeoutMs)}`;
  return `Your command failed: ${isLate ? late : `${end} ${after}`}`;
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
function outputLines({ outcome }: Test, { columns, color }: Terminal): readonly string[] {
  const report = reportOf(outcome);
  const text = report === null ? "" : outputOf(report).trimEnd();
  if (text === "") return [];
  const lines = text.split(/\r?\n/).map(escapeControls);
  const shown = columns === null ? lines : lines.slice(0, MOST_LINES);
  const left = lines.length - shown.length;
  const all = left === 0 ? shown : [...shown, `… and ${left} more lines`];
  return all.map((line) => {
    const whole = `    ${columns === null ? line : cut(line, columns - 4)}`;
    return color ? dim(whole) : whole;
  });
}
