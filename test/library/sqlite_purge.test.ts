/** The library's `purge` erases a payload from every file of the database. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { OutboxClient } from "../../src/index.ts";
import { scratch } from "../support/basics.ts";

const SECRET = "card-4111-1111";

async function withSecret(db: Database, journal = "WAL"): Promise<OutboxClient> {
  db.run(`PRAGMA synchronous = OFF; PRAGMA journal_mode = ${journal}`);
  const outbox = new OutboxClient(db);
  await outbox.install();
  outbox.enqueue(db, "k", { text: SECRET.repeat(1_000) });
  outbox.enqueue(db, "other", {});
  expect(filesWithSecret(db)).not.toEqual([]);
  return outbox;
}

function filesWithSecret({ filename }: Database): string[] {
  const directory = dirname(filename);
  return readdirSync(directory).filter((name) =>
    readFileSync(join(directory, name)).includes(SECRET),
  );
}

test.each(["WAL", "DELETE"])(
  "purge erases the payload and the pre-upgrade copy (%s)",
  async (mode) => {
    using place = scratch();
    using db = new Database(place.file("app.db"));
    const outbox = await withSecret(db, mode);
    db.run("VACUUM INTO ?", [place.file("app.db.schema-5.backup")]);
    await outbox.purge(1, { dry_run: true });
    await outbox.purge(99);
    expect(filesWithSecret(db)).toContain("app.db.schema-5.backup");
    await outbox.purge(1);
    expect(filesWithSecret(db)).toEqual([]);
    expect(db.query("PRAGMA secure_delete").values()).toEqual([[0]]);
  },
);

test("purge by filter leaves no earlier version of the row", async () => {
  using place = scratch();
  using db = new Database(place.file("app.db"));
  const outbox = await withSecret(db);
  db.run("PRAGMA secure_delete = FAST");
  await outbox.cancel(1);
  expect((await outbox.purge({ status: "cancelled" })).changed).toBe(1);
  expect(filesWithSecret(db)).toEqual([]);
  expect(db.query("PRAGMA secure_delete").values()).toEqual([[2]]);
});

test("beside an open query of the application, a checkpoint completes the purge", async () => {
  using place = scratch();
  using db = new Database(place.file("app.db"));
  const outbox = await withSecret(db);
  for (const { seq } of db.query<{ seq: number }, []>("SELECT seq FROM dispatch_outbox").iterate())
    expect((await outbox.purge(seq)).outcome).toBe("changed");
  db.run("PRAGMA wal_checkpoint(TRUNCATE)");
  expect(filesWithSecret(db)).toEqual([]);
});
