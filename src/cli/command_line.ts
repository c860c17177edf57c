/** Runs a command line. An error becomes one line on stderr and an exit code. */
import { runCommand } from "citty";
import { OutboxError } from "../core/errors.ts";
import { checkDatabaseUrl } from "./args/context.ts";
import { exitCode, OK } from "./exit.ts";
import { type Io, StdoutClosed } from "./terminal/io.ts";
import { errorText } from "../core/format.ts";
import { readRef } from "../core/ref.ts";
import { warn } from "./terminal/output.ts";
import { argsOf, type CheckedLine } from "./args/args.ts";
import type { Arguments, Command, Invocation } from "./args/command.ts";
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
    warn(io, errorText(await explained(error, argv, io)));
    return exitCode(error instanceof OutboxError ? error.kind : "bug");
  }
}

/** Adds the command that was probably meant to an error that the command line may have caused. */
async function explained(error: unknown, argv: readonly string[], io: Io): Promise<unknown> {
  if (!(error instanceof OutboxError) || !["usage", "data"].includes(error.kind)) return error;
  try {
    const { withGuess } = await import("./guesses/hint.ts");
    return withGuess(error, { argv, commands: await loadCommands(), io });
  } catch {
    // The error and its exit code matter more than a guess.
    return error;
  }
}

/** Says why an argument found no message, if it cannot be an ID. `ls` does that itself. */
async function explainIds(
  { name, words: [first], rest }: Command,
  { rawArgs }: CheckedLine,
  argv: readonly string[],
  io: Io,
): Promise<void> {
  if (first?.name !== "ID" || name === "ls" || rest !== undefined) return;
  const words = rawArgs.slice(rawArgs.indexOf("--") + 1).slice(0, first.max);
  if (words.every((word) => readRef(word).ref !== null)) return;

  const { idHint } = await import("./guesses/hint.ts");
  const hint = idHint(name, words, { argv, commands: await loadCommands(), io });
  if (hint !== null) warn(io, hint);
}

/** These commands start whatever `OUTBOX_DB` says. `exec` and `jobs` check it when they need it. */
const WITHOUT_DATABASE = new Set(["help", "version", "completion", "exec", "jobs"]);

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
      if (result === exitCode("no")) await explainIds(command, line, argv, io);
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
