/**
 * Transactions from another copy of SQLite. Here a connection only reports another build, and
 * test/integrations/sqlite_copies.test.ts loads two real ones.
 */
import { Database } from "bun:sqlite";
import { describe, expect } from "bun:test";
import { linkSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { type AsyncTransaction, OutboxClient } from "../../src/index.ts";
import { scratch } from "../support/basics.ts";
import { rareTest, test } from "../support/matrix.ts";

const REFUSAL = /open in two copies of SQLite/;

async function shop() {
  const dir = scratch();
  const path = dir.file("shop.db");
  const db = new Database(path);
  const outbox = new OutboxClient(db);
  await outbox.install();
  const count = (table = "dispatch_outbox") => db.query(`SELECT 1 FROM ${table}`).all().length;
  return { dir, path, db, outbox, count, [Symbol.dispose]: () => dir[Symbol.dispose]() };
}

function otherCopy(path: string): DatabaseSync {
  const db = new DatabaseSync(path);
  db.function("sqlite_source_id", () => "2020-01-01 00:00:00 0123");
  return db;
}

/** Each returns a function that makes the object of a new transaction on one connection. */
const CLIENTS: Record<string, (db: DatabaseSync) => () => AsyncTransaction> = {
  "a driver": (db) => () => db as never,
  "an asynchronous ORM": (db) => {
    const $queryRawUnsafe = async (sql: string, ...all: string[]) => db.prepare(sql).all(...all);
    return () => ({ $queryRawUnsafe, _engine: db });
  },
};

describe.each(Object.entries(CLIENTS))("with %s", (_, connect) => {
  test("every call through another copy is refused, and says how to load the right one", async () => {
    using app = await shop();
    const { outbox } = app;
    outbox.enqueue(app.db, "paid", {}, { dedup_key: "kept" });
    const tx = connect(otherCopy(app.path));
    const calls = [
      async () => outbox.enqueue(tx(), "paid", {}),
      async () => outbox.enqueueMany(tx(), [{ kind: "paid", body: {} }]),
      async () => outbox.revive(tx(), ["seat"], { reset_epoch: 0, replace: true }),
      async () => outbox.cancelByKey(tx(), "kept"),
      async () => outbox.inbox.record(tx(), "billing", "a".repeat(32)),
    ];

    for (const call of [...calls, ...calls])
      expect(await call().catch((error: unknown) => error)).toMatchObject({
        kind: "settings",
        message: expect.stringMatching(REFUSAL),
        hint: expect.stringContaining("createRequire"),
      });
    expect(await outbox.list()).toMatchObject([{ dedup_key: "kept", status: "pending" }]);
    expect(app.count("dispatch_inbox")).toBe(0);
  });

  test("a second connection of the same copy works, and is checked once", async () => {
    using app = await shop();
    const db = new DatabaseSync(app.path);
    const { id } = db.prepare("SELECT sqlite_source_id() AS id").get() as { id: string };
    let checks = 0;
    db.function("sqlite_source_id", () => ((checks += 1), id));

    const tx = connect(db);
    for (let n = 0; n < 3; n += 1) await app.outbox.enqueue(tx(), "paid", {});
    expect({ checks, stored: app.count() }).toEqual({ checks: 1, stored: 3 });
  });

  rareTest("each connection of a client is judged on its own", async () => {
    using app = await shop();
    const same = connect(new DatabaseSync(app.path));
    const other = connect(otherCopy(app.path));
    for (let round = 0; round < 2; round += 1) {
      await app.outbox.enqueue(same(), "paid", {});
      await expect(Promise.try(() => app.outbox.enqueue(other(), "paid", {}))).rejects.toThrow(
        REFUSAL,
      );
    }
    expect(app.count()).toBe(2);
  });

  rareTest("the same source with other compile options is another copy", async () => {
    using app = await shop();
    const db = new DatabaseSync(app.path);
    db.function("sqlite_compileoption_get", (n) => (n === 0 ? "THREADSAFE=2" : null));
    await expect(Promise.try(() => app.outbox.enqueue(connect(db)(), "paid", {}))).rejects.toThrow(
      "another build",
    );
  });

  rareTest("another copy may enqueue into another file", async () => {
    using app = await shop();
    using branch = await shop();
    const tx = connect(otherCopy(branch.path));
    await app.outbox.enqueue(tx(), "paid", {});
    await new OutboxClient(new Database(":memory:")).enqueue(tx(), "paid", {});
    expect([app.count(), branch.count()]).toEqual([0, 2]);
  });

  rareTest("the file is recognized under another name, and when it is attached", async () => {
    using app = await shop();
    linkSync(app.path, app.dir.file("link.db"));
    const attaching = otherCopy(":memory:");
    attaching.exec(`ATTACH '${app.path}' AS shop`);
    for (const db of [otherCopy(app.dir.file("link.db")), attaching])
      await expect(
        Promise.try(() => app.outbox.enqueue(connect(db)(), "paid", {})),
      ).rejects.toThrow(REFUSAL);
  });

  rareTest("a second connection works after the client's own has been closed", async () => {
    using app = await shop();
    app.db.close();
    const tx = connect(new DatabaseSync(app.path));
    expect(await app.outbox.enqueue(tx(), "paid", {})).toMatchObject({ outcome: "created" });
  });
});

rareTest("the check does not delay Kysely's first statement until after a rollback", async () => {
  using app = await shop();
  const tx = {
    isTransaction: true,
    getExecutor: () => ({ adapter: tx }),
    withoutPlugins: () => tx,
    // Kysely 0.27 runs a statement even if its transaction has ended.
    executeQuery: async ({ sql, parameters }: { sql: string; parameters: string[] }) => ({
      rows: app.db.query(sql).all(...parameters),
    }),
  };
  app.db.run("BEGIN");
  const enqueued = app.outbox.enqueue(tx, "paid", {});
  app.db.run("ROLLBACK");
  await Promise.allSettled([enqueued]);
  expect(app.count()).toBe(0);
});

rareTest("the check does not delay Knex's first statement into a later savepoint", async () => {
  using app = await shop();
  const raw = async (sql: string, values: string[]) => app.db.query(sql).all(...values);
  const tx = { isTransaction: true, client: { config: {} }, raw, queryBuilder() {} };
  app.db.run("BEGIN");
  const enqueued = app.outbox.enqueue(tx, "paid", {});
  app.db.run("SAVEPOINT nested");
  await enqueued;
  app.db.run("ROLLBACK TO nested; COMMIT");
  expect(app.count()).toBe(1);
});

rareTest("the check does not begin the snapshot of a deferred transaction", async () => {
  using app = await shop();
  using branch = await shop();
  const connections = [
    [new DatabaseSync(app.path), app],
    [otherCopy(branch.path), branch],
  ] as const;

  for (const [db, { db: rival }] of connections) {
    rival.run("PRAGMA journal_mode = WAL; CREATE TABLE orders (id)");
    const $queryRawUnsafe = async (sql: string, ...values: string[]) => {
      if (sql.startsWith("INSERT")) rival.run("INSERT INTO orders VALUES (1)");
      return db.prepare(sql).all(...values);
    };
    db.exec("BEGIN");
    await app.outbox.enqueue({ $queryRawUnsafe }, "paid", {});
    db.exec("COMMIT");
  }
  expect([app.count(), branch.count()]).toEqual([1, 1]);
});
