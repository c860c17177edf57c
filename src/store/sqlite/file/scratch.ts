/** The private files in which a restore works, beside the database. */
import {
  closeSync,
  constants,
  ftruncateSync,
  openSync,
  readSync,
  rmSync,
  writeSync,
} from "node:fs";
import { removeInterrupted } from "./backup_file.ts";
import { isThere } from "./file.ts";
import { checkLength } from "./make_file.ts";
import { companionsOf } from "./site.ts";

/** The endings of the companions that hold data. */
export const LOGS: readonly string[] = ["-wal", "-journal"];

export class Scratch implements Disposable {
  readonly path: string;
  readonly file: number;

  constructor(real: string, role: "new" | "old" | "undo") {
    const stem = `${real}.restore-${role}`;
    this.path = `${stem}.${process.pid}.partial`;
    checkLength(this.path);
    removeInterrupted(stem);
    this.unlink(); // a killed process may have had the same ID
    this.file = openSync(this.path, "wx+", 0o600);
  }

  /** Copies a database with its logs, so that SQLite applies them here and not to the original. */
  copy(database: number, real: string): void {
    copyBytes(database, this.file);
    for (const log of LOGS.filter((ending) => isThere(real + ending))) {
      using files = new DisposableStack();
      const from = files.adopt(openToRead(real + log), closeSync);
      copyBytes(from, files.adopt(openSync(this.path + log, "wx", 0o600), closeSync));
    }
  }

  /** Removes the names. The file stays readable until it is closed. */
  unlink(): void {
    for (const path of [this.path, ...companionsOf(this.path)]) rmSync(path, { force: true });
  }

  [Symbol.dispose](): void {
    closeSync(this.file);
    this.unlink();
  }
}

export function openToRead(real: string): number {
  return openSync(real, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
}

/** Gives one open file the content of another. */
export function copyBytes(from: number, to: number): void {
  const piece = new Uint8Array(1_048_576);
  for (let at = 0; ;) {
    const length = readSync(from, piece, 0, piece.length, at);
    if (length === 0) return ftruncateSync(to, at);
    at += writeSync(to, piece, 0, length, at);
  }
}
