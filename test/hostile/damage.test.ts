/**
 * Databases that a disk spoilt, or somebody by hand: SQLite reads them, and it is never called a
 * fault of ours.
 */
import { Database } from "bun:sqlite";
import { describe } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import type { Workstation } from "../support/workstation.ts";
import { type Case, ENQUEUE, hostile } from "./cases.ts";

/** Changes the bytes of the file. */
function change(place: Workstation, how: (bytes: Buffer) => void): void {
  const bytes = readFileSync(place.database);
  how(bytes);
  writeFileSync(place.database, bytes, { mode: 0o600 });
}

/** Writes something else of the same length wherever a text stands in the file. */
function spoil(place: Workstation, text: string, otherwise: string): void {
  change(place, (bytes) => {
    for (let at = bytes.indexOf(text); at !== -1; at = bytes.indexOf(text, at + 1))
      bytes.write(otherwise, at);
  });
}

/** Puts bytes where the table says text, while it does not say so. */
function mistype(place: Workstation, column: string): void {
  spoil(place, "(ready IN (0, 1))\n) STRICT", "(ready IN (0, 1))\n)/*000*/");
  {
    using db = new Database(place.database);
    db.run(
      `DROP TRIGGER dispatch_written_once; UPDATE dispatch_outbox SET ${column} = x'00ff' WHERE seq = 1`,
    );
  }
  spoil(place, ")/*000*/", ") STRICT");
}

const damaged = (
  name: string,
  args: readonly string[],
  before: (place: Workstation) => void,
): Case => ({
  name: `${name}: ${args[0]}`,
  args,
  before,
  code: 74,
  said: /^outbox: database \S+ is corrupt: [^\n]+; restore a backup with `outbox restore FILE --db \S+`\n$/,
});

describe("a damaged database is reported as one", () => {
  hostile([
    damaged("that claims a later file format", ["ls"], (place) =>
      change(place, (bytes) => bytes.writeUInt32BE(9, 44)),
    ),
    damaged("whose trigger names an index that does not exist", ENQUEUE, (place) =>
      spoil(place, "INDEXED BY dispatch_flight", "INDEXED BY dispa7ch_flight"),
    ),
    damaged("in which an allowed transition is misspelt", ENQUEUE, (place) =>
      spoil(place, "dispatch.pending.enqueued", "dispatch.pending.enqueuex"),
    ),
    damaged("with bytes for a destination", ["ls"], (place) => mistype(place, "deliver_to")),
  ]);
});
