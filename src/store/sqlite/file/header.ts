/** Reads and changes the header of a database file that SQLite is not writing to. */
import { readSync, writeSync } from "node:fs";

/**
 * Offsets in the header of a database file (sqlite.org/fileformat2.html): two format versions, the
 * change counter, and its value when SQLite last wrote its own version.
 */
const WRITE_VERSION = 18;
const READ_VERSION = 19;
const CHANGES = 24;
const VALID_FOR = 92;

const PAGE_SIZE = 16;
const SCHEMA_COOKIE = 40;

export const HEADER_BYTES = 100;

/**
 * Writes the header that `VACUUM INTO` gives to copies: no write-ahead log, and a change counter of
 * 1. A database with messages has a write-ahead log or a higher counter.
 */
export function markAsCopy(file: number): void {
  const header = headerOf(file);
  for (const at of [WRITE_VERSION, READ_VERSION]) header.setUint8(at, 1);
  for (const at of [CHANGES, VALID_FOR]) header.setUint32(at, 1);
  writeSync(file, header, 0, HEADER_BYTES, 0);
}

/** Whether this file is a copy to which nobody has written since it was made. */
export function isMarkedAsCopy(file: number): boolean {
  const header = headerOf(file);
  return header.getUint8(WRITE_VERSION) === 1 && header.getUint32(CHANGES) === 1;
}

/**
 * Sets the journal mode, and makes open connections drop their cached pages and schema. They do so
 * if two counters differ from what they last saw. A destroyed file no longer tells what that was,
 * so the counters get a random value far above the usual ones.
 * @param random from 0 to 1
 */
export function markAsRestored(file: number, isWal: boolean, random: number): void {
  const header = headerOf(file);
  const counter = Math.floor(2 ** 29 + random * 2 ** 30);
  for (const at of [WRITE_VERSION, READ_VERSION]) header.setUint8(at, isWal ? 2 : 1);
  for (const at of [CHANGES, VALID_FOR, SCHEMA_COOKIE]) header.setUint32(at, counter);
  writeSync(file, header, 0, HEADER_BYTES, 0);
}

export function isInWalMode(file: number): boolean {
  const header = headerOf(file);
  return [WRITE_VERSION, READ_VERSION].every((at) => header.getUint8(at) === 2);
}

/** Turns WAL mode off in the bytes of a database, because one in memory can have no log. */
export function withoutLog(bytes: Uint8Array): Uint8Array {
  return bytes.fill(1, WRITE_VERSION, READ_VERSION + 1);
}

/** Returns SQLite's default if the header has no valid size. */
export function pageSizeOf(file: number): number {
  const size = headerOf(file).getUint16(PAGE_SIZE);
  if (size === 1) return 65_536;
  return size >= 512 && (size & (size - 1)) === 0 ? size : 4_096;
}

function headerOf(file: number): DataView {
  const header = new DataView(new ArrayBuffer(HEADER_BYTES));
  readSync(file, header, 0, HEADER_BYTES, 0);
  return header;
}
