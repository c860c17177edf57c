/** `outbox help [COMMAND | TOPIC]`: prints the help of a command, or one of the topics. */
import { defineCommand } from "citty";
import type { Args } from "../args/args.ts";
import { OK } from "../exit.ts";
import { commandHelp, overview } from "../screens/help.ts";
import { TOPICS } from "../screens/help_topics.ts";
import type { Io } from "../terminal/io.ts";
import { findCommand } from "../args/parse.ts";
import { type Arguments, handler, type LoadCommands } from "../args/command.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "help",
    group: "Set up",
    description: "Explain a command, the settings, or what a command is given",
    usage: "help [COMMAND | transport | settings]",
    examples: [
      { line: "outbox help enqueue", description: "The same as outbox enqueue --help" },
      {
        line: "outbox help transport",
        description: "For your command: placeholders, variables, stdin",
      },
    ],
    exits: [],
  },
  args: {
    COMMAND: {
      type: "positional",
      description: "Name of a command, or one of these words",
      required: false,
      max: 2,
    },
  },
  run: handler(run),
});

async function run(args: Args, io: Io, loadCommands: LoadCommands): Promise<number> {
  const name = args.words.join(" ");
  const terminal = io.terminal();
  const topic = TOPICS.get(name);
  if (topic !== undefined) io.out(topic(terminal));
  else if (name === "") io.out(overview(await loadCommands(), terminal));
  else {
    const commands = await loadCommands();
    // `help inbox` means `help inbox run`.
    const byFirstWord = commands.find((command) => command.name.startsWith(`${name} `));
    io.out(commandHelp(byFirstWord ?? findCommand(name, commands), terminal));
  }
  return OK;
}
