/** `outbox help [COMMAND | TOPIC]`: prints the help of a command, or one of the topics. */
import type { Args } from "../args/args.ts";
import { OK } from "../exit.ts";
import { commandHelp, overview } from "../screens/help.ts";
import { TOPICS } from "../screens/help_topics.ts";
import type { Io } from "../terminal/io.ts";
import { findCommand } from "../args/parse.ts";
import { BORROWED, COMMANDS } from "../table/commands.ts";
import type { CommandSpec } from "../table/spec.ts";

export function run(args: Args, io: Io): Promise<number> {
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
