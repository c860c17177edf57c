/** Makes the backup that a user asks for, after checking its location and what it would replace. */
import { OutboxError } from "../../../core/errors.ts";
import { copyTo } from "./backup.ts";
import { damaged } from "./damage.ts";
import { checkPlace, irregular, look } from "./file.ts";
import { isMarkedAsCopy } from "./header.ts";
import { damageInFile } from "./integrity.ts";
import { checkLength } from "./make_file.ts";
import { missing, openAny, errorOf } from "../connection.ts";
import type { SqliteOpenOptions } from "../open.ts";
import { foreign, ownership, refuseImpostor } from "./ownership.ts";
import { siteOf } from "./site.ts";
import { type Handle, unlessSqlFails } from "../sqlite.ts";
import { orNull } from "../../../platform/system.ts";
import { signalRefusal } from "../../../platform/host.ts";
import { closeSync, constants, openSync, readdirSync, rmSync, statSync } from "node:fs";
import { basename, dirname } from "node:path";

/**
 * Copies a database of any schema version to a file. It replaces an older backup or an empty file,
 * and nothing else. Several processes can do this at once, because each writes its own partial
 * file.
 * @param target an absolute path
 * @returns the size of the copy in bytes
 * @throws OutboxError
 */
export async function backUp(options: SqliteOpenOptions, target: string): Promise<number> {
  const db = await openAny({ ...options, missing: "refuse", readOnly: true });
  try {
    refuseImpostor(db);
    const { whose } = ownership(db);
    if (whose === "nobody") throw missing(options.path);
    if (whose === "foreign") throw foreign(options.path);

    const real = await placeFor(target, options);
    const partial = `${real}.${process.pid}.partial`;
    checkLength(partial);
    removeInterrupted(real);

    const edit = (copy: Handle): void => {
      // A copy that cannot be restored must not replace one that can.
      const damage = damageInFile(copy);
      if (damage !== null) throw damaged(options.path, damage);
      forgetRunners(copy);
    };
    copyTo(db, { target: real, isShared: options.allowSharedDir, partial, edit });
    return statSync(real).size;
  } catch (error) {
    throw await errorOf(error, options.path, options);
  } finally {
    db.close();
  }
}

/**
 * Returns the path for the copy, with all links followed.
 * @throws OutboxError if others could change the copy there, or if it would destroy something
 */
async function placeFor(target: string, options: SqliteOpenOptions): Promise<string> {
  const what = irregular(look(target, statSync));
  if (what !== null) throw new OutboxError("io", `${target} ${what}`, "back up to a file instead");
  const site = siteOf(target, options.uid);
  const { real, companions } = site;
  checkPlace(site, { ...options, path: target, missing: "make", createDirectory: false });

  const there = look(real, statSync);
  const source = statSync(options.path);
  if (there?.ino === source.ino && there.dev === source.dev)
    throw new OutboxError("no", `${target} is the database itself`, "choose another path");

  const [companion] = companions;
  // SQLite would read this file as a part of the copy.
  if (companion !== undefined)
    throw new OutboxError(
      "no",
      `${companion.path} belongs to a database that may be in use`,
      "choose another path for the backup",
    );

  if (there !== null && there.size > 0 && !(await isBackup(real, options)))
    throw new OutboxError(
      "no",
      `refusing to overwrite ${target}: the file is not a backup, or has been modified`,
      "choose another path",
    );
  return real;
}

/**
 * @param path not of a database that this process has open: closing it here would drop SQLite's
 *   locks
 */
async function isBackup(path: string, options: SqliteOpenOptions): Promise<boolean> {
  const file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    if (!isMarkedAsCopy(file)) return false;
  } finally {
    closeSync(file);
  }

  try {
    using db = await openAny({ ...options, path, missing: "refuse", readOnly: true });
    return ownership(db).whose === "ours";
  } catch {
    return false; // no database, or one that cannot be read
  }
}

/** Removes the partial files that killed processes were writing for this target. */
export function removeInterrupted(target: string): void {
  const begin = `${basename(target)}.`;
  // If the directory cannot be read, writing to it will report why.
  for (const name of orNull(() => readdirSync(dirname(target))) ?? []) {
    const pid = name.startsWith(begin)
      ? /^(\d+)\.partial(?:-wal|-shm|-journal)?$/.exec(name.slice(begin.length))?.[1]
      : undefined;
    if (pid !== undefined && signalRefusal(pid) === "ESRCH")
      rmSync(`${dirname(target)}/${name}`, { force: true });
  }
}

/**
 * Deletes the registered runners from the copy. If the copy is restored on another machine, outbox
 * could not find out there that these runners are gone.
 */
export function forgetRunners(copy: Handle): void {
  // An old schema lacks the table, and an application's trigger may refuse the change.
  unlessSqlFails(() => copy.run(`DELETE FROM main.dispatch_runners`));
}
