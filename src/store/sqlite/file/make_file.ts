/** Creates the file of a database: only its owner can read it, and it survives a power loss. */
import { isDenied, OutboxError, refusedCode } from "../../../core/errors.ts";
import { DESCRIPTORS, O_PATH } from "../../../platform/linux.ts";
import { look } from "./file.ts";
import { orNull } from "../../../platform/system.ts";
import { fileError } from "../../../platform/files.ts";
import {
  chmodSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  fsyncSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  statSync,
} from "node:fs";
import { dirname } from "node:path";

/**
 * Creates an empty file with mode 0600, unless it exists. SQLite gives the files beside it the same
 * mode.
 * @param createDirectory true only for the default path. Elsewhere, a missing directory means a
 *   typo or a disk that is not mounted.
 * @throws OutboxError `io` or `permission`
 */
export function makeFile(path: string, createDirectory: boolean): void {
  const directory = dirname(path);
  if (createDirectory) makeDirectory(directory);
  try {
    makeDurably(directory, () => closeSync(openSync(path, "wx", 0o600)));
  } catch (error) {
    const code = refusedCode(error);
    if (code === "EEXIST") return; // another process has created it
    if (code === "ENOENT")
      throw new OutboxError(
        "io",
        `cannot create database ${path}: directory ${directory} does not exist`,
        "create or mount the directory, or choose another database with --db",
      );
    const hint = isDenied(error) ? `check the owner and permissions of ${directory}` : HINTS[code];
    throw fileError(`cannot create database ${path}`, error, hint ?? "check the disk and the path");
  }
}
const HINTS: Readonly<Record<string, string>> = {
  ENOSPC: "free up disk space",
  EROFS: "remount it read-write, or choose another database with --db",
};

/**
 * Sets the mode of a database that this process has open to 0600. SQLite gives the files that it
 * creates beside it the same mode.
 *
 * If others may write to the directory, the path may lead to another file by now. The mode of such
 * a file stays.
 */
export function closeToOthers(path: string): void {
  if (!existsSync(DESCRIPTORS)) return makePrivate(path); // macOS, or a Linux without /proc
  // Closing an O_PATH descriptor does not drop SQLite's locks on the file.
  const descriptor = orNull(() => openSync(path, O_PATH));
  if (descriptor === null) return; // The file is gone, and the next write reports that.

  const { dev, ino } = fstatSync(descriptor);
  const isOpenHere = readdirSync(DESCRIPTORS).some((name) => {
    if (name === String(descriptor)) return false;
    const open = statSync(`${DESCRIPTORS}/${name}`, { throwIfNoEntry: false });
    return open?.ino === ino && open.dev === dev;
  });
  if (isOpenHere) makePrivate(`${DESCRIPTORS}/${descriptor}`);
  closeSync(descriptor);
}

function makePrivate(path: string): void {
  try {
    chmodSync(path, 0o600);
  } catch {
    // The file system may have no modes. Any other problem shows at the next write.
  }
}

/** Creates the missing directories with mode 0700, and syncs the parent of each. */
export function makeDirectory(directory: string): void {
  const missing: string[] = [];
  for (let at = directory; look(at, lstatSync) === null; at = dirname(at)) missing.push(at);
  for (const at of missing.toReversed()) {
    try {
      makeDurably(dirname(at), () => mkdirSync(at, { mode: 0o700 }));
    } catch (error) {
      if (refusedCode(error) === "EEXIST") continue;
      const hint =
        at === "/.local"
          ? "this user has no home directory: set OUTBOX_DB, or set HOME to a writable directory"
          : "create it manually, or choose another database with --db";
      throw fileError(`cannot create directory ${at}`, error, hint);
    }
  }
}

/**
 * Creates something in a directory, and syncs the directory so that the new name survives a power
 * loss. The directory is opened first: if that fails, nothing is created.
 */
function makeDurably(directory: string, make: () => void): void {
  const descriptor = openSync(directory, constants.O_DIRECTORY);
  try {
    make();
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** SQLite allows 512 bytes for a path with `-journal` at its end (MAX_PATHNAME in os_unix.c). */
const LONGEST_PATH = 504;

/** @throws OutboxError `io` if the path is too long for SQLite */
export function checkLength(path: string): void {
  const { length } = new TextEncoder().encode(path);
  if (length > LONGEST_PATH)
    throw new OutboxError(
      "io",
      `database ${path}: the path is too long (${length} bytes; SQLite's limit is ${LONGEST_PATH})`,
      "use a shorter path, or a symlink to the directory",
    );
}

/**
 * Syncs a file, or the names in a directory, so that they survive a power loss.
 * @param path a directory, or a file that SQLite does not have open in this process. Closing a
 *   second descriptor of an open database would drop SQLite's locks.
 */
export function sync(path: string): void {
  const fd = openSync(path, "r");
  try {
    fsyncSync(fd);
  } catch (error) {
    // Some network file systems cannot sync a directory.
    if (refusedCode(error) !== "EINVAL" || !fstatSync(fd).isDirectory()) throw error;
  } finally {
    closeSync(fd);
  }
}
