/**
 * Finds triggers, views, constraints and indexes that differ from those that outbox creates. They
 * run with our statements.
 */
import type { SqliteOpenOptions } from "../open.ts";
import { checksumOf, checksumOfEdges, entriesAt, storedParts } from "../revisions.ts";
import { refuseImpostor } from "./ownership.ts";
import { column, type Handle, onProgress, statement } from "../sqlite.ts";
import { SCHEMA_REVISION, TABLES } from "../version.ts";

/**
 * Examines a schema that is not exactly as outbox creates it. If others added code, calls `found`,
 * and then calls the function that `found` returns before each statement.
 * @throws OutboxError if a view or virtual table has the name of a table of ours
 */
export async function watchForeignCode(
  db: Handle,
  revision: number,
  found: SqliteOpenOptions["onForeignCode"],
): Promise<void> {
  refuseImpostor(db);
  if (found === undefined || revision === 0) return;
  const name = foreignPart(db, revision);
  if (name !== null) onProgress(await found(name, longestS(db)));
}

/**
 * Returns the processor time in seconds that no statement of ours exceeds in this database. Most
 * take milliseconds. Some change every message, for a hold or a migration, and take half a minute
 * for a gigabyte.
 */
function longestS(db: Handle): number {
  return Math.min(10 + Math.floor(sizeOf(db) / 10_000_000), 600);
}

/** The size of the database in bytes, including commits that are still in the log. */
export function sizeOf(db: Handle): number {
  const sql = `SELECT page_count * page_size
    FROM pragma_page_count('main'), pragma_page_size('main')`;
  return column<number>(db, sql)[0] ?? 0;
}

/**
 * Returns the name of something that others wrote and that runs when our tables are read or
 * written; null if there is nothing.
 * @param revision that of the database; what a later release added counts as foreign
 */
export function foreignPart(db: Handle, revision: number = SCHEMA_REVISION): string | null {
  const ours = entriesAt(revision);
  const checksums = new Set(ours.map(({ checksum }) => checksum));
  const names = new Set(ours.map(({ name }) => name));
  const found = storedParts(db).find(
    (part) => names.has(part.owner.toLowerCase()) && !checksums.has(checksumOf(part)),
  );
  return found?.name ?? behindReference(db);
}

/**
 * Returns a trigger on a table that refers to one of ours, directly or through other tables. When a
 * row of ours is deleted, SQLite may change rows there, and the trigger runs.
 */
function behindReference(db: Handle): string | null {
  const found = statement<{ name: string }>(
    db,
    `WITH RECURSIVE
       refers (child, parent) AS (
         SELECT lower(t.name), lower(f."table")
         FROM main.sqlite_schema t JOIN pragma_foreign_key_list(t.name, 'main') f
         WHERE t.type = 'table'),
       reached (name) AS (
         SELECT child FROM refers WHERE parent IN (SELECT value FROM json_each($tables))
         UNION
         SELECT child FROM refers JOIN reached ON refers.parent = reached.name)
     SELECT name FROM main.sqlite_schema
     WHERE type = 'trigger' AND lower(tbl_name) IN (SELECT name FROM reached)`,
  );
  return found.get({ tables: JSON.stringify(TABLES) })?.name ?? null;
}

/**
 * Returns the name of a trigger, view or index of ours that was changed or removed. Also checks the
 * rows of dispatch_edges. Other tables are not checked, because a program may add
 * columns. Null if nothing was changed.
 */
export function changedPart(db: Handle, revision: number): string | null {
  const stored = new Set([...storedParts(db).map(checksumOf), checksumOfEdges(db)]);
  const changed = entriesAt(revision).filter(({ checksum }) => !stored.has(checksum));
  const part = changed.find(({ type }) => type !== "table" && type !== "rows");
  return (part ?? changed.find(({ type }) => type === "rows"))?.name ?? null;
}
