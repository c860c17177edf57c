/** Runs a command line. An error becomes one line on stderr and an exit code. */
import { runCommand } from "citty";
import { OutboxError } from "../core/errors.ts";
import { checkDatabaseUrl } from "./args/context.ts";
import { exitCode, OK } from "./exit.ts";
import { type Io, StdoutClosed } from "./terminal/io.ts";
import { errorText } from "../core/format.ts";
import { warn } from "./terminal/output.ts";
import { argsOf } from "./args/args.ts";
import type { Arguments, Invocation } from "./args/command.ts";
import { commandName, parse } from "./args/parse.ts";
import { loadCommands } from "./commands/index.ts";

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

async function runParsed(argv: readonly string[], io: Io): Promise<number> {
  const name = commandName(argv);
  const commands = await loadCommands(name === "--version" ? "version" : name);
  const parsed = parse(argv, commands);
  switch (parsed.what) {
    case "run": {
      const { command, line } = parsed;
      const { result } = await runCommand<Arguments>(
        {
          ...command.definition,
          args: line.given,
          setup: ({ args }) => {
            if (!WITHOUT_DATABASE.has(command.name)) checkDatabaseUrl(argsOf(args, line), io);
          },
        },
        { rawArgs: line.rawArgs, data: { line, io, loadCommands } satisfies Invocation },
      );
      return result as number;
    }
    case "help": {
      const { commandHelp, overview } = await import("./screens/help.ts");
      const terminal = io.terminal();
      io.out(
        parsed.command === null
          ? overview(commands, terminal)
          : commandHelp(parsed.command, terminal),
      );
      return OK;
    }
    case "version": {
      const { VERSION } = await import("../app/version.ts");
      io.out(`outbox ${VERSION}\n`);
      return OK;
    }
    case "nothing": {
      const { overview } = await import("./screens/help.ts");
      io.err(overview(commands, { columns: null, color: false }).trimEnd());
      return exitCode("usage");
    }
    default:
      return parsed satisfies never;
  }
}
