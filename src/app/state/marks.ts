/**
 * Remembers a few numbers where nothing else can be stored. A mark is an empty file, and its number
 * is its modification time. Neither needs a free block, so a full disk still takes them.
 *
 * A mark goes to the first directory that accepts it: the state directory, or else a temporary one.
 * A directory that has become read-only keeps its old copy, so the copy in the last directory
 * counts, and a write removes those after it.
 *
 * Other users can create files in a temporary directory. Whatever is not our own empty file is
 * neither read nor changed, and the mark then gets a random suffix that nobody can have taken.
 */
import type { Stats } from "node:fs";
import { sha256 } from "../../platform/hash.ts";
import { nodeFs, orNull } from "../../platform/system.ts";
import { homeOf, stateDirectory } from "../../settings/file.ts";
import type { HostProcess } from "../context.ts";
import { isOthersDirectory } from "./files.ts";

/** Hides a copy that cannot be removed. */
const CLEARED = 0;
/** Some file systems round a time to two seconds. */
const PRECISION_S = 2;

interface Copy {
  readonly path: string;
  readonly value: number;
}

export class Marks<Name extends string> {
  /** Identifies the subject among those of all users and state directories. */
  readonly id: string;
  private readonly process: HostProcess;
  private readonly stateDirectory: string;
  private readonly directories: readonly string[];

  constructor(subject: readonly unknown[], process: HostProcess) {
    const { env, uid } = process;
    const temporary = env["TMPDIR"]?.startsWith("/") === true ? env["TMPDIR"] : "/tmp";
    this.process = process;
    this.stateDirectory = stateDirectory(homeOf(env), env);
    this.directories = [this.stateDirectory, ...new Set([temporary, "/dev/shm", "/tmp"])];
    this.id = sha256(JSON.stringify([uid, this.stateDirectory, ...subject])).slice(0, 16);
  }

  /** Returns undefined if the mark is missing or 0. */
  get(name: Name): number | undefined {
    const value = this.copiesOf(name).at(-1)?.value;
    return value === CLEARED ? undefined : value;
  }

  /**
   * @param value a time in epoch seconds, or another number that is not negative and no larger
   * @returns whether the next run will find it
   */
  set(name: Name, value: number): boolean {
    return this.directories.some((directory) => {
      const written = orNull(() => this.write(directory, name, value));
      if (written === null) return false;

      // TMPDIR can be another name of a later directory, so the same file may be listed twice.
      const file = identityOf(written);
      const later = this.directories.slice(this.directories.indexOf(directory) + 1);
      for (const { path } of this.copiesOf(name, later))
        if (identityOf(path) !== file) remove(path);

      const found = this.copiesOf(name).at(-1);
      return found !== undefined && Math.abs(found.value - value) <= PRECISION_S;
    });
  }

  clear(...names: readonly Name[]): void {
    for (const name of names) {
      const copies = this.copiesOf(name);
      if (copies.length === 0) continue;
      for (const { path } of copies) remove(path);
      if (this.get(name) !== undefined) this.set(name, CLEARED);
    }
  }

  /** Returns the path that was written; null if the directory is not ours to write to. */
  private write(directory: string, name: Name, value: number): string | null {
    const { closeSync, lutimesSync, mkdirSync, openSync } = nodeFs();
    const { uid, entropy } = this.process;
    if (directory === this.stateDirectory) {
      if (isOthersDirectory(directory, uid)) return null;
      mkdirSync(directory, { recursive: true, mode: 0o700 });
    }

    let path = this.copyIn(directory, name)?.path;
    if (path === undefined) {
      const usual = `${directory}/${this.fileName(name)}`;
      path = statsOf(usual) === null ? usual : `${usual}.${entropy.token()}`;
      closeSync(openSync(path, "wx", 0o600));
    }
    lutimesSync(path, value, value);
    return path;
  }

  private copiesOf(name: Name, directories = this.directories): readonly Copy[] {
    return directories.flatMap((directory) => this.copyIn(directory, name) ?? []);
  }

  private copyIn(directory: string, name: Name): Copy | null {
    const usual = this.fileName(name);
    if (statsOf(`${directory}/${usual}`) === null) return null;

    const own = this.ownCopy(`${directory}/${usual}`);
    if (own !== null) return own;

    const files = orNull(() => nodeFs().readdirSync(directory)) ?? [];
    const suffixed = files.filter((file) => file.startsWith(`${usual}.`)).toSorted();
    return suffixed.flatMap((file) => this.ownCopy(`${directory}/${file}`) ?? [])[0] ?? null;
  }

  /** Another user may be able to link one of our files to this path, so it must have no other. */
  private ownCopy(path: string): Copy | null {
    const stats = statsOf(path);
    if (stats === null || !stats.isFile()) return null;
    const isOwn = stats.uid === this.process.uid && stats.nlink === 1 && stats.size === 0;
    return isOwn ? { path, value: Math.round(stats.mtimeMs) / 1_000 } : null;
  }

  private fileName(name: Name): string {
    return `outbox-mark-${this.id}-${name}`;
  }
}

/** Does not follow a link. */
function statsOf(path: string): Stats | null {
  return orNull(() => nodeFs().lstatSync(path, { throwIfNoEntry: false }) ?? null);
}

function identityOf(path: string): string {
  const stats = statsOf(path);
  return `${stats?.dev}:${stats?.ino}`;
}

function remove(path: string): void {
  orNull(() => nodeFs().unlinkSync(path));
}
