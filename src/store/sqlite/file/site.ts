/**
 * Finds out who could change a database: it checks the file, the directories on its path, and the
 * files beside it. It never opens them: closing any descriptor of a database file would drop
 * SQLite's locks.
 */
import type { OutboxError } from "../../../core/errors.ts";
import {
  type FileAt,
  type FileFacts,
  follow,
  letsOthers,
  type Way,
} from "../../../platform/trust.ts";
import { fileError, filesBy, isPlainWay, plainFacts, tryFacts } from "../../../platform/files.ts";
import { orNull } from "../../../platform/system.ts";

export interface DatabasePathFacts extends Way {
  /** The files that SQLite keeps beside the database. SQLite trusts them, whoever created them. */
  readonly companions: readonly FileAt[];
  /** Those of the database and its companions that other users may write to. */
  readonly writable: readonly FileAt[];
}

/**
 * @param path absolute
 * @param uid the user ID of this process
 * @throws OutboxError if a file or directory cannot be checked
 */
export function siteOf(path: string, uid: number): DatabasePathFacts {
  const files = filesBy();
  try {
    const way = follow(path, uid, files);
    const companions = companionsOf(way.real).flatMap((each) => {
      const facts = files.facts(each);
      return facts === null ? [] : [{ path: each, facts }];
    });
    const writable = filesAt({ ...way, companions }).filter((each) =>
      letsOthers("write", each, uid, files),
    );
    return { ...way, companions, writable };
  } catch (error) {
    throw cannotLook(path, error);
  }
}

/** Whether only this user and root can change the database. */
export function isSound(
  { file, open, link, companions, writable }: DatabasePathFacts,
  uid: number,
): boolean {
  return (
    file?.kind === "file" &&
    file.uid === uid &&
    open === null &&
    link === null &&
    writable.length === 0 &&
    companions.every(({ facts }) => facts.kind === "file" && !isStrange(facts, uid))
  );
}

/** Whether other users can write to the database or its directory. False if that is unknown. */
export function isShared(path: string, uid: number): boolean {
  const site = orNull(() => siteOf(path, uid));
  return site?.file != null && (site.open !== null || site.writable.length > 0);
}

/** Whether a companion is neither this user's nor root's. */
export function isStrange(companion: FileFacts, uid: number): boolean {
  return companion.uid !== uid && companion.uid !== 0;
}

/**
 * Checks for the usual case of `isSound()` with the fewest system calls, because every enqueue does
 * it. In that case the path has no link, and nobody else can write to a directory or file on it,
 * sticky or not.
 * @returns the size of the file; null if the case is another one, which may be sound too
 */
export function plainSize(path: string, uid: number): number | null {
  if (!isPlainWay(path, uid)) return null;
  for (const each of companionsOf(path))
    if (tryFacts(each) !== "missing" && plainFacts(each, "file", uid) === null) return null;
  const file = plainFacts(path, "file", uid);
  return file?.uid === uid ? file.size : null;
}

/**
 * The paths of the files that SQLite keeps beside a database.
 * @param real the path of the database without links
 */
export function companionsOf(real: string): readonly string[] {
  return [`${real}-wal`, `${real}-shm`, `${real}-journal`];
}

/**
 * The database and its companions, if other users can read them. Empty if others cannot enter a
 * directory on the path, or if the files cannot be checked.
 */
export function readableByOthers(path: string, uid: number): readonly FileAt[] {
  const files = filesBy();
  try {
    const site = siteOf(path, uid);
    if (site.file?.kind !== "file" || site.file.uid !== uid) return [];

    for (let at = site.real.lastIndexOf("/"); at > 0; at = site.real.lastIndexOf("/", at - 1)) {
      const directory = site.real.slice(0, at);
      const facts = files.facts(directory);
      if (facts === null || !letsOthers("enter", { path: directory, facts }, uid, files)) return [];
    }
    return filesAt(site).filter((each) => letsOthers("read", each, uid, files));
  } catch {
    return [];
  }
}

function filesAt({
  real,
  file,
  companions,
}: Pick<DatabasePathFacts, "real" | "file" | "companions">): readonly FileAt[] {
  return file === null ? companions : [{ path: real, facts: file }, ...companions];
}

/** The error for a file that the system does not let us check. */
export function cannotLook(path: string, error: unknown): OutboxError {
  return fileError(`database ${path}`, error, "check the path and its parent directories");
}
