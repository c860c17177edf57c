/** Migrates, backs up and restores a database, on either engine. */
import { parseConnectionUrl, withoutSchema } from "../../core/connection_url.ts";
import { OutboxError } from "../../core/errors.ts";
import { commandIn, type Naming } from "../../core/ref.ts";
import { DEFAULT_LIMITS } from "../../core/request.ts";
import { isConnectionUrl, quoted } from "../../core/text.ts";
import { postgresClient } from "../../store/open.ts";
import type { Right } from "../../store/postgres/grants.ts";
import { backUp } from "../../store/sqlite/file/backup_file.ts";
import type { Restored } from "../../store/sqlite/file/restore.ts";
import type { WaitingAlert } from "../../store/sqlite/file/restore_alerts.ts";
import { type FileState, fileState } from "../../store/sqlite/file/state.ts";
import { installInto, migrate } from "../../store/sqlite/prepare.ts";
import { SCHEMA_REVISION, SCHEMA_VERSION } from "../../store/sqlite/version.ts";
import type { OpenOptions } from "../../store/options.ts";
import { type Context, pathFrom } from "../context.ts";
import { databaseOf } from "./databases.ts";
import { createOptions, openOptions } from "./open.ts";
import { lenientSettings } from "./settings.ts";

export type { Restored, WaitingAlert };

export interface Granted {
  readonly role: string;
  readonly right: Right;
}

export interface MigrateOptions {
  /** Whether to add the schema to an application's own database. */
  readonly install: boolean;
  readonly granted?: Granted | undefined;
  /** Without a right, all are revoked. */
  readonly revoked?: { readonly role: string; readonly right: Right | undefined } | undefined;
}

interface MigrateResult {
  readonly path: string;
  readonly schema: number;
  readonly revision: number;
  /** 0 if the schema was installed. */
  readonly previous_revision: number;
  readonly repaired?: readonly string[];
  /** The new limit in bytes, if it was raised. */
  readonly max_body_bytes?: number;
}

/** Upgrades the schema. On PostgreSQL, also repairs it and changes the access of a role. */
export async function migrateDatabase(
  context: Context,
  options: MigrateOptions,
): Promise<MigrateResult> {
  const { install, granted, revoked } = options;
  const { settings } = await lenientSettings(context);
  const database = databaseOf(context, settings);
  const { path } = database;
  const toOpen = openOptions(database, { ...context, inform: context.warn });

  if (isConnectionUrl(path))
    return migrateServer(context, toOpen, options, settings.limits.payload);
  if (granted !== undefined || revoked !== undefined)
    throw new OutboxError(
      "usage",
      `${granted ? "--grant" : "--revoke"} requires PostgreSQL, but ${path} is a SQLite database`,
      "use --db postgres://USER@HOST/DATABASE",
    );

  // If the file cannot be read, go on: the migration then fails with a clearer error.
  const before = await fileState(toOpen).catch((error: unknown): FileState => {
    if (error instanceof OutboxError && error.kind === "busy") throw error;
    return { revision: SCHEMA_REVISION };
  });
  const log = await (install ? installInto(toOpen, context.warn) : migrate(toOpen));
  if (log === "in use") {
    const again = commandIn("migrate", database.naming);
    context.warn(
      `${path} is not in WAL mode, so readers and writers block each other; ` +
        `run ${again} again when it is not in use, or let outbox run fix it`,
    );
  }

  const hasRegainedWal = before.isWal === false && (await fileState(toOpen)).isWal === true;
  const repaired = [
    ...(before.lacksParts === true ? ["missing parts"] : []),
    ...(hasRegainedWal ? ["WAL mode"] : []),
  ];
  return {
    path,
    schema: SCHEMA_VERSION,
    revision: SCHEMA_REVISION,
    previous_revision: before.revision,
    ...(repaired.length > 0 && { repaired }),
  };
}

/** Building an index on a large table takes longer than any other statement may. */
const MIGRATION_MS = 600_000;

async function migrateServer(
  context: Context,
  options: OpenOptions,
  { install, granted, revoked }: MigrateOptions,
  payloadBytes: number,
): Promise<MigrateResult> {
  const { grant, revoke } = await import("../../store/postgres/grants.ts");
  const server = await import("../../store/postgres/migrate.ts");
  const client = await postgresClient({ ...options, lockTimeoutMs: MIGRATION_MS });

  try {
    const { version, revision, previous, repaired } = await server.migrate(
      client,
      install ? "install" : "refuse",
    );
    const isRaised =
      payloadBytes > DEFAULT_LIMITS.payloadBytes &&
      (await server.raiseBodyLimit(client, payloadBytes));

    if (granted !== undefined) await grant(client, granted.role, granted.right);
    if (revoked !== undefined && (await revoke(client, revoked.role, revoked.right)))
      context.warn(
        `role ${quoted(revoked.role)} still has access through another role, PUBLIC or superuser status`,
      );
    if (repaired.includes("privileges"))
      context.warn(
        "the outbox functions were open to every role; grant access again with outbox migrate --grant",
      );

    return {
      path: options.path,
      schema: version,
      revision,
      previous_revision: previous,
      ...(repaired.length > 0 && { repaired }),
      ...(isRaised && { max_body_bytes: payloadBytes }),
    };
  } finally {
    await client.close();
  }
}

/** Returns the SQL of the pending migrations. With `from`, the database is not opened. */
export async function pendingSql(context: Context, from?: number): Promise<string> {
  const { settings } = await lenientSettings(context);
  const options = openOptions(databaseOf(context, settings), context);
  if (!isConnectionUrl(options.path)) {
    const { sqliteInstallSql } = await import("../../store/sqlite/install_sql.ts");
    return sqliteInstallSql(from ?? (await fileState(options)).revision);
  }

  const { postgresInstallSql } = await import("../../store/postgres/install_sql.ts");
  const { schema } = parseConnectionUrl(options.path);
  if (from !== undefined) return postgresInstallSql(from, schema);

  const { knownRevision } = await import("../../store/postgres/migrate.ts");
  const client = await postgresClient(options);
  try {
    return postgresInstallSql(await knownRevision(client), schema);
  } finally {
    await client.close();
  }
}

/** Copies a SQLite database that may be in use. `restore` is the command that puts it back. */
export async function backUpDatabase(
  context: Context,
  target: string,
): Promise<{ file: string; bytes: number; database: string; restore: string }> {
  const { settings } = await lenientSettings(context);
  // The restore command spells out OUTBOX_CONFIG as `--config`. Otherwise, in a shell without the
  // variable, it would replace another database.
  const config = context.config ?? (context.env["OUTBOX_CONFIG"] || undefined);
  const database = databaseOf({ ...context, config }, settings);
  const { path } = database;
  const file = pathFrom(context, target);

  if (isConnectionUrl(path)) {
    const { schema } = parseConnectionUrl(path);
    const flags = `--schema ${schema} --file ${quoted(target)} ${quoted(withoutSchema(path))}`;
    throw new OutboxError("usage", "backup supports only SQLite", `use pg_dump ${flags}`);
  }

  const bytes = await backUp(openOptions(database, context), file);
  const restore = commandIn(`restore ${quoted(file)}`, database.naming);
  return { file, bytes, database: path, restore };
}

/** Replaces a SQLite database with a backup. */
export async function restoreDatabase(
  context: Context,
  backup: string,
): Promise<Restored & { file: string; database: string; naming: Naming }> {
  const { settings } = await lenientSettings(context);
  const database = databaseOf(context, settings);
  if (isConnectionUrl(database.path))
    throw new OutboxError(
      "usage",
      "restore supports only SQLite",
      "load the dump with psql, as docs/backup.md describes",
    );

  const { restore } = await import("../../store/sqlite/file/restore.ts");
  const file = pathFrom(context, backup);
  const restored = await restore(createOptions(database, context), file, context);
  return { file, database: database.path, naming: database.naming, ...restored };
}
