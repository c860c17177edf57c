/** `outbox backup FILE`: copies a database that is in use, and prints how to restore the copy. */
import { defineCommand } from "citty";
import { realpathSync } from "node:fs";
import { basename, dirname } from "node:path";
import { parseAddress, withoutSchema } from "../../core/address.ts";
import { OutboxError } from "../../core/errors.ts";
import { commandIn } from "../../core/ref.ts";
import { escapeControls, isAddress, quoted } from "../../core/text.ts";
import { backUp } from "../../store/sqlite/file/backup_file.ts";
import { companionsOf } from "../../store/sqlite/file/site.ts";
import type { Args } from "../args/args.ts";
import { lenientSettings } from "../context.ts";
import { databaseOf, namingOf } from "../database.ts";
import { OK } from "../exit.ts";
import { pathFrom } from "../terminal/input.ts";
import type { Io } from "../terminal/io.ts";
import { existingTerms } from "../open_database.ts";
import { jsonLine } from "../terminal/output.ts";
import { type Arguments, handler } from "../args/command.ts";
import { JSON_FLAG } from "../args/flags.ts";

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
  const { settings } = await lenientSettings(args, io);
  const database = databaseOf(args, io, settings);
  const file = pathFrom(io, word);
  if (isAddress(database.path)) throw usePgDump(database.path, word);
  const bytes = await backUp(existingTerms(database, io), file);
  if (args.on("json")) io.out(jsonLine({ file, bytes, database: database.path }));
  else if (!args.on("quiet")) {
    const migrate = commandIn("migrate", namingOf(args, io, settings, database.path));
    const lines = [
      `${file} is a whole copy of the database`,
      "To put it back, stop every runner, then:",
      ...restoring(database.path, file, migrate).map((line) => `    ${line}`),
    ];
    io.out(lines.map((line) => `${escapeControls(line)}\n`).join(""));
  }
  return OK;
}

function usePgDump(address: string, file: string): OutboxError {
  const { schema } = parseAddress(address);
  return new OutboxError(
    "usage",
    "backup copies files, and this database is on a server",
    `use pg_dump --schema ${schema} --file ${quoted(file)} ${quoted(withoutSchema(address))}`,
  );
}

/**
 * Returns the commands that restore a copy. They remove the files that SQLite keeps beside the old
 * database, since these do not fit the copy. `-p` keeps the copy closed to other users.
 * @param migrate the command that checks the copy and turns on its write-ahead log
 */
function restoring(path: string, copy: string, migrate: string): readonly string[] {
  const real = realpathSync(path);
  const name = quoted(basename(real));
  const companions = companionsOf(basename(real)).map(quoted).join(" ");
  return [
    `cd ${quoted(dirname(real))}`,
    `rm -f ${companions}`,
    `cp -p ${quoted(copy)} ${name}`,
    migrate,
  ];
}
