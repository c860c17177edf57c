/**
 * `outbox migrate`: updates a database to the schema of this program. With `--install`, adds the
 * tables to a database of another program, if it has none. With `--grant`, gives a right to a role.
 */
import { defineCommand } from "citty";
import { type Granted, migrateDatabase } from "../../app/maintenance.ts";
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
    name: "migrate",
    group: "Setup",
    description: "Install or upgrade the database schema",
    usage: "migrate [--install] [--grant ROLE LEVEL]",
    details: [
      "Applies pending migrations. --install adds the tables to your application's database, so that it can enqueue in its own transactions (the transactional outbox pattern).",
      "On PostgreSQL, the owner can grant other roles one of three access levels: enqueue (add messages but not read them), look (read-only) or run (everything except migrate).",
    ],
    examples: [
      {
        line: "outbox migrate --install --db ./state.db",
        description: "Set up a transactional outbox in an existing database",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    LEVEL: {
      type: "positional",
      description: "Access level for --grant: enqueue, run or look",
      required: false,
      choices: ["enqueue", "run", "look"],
    },
    install: { type: "boolean", description: "Add the outbox tables to an application's database" },
    grant: { type: "string", valueHint: "ROLE", description: "Grant access to a PostgreSQL role" },
    ...JSON_FLAG,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const granted = grantOf(args);
  const result = await migrateDatabase(contextOf(args, io), {
    install: args.on("install"),
    granted,
  });
  const right = granted === undefined ? "" : `; granted ${granted.right} to ${granted.role}`;
  const text = escapeControls(`${result.path} is at schema ${result.schema}${right}`);
  io.out(args.on("json") ? jsonLine({ ...result, granted }) : `${text}\n`);
  return OK;
}

function grantOf(args: Args): Granted | undefined {
  const [role, right] = [args.text("grant"), args.words[0] as Granted["right"] | undefined];
  if (role === undefined && right === undefined) return undefined;
  if (role !== undefined && right !== undefined) return { role, right };
  throw new OutboxError(
    "usage",
    "--grant requires a role and an access level",
    "use --grant ROLE enqueue|run|look",
  );
}
