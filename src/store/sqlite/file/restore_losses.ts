/** Compares the database that a restore replaces with the backup, and refuses an unrelated one. */
import { OutboxError } from "../../../core/errors.ts";
import { quoted } from "../../../core/text.ts";
import { orNull } from "../../../platform/system.ts";
import { column, type Handle, openAside, statement } from "../sqlite.ts";
import { readSchemaState, SCHEMA_REVISION, TABLES } from "../version.ts";
import { isKeptCopy } from "./copies.ts";
import { damageInTable } from "./integrity.ts";
import { tablesOf } from "./ownership.ts";

/** The tables of replication and migration tools have the same names in every application. */
const OF_TOOLS =
  /^_litestream_|(?:^|_)migrations?(?:_lock)?$|^(?:alembic_version|ar_internal_metadata|flyway_schema_history|goose_db_version|SequelizeMeta)$/i;

/** What only the replaced database has. A member is null if that could not be read. */
export interface RestoreLosses {
  /** The names of an application's tables. */
  readonly tables: readonly string[] | null;
  /** The number of unfinished messages. */
  readonly unfinished: number | null;
}

export interface Contents {
  readonly tables: readonly string[];
  /** These include virtual tables, but not the tables that store their data. */
  readonly applicationTables: readonly string[];
}

export function contentsOf(db: Handle): Contents {
  const tables = tablesOf(db);
  const state = tables.includes("dispatch_schema") ? orNull(() => readSchemaState(db)) : null;
  // Only their prefix identifies the tables that a later release has added.
  const isLater = state !== null && state.revision > SCHEMA_REVISION;
  const applicationTables = column<string>(
    db,
    `SELECT name FROM pragma_table_list
     WHERE type IN ('table', 'virtual') AND name NOT LIKE 'sqlite^_%' ESCAPE '^' ORDER BY name`,
  ).filter((name) => !TABLES.includes(name) && !(isLater && name.startsWith("dispatch_")));
  return { tables, applicationTables };
}

export function missingTables(old: Contents, backup: Contents): string[] {
  const found = new Set(backup.applicationTables.map((name) => name.toLowerCase()));
  return old.applicationTables.filter((name) => !found.has(name.toLowerCase()));
}

/** @throws OutboxError `no` if the backup seems to be of another database */
export function refuseUnrelated(old: Contents, backup: Contents, real: string, file: string): void {
  // Such a restore could not be undone, because the kept copy would not be an outbox database.
  if (old.tables.length > 0 && !old.tables.some((name) => backup.tables.includes(name)))
    throw new OutboxError(
      "no",
      `database ${real} belongs to another application and has none of the backup's tables`,
      "choose another database with --db, or move the existing file",
    );

  // Every source has outbox's tables, so only the application's can tell two sources apart.
  const own = old.applicationTables.filter((name) => !OF_TOOLS.test(name));
  const missing = missingTables(old, backup).filter((name) => own.includes(name));
  const lacksAll = missing.length > 0 && missing.length === own.length;
  if (lacksAll && !isKeptCopy(file, real))
    throw new OutboxError(
      "no",
      `${file} has none of the application's tables in ${real} (${missing.join(", ")})`,
      "choose a backup of this database. To go back to before those tables, move the database " +
        "and any -wal or -journal file beside it to another directory, " +
        `then run \`outbox restore ${quoted(file)} --db ${quoted(real)}\``,
    );
}

/** Counts the unfinished messages of one private copy that another lacks. Null if that fails. */
export function missingUnfinished(old: string, backup: string): number | null {
  return orNull(() => {
    using db = openAside({}, old);
    if (!tablesOf(db).includes("dispatch_outbox")) return 0;
    if (damageInTable(db, "dispatch_outbox") !== null) return null;
    statement(db, `ATTACH $backup AS backup`).run({ backup });
    const sql = `SELECT count(*) FROM main.dispatch_outbox NOT INDEXED
      WHERE status IN ('pending', 'delivering') AND id NOT IN (SELECT id FROM backup.dispatch_outbox)`;
    return column<number>(db, sql)[0] ?? null;
  });
}
