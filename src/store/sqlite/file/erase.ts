/** Completes a purge on an application's connection. `Cleanup` does the same for a store. */
import { removeCopiesSync } from "./backup.ts";
import { asOutboxError } from "../errors.ts";
import { noteRemoved } from "../retention.ts";
import { type Handle, sqliteCode } from "../sqlite.ts";
import { emptyLog } from "./write_ahead_log.ts";

const LOCKED = 6;

/**
 * Erases purged messages from automatic backups and from the write-ahead log. Does nothing inside
 * a transaction, which may still roll back.
 */
export function erasePurged(db: Handle, now: number): void {
  if (db.inTransaction) return;
  try {
    const removed = removeCopiesSync(db.filename);
    if (removed.length > 0) noteRemoved(db, removed, now);
    emptyLog(db);
  } catch (error) {
    // An open query on this connection prevents the checkpoint, like every other reader.
    if (sqliteCode(error) !== LOCKED) throw asOutboxError(error, db.filename);
  }
}
