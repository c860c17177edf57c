/**
 * `outbox stats`: the old name of `status`. As existing scripts expect, it exits 0 even if a
 * problem needs attention, unless a database cannot be read.
 */
import { defineCommand } from "citty";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
import { JSON_FLAG, METRICS_FILE, METRICS_FLAGS, METRICS_HELP } from "../args/flags.ts";
import { exitCode, OK } from "../exit.ts";
import { isForProgram, printMetrics } from "../screens/metrics.ts";
import type { Io } from "../terminal/io.ts";
import { printStatus, statusFor } from "./status.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "stats",
    group: "Aliases",
    description: "Older name for status, kept for existing scripts",
    usage: "stats [--json | --prometheus [FILE] | --check [limits]]",
    details: [
      "Without flags, prints the same report as status, but exits 0 unless a database cannot be read.",
      ...METRICS_HELP,
      "--check without limits uses --max-age 15m.",
    ],
    excludes: [["json", "prometheus", "check"]],
    examples: [
      {
        line: "outbox stats --json",
        description: "Print queue depth, age and message counts as JSON",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: { FILE: METRICS_FILE, ...JSON_FLAG, ...METRICS_FLAGS },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  if (args.on("prometheus")) return printMetrics(args, io, await statusFor(args, io));
  if (isForProgram(args)) return printMetrics(args, io);
  const { sources } = await printStatus(args, io, "stats");
  // A database that does not exist yet is not a failure.
  const kind = sources.flatMap(({ error }) => error?.kind ?? []).find((each) => each !== "no");
  return kind === undefined ? OK : exitCode(sources.length === 1 ? kind : "io");
}
