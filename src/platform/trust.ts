/**
 * Finds out whether another user could change the file that a path leads to. Any directory or link
 * on the path, or the file itself, could be replaced before the file is opened. So a path is safe
 * only if nobody but root and the caller can change them. All file access goes through `Files`.
 */
import { usersIn } from "./users.ts";

export interface FileFacts {
  readonly kind: "file" | "directory" | "link" | "other";
  readonly uid: number;
  readonly gid: number;
  /** Permission bits. */
  readonly mode: number;
  readonly size: number;
}

/** The file system queries that the checks need. */
export interface Files {
  /** Facts of the name itself, without following a link. Null: nothing has this name. */
  facts(path: string): FileFacts | null;
  /** Returns the target of a link. */
  target(link: string): string;
  /** Returns the content of a small file; null if it cannot be read. */
  text(path: string): string | null;
  /** Whether an access control list gives others rights that the mode does not show. */
  hasAcl(path: string): boolean;
  /** Whether a read-only mount is what prevents the caller from writing to the path. */
  isReadOnly(path: string): boolean;
}

export interface Way {
  /** The path with all links followed. A part that does not exist yet keeps its name. */
  readonly real: string;
  /** The facts of `real`; null if nothing is there. */
  readonly file: FileFacts | null;
  /** Whether somebody else owns the file, or may write to it. */
  readonly isShared: boolean;
  /** The first directory in which others could exchange the next part of the path, or null. */
  readonly exchangeable: FileAt | null;
  /** `exchangeable`, or the file's own directory if others may only add files there. */
  readonly open: FileAt | null;
  /** The first directory or file on the path that belongs to somebody else, or null. */
  readonly foreign: FileAt | null;
  /** What is wrong with a link on the path, or null. */
  readonly link: BadLink | null;
}

export interface FileAt {
  readonly path: string;
  readonly facts: FileFacts;
}

export type BadLink =
  /** The link's target is missing, or the links form a loop. */
  | { readonly is: "dangling" }
  /** Somebody else could have made or exchanged the link. */
  | { readonly is: "planted"; readonly path: string; readonly directory: string };

/** A path with more links than this counts as a loop, as in the kernel. */
const MOST_LINKS = 40;

/**
 * Follows an absolute path as the kernel does, and notes who else could change where it leads.
 * @param uid the caller's
 * @param mayShareWithGroup whether a group that has no other member may write
 */
export function follow(path: string, uid: number, files: Files, mayShareWithGroup = true): Way {
  return new Walk(uid, files, mayShareWithGroup).along(path);
}

/** A name between two slashes. */
interface Name {
  readonly name: string;
  /** Whether this name comes from a link's target, and not from the original path. */
  readonly isOfLink: boolean;
}

function namesIn(path: string, isOfLink: boolean): Name[] {
  return path.split("/").map((name) => ({ name, isOfLink }));
}

class Walk {
  readonly #uid: number;
  readonly #files: Files;
  readonly #mayShareWithGroup: boolean;
  readonly #top: FileFacts | null;
  /** The names that remain to be visited. Following a link prepends the names of its target. */
  readonly #ahead: Name[] = [];
  /** The path up to here, with all links followed; empty at `/`. */
  #real = "";
  /** The facts of `#real`; null if nothing is there. */
  #here: FileFacts | null;
  #links = 0;
  #exchangeable: FileAt | null = null;
  #open: FileAt | null = null;
  #foreign: FileAt | null = null;

  constructor(uid: number, files: Files, mayShareWithGroup: boolean) {
    this.#uid = uid;
    this.#files = files;
    this.#mayShareWithGroup = mayShareWithGroup;
    this.#top = files.facts("/");
    this.#here = this.#top;
  }

  along(path: string): Way {
    this.#ahead.push(...namesIn(path, false));
    for (let next = this.#ahead.shift(); next !== undefined; next = this.#ahead.shift()) {
      const link = this.#enter(next);
      if (link !== null) return this.#way({ file: null, isShared: false, link });
    }
    const end = this.#place();
    this.#noteOwner(end);
    const isShared = end !== null && this.#isOpen(end) && !this.#isReadOnly(end);
    return this.#way({ file: this.#here, isShared, link: null });
  }

  #way(end: Pick<Way, "file" | "isShared" | "link">): Way {
    const exchangeable = this.#exchangeable;
    const open = this.#open;
    const foreign = this.#foreign;
    return { real: this.#real || "/", ...end, exchangeable, open, foreign };
  }

  /** @returns the link that ends the walk, or null */
  #enter({ name, isOfLink }: Name): BadLink | null {
    if (name === "" || name === ".") return null;
    if (name === "..") {
      this.#real = this.#real.slice(0, Math.max(0, this.#real.lastIndexOf("/")));
      this.#here = this.#files.facts(this.#real || "/");
      return null;
    }

    const path = `${this.#real}/${name}`;
    const found = this.#files.facts(path);
    const directory = this.#place();
    this.#noteOwner(directory);
    const isOpen = directory !== null && this.#isOpen(directory);
    const isExchangeable = isOpen && !this.#isKept(found, directory);

    if (found?.kind === "link") {
      this.#links += 1;
      if (this.#links > MOST_LINKS) return { is: "dangling" };
      if (isExchangeable) return { is: "planted", path, directory: directory.path };
      this.#followLink(path);
      return null;
    }

    if (isExchangeable) this.#exchangeable ??= directory;
    // SQLite trusts the files beside a database, such as its WAL, so other users must not even be
    // able to add files to the last directory.
    const isLast = this.#ahead.every((each) => each.name === "" || each.name === ".");
    if (isExchangeable || (isOpen && isLast)) this.#open ??= directory;

    this.#real = path;
    this.#here = found;
    return found === null && isOfLink ? { is: "dangling" } : null;
  }

  #followLink(path: string): void {
    const target = this.#files.target(path);
    if (target.startsWith("/")) [this.#real, this.#here] = ["", this.#top];
    this.#ahead.unshift(...namesIn(target, true));
  }

  /** Returns what the walk has reached, or null if nothing is there. */
  #place(): FileAt | null {
    return this.#here === null ? null : { path: this.#real || "/", facts: this.#here };
  }

  #noteOwner(place: FileAt | null): void {
    if (place !== null && !this.#isTrusted(place.facts.uid)) this.#foreign ??= place;
  }

  /**
   * The owner of `/` is trusted, because that user could replace anything anyway. In a container
   * with its own user IDs, that owner may not be root.
   */
  #isTrusted(owner: number): boolean {
    return owner === this.#uid || owner === 0 || owner === this.#top?.uid;
  }

  /** Whether somebody else owns a file or directory, or may write there. */
  #isOpen(at: FileAt): boolean {
    return (
      !this.#isTrusted(at.facts.uid) ||
      (!this.#mayShareWithGroup && (at.facts.mode & 0o020) !== 0) ||
      letsOthers("write", at, this.#uid, this.#files)
    );
  }

  /**
   * Whether an entry is safe from replacement although others may write to its directory. In a
   * sticky directory such as /tmp, anybody may add an entry, but only its owner or the directory's
   * may remove it. An entry of the owner of `/` is not trusted here, because all unmapped users of
   * a container share one ID.
   *
   * A read-only mount, such as a ConfigMap, counts as a sticky directory. An entry that belongs to
   * another user shows that they can write through a second mount.
   */
  #isKept(found: FileFacts | null, directory: FileAt): boolean {
    const isSticky = (directory.facts.mode & 0o1000) !== 0 && this.#isTrusted(directory.facts.uid);
    const isOurs = found === null || found.uid === this.#uid || found.uid === 0;
    return isOurs && (isSticky || this.#isReadOnly(directory));
  }

  #isReadOnly({ path, facts }: FileAt): boolean {
    return this.#isTrusted(facts.uid) && this.#files.isReadOnly(path);
  }
}

const BITS = { read: 0o4, write: 0o2, enter: 0o1 } as const;

/**
 * Whether the mode or the access control list of a file lets anybody but root and the caller do
 * this.
 * @param uid the caller's
 */
export function letsOthers(
  act: keyof typeof BITS,
  { path, facts: { gid, mode } }: FileAt,
  uid: number,
  files: Files,
): boolean {
  if ((mode & BITS[act]) !== 0) return true;
  return (mode & (BITS[act] << 3)) !== 0 && (!isAlone(uid, gid, files) || files.hasAcl(path));
}

/** How somebody else could change or exchange a file. */
export type Exposure =
  /** Others could exchange this link. */
  | { readonly by: "link"; readonly path: string }
  /** Others own this file or directory, or its mode lets them write there. */
  | ({ readonly by: "owner" | "mode" } & FileAt);

/** Returns null if only root and the caller could change or exchange the file. */
export function exposureOf({
  real,
  file,
  isShared,
  exchangeable,
  foreign,
  link,
}: Way): Exposure | null {
  if (foreign !== null) return { by: "owner", ...foreign };
  if (link?.is === "planted") return { by: "link", path: link.path };
  if (exchangeable !== null) return { by: "mode", ...exchangeable };
  return isShared && file !== null ? { by: "mode", path: real, facts: file } : null;
}

/**
 * Whether a group has no members but the caller and root. Many systems give each user such a group,
 * whose members may write by default. Other groups have no member at all.
 */
function isAlone(uid: number, gid: number, files: Files): boolean {
  const passwd = files.text("/etc/passwd");
  // On macOS, root would seem to be the only member of `staff` and `admin`.
  if (isOfMacOS(passwd)) return false;

  const users = usersIn(passwd);
  // A group ID may have several entries, each with its own members.
  const groups = (files.text("/etc/group") ?? "")
    .split("\n")
    .map((line) => line.split(":"))
    .filter(([, , id]) => id === String(gid));

  // If the group or the caller is missing from these files, accounts are also kept elsewhere.
  if (groups.length === 0 || !users.some((user) => user.uid === uid)) return false;
  const isOwn = users.some((user) => user.uid === uid && user.gid === gid);
  if (!isOwn && hasUsersElsewhere(files.text("/etc/nsswitch.conf"))) return false;

  const members = groups
    .flatMap(([, , , names = ""]) => names.split(","))
    .filter((name) => name !== "");
  const others = users.filter((user) => user.uid !== uid && user.uid !== 0);
  const isKnown = (name: string): boolean => users.some((user) => user.name === name);
  return (
    members.every(isKnown) &&
    others.every((user) => user.gid !== gid && !members.includes(user.name))
  );
}

/** On macOS, /etc/passwd lists only system accounts, and says that users are in Open Directory. */
function isOfMacOS(passwd: string | null): boolean {
  return /^#.*Open Directory/m.test(passwd ?? "");
}

/** The ID of the group `admin` on macOS. */
const MACOS_ADMIN = 80;

/**
 * Returns the files as if macOS's group `admin` could not write to them. Homebrew lets that group
 * write to its directories, and the members can become root anyway. Use this only for warnings.
 */
export function trustingAdmins(files: Files): Files {
  if (!isOfMacOS(files.text("/etc/passwd"))) return files;
  return {
    ...files,
    facts(path) {
      const facts = files.facts(path);
      return facts?.gid === MACOS_ADMIN ? { ...facts, mode: facts.mode & ~0o020 } : facts;
    },
  };
}

/** The databases in `/etc/nsswitch.conf` that decide group membership. */
const MEMBERSHIP = ["passwd", "group", "initgroups"];
/** The services that add no members to those in this machine's files. */
const LOCAL = ["files", "compat", "systemd"];

/**
 * Whether group membership also comes from another service, such as a company's LDAP directory.
 * @param sources the text of `/etc/nsswitch.conf`; null: there is none, and only files are read
 * @example hasUsersElsewhere("group: files [SUCCESS=merge] sss") === true
 */
function hasUsersElsewhere(sources: string | null): boolean {
  return (sources ?? "").split("\n").some((line) => {
    const [database = "", asked = ""] = line.replace(/#.*/, "").split(":");
    // Brackets hold actions, such as `[SUCCESS=merge]`, and not names of services.
    const names = asked.replaceAll(/\[[^[\]]*\]/g, " ").match(/\S+/g) ?? [];
    return MEMBERSHIP.includes(database.trim()) && names.some((name) => !LOCAL.includes(name));
  });
}
