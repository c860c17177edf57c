/**
 * Reads the version of a schema, and checks with one sum whether tables and triggers are as outbox
 * makes them. The schema itself is in another module, because it is large and seldom needed.
 */
import { type Handle, statement } from "./sqlite.ts";

/** The schema version of this binary. A test checks that `migrate.ts` has as many steps. */
export const SCHEMA_VERSION: number = 7;

/** The tables of the schema. A test compares them with `schema.sql`. */
export const TABLES: readonly string[] = [
  "admin_events",
  "dispatch_counters",
  "dispatch_destinations",
  "dispatch_edges",
  "dispatch_figures",
  "dispatch_holds",
  "dispatch_inbox",
  "dispatch_kinds",
  "dispatch_moving",
  "dispatch_outbox",
  "dispatch_runners",
  "dispatch_samples",
  "dispatch_schema",
  "dispatch_told",
  "status_transitions",
];

/**
 * The known sums of a sound schema: that of a new database, and those of databases that were
 * brought forward from a release. A database with another sum may be sound too, but gets a slower
 * check. If the schema changes, a test fails and names the new sums.
 */
export const SUMS: readonly (number | bigint)[] = [0x898dede98d3cf1dn, 0x61b937313eb5f118n];

export interface SchemaFacts {
  /** The version in `dispatch_schema`; null if that is not a table, or is empty. */
  readonly version: unknown;
  /** The sum of the SQL of all tables, views, triggers and indexes that run with our statements. */
  readonly sum: number | bigint;
}

/**
 * Reads version and sum before any table is read: a foreign view or trigger could compute for ever.
 * Every command waits for this (0.2 ms), so it is one statement and one sum.
 * @returns null if there is no `dispatch_schema`; then the file may belong to anybody
 */
export function schemaOf(db: Handle): SchemaFacts | null {
  try {
    const rows = statement(db, PARTS).values({});
    const version: unknown = rows[0]?.[0] ?? null;
    // Sorted, because a copy of a database has its parts in another order.
    return { version, sum: Bun.hash(rows.map(String).toSorted().join("\0")) };
  } catch (error) {
    if (isNoTable(error)) return null;
    throw error;
  }
}

/**
 * Selects the version, and then the SQL of each part. Parts are what belongs to our tables, and
 * tables that refer to ours: a delete may continue there and start triggers.
 */
const PARTS = `
  SELECT CASE (SELECT type FROM main.sqlite_schema WHERE name = 'dispatch_schema')
    WHEN 'table' THEN (SELECT version FROM main.dispatch_schema) END
  UNION ALL
  SELECT sql FROM main.sqlite_schema
  WHERE tbl_name LIKE 'dispatch^_%' ESCAPE '^'
    OR tbl_name COLLATE NOCASE IN ('status_transitions', 'admin_events')
    OR sql LIKE '%references%dispatch^_%' ESCAPE '^'
    OR sql LIKE '%references%status^_transitions%' ESCAPE '^'
    OR sql LIKE '%references%admin^_events%' ESCAPE '^'`;

/** The schema version of a database that was checked before; null if it has none. */
export function versionOf(db: Handle): unknown {
  try {
    const sql = `SELECT version FROM main.dispatch_schema`;
    return statement<{ version: unknown }>(db, sql).get({})?.version ?? null;
  } catch (error) {
    if (isNoTable(error)) return null;
    throw error;
  }
}

function isNoTable(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith("no such table");
}
