/** `outbox help [COMMAND | TOPIC]`: prints the help of a command, or one of the topics. */
import { defineCommand } from "citty";
import type { Args } from "../args/args.ts";
import { OK } from "../exit.ts";
import { commandHelp, overview } from "../screens/help.ts";
import { topicNear, TOPICS } from "../screens/help_topics.ts";
import type { Io } from "../terminal/io.ts";
import { findCommand } from "../args/parse.ts";
import { type Arguments, handler, type LoadCommands } from "../args/command.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "help",
    group: "Setup",
    description: "Show help for a command or topic",
    usage: "help [COMMAND | TOPIC]",
    details: [`Topics: ${[...TOPICS.keys()].join(", ")}.`],
    examples: [
      { line: "outbox help enqueue", description: "Same as outbox enqueue --help" },
      {
        line: "outbox help transport",
        description: "Learn how to write a delivery command",
      },
      { line: "outbox help webhooks", description: "Learn how to send messages to a URL" },
    ],
    exits: [],
  },
  args: {
    COMMAND: {
      type: "positional",
      description: "A command or help topic",
      required: false,
      max: 2,
    },
  },
  run: handler(run),
});

async function run(args: Args, io: Io, loadCommands: LoadCommands): Promise<number> {
  const name = args.words.join(" ");
  const terminal = io.terminal();
  const commands = await loadCommands();
  // `help inbox` means `help inbox run`.
  const command = commands.find((each) => each.name === name || each.name.startsWith(`${name} `));
  const names = commands.map((each) => each.name);
  const topic = TOPICS.get(command === undefined ? (topicNear(name, names) ?? "") : name);
  if (name === "") io.out(overview(commands, terminal));
  else io.out(topic?.(terminal) ?? commandHelp(command ?? findCommand(name, commands), terminal));
  return OK;
}
