/** Reads and checks the backup that is to be restored. SQLite opens only a copy of it. */
import { closeSync, fstatSync, realpathSync, statSync } from "node:fs";
import { OutboxError } from "../../../core/errors.ts";
import { fileError, tryStats } from "../../../platform/files.ts";
import { isInstalled } from "../migrate.ts";
import type { SqliteOpenOptions } from "../open.ts";
import { lostTables } from "../repair.ts";
import { column, type Handle, openAside, sqliteCode } from "../sqlite.ts";
import { readSchemaState } from "../version.ts";
import { forgetRunners } from "./backup_file.ts";
import { isUnreadable } from "./damage.ts";
import { checkCompanions, irregular } from "./file.ts";
import { pageSizeOf } from "./header.ts";
import { damageInFile } from "./integrity.ts";
import { refuseNewer, tablesOf } from "./ownership.ts";
import { packingOf } from "./packed.ts";
import { type Contents, contentsOf } from "./restore_losses.ts";
import { LOGS, openToRead, type Scratch } from "./scratch.ts";
import { siteOf } from "./site.ts";

const NOTADB = 26;

/**
 * Returns the path of a backup without links.
 * @throws OutboxError unless it is a readable file other than the database
 */
export function findBackup(path: string, options: SqliteOpenOptions): string {
  try {
    const backup = statSync(path);
    const database = tryStats(options.path);
    const what = irregular(backup);
    const fix = backup.isDirectory() ? "specify a file in it" : "save the backup to a file first";
    if (what !== null) throw unusable(path, `it ${what}`, fix);
    if (backup.ino === database?.ino && backup.dev === database.dev)
      throw new OutboxError("no", `${path} is the database itself`, "specify the path of a backup");

    const real = realpathSync(path);
    closeSync(openToRead(real));
    checkCompanions(siteOf(real, backup.uid), { ...options, uid: backup.uid });
    return real;
  } catch (error) {
    if (error instanceof OutboxError) throw error;
    throw fileError(`cannot read backup ${path}`, error, "check the path and its permissions");
  }
}

/**
 * Makes `copy` a single file with the content of the backup, whose schema stays as it is.
 * @throws OutboxError unless the backup is a whole outbox database that this program can use
 */
export function loadBackup(backup: string, copy: Scratch): Contents {
  using files = new DisposableStack();
  const before = stampOf(backup);
  copy.copy(files.adopt(openToRead(backup), closeSync), backup);
  if (stampOf(backup) !== before)
    throw new OutboxError(
      "busy",
      `${backup} changed while it was being read`,
      "try again, or use `outbox backup` to copy a database that is in use",
    );

  try {
    using db = openAside({}, copy.path);
    // Leaving WAL mode moves the log into the file.
    db.run("PRAGMA trusted_schema = OFF");
    column(db, "PRAGMA journal_mode = MEMORY");
    verify(db, copy.file, backup);
    forgetRunners(db);
    return contentsOf(db);
  } catch (error) {
    if (sqliteCode(error) === NOTADB) throw noDatabase(backup, copy.file);
    throw isUnreadable(error) ? unusable(backup, `it is damaged (${error.message})`) : error;
  }
}

function stampOf(backup: string): string {
  const files = ["", ...LOGS].map((ending) => tryStats(backup + ending));
  return JSON.stringify(files.map((stats) => [stats?.size, stats?.mtimeMs]));
}

function verify(db: Handle, file: number, backup: string): void {
  const { size } = fstatSync(file);
  if (size === 0) throw unusable(backup, "it is empty");
  // SQLite reads the missing end of a page as zeros.
  if (size % pageSizeOf(file) !== 0) throw unusable(backup, "it is truncated");

  const hasVersion = isInstalled(db) && tablesOf(db).includes("dispatch_schema");
  const state = hasVersion ? readSchemaState(db) : null;
  if (state === null) throw unusable(backup, "it is not an outbox database");
  refuseNewer(state.version, backup);

  const lost = lostTables(db, state.revision);
  if (lost.length > 0) throw unusable(backup, `it has lost outbox tables (${lost.join(", ")})`);
  const damage = damageInFile(db);
  if (damage !== null) throw unusable(backup, `it is damaged (${damage})`);
}

function noDatabase(backup: string, file: number): OutboxError {
  const packing = packingOf(file);
  const what = packing?.what ?? "not a database (it may be compressed, encrypted or damaged)";
  return unusable(backup, `it is ${what}`, packing?.fix);
}

function unusable(backup: string, why: string, fix: string = "choose another backup"): OutboxError {
  const hint = `${fix}; the database was not modified`;
  return new OutboxError("data", `cannot restore ${backup}: ${why}`, hint);
}
