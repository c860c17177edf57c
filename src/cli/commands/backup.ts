/** `outbox backup FILE`: copies a database that is in use, and prints how to restore the copy. */
import { defineCommand } from "citty";
import { backUpDatabase } from "../../app/database/maintenance.ts";
import { OutboxError } from "../../core/errors.ts";
import { jsonLine } from "../../core/format.ts";
import { escapeControls } from "../../core/text.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { JSON_FLAG } from "../args/flags.ts";
import { OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "backup",
    group: "Setup",
    description: "Back up a SQLite database while it is in use",
    usage: "backup FILE",
    details: [
      "Writes a consistent copy that only you can read, and prints the command to restore it. An existing backup is replaced atomically; other files are never overwritten.",
      "FILE cannot be a pipe or a device. If the copy is damaged, the command exits 74 and leaves an older backup in place.",
      "For PostgreSQL, exits 2 and names the pg_dump command to use instead.",
    ],
    excludes: [["quiet", "json"]],
    examples: [
      { line: "outbox backup ~/outbox.backup", description: "Back up the default database" },
      {
        line: "outbox backup --source shop ~/shop.backup",
        description: "Back up the source named shop",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    FILE: { type: "positional", description: "Path of the backup" },
    quiet: { type: "boolean", description: "Print nothing on success" },
    ...JSON_FLAG,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const [word = ""] = args.words;
  if (word === "" || word === "-")
    throw new OutboxError("usage", "backup requires a file name", "use outbox backup FILE");

  const { file, bytes, database, restore } = await backUpDatabase(contextOf(args, io), word);
  if (args.on("json")) io.out(jsonLine({ file, bytes, database }));
  else if (!args.on("quiet")) {
    const lines = [
      `Backed up to ${file}`,
      "To restore, stop all runners and applications, then run:",
      `    ${restore}`,
    ];
    io.out(lines.map((line) => `${escapeControls(line)}\n`).join(""));
  }
  return OK;
}
