/** `outbox init [FILE]`: writes a first settings file. It works without changes. */
import { defineCommand } from "citty";
import { createSettings } from "../../app/settings_file.ts";
import { OutboxError } from "../../core/errors.ts";
import { jsonLine } from "../../core/format.ts";
import { escapeControls } from "../../core/text.ts";
import { MESSAGES, skeleton } from "../../settings/skeleton.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { JSON_FLAG } from "../args/flags.ts";
import { OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "init",
    group: "Setup",
    description: "Create a settings file",
    usage: "init [FILE]",
    details: [
      "The new file works immediately: it appends each message to ~/messages.txt until you set your own command. All other settings are listed as comments. An existing file is never overwritten. Without FILE, the default location is used.",
    ],
    examples: [{ line: "outbox init", description: "Create ~/.config/outbox/settings.yaml" }],
    exits: [1, 65, 74, 77],
  },
  args: {
    FILE: {
      type: "positional",
      description: "Path of the new file (- for stdout)",
      required: false,
    },
    ...JSON_FLAG,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const [word] = args.words;
  if (word === "-") {
    io.out(skeleton());
    return OK;
  }
  if (word === "")
    throw new OutboxError(
      "usage",
      "init requires a file name",
      "pass a path, or omit it for the default location",
    );
  const file = await createSettings(contextOf(args, io), word);
  io.out(args.on("json") ? jsonLine({ file }) : `${escapeControls(file)}\n`);
  if (io.terminal().stderr)
    io.err(`Messages are appended to ${MESSAGES} until you change notify_template.`);
  return OK;
}
