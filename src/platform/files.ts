/** Reads files and their metadata. */
import type { Stats, StatsFs } from "node:fs";
import { type FileFacts, type Files } from "./trust.ts";
import { type User, usersIn } from "./users.ts";
import { isDenied, OutboxError, refusedCode, refusedWords } from "../core/errors.ts";
import { libc } from "./libc.ts";
import { hasStoppedWriting, isRootOfMachine } from "./linux.ts";
import { nodeFs, orNull, readText } from "./system.ts";

/** The returned functions throw the system's own error if a file may not be examined. */
export function filesBy(): Files {
  return {
    facts: factsAt,
    target: (link) => nodeFs().readlinkSync(link),
    text: readText,
    // If we cannot ask, we assume that the file has an access control list.
    hasAcl: (path) => libc()?.hasAcl(path) ?? true,
    isReadOnly,
  };
}

/**
 * Whether a path is plainly safe: none of its directories is a symlink or is writable by another
 * user, even with the sticky bit. Every enqueue checks this, so it does as little as possible.
 */
export function isPlainWay(path: string, uid: number): boolean {
  for (let at = 0; at !== -1; at = path.indexOf("/", at + 1))
    if (plainFacts(path.slice(0, at) || "/", "directory", uid) === null) return false;
  return true;
}

/**
 * Returns the facts of a file that is of this kind, belongs to this user or root, and can be
 * written by nobody else. Returns null for any other file, or if it cannot be examined.
 */
export function plainFacts(path: string, kind: FileFacts["kind"], uid: number): FileFacts | null {
  const facts = tryFacts(path);
  if (facts === null || facts === "missing" || facts.kind !== kind) return null;
  return (facts.uid === uid || facts.uid === 0) && (facts.mode & 0o022) === 0 ? facts : null;
}

/** Does not follow a link. Returns null if the path cannot be examined. */
export function tryFacts(path: string): FileFacts | "missing" | null {
  return orNull(() => factsAt(path) ?? "missing");
}

/** Follows links. Returns null if there is no such file, or if it cannot be reached. */
export function tryStats(path: string): Stats | null {
  return orNull(() => nodeFs().statSync(path, { throwIfNoEntry: false }) ?? null);
}

export function inodeOf(path: string): number | null {
  return tryStats(path)?.ino ?? null;
}

/** Returns the users in /etc/passwd. */
export function users(): readonly User[] {
  return usersIn(readText("/etc/passwd"));
}

/** To open a database, SQLite creates its log and its shared memory. */
const NEEDED_FILES = 2;

/**
 * Whether the disk of a directory has no free block, or no room for the files of a database. A file
 * system that reports a total of 0 blocks or files, as ramfs does, has no such limit.
 * @param neededBytes returns how much space must be free instead, given the size of the disk
 */
export function isFull(directory: string, neededBytes = (_size: number): number => 1): boolean {
  const disk = orNull(() => nodeFs().statfsSync(directory));
  if (disk === null) return false;

  const { bavail, blocks, bsize, files, ffree } = disk;
  const neededBlocks = neededBytes(blocks * bsize) / bsize;
  const lacksBlocks = blocks > 0 && bavail < neededBlocks && withReserve(disk) < neededBlocks;
  return lacksBlocks || (files > 0 && ffree < NEEDED_FILES);
}

/** This also stands for ext2 and ext3. */
const EXT4 = 0xef53;

/**
 * Counts the free blocks with the reserve that this process is known to be able to use. On most
 * file systems, even root cannot use what `bfree` has beyond `bavail`. On ext4 it can, except for
 * 2% of the device, and at most 4,096 blocks. `blocks` leaves out the journal, so on a small disk
 * they can be up to 4% of that.
 */
function withReserve({ type, blocks, bfree, bavail }: StatsFs): number {
  return type === EXT4 && isRootOfMachine() ? bfree - Math.min(blocks * 0.04, 4_096) : bavail;
}

/** Tries whether a disk has room for an empty file. XFS and btrfs may not, despite free blocks. */
export function refusesNewFile(directory: string): boolean {
  const { rmSync, writeFileSync } = nodeFs();
  const probe = `${directory}/.outbox-probe.${process.pid}`;
  try {
    writeFileSync(probe, "", { flag: "wx", mode: 0o600 });
    rmSync(probe);
    return false;
  } catch (error) {
    return refusedCode(error) === "ENOSPC";
  }
}

/** Whether a file system is read-only. The system may have made it so after a disk error. */
export function isReadOnly(directory: string): boolean {
  const { accessSync, constants } = nodeFs();
  try {
    accessSync(directory, constants.W_OK);
  } catch (error) {
    if (refusedCode(error) === "EROFS") return true;
  }
  const isExt4 = orNull(() => nodeFs().statfsSync(directory).type) === EXT4;
  return isExt4 && hasStoppedWriting(tryStats(directory)?.dev ?? 0);
}

/** Returns the error for a failed system call, with the message `WHAT: REASON`. */
export function fileError(what: string, cause: unknown, hint: string): OutboxError {
  const kind = isDenied(cause) ? "permission" : "io";
  return new OutboxError(kind, `${what}: ${refusedWords(cause)}`, hint, { cause });
}

/** @example specialKind(lstatSync("/dev/null")) === "a device" */
export function specialKind(stats: Stats): string {
  if (stats.isDirectory()) return "a directory";
  if (stats.isFIFO()) return "a pipe";
  return stats.isSocket() ? "a socket" : "a device";
}

function factsAt(path: string): FileFacts | null {
  try {
    const stats = nodeFs().lstatSync(path, { throwIfNoEntry: false });
    return stats === undefined ? null : factsOf(stats);
  } catch (error) {
    if (["ENOENT", "ENOTDIR"].includes(refusedCode(error))) return null;
    throw error;
  }
}

function factsOf(stats: Stats): FileFacts {
  const { uid, gid, mode, size } = stats;
  const kind = stats.isFile()
    ? "file"
    : stats.isDirectory()
      ? "directory"
      : stats.isSymbolicLink()
        ? "link"
        : "other";
  return { kind, uid, gid, mode: mode & 0o7777, size };
}
