/**
 * Checks the location of a database. No other user may be able to change the file or to put a
 * journal beside it. It must not be reached through a symlink that other users could have made, or
 * be on a network file system.
 */
import { type About, OutboxError, refusedCode } from "../../../core/errors.ts";
import { quoted } from "../../../core/text.ts";
import { type FileAt } from "../../../platform/trust.ts";
import { nameOf, sudoName } from "../../../platform/users.ts";
import { specialKind, users } from "../../../platform/files.ts";
import { networkFileSystem } from "../../../platform/macos.ts";
import { cannotLook, isStrange, type DatabasePathFacts } from "./site.ts";
import { statfsSync, type Stats, statSync } from "node:fs";
import { basename, dirname } from "node:path";

interface PlaceOptions {
  /** Absolute. */
  readonly path: string;
  /** The user who runs this process. */
  readonly uid: number;
  readonly allowSharedDir: boolean;
  /** Whether a missing database will be created. If not, its directory does not matter. */
  readonly missing: "make" | "refuse";
  /** Whether a missing directory may be created: only at the default path, in the user's home. */
  readonly createDirectory: boolean;
}

/**
 * Refuses a place where others could change the database.
 * @throws OutboxError `permission` (77); `io` (74) if it is not a regular file
 */
export function checkPlace(site: DatabasePathFacts, options: PlaceOptions): void {
  const { file, open, foreign, link } = site;
  const { path, uid, allowSharedDir, missing } = options;
  if (link !== null && link.is !== "dangling") throw badLink(path, link);
  // A link to a pipe, such as /dev/stdout, looks broken because its target has no path.
  const what = irregular(look(path, statSync));
  if (what !== null) throw new OutboxError("io", `database ${path} ${what}`, NAME_A_FILE);
  if (link !== null) throw badLink(path, link);

  if (missing === "make" && (file === null || file.size === 0)) checkName(site.real, path);
  if (file === null && missing === "refuse") return;

  if (file !== null && file.uid !== uid) throw ofAnotherUser(site, options, file.uid);
  // If root created the default database in another user's home, that user could not use it.
  const home = file === null && options.createDirectory && uid === 0 ? foreign : null;
  if (home !== null) throw openTo(path, home, uid, true);
  if (open !== null && !allowSharedDir) throw openTo(path, open, uid, false);

  checkCompanions(site, options);
  if (site.writable.length > 0 && !allowSharedDir) throw writable(path, site.writable, uid);
}

/**
 * Returns the error for a database that another user owns. In the caller's own directory that is an
 * accident, such as a run with `sudo`. The owner cannot use the file there either, so the hint is
 * to take it back with `chown`.
 */
function ofAnotherUser(
  { real, companions }: DatabasePathFacts,
  { path, uid }: PlaceOptions,
  owner: number,
): OutboxError {
  const isAtHome = uid !== 0 && look(dirname(real), statSync)?.uid === uid;
  const me = users().find((user) => user.uid === uid)?.name ?? String(uid);
  const files = [real, ...companions.map((each) => each.path)].map(quoted);
  const takeBack = isAtHome ? `sudo chown ${quoted(me)} ${files.join(" ")}` : null;
  return new OutboxError(
    "permission",
    `database ${path} is owned by ${whose(owner)}`,
    takeBack ?? asOwner(owner),
    { about: { ...ownedBy(owner), takeBack }, libraryHint: takeBack ?? AS_OWNER },
  );
}

/**
 * Refuses a new file whose name ends in `/`, `-wal`, `-shm` or `-journal`. SQLite would take a file
 * with one of those suffixes for a part of another database, and read or delete it.
 */
function checkName(real: string, path: string): void {
  if (path.endsWith("/")) throw new OutboxError("io", `${path} is a directory path`, NAME_A_FILE);
  const [, database] = /^(.+)-(?:wal|shm|journal)$/.exec(real) ?? [];
  if (database === undefined) return;
  throw new OutboxError(
    "no",
    `${path} is a name that SQLite reserves for database ${database}`,
    "choose another path",
  );
}

function badLink(path: string, link: NonNullable<DatabasePathFacts["link"]>): OutboxError {
  if (link.is === "dangling")
    return new OutboxError(
      "permission",
      `database ${path} is a broken symlink`,
      "check where it points, or use the real path",
    );
  const where = link.path === path ? "is" : `is reached through ${link.path},`;
  return new OutboxError(
    "permission",
    `database ${path} ${where} a symlink that other users can change`,
    `use the real path, or restrict write access to ${link.directory}`,
  );
}

/**
 * Checks the files that SQLite keeps beside the database. If one were a link, SQLite would write
 * elsewhere. If one were a pipe, SQLite would wait for ever.
 */
export function checkCompanions(
  { companions }: DatabasePathFacts,
  { uid, allowSharedDir }: PlaceOptions,
): void {
  for (const { path, facts } of companions) {
    if (facts.kind !== "file")
      throw new OutboxError(
        "permission",
        `${path} is ${facts.kind === "link" ? "a symlink" : "not a regular file"}`,
        "remove it; SQLite recreates this file",
      );
    if (isStrange(facts, uid) && !allowSharedDir)
      throw new OutboxError(
        "permission",
        `${path} is owned by ${whose(facts.uid)}, who could use it to modify messages`,
        "move the file, or accept the risk with --allow-shared-dir",
      );
  }
}

/** Returns the error for a directory in which others could replace the database or add files. */
function openTo(
  path: string,
  { path: directory, facts }: FileAt,
  uid: number,
  isHome: boolean,
): OutboxError {
  const elsewhere = "use a directory that you own";
  const risk = "or accept the risk with --allow-shared-dir";
  if (facts.uid !== uid && facts.uid !== 0)
    return new OutboxError(
      "permission",
      `database ${path}: ${directory} is owned by ${whose(facts.uid)}, ` +
        "who could modify messages",
      isHome ? asOwner(facts.uid) : `${elsewhere}, ${risk}`,
      { about: isHome ? ownedBy(facts.uid) : openAt(directory, null) },
    );

  // Do not suggest chmod if others may need the directory as it is: a sticky one such as /tmp, that
  // of another user, or that of a group.
  const canClose =
    facts.uid === uid && facts.gid === process.getgid?.() && (facts.mode & 0o1000) === 0;
  const close = `chmod go-w ${quoted(directory)}`;
  return new OutboxError(
    "permission",
    `database ${path}: other users can write to ${directory} and could modify messages`,
    `${canClose ? `run \`${close}\`` : elsewhere}, ${risk}`,
    { about: openAt(directory, canClose ? close : null) },
  );
}

/**
 * Returns the error for files that others may write to.
 * @param files the database, its companions, or both
 */
function writable(path: string, files: readonly FileAt[], uid: number): OutboxError {
  const names = files.map((each) =>
    /-(?:wal|shm|journal)$/.test(each.path) ? basename(each.path) : "it",
  );
  const sudo = files.every(({ facts }) => facts.uid === uid) ? "" : "sudo ";
  const chmod = `${sudo}chmod go-w ${files.map((each) => quoted(each.path)).join(" ")}`;
  return new OutboxError(
    "permission",
    `database ${path}: other users can write to ${names.join(" and ")} ` +
      "and could modify messages",
    `run \`${chmod}\`, or accept the risk with --allow-shared-dir`,
    { about: openAt(files[0]?.path ?? path, chmod) },
  );
}

function whose(uid: number): string {
  return nameOf(uid, users());
}

function ownedBy(uid: number): Extract<About, { is: "of another user" }> {
  return { is: "of another user", name: whose(uid), sudo: sudoName(uid, users()), takeBack: null };
}

function openAt(path: string, fix: string | null): About {
  return { is: "open to others", path, remedy: fix };
}

const AS_OWNER = "run the application as that user, or change the owner of the file";

function asOwner(uid: number): string {
  const sudo = `sudo -u ${sudoName(uid, users())} outbox`;
  return `run as the owner (${sudo}), or choose another database with --db`;
}

/**
 * Network file systems, by their numbers in linux/magic.h. Their locks and shared memory do not
 * reach other hosts, so SQLite's write-ahead log does not work there.
 */
const NETWORK_FS: ReadonlyMap<number, string> = new Map([
  [0x6969, "NFS"],
  [0xff534d42, "CIFS"],
  [0xfe534d42, "SMB"],
  [0x517b, "SMB"],
  [0x01021997, "9P"],
  [0x65735546, "FUSE"],
  [0x00c36400, "Ceph"],
  [0x5346414f, "AFS"],
  [0x6b414653, "AFS"],
  [0x73757245, "Coda"],
  [0x564c, "NCP"],
  [0x0bd00bd0, "Lustre"],
  [0x47504653, "GPFS"],
  [0x01161970, "GFS2"],
  [0x7461636f, "OCFS2"],
]);

/**
 * @param fsType the number that the kernel gives the file system of a path
 * @throws OutboxError `io` for a network file system
 */
export function checkFileSystem(path: string, fsType?: (at: string) => number): void {
  const found = networkAt(path, fsType);
  if (found !== null)
    throw new OutboxError(
      "io",
      `database ${path} is on a network file system (${found}), where locking is unreliable`,
      "use a local disk, or accept the risk with --allow-network-fs",
    );
}

/**
 * Returns the network file system of a path. Null if it is on a local disk, or if its directory
 * does not exist yet.
 */
export function networkAt(
  path: string,
  fsType = (at: string): number => statfsSync(at).type,
): string | null {
  const at = look(path, statSync) === null ? dirname(path) : path;
  if (look(at, statSync) === null) return null;
  if (process.platform === "darwin") return networkFileSystem(at);
  return NETWORK_FS.get(fsType(at) >>> 0) ?? null;
}

/** Whether there is a file at the path. @throws OutboxError if the system refuses to say */
export function isThere(path: string): boolean {
  return look(path, statSync) !== null;
}

/**
 * Returns the stats of a file; null if it does not exist.
 * @throws OutboxError if the system refuses for another reason
 */
export function look(path: string, how: (path: string) => Stats): Stats | null {
  try {
    return how(path);
  } catch (error) {
    if (["ENOENT", "ELOOP"].includes(refusedCode(error))) return null;
    throw cannotLook(path, error);
  }
}

/**
 * Says what a path is if it is not a regular file, in words that follow its name. Null if it is
 * one, or does not exist. To open a pipe may take for ever, and a device keeps nothing.
 */
export function irregular(stats: Stats | null): string | null {
  if (stats === null || stats.isFile()) return null;
  return `is not a regular file (it is ${specialKind(stats)})`;
}

/** The fix for a path that is not a regular file. */
export const NAME_A_FILE = "specify the path of a database file";
