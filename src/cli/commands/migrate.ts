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
    group: "Set up",
    description: "Bring a database to the schema of this outbox",
    usage: "migrate [--install] [--grant ROLE RIGHT]",
    details: [
      "On PostgreSQL, the owner gives other roles their rights. enqueue hands messages in and reads none. look reads everything and changes nothing. run does everything but migrate.",
    ],
    examples: [
      {
        line: "outbox migrate --install --db ./state.db",
        description: "Keep the outbox in your program's database",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    RIGHT: {
      type: "positional",
      description: "With --grant: enqueue, run or look",
      required: false,
      choices: ["enqueue", "run", "look"],
    },
    install: { type: "boolean", description: "Add the tables to a database of your own program" },
    grant: { type: "string", valueHint: "ROLE", description: "Give RIGHT to a role of PostgreSQL" },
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
  const right = granted === undefined ? "" : `, and ${granted.role} may ${granted.right}`;
  const text = escapeControls(`${result.path} has schema ${result.schema}${right}`);
  io.out(args.on("json") ? jsonLine({ ...result, granted }) : `${text}\n`);
  return OK;
}

function grantOf(args: Args): Granted | undefined {
  const [role, right] = [args.text("grant"), args.words[0] as Granted["right"] | undefined];
  if (role === undefined && right === undefined) return undefined;
  if (role !== undefined && right !== undefined) return { role, right };
  throw new OutboxError(
    "usage",
    "a grant needs a role and a right",
    "write: outbox migrate --grant ROLE enqueue|run|look",
  );
}
