/**
 * Finds out whether an unexpected error comes from the database file: it may be damaged, or contain
 * triggers that others wrote. This module is loaded only after an error.
 */
import { OutboxError } from "../../core/errors.ts";
import { firstLine } from "../../core/text.ts";
import { changedPart, foreignPart } from "./foreign_code.ts";
import { openAside } from "./open.ts";
import { type Handle, sqliteCode, statement } from "./sqlite.ts";
import { readSchemaState, SCHEMA_REVISION } from "./version.ts";

/** The largest file to check, in bytes. That takes a second. A longer wait looks like a hang. */
const LARGEST = 268_435_456;
const BUSY_MS = 1_000;
/** SQLite's codes for a file that it cannot read: ERROR, CORRUPT and NOTADB. */
const UNREADABLE = [1, 11, 26];

/**
 * Looks in the database file for the cause of an unexpected error.
 * @returns null if the file shows no cause
 */
export function faultOfFile(error: unknown, path: string): OutboxError | null {
  const options = { cause: error };
  const { damage, foreign } = lookInto(path);
  if (damage !== null) {
    const what = `database ${path} is damaged: ${damage}`;
    return new OutboxError("io", what, "restore it from a copy", options);
  }
  if (foreign === null || sqliteCode(error) === null) return null;
  const words = error instanceof Error ? error.message : String(error);
  const what = `database ${path}: ${foreign}, which others wrote or changed, is in the way (${words})`;
  return new OutboxError("io", what, "mend it, or take it out", options);
}

/** What is wrong with a database, in a few words. Null means that nothing was found. */
interface Findings {
  /**
   * SQLite may read a damaged page without an error, such as a page with half of a trigger. Later
   * statements then fail.
   */
  readonly damage: string | null;
  /**
   * The name of something that others wrote and that runs with our statements, such as a trigger.
   */
  readonly foreign: string | null;
}

function lookInto(path: string): Findings {
  try {
    using db = openAside(path, BUSY_MS);
    const revision = readSchemaState(db)?.revision;
    const isOurs = revision !== undefined && revision <= SCHEMA_REVISION;
    const changed = isOurs ? changedPart(db, revision) : null;
    const damage = changed === null ? unsound(db) : `${changed} is not as outbox made it`;
    return { damage, foreign: isOurs && damage === null ? foreignPart(db, revision) : null };
  } catch (error) {
    const isUnreadable = error instanceof Error && UNREADABLE.includes(sqliteCode(error) ?? 0);
    return { damage: isUnreadable ? error.message : null, foreign: null };
  }
}

function unsound(db: Handle): string | null {
  const size = statement<{ bytes: number }>(
    db,
    `SELECT page_count * page_size AS bytes
     FROM pragma_page_count('main'), pragma_page_size('main')`,
  ).get({});
  if (size === null || size.bytes > LARGEST) return null;
  const found =
    statement<{ quick_check: string }>(db, `PRAGMA main.quick_check(1)`).get({})?.quick_check ??
    "ok";
  return found === "ok" ? null : firstLine(found.replace(/^\*\*\* in database main \*\*\*\n/, ""));
}
