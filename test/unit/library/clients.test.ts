/** Client detection and the `node:sqlite` adapter. test/integrations runs the real packages. */
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { OutboxClient } from "../../../src/index.ts";
import { sqliteHandle } from "../../../src/library/handle.ts";
import { adapt } from "../../../src/library/transaction.ts";
import { openAside } from "../../../src/store/sqlite/sqlite.ts";
import { scratch } from "../../support/basics.ts";

test.each([
  ["undefined", undefined],
  ["null", null],
  ["a path", "shop.db"],
  ["a promise", Promise.resolve()],
  ["another SQL client", { query() {}, connect() {} }],
  ["an asynchronous SQLite client", { prepare() {}, exec() {} }],
  ["Drizzle on another driver", { transaction() {}, session: { client: { execute() {} } } }],
])("the error for %s lists the supported clients", (_, client) => {
  expect(() => adapt(client, "postgres")).toThrow(/pg.*node:sqlite.*Prisma/);
  expect(() => new OutboxClient(client as object)).toThrow(
    /bun:sqlite.*node:sqlite.*better-sqlite3/,
  );
});

test("a message on node:sqlite commits and rolls back with its transaction", async () => {
  using db = new DatabaseSync(":memory:");
  const outbox = new OutboxClient(db);
  await outbox.install();
  for (const end of ["COMMIT", "ROLLBACK"]) {
    db.exec("BEGIN");
    outbox.enqueue(db, "paid", {});
    db.exec(end);
    expect((await outbox.stats()).depth).toBe(1);
  }
});

test("integers bind as integers, and unused parameters are ignored", () => {
  using db = sqliteHandle(new DatabaseSync(":memory:"));
  const query = db.query("SELECT json_array($a, $b, '$c') AS json");
  expect(query.get({ a: 1, b: 1.5, c: 2 })).toStrictEqual({ json: '[1,1.5,"$c"]' });
});

test("a second connection does not use the application's subclass or create a file", async () => {
  using dir = scratch();
  class Shop extends DatabaseSync {
    constructor() {
      super(dir.file("shop.db"));
    }
  }
  using db = sqliteHandle(new Shop());
  await new OutboxClient(db).install();
  using aside = openAside(db);
  expect(() => new OutboxClient(aside).enqueue(aside, "paid", {})).toThrow("no outbox tables");
  expect(() => openAside(db, dir.file("other.db"))).toThrow("unable to open");
  expect(existsSync(dir.file("other.db"))).toBe(false);
});
