/**
 * `outbox exec`: runs a job, and then reports how it went. Only the flags are read before the job
 * has ended, so that no problem with the settings or the database can stop or delay it.
 */
import { defineCommand } from "citty";
import {
  type JobFlags,
  missingProgram,
  monitoredJob,
  NAME_LIMIT,
  QUOTE_MODES,
} from "../../jobs/job.ts";
import { OutboxError } from "../../core/errors.ts";
import { destinationProblem, kindProblem } from "../../core/request.ts";
import { nameProblem } from "../../core/text.ts";
import { runJob } from "../../jobs/process/run_job.ts";
import { notedAsRunning } from "../../jobs/running.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler, valueFlag } from "../args/command.ts";
import { NETWORK_FS } from "../args/flags.ts";
import { durationS } from "../args/values.ts";
import { exitCode, OK, SIGNALLED } from "../exit.ts";
import { reportRun } from "../screens/exec.ts";
import { bulkWriter } from "../terminal/descriptor.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "exec",
    group: "Delivery",
    description: "Run a job, and report its failure, recovery or absence",
    usage: "exec [--name NAME] [flags] -- CMD...",
    details: [
      "Runs CMD, and sends a message with its errors and the end of its output if it fails. While runs keep failing, a reminder follows about once an hour, and the next success reports the recovery. Ctrl-C reports nothing. Neither does a closed pipe, unless the job has a name and no terminal. `outbox jobs` lists the named jobs.",
      "A report leaves out binary data, and a stdout that goes to a pipe or file of its own, unless nothing else explains the failure. It hides common secrets and shortens random-looking words, but can miss a secret. --quote all also quotes such a stdout, and --quote none stores no output.",
      "CMD runs even if the settings or the database are broken. Its output and exit code are passed through: 128+N if killed by signal N, 127 if not found, 126 if not executable. If its output cannot be written, success becomes 74. CMD writes to a pipe, even on a terminal.",
      "Each report is attempted at once, as with enqueue --now. If the database cannot store a failure, it is sent directly, at most once an hour. Retries and --overdue need a runner, such as that of outbox service cron --install.",
      "The overdue alert can come somewhat later than its duration. A run of the same name without --overdue keeps its duration, kind and destination. --overdue off disarms it, and `outbox jobs mute` silences a job for a while.",
    ],
    rest: { name: "CMD", description: "The command to run, with its arguments" },
    examples: [
      { line: "outbox exec -- make test", description: "Report if a command fails" },
      {
        line: "outbox exec --name backup --overdue 25h -- restic backup data",
        description: "Also report if a daily backup stops running",
      },
      {
        line: "outbox exec --name nas --grace 5m -- ping -c 1 nas",
        description: "Ignore outages of less than five minutes",
      },
      {
        line: "outbox exec --name mirror --ok 24 --remind 1d -- rsync -a data/ mirror",
        description: "Ignore vanished files, and get one reminder a day",
      },
      {
        line: "outbox exec --always -- make release",
        description: "Report when a long command ends",
      },
    ],
    exits: [],
  },
  args: {
    name: valueFlag("NAME", "Name of the job (default: the program's name)"),
    always: { type: "boolean", description: "Report every run, also a successful one" },
    grace: valueFlag("DURATION", "Ignore outages shorter than this; requires --name"),
    overdue: valueFlag(
      "DURATION",
      "Alert if no run succeeds for this long, or off; requires --name",
    ),
    remind: valueFlag("DURATION", "Time between reminders while runs keep failing (default: 1h)"),
    ok: {
      ...valueFlag("CODES", "Count these exit codes as successes, such as 3,24"),
      multiple: true,
    },
    quote: valueFlag("MODE", "Output to quote in a report: auto (default), all or none"),
    kind: valueFlag("KIND", "Kind of the reports (default: defaults.kind, else note)"),
    to: valueFlag("DEST", "Destination, or the name of a route (default: defaults.to, else me)"),
    ...NETWORK_FS,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const flags = flagsOf(args);

  const received = new Set<NodeJS.Signals>();
  const running = runJob({
    argv: args.rest,
    descriptors: (await io.inheritedDescriptors?.()) ?? [],
    clock: io.clock,
    openWriter: bulkWriter,
    onSignal: (signal, listener) =>
      io.rawSignals?.on(signal, () => {
        received.add(signal);
        listener();
      }),
    warn: (text) => warn(io, text),
  });
  const finished = await notedAsRunning(flags.name, running, io);

  const job = monitoredJob(flags, args.rest, finished, io);
  const { startError, writeError } = finished;
  if (startError !== null) warn(io, `${missingProgram(args.rest)}: ${startError}`);
  if (writeError !== null) warn(io, `cannot write the job's output: ${writeError}`);
  const code = finished.code === OK && writeError !== null ? exitCode("io") : finished.code;

  // A shell leaves its loop only if the command dies of SIGINT, and not if it exits with 130.
  if (finished.isInterrupted) {
    if (code === SIGNALLED.SIGINT) io.rawSignals?.dieOf("SIGINT");
    return code;
  }

  // From here on, a signal ends the wait for a server or for the reader of stderr.
  received.clear();
  io.interrupts();
  await reportRun(job, { ...finished, code }, args, io);

  await io.clock.sleep(0); // lets pending signals arrive
  if (received.has("SIGINT")) io.rawSignals?.dieOf("SIGINT");
  return code;
}

/** @throws OutboxError `usage` */
function flagsOf(args: Args): JobFlags {
  const name = checkedText(args, "name", (text) => nameProblem(text, NAME_LIMIT));
  for (const flag of ["grace", "overdue"])
    if (name === undefined && args.text(flag) !== undefined)
      throw new OutboxError("usage", `--${flag} requires --name`, "add --name NAME before the --");

  const overdueS = args.text("overdue") === "off" ? "off" : durationS(args, "overdue");
  if (overdueS === 0)
    throw new OutboxError(
      "usage",
      "--overdue must be greater than 0",
      "use --overdue off to disarm the alert",
    );

  return {
    name,
    reportsAlways: args.on("always"),
    graceS: durationS(args, "grace") ?? 0,
    overdueS,
    remindS: durationS(args, "remind"),
    okCodes: args.list("ok").flatMap(exitCodesIn),
    quote: quoteMode(args.text("quote") ?? "auto"),
    kind: checkedText(args, "kind", kindProblem),
    to: checkedText(args, "to", destinationProblem),
  };
}

/** @throws OutboxError `usage` */
function exitCodesIn(list: string): number[] {
  const codes = list.split(",").map((code) => code.trim());
  if (codes.every((code) => /^\d{1,3}$/.test(code) && Number(code) <= 255))
    return codes.map(Number);
  const hint = "list exit codes from 0 to 255 with commas, as in --ok 3,24";
  throw new OutboxError("usage", `invalid --ok "${list}"`, hint);
}

/** @throws OutboxError `usage` */
function quoteMode(text: string): JobFlags["quote"] {
  const mode = QUOTE_MODES.find((each) => each === text);
  if (mode !== undefined) return mode;
  throw new OutboxError("usage", `invalid --quote "${text}"`, "use auto, all or none");
}

/** @throws OutboxError `usage` */
function checkedText(
  args: Args,
  flag: string,
  problemOf: (text: string) => string | null,
): string | undefined {
  const text = args.text(flag);
  if (text === undefined) return undefined;

  const problem = text.includes("\ufffd") ? "contains invalid UTF-8 or U+FFFD" : problemOf(text);
  if (problem !== null) throw new OutboxError("usage", `--${flag} ${problem}`, "use another value");
  return text;
}
