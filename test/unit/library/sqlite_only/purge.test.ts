/** The library's `purge` erases a payload from every file of the database. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { cancel, enqueue, install, purge } from "../../../../src/index.ts";
import { scratch } from "../../../support/basics.ts";

const SECRET = "card-4111-1111";

function withSecret(path: string, journal = "WAL"): Database {
  const db = new Database(path);
  db.run(`PRAGMA synchronous = OFF; PRAGMA journal_mode = ${journal}`);
  install(db);
  enqueue(db, { kind: "k", deliver_to: "d", body: { text: SECRET.repeat(1_000) } });
  enqueue(db, { kind: "other", deliver_to: "d" });
  expect(filesWithSecret(db)).not.toEqual([]);
  return db;
}

function filesWithSecret({ filename }: Database): string[] {
  const directory = dirname(filename);
  return readdirSync(directory).filter((name) =>
    readFileSync(join(directory, name)).includes(SECRET),
  );
}

test.each(["WAL", "DELETE"])("purge erases the payload and the pre-upgrade copy (%s)", (mode) => {
  using place = scratch();
  using db = withSecret(place.file("app.db"), mode);
  db.run("VACUUM INTO ?", [place.file("app.db.schema-5.backup")]);
  purge(db, 1, { dry_run: true });
  purge(db, 99);
  expect(filesWithSecret(db)).toContain("app.db.schema-5.backup");
  purge(db, 1);
  expect(filesWithSecret(db)).toEqual([]);
  expect(db.query("PRAGMA secure_delete").values()).toEqual([[0]]);
});

test("purge by filter leaves no earlier version of the row", () => {
  using place = scratch();
  using db = withSecret(place.file("app.db"));
  db.run("PRAGMA secure_delete = FAST");
  cancel(db, 1);
  expect(purge(db, { status: "cancelled" }).changed).toBe(1);
  expect(filesWithSecret(db)).toEqual([]);
  expect(db.query("PRAGMA secure_delete").values()).toEqual([[2]]);
});

test.each(["transaction", "open query"])("in a caller's %s, a checkpoint completes it", (kind) => {
  using place = scratch();
  using db = withSecret(place.file("app.db"));
  if (kind === "transaction") db.transaction(() => purge(db, 1))();
  else
    for (const { seq } of db
      .query<{ seq: number }, []>("SELECT seq FROM dispatch_outbox")
      .iterate())
      purge(db, seq);
  db.run("PRAGMA wal_checkpoint(TRUNCATE)");
  expect(filesWithSecret(db)).toEqual([]);
});
