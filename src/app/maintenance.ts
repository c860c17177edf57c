/** Migrates and backs up a database, on either engine. */
import { realpathSync } from "node:fs";
import { basename, dirname } from "node:path";
import { parseAddress, withoutSchema } from "../core/address.ts";
import { OutboxError } from "../core/errors.ts";
import { commandIn } from "../core/ref.ts";
import { isAddress, quoted } from "../core/text.ts";
import { postgresClient } from "../store/open.ts";
import type { Right } from "../store/postgres/grants.ts";
import { backUp } from "../store/sqlite/file/backup_file.ts";
import { companionsOf } from "../store/sqlite/file/site.ts";
import { installInto, migrate } from "../store/sqlite/prepare.ts";
import { SCHEMA_REVISION, SCHEMA_VERSION, type SchemaState } from "../store/sqlite/version.ts";
import type { OpenOptions } from "../store/options.ts";
import { type Context, pathFrom } from "./context.ts";
import { databaseOf, namingOf } from "./databases.ts";
import { openOptions } from "./open.ts";
import { lenientSettings } from "./settings.ts";

export interface Granted {
  readonly role: string;
  readonly right: Right;
}

/** Upgrades the schema. With `install`, also adds it to an application's own database. */
export async function migrateDatabase(
  context: Context,
  { install, granted }: { readonly install: boolean; readonly granted: Granted | undefined },
): Promise<{ readonly path: string; readonly schema: number; readonly revision: number }> {
  const { settings } = await lenientSettings(context);
  const database = databaseOf(context, settings);
  const { path } = database;
  const terms = openOptions(database, { ...context, inform: context.warn });
  if (isAddress(path)) {
    const { version: schema, revision } = await migrateServer(terms, install, granted);
    return { path, schema, revision };
  }
  if (granted !== undefined)
    throw new OutboxError(
      "usage",
      `--grant requires PostgreSQL, but ${path} is a SQLite database`,
      "use --db postgres://USER@HOST/DATABASE",
    );
  const log = await (install ? installInto(terms) : migrate(terms));
  if (log === "in use") {
    const again = commandIn("migrate", namingOf(context, settings, path));
    context.warn(
      `${path} is not in WAL mode, so readers and writers block each other; ` +
        `run ${again} again when it is not in use, or let outbox run fix it`,
    );
  }
  return { path, schema: SCHEMA_VERSION, revision: SCHEMA_REVISION };
}

/** Building an index on a large table takes longer than any other statement may. */
const MIGRATION_MS = 600_000;

async function migrateServer(
  terms: OpenOptions,
  mayInstall: boolean,
  granted?: Granted,
): Promise<SchemaState> {
  const { grant } = await import("../store/postgres/grants.ts");
  const server = await import("../store/postgres/migrate.ts");
  const client = await postgresClient({ ...terms, lockTimeoutMs: MIGRATION_MS });
  try {
    const state = await server.migrate(client, mayInstall ? "install" : "refuse");
    if (granted !== undefined) await grant(client, granted.role, granted.right);
    return state;
  } finally {
    await client.close();
  }
}

/** Copies a SQLite database that may be in use. `restore` has the commands that put it back. */
export async function backUpDatabase(
  context: Context,
  target: string,
): Promise<{ file: string; bytes: number; database: string; restore: readonly string[] }> {
  const { settings } = await lenientSettings(context);
  const database = databaseOf(context, settings);
  const file = pathFrom(context, target);
  if (isAddress(database.path)) throw usePgDump(database.path, target);
  const bytes = await backUp(openOptions(database, context), file);
  const { path } = database;
  const verify = commandIn("migrate", namingOf(context, settings, path));
  return { file, bytes, database: path, restore: restoring(path, file, verify) };
}

function usePgDump(address: string, file: string): OutboxError {
  const { schema } = parseAddress(address);
  return new OutboxError(
    "usage",
    "backup supports only SQLite",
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
