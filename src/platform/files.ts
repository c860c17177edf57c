/**
 * Reads files and what the system knows about them. Asks the C library first, and node:fs only for
 * unusual cases, because loading node:fs is a large part of the cost of an enqueue.
 */
import type { Stats } from "node:fs";
import { type FileFacts, type Files } from "./trust.ts";
import { type User, usersIn } from "./users.ts";
import { refusedCode } from "../core/errors.ts";
import { libc } from "./libc.ts";

/** The returned functions throw the system's own error if a file may not be examined. */
export function filesBy(c = libc()): Files {
  return {
    facts: (path) => {
      // In the C library, a NUL ends a path.
      const known = path.includes("\0") ? null : (c?.facts(path, "stay") ?? null);
      return known === null ? factsByNode(path) : known === "missing" ? null : known;
    },
    target: (link) => c?.target(link) ?? nodeFs().readlinkSync(link),
    text: readText,
    // If we cannot ask, we assume that the file has an access control list.
    hasAcl: (path) => c?.hasAcl(path) ?? true,
  };
}

/**
 * Whether a path is safe in the usual way: no directory on it is a link, or can be written by
 * another user, sticky or not. Every enqueue checks this, so it takes the fewest possible steps.
 */
export function isPlainWay(path: string, uid: number): boolean {
  for (let at = 0; at !== -1; at = path.indexOf("/", at + 1))
    if (plainFacts(path.slice(0, at) || "/", "directory", uid) === null) return false;
  return true;
}

/**
 * Returns the facts of a file that is of this kind, belongs to this user or root, and can be
 * written by nobody else. Returns null for any other file, and if only node:fs could tell.
 */
export function plainFacts(path: string, kind: FileFacts["kind"], uid: number): FileFacts | null {
  const facts = path.includes("\0") ? null : (libc()?.facts(path, "stay") ?? null);
  if (facts === null || facts === "missing" || facts.kind !== kind) return null;
  return (facts.uid === uid || facts.uid === 0) && (facts.mode & 0o022) === 0 ? facts : null;
}

/**
 * Returns the first bytes of a file that this user may execute. Returns null for any other file,
 * and if only node:fs could tell.
 */
export function programHead(path: string, atMost: number): Uint8Array | "missing" | null {
  const c = libc();
  if (c === null || path.includes("\0")) return null;
  const facts = c.facts(path, "follow");
  if (facts === "missing") return facts;
  if (facts?.kind !== "file" || !c.mayExecute(path)) return null;
  const descriptor = c.open(c.realpath(path) ?? path);
  if (descriptor === null) return null;
  const head = new Uint8Array(atMost);
  const length = c.read(descriptor, head);
  c.close(descriptor);
  return length === null ? null : head.subarray(0, length);
}

/** Returns the users in /etc/passwd. */
export function users(): readonly User[] {
  return usersIn(readText("/etc/passwd"));
}

/** Whether the disk of a directory has no free block, or no room for another file. */
export function isFull(directory: string): boolean {
  try {
    const { bavail, bfree, files, ffree } = nodeFs().statfsSync(directory);
    const free = process.getuid?.() === 0 ? bfree : bavail;
    return free === 0 || (files > 0 && ffree === 0);
  } catch {
    return false;
  }
}

/** Whether a file system is read-only. The system may have made it so after a disk error. */
export function isReadOnly(directory: string): boolean {
  const { accessSync, constants } = nodeFs();
  try {
    accessSync(directory, constants.W_OK);
    return false;
  } catch (error) {
    return refusedCode(error) === "EROFS";
  }
}

/** @example specialKind(lstatSync("/dev/null")) === "a device" */
export function specialKind(stats: Stats): string {
  if (stats.isDirectory()) return "a directory";
  if (stats.isFIFO()) return "a pipe";
  return stats.isSocket() ? "a socket" : "a device";
}

/** Reads a whole small file; null if it cannot be read. */
function readText(path: string): string | null {
  const c = libc();
  const descriptor = c?.open(path) ?? null;
  if (c !== null && descriptor !== null) {
    const bytes = new Uint8Array(c.factsOf(descriptor)?.size ?? 0);
    const length = c.read(descriptor, bytes);
    c.close(descriptor);
    if (length === bytes.length) return new TextDecoder().decode(bytes);
  }
  try {
    return nodeFs().readFileSync(path, "utf8");
  } catch {
    return null;
  }
}

function factsByNode(path: string): FileFacts | null {
  try {
    return factsOf(nodeFs().lstatSync(path));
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

function nodeFs(): typeof import("node:fs") {
  return process.getBuiltinModule("node:fs");
}
