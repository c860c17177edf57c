/**
 * Reads the version of a schema, and verifies with one checksum that tables and triggers are as
 * outbox creates them. The schema is in another module, because it is large and seldom needed.
 */
import { checksum } from "../../platform/hash.ts";
import { column, type Handle, statement } from "./sqlite.ts";

/** A database with a higher `version` is refused. Additive migrations do not raise it. */
export const SCHEMA_VERSION: number = 7;

/** Up to this revision, the version and the revision were one number. */
export const BASELINE_REVISION: number = 7;

/** The number of migrations in `schema.ts`. */
export const SCHEMA_REVISION: number = 40;

/** The tables of the schema. A test compares them with `schema/tables.sql`. */
export const TABLES: readonly string[] = [
  "admin_events",
  "dispatch_aside_lanes",
  "dispatch_counters",
  "dispatch_destinations",
  "dispatch_edges",
  "dispatch_failing_series",
  "dispatch_fallbacks",
  "dispatch_figures",
  "dispatch_handler_kinds",
  "dispatch_holds",
  "dispatch_inbox",
  "dispatch_kinds",
  "dispatch_lag",
  "dispatch_lanes",
  "dispatch_moving",
  "dispatch_outbox",
  "dispatch_past_holds",
  "dispatch_progress",
  "dispatch_routes",
  "dispatch_runners",
  "dispatch_samples",
  "dispatch_schedules",
  "dispatch_schema",
  "dispatch_stored_positions",
  "dispatch_stored_schedules",
  "dispatch_told",
  "status_transitions",
];

export interface SchemaState {
  readonly version: number;
  /** How many migrations were applied. */
  readonly revision: number;
}

export interface SchemaFacts {
  /** Null if `dispatch_schema` is not a table, or holds no version. */
  readonly state: SchemaState | null;
  /** The checksum of all tables, views, triggers and indexes that run with our statements. */
  readonly sum: string;
}

/**
 * Reads state and sum without running foreign code: a view or trigger could compute for ever.
 * Every command waits for this (0.2 ms).
 * @returns null if there is no `dispatch_schema`; then the file may belong to anybody
 */
export function schemaOf(db: Handle): SchemaFacts | null {
  try {
    const rows = column(db, PARTS);
    const state = rows[0] === null ? null : readSchemaState(db);
    // Sorted, because a copy of a database has its parts in another order.
    return { state, sum: checksum(rows.map(String).toSorted().join("\0")) };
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
    WHEN 'table' THEN (SELECT version FROM main.dispatch_schema) END AS part
  UNION ALL
  SELECT sql FROM main.sqlite_schema
  WHERE tbl_name LIKE 'dispatch^_%' ESCAPE '^'
    OR tbl_name COLLATE NOCASE IN ('status_transitions', 'admin_events')
    OR sql LIKE '%references%dispatch^_%' ESCAPE '^'
    OR sql LIKE '%references%status^_transitions%' ESCAPE '^'
    OR sql LIKE '%references%admin^_events%' ESCAPE '^'`;

/** Reads `dispatch_schema`, which must not be a view. Null if it holds no valid numbers. */
export function readSchemaState(db: Handle): SchemaState | null {
  try {
    // Before revision 8 there is no column `revision`, and the name resolves to the outer alias.
    const state = statement<SchemaState>(
      db,
      `SELECT version, (SELECT revision FROM main.dispatch_schema) AS revision
       FROM (SELECT version, version AS revision FROM main.dispatch_schema)`,
    ).get({});

    const isValid = Object.values(state ?? {}).every((n) => Number.isInteger(n) && n >= 0);
    if (state === null || !isValid) return null;
    return state.version < BASELINE_REVISION ? { ...state, revision: state.version } : state;
  } catch (error) {
    if (isNoTable(error)) return null;
    throw error;
  }
}

function isNoTable(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith("no such table");
}
