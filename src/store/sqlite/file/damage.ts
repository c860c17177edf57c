/**
 * Finds out whether an unexpected error comes from the database file: it may be damaged, or contain
 * triggers that others wrote. This module is loaded only after an error.
 */
import { OutboxError } from "../../../core/errors.ts";
import { restoreHint } from "../../schema_errors.ts";
import { changedPart, foreignPart, sizeOf } from "./foreign_code.ts";
import type { DriverOption } from "../driver.ts";
import { damageInFile } from "./integrity.ts";
import { openAside, sqliteCode } from "../sqlite.ts";
import { readSchemaState, SCHEMA_REVISION } from "../version.ts";

/** The largest file to check, in bytes. That takes a second. A longer wait looks like a hang. */
const LARGEST = 268_435_456;
const BUSY_MS = 1_000;
/** SQLite's codes for a file that it cannot read: ERROR, CORRUPT and NOTADB. */
const UNREADABLE = [1, 11, 26];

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

    const damage = sizeOf(db) > LARGEST ? null : damageInFile(db, "quick_check");
    if (damage !== null) return damaged(path, damage, error);

    const foreign = isOurs ? foreignPart(db, revision) : null;
    if (foreign === null || sqliteCode(error) === null || !(error instanceof Error)) return null;
    const what = `database ${path}: a statement failed because ${foreign} was added or modified outside outbox (${error.message})`;
    return new OutboxError("io", what, "fix or drop that object", { cause: error });
  } catch (failure) {
    return isUnreadable(failure) ? damaged(path, failure.message, error) : null;
  }
}

export function damaged(path: string, damage: string, cause?: unknown): OutboxError {
  const what = `database ${path} is corrupt: ${damage}`;
  return new OutboxError("io", what, restoreHint(path), { cause });
}
