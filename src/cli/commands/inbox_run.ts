/**
 * `outbox inbox run`: runs a command and records its success. Does not run it again if a success is
 * recorded for this message and consumer.
 */
import { defineCommand } from "citty";
import { beginWork, type NamedMessage, type ConsumerClaim } from "../../app/receive/inbox.ts";
import { notUtf8 } from "../../app/values.ts";
import { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import { consumerProblem, DEFAULT_CONSUMER } from "../../core/request.ts";
import { inheritedEnv } from "../../core/template.ts";
import {
  type ForegroundOptions,
  runForeground,
  type Signal,
  terminalSentIt,
} from "../../transport/command/foreground.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler, valueFlag } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { givenId } from "../args/filters.ts";
import { exactText } from "../args/values.ts";
import { exitCode, OK, SIGNALLED } from "../exit.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "inbox run",
    group: "Consumers",
    description: "Run a command once per message (idempotent consumer)",
    usage: "inbox run [ID] [--consumer NAME] -- CMD...",
    details: [
      "Runs CMD and records its success. If CMD has already succeeded for this message and consumer, it is skipped and the exit code is 0. A failed CMD runs again on the next call. Exits 75 while another process is handling the message.",
      "CMD inherits the standard streams, other open descriptors and the environment, and its exit code is passed through: 128+N if killed by signal N, 127 if not found, 126 if not executable.",
      "Success is recorded after CMD exits. If outbox is killed in between, or cannot write the record (exit 74), CMD runs again on the next call.",
    ],
    rest: { name: "CMD", description: "The command to run, with its arguments" },
    examples: [
      {
        line: "outbox inbox run -- ./charge-card",
        description: "Skip duplicate deliveries inside a delivery command",
      },
      {
        line: "outbox inbox run 417 --consumer audit -- sh -c 'date >> audit.log'",
        description: "Handle message 417 as a separate consumer",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    ID: {
      type: "positional",
      description: "Message number or ID (default: $OUTBOX_ID)",
      required: false,
    },
    consumer: valueFlag("NAME", 'Track success separately under this name (default: "default")'),
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const message = messageOf(args, io);
  const consumer = consumerOf(args);
  if (args.rest.some((word) => word.includes("\ufffd")))
    throw notUtf8("the command", "move it into a script");

  const descriptors = (await io.inheritedDescriptors?.()) ?? [];
  const { onSignal, ignoresHangup } = io.interrupts();
  /** The signals that have arrived, and that the command has not answered in its own way. */
  const unanswered = new Set<Signal>();
  onSignal((signal) => unanswered.add(signal));

  try {
    const context = contextOf(args, io);
    const work = await beginWork(context, message, consumer);
    if (work === null) return OK;

    // `beginWork` has closed the database, so that a long command does not keep it in use.
    await io.clock.sleep(0); // lets pending signals arrive
    const [earlySignal] = unanswered;
    if (earlySignal !== undefined) return await record(work, SIGNALLED[earlySignal], io);

    const env = inheritedEnv(context.env, work.path);
    const isEnvChanged = args.on("allow-shared-dir") || env["OUTBOX_DB"] !== io.env["OUTBOX_DB"];
    const options = { argv: args.rest, env, isEnvChanged, descriptors, onSignal, ignoresHangup };
    const code = await runCommand(options, io);

    await io.clock.sleep(0);
    if (code !== SIGNALLED.SIGINT) unanswered.clear();
    return await record(work, code, io);
  } finally {
    // A shell leaves its loop only if we die of Ctrl-C, and not if we exit with 130.
    await io.clock.sleep(0);
    if (unanswered.has("SIGINT") && terminalSentIt()) io.rawSignals?.dieOf("SIGINT");
  }
}

/**
 * Returns the message that the command line names, or else the one being delivered (`OUTBOX_ID`).
 * @throws OutboxError `usage`
 */
function messageOf(args: Args, io: Io): NamedMessage {
  const [given] = args.words;
  const name = given ?? io.env["OUTBOX_ID"] ?? "";
  if (name === "" && given === undefined)
    throw new OutboxError(
      "usage",
      "inbox run requires ID: OUTBOX_ID is not set",
      "pass a message number from outbox ls",
    );
  return { ...givenId(name, given === undefined ? "OUTBOX_ID" : undefined), name };
}

/** @throws OutboxError `data` */
function consumerOf(args: Args): string {
  const name = exactText(args, "consumer", "convert it to UTF-8") ?? DEFAULT_CONSUMER;
  const problem = consumerProblem(name);
  if (problem !== null) throw new OutboxError("data", `--consumer ${problem}`);
  return name;
}

/** Runs the user's command. Returns its exit code, or another one if it did not start. */
async function runCommand(options: ForegroundOptions, io: Io): Promise<number> {
  const ran = await runForeground(options);
  if (ran.kind === "not started") warn(io, `${ran.error}; nothing was run`);
  if (ran.kind !== "exhausted") return ran.code;
  warn(io, `${ran.error}; try again later`);
  return exitCode("busy");
}

/** Records whether the command succeeded. A success is on disk before the exit code reports it. */
async function record(work: ConsumerClaim, code: number, io: Io): Promise<number> {
  try {
    if (code !== OK) {
      await work.abandon();
      return code;
    }
    const recorded = await work.complete();
    if (recorded === "completed") return OK;
    warn(io, "the command succeeded but may run again: its inbox claim was lost");
  } catch (error) {
    // The exit code of a failed command matters more than this error. Its inbox entry may stay,
    // because it has no effect after this process ends.
    if (code !== OK) return code;
    warn(
      io,
      `the command succeeded but may run again: cannot record the result: ${errorText(error)}`,
    );
  }
  return exitCode("io");
}
