/** `outbox help [COMMAND | TOPIC]`: prints the help of a command, or one of the topics. */
import { defineCommand } from "citty";
import type { Args } from "../args/args.ts";
import { OK } from "../exit.ts";
import { commandHelp, overview } from "../screens/help.ts";
import { topicNear, TOPICS } from "../screens/help_topics.ts";
import type { Io } from "../terminal/io.ts";
import { choicesOf, findCommand } from "../args/parse.ts";
import { type Arguments, type Command, handler, type LoadCommands } from "../args/command.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "help",
    group: "Setup",
    description: "Show help for a command or topic",
    usage: "help [COMMAND [SUBCOMMAND] | TOPIC]",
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
  if (name === "") {
    io.out(overview(commands, terminal));
    return OK;
  }

  const commandFor = (words: string): Command | undefined =>
    commands.find((each) => helpNames(each).includes(words));
  const names = commands.map((each) => each.name);
  const subject = commandFor(name) === undefined ? (topicNear(name, names) ?? name) : name;
  const topic = TOPICS.get(subject);
  const command = commandFor(subject) ?? (topic ? undefined : findCommand(name, commands));

  // A name such as `schedules` is both a topic and a command, and gets both pages.
  const pages = [topic?.(terminal), command && commandHelp(command, terminal)];
  io.out(pages.filter((page) => page !== undefined).join("\n"));
  return OK;
}

/** Returns the names that lead to a command's help, such as `inbox` or `service cron`. */
function helpNames(command: Command): readonly string[] {
  const { name, words } = command;
  const choices = words.slice(0, 1).flatMap((word) => choicesOf(command, word));
  return [name, ...name.split(" ", 1), ...choices.map((choice) => `${name} ${choice}`)];
}
