/** Runs a command line. An error becomes one line on stderr and an exit code. */
import { runCommand } from "citty";
import { OutboxError } from "../core/errors.ts";
import { isAddress } from "../core/text.ts";
import { givenDatabase } from "./database.ts";
import { exitCode, OK } from "./exit.ts";
import { type Io, StdoutClosed } from "./terminal/io.ts";
import { errorText, warn } from "./terminal/output.ts";
import { type Borrowed, parse } from "./args/parse.ts";
import { ENQUEUE } from "./table/enqueue.ts";
import { COMMON } from "./table/flags.ts";
import type { CommandSpec } from "./table/spec.ts";

/**
 * Runs one command line. Never rejects.
 * @returns the exit code
 */
export async function runCommandLine(argv: readonly string[], io: Io): Promise<number> {
  try {
    return await runParsed(argv, io);
  } catch (error) {
    // The reader has closed the pipe, as `head` does. A command whose answer matters catches this
    // itself.
    if (error instanceof StdoutClosed) return OK;
    warn(io, errorText(error));
    return exitCode(error instanceof OutboxError ? error.kind : "bug");
  }
}

/** These commands work whatever `OUTBOX_DB` says. */
const WITHOUT_DATABASE = new Set(["help", "version", "completion"]);

/** Like `runCommandLine`, but leaves errors to the caller. */
export async function runParsed(argv: readonly string[], io: Io): Promise<number> {
  const parsed = parse(argv, { ...(await commandsFor(argv[0])), common: COMMON });
  switch (parsed.what) {
    case "run": {
      const given = givenDatabase(parsed.args, io);
      if (given !== null && isAddress(given.text) && !WITHOUT_DATABASE.has(parsed.command.name))
        (await import("./given_address.ts")).checkAddress(given, io);
      const loaded = await parsed.command.load();
      if (!("default" in loaded)) return loaded.run(parsed.args, io);
      const { args } = parsed;
      return (
        await runCommand(loaded.default, { rawArgs: ["--", ...args.words], data: { args, io } })
      ).result as number;
    }
    case "help": {
      const { commandHelp, overview } = await import("./screens/help.ts");
      const terminal = io.terminal();
      io.out(parsed.command === null ? overview(terminal) : commandHelp(parsed.command, terminal));
      return OK;
    }
    case "version": {
      const { VERSION } = await import("./commands/version.ts");
      io.out(`outbox ${VERSION}\n`);
      return OK;
    }
    case "nothing": {
      const { overview } = await import("./screens/help.ts");
      io.err(overview({ columns: null, color: false }).trimEnd());
      return exitCode("usage");
    }
    default:
      return parsed satisfies never;
  }
}

/** `enqueue` and `revive` must start quickly, so they load only their own part of the table. */
async function commandsFor(name: string | undefined): Promise<{
  readonly commands: readonly CommandSpec[];
  readonly borrowed?: Borrowed;
}> {
  if (ENQUEUE.some((command) => command.name === name)) return { commands: ENQUEUE };
  const { BORROWED, COMMANDS } = await import("./table/commands.ts");
  return { commands: COMMANDS, borrowed: BORROWED };
}
