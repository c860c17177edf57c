/**
 * Finds out whether an unexpected error comes from the database file: it may be damaged, or contain
 * triggers that others wrote. This module is loaded only after an error.
 */
import { OutboxError } from "../../../core/errors.ts";
import { firstLine } from "../../../core/text.ts";
import { restoreHint } from "../../schema_errors.ts";
import { changedPart, foreignPart, sizeOf } from "./foreign_code.ts";
import type { DriverOption } from "../driver.ts";
import { isOurOwn, tablesOf } from "./ownership.ts";
import { column, type Handle, openAside, sqliteCode } from "../sqlite.ts";
import { readSchemaState, SCHEMA_REVISION, TABLES } from "../version.ts";

/** The largest file to check, in bytes. That takes a second. A longer wait looks like a hang. */
const LARGEST = 268_435_456;
const BUSY_MS = 1_000;
/** SQLite's codes for a file that it cannot read: ERROR, CORRUPT and NOTADB. */
const UNREADABLE = [1, 11, 26];
const ERROR = 1;

export function isUnreadable(error: unknown): error is Error {
  return UNREADABLE.includes(sqliteCode(error) ?? 0);
}

/**
 * Looks in the database file for the cause of an unexpected error.
 * @returns null if the file shows no cause
 */
export function faultOfFile(
  error: unknown,
  path: string,
  source: DriverOption,
): OutboxError | null {
  try {
    using db = openAside(source, path, BUSY_MS);
    const revision = readSchemaState(db)?.revision;
    const isOurs = revision !== undefined && revision <= SCHEMA_REVISION;
    // SQLite may read a damaged page without an error, such as a page with half of a trigger.
    // Later statements then fail.
    const changed = isOurs ? changedPart(db, revision) : null;
    if (changed !== null)
      return damaged(path, `${changed} differs from the expected schema`, error);
    const damage = sizeOf(db) > LARGEST ? null : firstFinding(db, "quick_check(1)");
    if (damage !== null) return damaged(path, damage, error);
    const foreign = isOurs ? foreignPart(db, revision) : null;
    if (foreign === null || sqliteCode(error) === null || !(error instanceof Error)) return null;
    const what = `database ${path}: a statement failed because ${foreign} was added or modified outside outbox (${error.message})`;
    return new OutboxError("io", what, "fix or drop that object", { cause: error });
  } catch (failure) {
    return isUnreadable(failure) ? damaged(path, failure.message, error) : null;
  }
}

/**
 * Reads every page, and compares indexes with their tables. An application's tables are skipped:
 * they may need functions or collations that only the application has.
 * @throws OutboxError `io`, or a SQLite error
 */
export function verifyIntegrity(db: Handle): void {
  for (const scope of isOurOwn(db) ? ["1"] : TABLES) {
    const damage = firstFinding(db, `integrity_check(${scope})`);
    if (damage !== null) throw damaged(db.filename, damage);
  }
}

/**
 * Returns the first damage in a copy of any schema, or null. Of an application's tables, only the
 * structure is checked, because their indexes and CHECKs may depend on its own functions.
 */
export function damageInCopy(db: Handle): string | null {
  if (isOurOwn(db)) return firstFinding(db, "integrity_check(1)");
  for (const table of tablesOf(db)) {
    const isOurs = TABLES.includes(table);
    const check = isOurs ? "integrity_check" : "quick_check";
    db.run(`PRAGMA ignore_check_constraints = ${!isOurs}`);
    try {
      const damage = firstFinding(db, `${check}('${table.replaceAll("'", "''")}')`);
      if (damage !== null) return damage;
    } catch (error) {
      // SQLite cannot open a table without the collations of its indexes.
      if (isOurs || sqliteCode(error) !== ERROR) throw error;
    }
  }
  return firstFinding(db, "quick_check(sqlite_schema)"); // this includes the list of free pages
}

export function damaged(path: string, damage: string, cause?: unknown): OutboxError {
  const what = `database ${path} is corrupt: ${damage}`;
  return new OutboxError("io", what, restoreHint(path), { cause });
}

function firstFinding(db: Handle, check: string): string | null {
  const found = String(column(db, `PRAGMA main.${check}`)[0]);
  return found === "ok" ? null : firstLine(found.replace(/^\*\*\* in database main \*\*\*\n/, ""));
}
