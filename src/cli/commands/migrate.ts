/**
 * `outbox migrate`: updates a database to the schema of this program. With `--install`, adds the
 * tables to a database of another program, if it has none. With `--grant`, gives a right to a role.
 */
import { defineCommand } from "citty";
import { OutboxError } from "../../core/errors.ts";
import { commandIn } from "../../core/ref.ts";
import { escapeControls, isAddress } from "../../core/text.ts";
import type { Right } from "../../store/postgres/grants.ts";
import { migrate, installInto } from "../../store/sqlite/prepare.ts";
import { SCHEMA_REVISION, SCHEMA_VERSION, type SchemaState } from "../../store/sqlite/version.ts";
import type { OpenTerms } from "../../store/terms.ts";
import type { Args } from "../args/args.ts";
import { lenientSettings } from "../context.ts";
import { databaseOf, namingOf } from "../database.ts";
import { OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";
import { copyText, existingTerms } from "../open_database.ts";
import { jsonLine, warn } from "../terminal/output.ts";
import { type Arguments, handler } from "../args/command.ts";
import { JSON_FLAG } from "../args/flags.ts";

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

interface Granted {
  readonly role: string;
  readonly right: Right;
}

async function run(args: Args, io: Io): Promise<number> {
  const granted = grantOf(args);
  const { settings } = await lenientSettings(args, io);
  const database = databaseOf(args, io, settings);
  const { path } = database;
  const terms: OpenTerms = {
    ...existingTerms(database, io),
    onCopy: (copy) => warn(io, copyText(database, copy)),
  };
  if (isAddress(path)) {
    const { version: schema, revision } = await migrateServer(terms, args.on("install"), granted);
    return report({ path, schema, revision, granted }, args, io);
  }
  if (granted !== undefined)
    throw new OutboxError(
      "usage",
      `--grant is for PostgreSQL, and ${path} is a file`,
      "name a server with --db postgres://USER@HOST/DATABASE",
    );
  const log = await (args.on("install") ? installInto(terms) : migrate(terms));
  if (log === "in use") {
    const again = commandIn("migrate", namingOf(args, io, settings, path));
    warn(
      io,
      `${path} has lost its write-ahead log, ` +
        "so that readers and writers wait for each other; " +
        `somebody uses it now: repeat ${again} later, or leave it to outbox run`,
    );
  }
  return report({ path, schema: SCHEMA_VERSION, revision: SCHEMA_REVISION, granted }, args, io);
}

function grantOf(args: Args): Granted | undefined {
  const [role, right] = [args.text("grant"), args.words[0] as Right | undefined];
  if (role === undefined && right === undefined) return undefined;
  if (role !== undefined && right !== undefined) return { role, right };
  throw new OutboxError(
    "usage",
    "a grant needs a role and a right",
    "write: outbox migrate --grant ROLE enqueue|run|look",
  );
}

/** Building an index on a large table takes longer than any other statement may. */
const MIGRATION_MS = 600_000;

async function migrateServer(
  terms: OpenTerms,
  mayInstall: boolean,
  granted?: Granted,
): Promise<SchemaState> {
  const { Client } = await import("../../store/postgres/connection/client.ts");
  const { grant } = await import("../../store/postgres/grants.ts");
  const server = await import("../../store/postgres/migrate.ts");
  const client = new Client({ ...terms, busyMs: MIGRATION_MS });
  try {
    const state = await server.migrate(client, mayInstall ? "install" : "refuse");
    if (granted !== undefined) await grant(client, granted.role, granted.right);
    return state;
  } finally {
    await client.close();
  }
}

function report(
  result: {
    readonly path: string;
    readonly schema: number;
    readonly revision: number;
    readonly granted: Granted | undefined;
  },
  args: Args,
  io: Io,
): number {
  const { path, schema, granted } = result;
  const right = granted === undefined ? "" : `, and ${granted.role} may ${granted.right}`;
  const text = escapeControls(`${path} has schema ${schema}${right}`);
  io.out(args.on("json") ? jsonLine(result) : `${text}\n`);
  return OK;
}
