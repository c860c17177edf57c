/**
 * Names and finds the copies that outbox keeps beside a database. Every run looks for old ones, so
 * this is apart from `backup.ts`, which is slow to load.
 */
import { fileError } from "../../../platform/files.ts";
import { SCHEMA_REVISION } from "../version.ts";
import { look } from "./file.ts";
import { lstatSync, readdirSync, realpathSync } from "node:fs";
import { basename, dirname } from "node:path";

/**
 * Returns the path of the copy that is made before a schema change.
 * @param version the schema version of the copy
 */
export function copyName(path: string, version: number): string {
  return `${realpathSync(path)}.schema-${version}.backup`;
}

/** What follows the database's name in that copy, in a restore's copy, and in its scratch files. */
const UPGRADED = /^\.schema-([1-9]\d*)\.backup$/;
const REPLACED = /^\.replaced-(\d+)\.backup(?:-wal|-shm|-journal)?$/;
const SCRATCH = /^\.restore-[a-z]+\.\d+\.partial(?:-wal|-shm|-journal)?$/;

/** Returns an unused path for the copy that a restore keeps. The caller has locked the database. */
export function nextReplacedName(real: string): string {
  const numbers = endingsBeside(real, REPLACED).map((ending) => Number(REPLACED.exec(ending)?.[1]));
  return `${real}.replaced-${Math.max(0, ...numbers) + 1}.backup`;
}

/** Whether a restore of this database has kept the file. Both paths are without links. */
export function isKeptCopy(file: string, real: string): boolean {
  return file.startsWith(real) && REPLACED.test(file.slice(real.length));
}

/** Lists the files that restores have kept. Only a person deletes them. */
export function keptCopies(path: string): string[] {
  const real = realpathSync(path);
  return endingsBeside(real, REPLACED).map((ending) => real + ending);
}

export interface Copy {
  readonly path: string;
  /** Whether it belongs to a restore, which may still be running. */
  readonly isScratch: boolean;
}

/** Lists the copies from schema changes, and the scratch files, that were made before this time. */
export function oldCopies(path: string, before: number): Copy[] {
  if (look(path, lstatSync) === null) return []; // a database in memory
  const real = realpathSync(path);
  const revisionOf = (ending: string): number => Number(UPGRADED.exec(ending)?.[1]);
  const upgraded = endingsBeside(real, UPGRADED)
    .filter((ending) => revisionOf(ending) < SCHEMA_REVISION)
    .toSorted((a, b) => revisionOf(a) - revisionOf(b));
  return [...upgraded, ...endingsBeside(real, SCRATCH)]
    .map((ending) => ({ path: real + ending, isScratch: SCRATCH.test(ending) }))
    .filter((copy) => isMadeBefore(copy.path, before));
}

export function isMadeBefore(copy: string, before: number): boolean {
  const stats = look(copy, lstatSync);
  return stats !== null && stats.isFile() && stats.mtimeMs / 1_000 <= before;
}

function endingsBeside(real: string, pattern: RegExp): string[] {
  const name = basename(real);
  try {
    return readdirSync(dirname(real))
      .flatMap((each) => (each.startsWith(name) ? [each.slice(name.length)] : []))
      .filter((ending) => pattern.test(ending))
      .toSorted();
  } catch (error) {
    throw fileError(`cannot look for copies of ${real}`, error, "make its directory readable");
  }
}
