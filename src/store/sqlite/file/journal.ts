/** Writes a rollback journal in SQLite's format (sqlite.org/fileformat2.html, section 3). */
import { fstatSync, fsyncSync, readSync, writeFileSync } from "node:fs";
import { pageSizeOf } from "./header.ts";

const MAGIC = "d9d505f920a163d7";
const SECTOR_BYTES = 512;
/** In place of a page count, this tells SQLite to derive the count from the journal's size. */
const ALL_PAGES = 0xffff_ffff;
/** A fixed nonce is safe: checksums detect a torn journal, but ours is renamed only once synced. */
const NONCE = 0;
/** The page at this offset holds no data, and SQLite takes its number for the end of a journal. */
const LOCK_BYTE = 2 ** 30;

/** Writes and syncs a journal with which SQLite turns any file back into `database`. */
export function writeJournal(database: number, journal: number): void {
  const pageSize = pageSizeOf(database);
  const pages = Math.ceil(fstatSync(database).size / pageSize);
  const header = Buffer.alloc(SECTOR_BYTES);
  let end = header.write(MAGIC, "hex");
  for (const field of [ALL_PAGES, NONCE, pages, SECTOR_BYTES, pageSize])
    end = header.writeUInt32BE(field, end);
  writeFileSync(journal, header);

  const record = Buffer.alloc(4 + pageSize + 4);
  const page = record.subarray(4, -4);
  for (let index = 0; index < pages; index++) {
    if (index * pageSize === LOCK_BYTE) continue;
    readSync(database, page.fill(0), 0, pageSize, index * pageSize);
    let checksum = NONCE;
    for (let at = pageSize - 200; at > 0; at -= 200) checksum += page.readUInt8(at);
    record.writeUInt32BE(index + 1);
    record.writeUInt32BE(checksum, 4 + pageSize);
    writeFileSync(journal, record);
  }
  fsyncSync(journal);
}
