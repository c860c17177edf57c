/**
 * `outbox stats`: the old name of `status`. Its exit code is 0 even if a person is needed, as
 * scripts expect, unless a database cannot be read.
 */
import type { Args } from "../args/args.ts";
import { exitCode, OK } from "../exit.ts";
import { isForProgram, printFigures } from "../screens/metrics.ts";
import type { Io } from "../terminal/io.ts";
import { printMetrics, printStatus } from "./status.ts";

export async function run(args: Args, io: Io): Promise<number> {
  if (args.on("prometheus")) return printMetrics(args, io, "stats");
  if (isForProgram(args)) return printFigures(args, io);
  const { sources } = await printStatus(args, io, "stats");
  // A database that does not exist yet is not a failure.
  const kind = sources.flatMap(({ error }) => error?.kind ?? []).find((each) => each !== "no");
  return kind === undefined ? OK : exitCode(sources.length === 1 ? kind : "io");
}
