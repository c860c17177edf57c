/** Applies `secure_delete` to our writes on an application's connection. */
import { type Handle, statement } from "./sqlite.ts";

/**
 * Runs `body` so that SQLite zeroes the space it frees, then restores the connection's setting.
 * Inserts and updates need this too: they move rows, and a purge cannot find the stale copies.
 */
export function withSecureDelete<T>(db: Handle, body: () => T): T {
  const row = statement<{ secure_delete: number }>(db, `PRAGMA main.secure_delete`).get({});
  const before = Number(row?.secure_delete);
  if (before === 1) return body();
  db.run("PRAGMA main.secure_delete = ON");
  try {
    return body();
  } finally {
    db.run(`PRAGMA main.secure_delete = ${before === 2 ? "FAST" : "OFF"}`);
  }
}
