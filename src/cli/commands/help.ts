/** `outbox help [COMMAND | TOPIC]`: prints the help of a command, or one of the topics. */
import { defineCommand } from "citty";
import type { Args } from "../args/args.ts";
import { OK } from "../exit.ts";
import { commandHelp, overview } from "../screens/help.ts";
import { TOPICS } from "../screens/help_topics.ts";
import type { Io } from "../terminal/io.ts";
import { findCommand } from "../args/parse.ts";
import { BORROWED, COMMANDS } from "../table/commands.ts";
import type { CommandSpec } from "../table/spec.ts";
import { type Arguments, handler } from "../args/command.ts";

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

function run(args: Args, io: Io): Promise<number> {
  const name = args.words.join(" ");
  const terminal = io.terminal();
  const topic = TOPICS.get(name);
  if (topic !== undefined) io.out(topic(terminal));
  else io.out(name === "" ? overview(terminal) : commandHelp(commandOf(name), terminal));
  return Promise.resolve(OK);
}

/** Accepts the first word of a name of two words: `inbox` for `inbox run`. */
function commandOf(name: string): CommandSpec {
  return (
    COMMANDS.find((command) => command.name.startsWith(`${name} `)) ??
    findCommand(name, COMMANDS, BORROWED)
  );
}
