/** `outbox backup FILE`: copies a database that is in use, and prints how to restore the copy. */
import { defineCommand } from "citty";
import { backUpDatabase } from "../../app/maintenance.ts";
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
    group: "Set up",
    description: "Copy the database to a file while others work",
    usage: "backup FILE",
    details: [
      "The copy is whole or not there at all, and only you can read it. An older backup of that name is replaced, and nothing else is. Says how to put it back. For PostgreSQL it names the pg_dump to use instead.",
    ],
    excludes: [["quiet", "json"]],
    examples: [
      { line: "outbox backup ~/outbox.backup", description: "Before a change, or each night" },
      {
        line: "outbox backup --source shop /mnt/disk/shop.backup",
        description: "Another database of the settings",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    FILE: { type: "positional", description: "Where the copy goes" },
    quiet: { type: "boolean", description: "Say nothing when all is well, for cron" },
    ...JSON_FLAG,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const [word = ""] = args.words;
  if (word === "" || word === "-")
    throw new OutboxError("usage", "backup needs the name of a file", "write backup FILE");
  const { file, bytes, database, restore } = await backUpDatabase(contextOf(args, io), word);
  if (args.on("json")) io.out(jsonLine({ file, bytes, database }));
  else if (!args.on("quiet")) {
    const lines = [
      `${file} is a whole copy of the database`,
      "To put it back, stop every runner, then:",
      ...restore.map((line) => `    ${line}`),
    ];
    io.out(lines.map((line) => `${escapeControls(line)}\n`).join(""));
  }
  return OK;
}
