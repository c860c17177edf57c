/**
 * Makes consistent copies of a database while others use it. Before a schema change, outbox puts a
 * copy beside the database. That copy still holds messages that are deleted later, until it is
 * removed. `backup_file.ts` makes the backups that a person asks for.
 */
import { OutboxError, refusedCode } from "../../../core/errors.ts";
import { asOutboxError } from "../errors.ts";
import { look } from "./file.ts";
import { sync } from "./make_file.ts";
import {
  driverOf,
  extendedCode,
  type Handle,
  openAside,
  sqliteCode,
  statement,
} from "../sqlite.ts";
import { SCHEMA_REVISION } from "../version.ts";
import { fileError } from "../../../platform/files.ts";
import {
  closeSync,
  constants,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  lstatSync,
  openSync,
  readSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { dirname } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";

export interface CopyOptions {
  readonly target: string;
  /**
   * Whether others can write to the directory of the target. They could replace the file with a
   * link before SQLite opens it by name. So the copy is then made in memory.
   */
  readonly isShared: boolean;
  /** The name of the copy until it is complete. Only one process at a time may write to it. */
  readonly partial: string;
  /** Changes the copy before it gets its final name. */
  readonly edit?: (copy: Handle) => void;
}

/**
 * Writes a copy with mode 0600 and syncs it. It replaces an older copy. An interrupted copy never
 * gets the final name.
 * @param db a handle without an open transaction
 * @throws OutboxError `io` or `permission` when the file system refuses; `permission` when somebody
 *   exchanged the copy; a SQLite error when the database cannot be read
 */
export function copyTo(db: Handle, options: CopyOptions): void {
  const { target } = options;
  try {
    write(db, options);
  } catch (error) {
    if (isOfCopy(error)) throw asOutboxError(error, target);
    const code = refusedCode(error);
    if (code === "" || code.startsWith("SQLITE")) throw error;
    const hint =
      HINTS[code] ?? "check for free disk space, and move any existing file at that path";
    throw fileError(`cannot copy the database to ${target}`, error, hint);
  }
}
const HINTS: Readonly<Record<string, string>> = {
  EACCES: "choose a directory that you can write to",
  ENOENT: "create the directory, or check that its disk is mounted",
};

/** SQLite's codes for an I/O error and a full disk. */
const [IOERR, FULL] = [10, 13];
/** I/O errors while reading. Only the database is read, so they are not about the copy. */
const READ_ERRORS = [IOERR | (1 << 8), IOERR | (2 << 8)];

/** Whether this is a SQLite error about the copy, not about the database. */
function isOfCopy(error: unknown): boolean {
  const code = sqliteCode(error);
  return code === FULL || (code === IOERR && !READ_ERRORS.includes(extendedCode(error) ?? 0));
}

function write(db: Handle, { target, isShared, partial, edit }: CopyOptions): void {
  const remove = (): void => {
    for (const file of [partial, `${partial}-journal`]) rmSync(file, { force: true });
  };
  remove(); // an interrupted copy may have left them
  // VACUUM INTO accepts an empty file, and keeps its mode.
  const made = openSync(partial, "wx+", 0o600);
  try {
    if (isShared || !vacuumInto(db, partial)) {
      ftruncateSync(made);
      writeFileSync(made, bytesOf(db, edit));
    } else if (edit !== undefined) editFile(db, partial, edit);
    markAsCopy(made);
    fsyncSync(made);
    renameSync(partial, target);
    // Another backup of the same user may have taken the name since. That copy is whole too.
    const named = lstatSync(target);
    if (!named.isFile() || named.uid !== fstatSync(made).uid) throw exchanged(target);
    sync(dirname(target));
  } finally {
    closeSync(made);
    remove();
  }
}

/**
 * Offsets in the header of a database file (sqlite.org/fileformat2.html): two format versions, the
 * change counter, and its value when SQLite last wrote its own version.
 */
const [WRITE_VERSION, READ_VERSION, CHANGES, VALID_FOR] = [18, 19, 24, 92];
const HEADER_BYTES = 100;

/**
 * Writes the header that `VACUUM INTO` gives to copies: no write-ahead log, and a change counter of
 * 1. A database with messages has a write-ahead log or a higher counter.
 */
function markAsCopy(file: number): void {
  const header = headerOf(file);
  for (const at of [WRITE_VERSION, READ_VERSION]) header.setUint8(at, 1);
  for (const at of [CHANGES, VALID_FOR]) header.setUint32(at, 1);
  writeSync(file, header, 0, HEADER_BYTES, 0);
}

/** Whether this file is a copy to which nobody has written since it was made. */
export function isMarkedAsCopy(file: number): boolean {
  const header = headerOf(file);
  return header.getUint8(WRITE_VERSION) === 1 && header.getUint32(CHANGES) === 1;
}

function headerOf(file: number): DataView {
  const header = new DataView(new ArrayBuffer(HEADER_BYTES));
  readSync(file, header, 0, HEADER_BYTES, 0);
  return header;
}

function bytesOf(db: Handle, edit: CopyOptions["edit"]): Uint8Array {
  const bytes = db.serialize();
  if (edit === undefined) return bytes;
  // A database in memory can have no write-ahead log.
  bytes.fill(1, WRITE_VERSION, READ_VERSION + 1);
  using copy = driverOf(db).deserialize(bytes);
  edit(copy);
  return copy.serialize();
}

function editFile(db: Handle, path: string, edit: (copy: Handle) => void): void {
  using copy = openAside(db, path);
  copy.run("PRAGMA journal_mode = MEMORY");
  edit(copy);
}

/**
 * @returns false if the database needs something that only the program that owns it has, such as a
 *   collation or a virtual table
 */
function vacuumInto(db: Handle, partial: string): boolean {
  try {
    statement(db, `VACUUM main INTO $partial`).run({ partial });
    return true;
  } catch (error) {
    if (sqliteCode(error) === ERROR) return false;
    throw error;
  }
}
const ERROR = 1;

function exchanged(target: string): OutboxError {
  return new OutboxError(
    "permission",
    `${target} was replaced while the backup was being written`,
    "use a directory that other users cannot write to",
  );
}

/**
 * Returns the path of the copy that is made before a schema change.
 * @param version the schema version of the copy
 */
export function copyName(path: string, version: number): string {
  return `${realpathSync(path)}.schema-${version}.backup`;
}

/**
 * Overwrites and removes the copies from before schema changes, because they may hold deleted
 * messages.
 * @param before removes only copies that were made before this time, epoch seconds
 * @returns the paths of the removed copies
 */
export async function removeCopies(path: string, before: number): Promise<readonly string[]> {
  const removed: string[] = [];
  // A copy may be large, and a runner must keep delivering.
  for (const _ of removalSteps(path, before, removed)) await nextTurn();
  return removed;
}

/** Like `removeCopies`, for copies of any age, and blocks until they are gone. */
export function removeCopiesSync(path: string): readonly string[] {
  const removed: string[] = [];
  Array.from(removalSteps(path, Infinity, removed));
  return removed;
}

/** Yields after each piece that it overwrites, and adds each removed copy to `removed`. */
function* removalSteps(path: string, before: number, removed: string[]): Generator<void> {
  if (look(path, lstatSync) === null) return; // a database in memory
  for (let version = 1; version < SCHEMA_REVISION; version++) {
    const copy = copyName(path, version);
    const stats = look(copy, lstatSync);
    if (stats === null || !stats.isFile() || stats.mtimeMs / 1_000 > before) continue;
    try {
      yield* overwrite(copy);
      rmSync(copy);
    } catch (error) {
      const hint = "remove the file manually; it still contains the deleted messages";
      throw fileError(`cannot remove pre-upgrade backup ${copy}`, error, hint);
    }
    removed.push(copy);
  }
  if (removed.length > 0) sync(dirname(realpathSync(path)));
}

/**
 * Overwrites a copy. Others may have replaced it with a link, or given another file this name too.
 * So it follows no link, and leaves a file with several names as it is.
 */
function* overwrite(copy: string): Generator<void> {
  const file = openSync(copy, constants.O_RDWR | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const { nlink, size } = fstatSync(file);
    if (nlink !== 1) return;
    const zeros = new Uint8Array(PIECE_BYTES);
    for (let at = 0; at < size; at += PIECE_BYTES) {
      writeSync(file, zeros, 0, Math.min(PIECE_BYTES, size - at), at);
      fsyncSync(file);
      yield;
    }
  } finally {
    closeSync(file);
  }
}
const PIECE_BYTES = 4_194_304;
