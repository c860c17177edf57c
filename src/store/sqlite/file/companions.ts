/**
 * Notices that somebody put another database in the place of an open one and kept its file, as `cp`
 * does. SQLite does not notice: it goes on with the removed log, and may copy old pages from there
 * into the new database, at the latest when the handle is closed.
 */
import { openReadOnly } from "../connection.ts";
import { type Handle, statement } from "../sqlite.ts";
import { inodeOf } from "../../../platform/files.ts";

export class Companions {
  private readonly db: Handle;
  /** The path of the database without symlinks; empty for one in memory. */
  private readonly file: string;
  /**
   * The inode of the `-shm` file, which all processes share while the database is open in WAL mode.
   * Null before the first look that found one.
   */
  private inode: number | null = null;

  constructor(db: Handle) {
    this.db = db;
    const files = statement<{ name: string; file: string }>(db, `PRAGMA database_list`).all({});
    this.file = files.find(({ name }) => name === "main")?.file ?? "";
    this.areLost();
  }

  /**
   * Whether the shared file was removed or replaced. No process does so while another one has the
   * database open.
   */
  areLost(): boolean {
    const inode = inodeOf(`${this.file}-shm`);
    this.inode ??= inode;
    return inode !== this.inode;
  }

  /**
   * Closes the handle. If the companions are lost, SQLite must not checkpoint the old log. That
   * checkpoint needs a lock on the whole database, so a second handle reads meanwhile to block it.
   */
  async close(): Promise<void> {
    const reader = this.areLost() ? await readerOf(this.db, this.file) : null;
    this.db.close();
    reader?.close();
  }
}

/** Returns a handle that is in the middle of reading. Null if the file cannot be read. */
async function readerOf(db: Handle, path: string): Promise<Handle | null> {
  try {
    const reader = await openReadOnly(path, 0, db);
    reader?.run("BEGIN");
    reader?.query("SELECT count(*) FROM main.sqlite_schema").get({});
    return reader;
  } catch {
    return null;
  }
}
