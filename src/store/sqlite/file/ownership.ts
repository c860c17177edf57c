/** Finds out to which program a database file belongs. */
import { OutboxError } from "../../../core/errors.ts";
import { quoted } from "../../../core/text.ts";
import { newerSchema, invalidSchema } from "../../schema_errors.ts";
import { column, type Handle, statement } from "../sqlite.ts";
import { readSchemaState, SCHEMA_VERSION, type SchemaState, TABLES } from "../version.ts";
import { isShared } from "./site.ts";

export type Ownership =
  /** An outbox database, with the number of its schema. */
  | ({ readonly whose: "ours" } & SchemaState)
  /** A file without tables. */
  | { readonly whose: "nobody" }
  /** A file with tables of another program, and none of ours. */
  | { readonly whose: "foreign" };

/**
 * Tells whose file this is. It only reads.
 * @throws OutboxError `io` for an outbox database without a valid schema number
 */
export function ownership(db: Handle): Ownership {
  // One statement sees one state. Between two, another process may create its tables.
  const tables = statement<{ all_names: number; ours: number }>(
    db,
    `SELECT count(*) AS all_names, count(*) FILTER (WHERE name = 'dispatch_schema') AS ours
     FROM main.sqlite_schema`,
  ).get({});
  if (tables?.all_names === 0) return { whose: "nobody" };
  if (tables?.ours !== 1) return { whose: "foreign" };
  const state = readSchemaState(db);
  if (state === null) throw invalidSchema(db.filename, "dispatch_schema has no version");
  return { whose: "ours", ...state };
}

/**
 * Whether an outbox database has no tables but ours. If a program has tables there too, the program
 * decides on the journal mode and the copies.
 */
export function isOurOwn(db: Handle): boolean {
  const others = statement<{ n: number }>(
    db,
    `SELECT count(*) AS n FROM main.sqlite_schema
     WHERE type = 'table'
       AND name NOT LIKE 'sqlite^_%' ESCAPE '^'
       AND name NOT IN (SELECT value FROM json_each($tables))`,
  ).get({ tables: JSON.stringify(TABLES) });
  return others?.n === 0;
}

/** The names of the tables that store rows, without SQLite's own. */
export function tablesOf(db: Handle): string[] {
  return column(
    db,
    `SELECT name FROM main.sqlite_schema
     WHERE type = 'table' AND rootpage > 0 AND name NOT LIKE 'sqlite^_%' ESCAPE '^'`,
  );
}

/** Returns the command that adds or repairs the schema of a database that is already in use. */
export function installCommand(path: string): string {
  const flag = isShared(path, process.getuid?.() ?? 0) ? " --allow-shared-dir" : "";
  return `outbox migrate --install --db ${quoted(path)}${flag}`;
}

/** The error for a database that has tables, but none of ours. */
export function foreign(path: string): OutboxError {
  const command = installCommand(path);
  const note = "If this is the wrong database, choose another path.";
  return new OutboxError(
    "io",
    `database ${path} belongs to another application and has no outbox tables`,
    `choose another path, or add the outbox tables with \`${command}\``,
    { fix: { label: "Add the outbox tables", command, note } },
  );
}

/**
 * @throws OutboxError `settings` if the schema is newer than this binary knows; the file stays as
 *   it is
 */
export function refuseNewer(version: number, path: string): void {
  if (version > SCHEMA_VERSION) throw newerSchema(path, version, SCHEMA_VERSION);
}

/**
 * Refuses a view or a virtual table that has the name of one of our tables: reading it could run
 * code of others. This reads only the schema table, whose names and types SQLite checks against the
 * SQL text.
 * @throws OutboxError `io`, if the file also has `dispatch_schema`
 */
export function refuseImpostor(db: Handle): void {
  const impostor = statement<{ name: string }>(
    db,
    `SELECT name FROM main.sqlite_schema
     WHERE rootpage = 0
       AND type <> 'trigger'
       AND name COLLATE NOCASE IN (SELECT value FROM json_each($tables))`,
  ).get({ tables: JSON.stringify(TABLES) });
  const ours = `SELECT 1 FROM main.sqlite_schema WHERE name = 'dispatch_schema' COLLATE NOCASE`;
  if (impostor === null || statement(db, ours).get({}) === null) return;
  throw invalidSchema(db.filename, `${impostor.name} is not a table`);
}
