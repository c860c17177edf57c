/**
 * Keeps the write-ahead log of an idle database short.
 *
 * The log keeps growing while a reader needs its pages. After the last such reader has left, SQLite
 * takes two more commits to restart the log and truncate it to `journal_size_limit`. An idle
 * database gets no commits, so its log stays long. The next enqueue would then have to checkpoint
 * the log (copy it into the database) before returning.
 */
import { column, type Handle, sqliteCode, statement } from "../sqlite.ts";
import { isOurOwn } from "./ownership.ts";
import { tryStats } from "../../../platform/files.ts";

/**
 * The size to which SQLite cuts the log when it starts again, in bytes. Every handle that we open
 * has it as `journal_size_limit`.
 */
export const LOG_LIMIT = 4_194_304;

/**
 * Switches a database that has only our tables back to WAL mode. A tool may have switched it off,
 * and a restored dump does not have it. Without it, readers and writers wait for each other. The
 * switch does not wait for locks, and must not run in a transaction.
 * @returns `in use` if another process works with the file; a later call may succeed. Otherwise
 * `kept`, even if the journal mode was left alone.
 */
export function keepLog(db: Handle): "kept" | "in use" {
  const [mode] = column(db, `PRAGMA main.journal_mode`);
  if (mode !== "delete" || !isOurOwn(db)) return "kept";

  const [timeout = 0] = column<number>(db, `PRAGMA busy_timeout`);
  db.run("PRAGMA busy_timeout = 0");
  try {
    db.run("PRAGMA main.journal_mode = WAL");
    return "kept";
  } catch (error) {
    if (sqliteCode(error) === BUSY) return "in use";
    throw error;
  } finally {
    db.run(`PRAGMA busy_timeout = ${timeout}`);
  }
}
const BUSY = 5;

/**
 * Empties the log if it is longer than the limit. While a reader needs some of its pages, only a
 * part is copied into the database; a later call copies the rest. Must not run in a transaction.
 */
export function trimLog(db: Handle): void {
  // SQLite returns the path without symlinks, and the log lies beside that file. For a database in
  // memory it returns "".
  const file =
    statement<{ name: string; file: string }>(db, `PRAGMA database_list`)
      .all({})
      .find(({ name }) => name === "main")?.file ?? "";
  if (file !== "" && (tryStats(`${file}-wal`)?.size ?? 0) > LOG_LIMIT) emptyLog(db);
}

/**
 * Copies the log into the database and empties it. Only then does SQLite overwrite deleted data in
 * the database file; until then the log holds that data too. Must not run in a transaction.
 * @returns whether the log is empty; a reader may prevent it
 */
export function emptyLog(db: Handle): boolean {
  return statement<{ busy: number }>(db, `PRAGMA wal_checkpoint(TRUNCATE)`).get({})?.busy === 0;
}
