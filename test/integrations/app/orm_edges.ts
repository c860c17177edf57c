/** What the scenario leaves out for TypeORM, Sequelize and Prisma 8. Arguments: see postgres.ts. */
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import Database from "better-sqlite3";
import { type AsyncTransaction, OutboxClient } from "outbox";
import pg from "pg";
import type { Options } from "sequelize";

const [name, url] = process.argv.slice(2);
const [orm, version] = name.split(" ");
const pool = new pg.Pool({ connectionString: url });
const outbox: OutboxClient = new OutboxClient(pool, {
  schema: "jobs",
  kinds: { paid: { max_attempts: 20 } },
});
await outbox.install();

const TEXT = `$1 $$ $name :name ? ' " \\ {,} \` \${1} é 😀 NULL`;
const ID = "0a".repeat(16);
const NOT_OPEN = { name: "OutboxError", message: /transaction has ended or was never started/ };
const ROLL_BACK = new Error("roll back");

const enqueue = (tx: AsyncTransaction, label: string) =>
  outbox.enqueue(tx, "paid", {}, { correlation_id: label });

/** better-sqlite3 is built for the Node in PATH, which may be too old for Prisma 8. */
async function outboxOnSqlite(): Promise<OutboxClient> {
  const Driver = orm === "Prisma" ? (await import("node:sqlite")).DatabaseSync : Database;
  return new OutboxClient(new Driver(":memory:"));
}

/** Checks the labels of the messages that were committed since the last call. */
async function expectCommitted(...labels: string[]): Promise<void> {
  const { rows } = await pool.query("SELECT correlation_id FROM jobs.dispatch_outbox ORDER BY seq");
  assert.deepEqual(
    rows.map((row) => row.correlation_id),
    labels,
  );
  await pool.query("DELETE FROM jobs.dispatch_outbox");
}

type InTransaction = <T>(work: (tx: AsyncTransaction) => Promise<T>) => Promise<T>;

async function checkCommon(root: AsyncTransaction, inTransaction: InTransaction): Promise<void> {
  const keys = { deliver_to: TEXT, dedup_key: TEXT, ordering_key: TEXT, correlation_id: TEXT };
  const message = { kind: "paid", body: { [TEXT]: TEXT }, ...keys };
  const [first, second] = await inTransaction((tx) => outbox.enqueueMany(tx, [message, message]));
  assert.deepEqual([second.outcome, second.id], ["duplicate", first.id]);
  const stored = await outbox.get(first.id);
  assert.deepEqual(stored, { ...stored, ...message, max_attempts: 20 });
  await expectCommitted(TEXT);

  const record = (tx: AsyncTransaction) => outbox.inbox.record(tx, "billing", ID);
  const rolledBack = inTransaction((tx) => record(tx).then(() => Promise.reject(ROLL_BACK)));
  await assert.rejects(rolledBack, ROLL_BACK);
  assert.deepEqual([await inTransaction(record), await inTransaction(record)], [true, false]);

  const ended = await inTransaction(async (tx) => tx);
  await assert.rejects(enqueue(ended, "late"), NOT_OPEN);
  await assert.rejects(record(ended), NOT_OPEN);
  await assert.rejects(outbox.cancelByKey(ended, "key"), NOT_OPEN);
  await assert.rejects(outbox.revive(ended, ["seat"], { reset_epoch: 0 }), NOT_OPEN);
  await enqueue(root, "root");
  await expectCommitted("root");

  // An application recognizes a server's error by the class of its ORM.
  await pool.query("ALTER TABLE jobs.dispatch_outbox ADD CHECK (correlation_id <> 'refused')");
  await assert.rejects(
    inTransaction((tx) => enqueue(tx, "refused")),
    {
      name: /^(QueryFailedError|SequelizeDatabaseError|SqlQueryError)$/,
      message: /check constraint/,
    },
  );

  const onSqlite = await outboxOnSqlite();
  await onSqlite.install();
  await assert.rejects(
    inTransaction((tx) => onSqlite.enqueue(tx, "paid", {})),
    {
      message: `${orm === "Prisma" ? name : orm} is supported only on PostgreSQL, but this outbox uses SQLite`,
    },
  );
}

async function expectSqliteRefused(tx: AsyncTransaction): Promise<void> {
  for (const each of [outbox, await outboxOnSqlite()])
    await assert.rejects(async () => each.enqueue(tx, "paid", {}), {
      message: /is supported only on PostgreSQL, but it uses (.*sqlite|another database)/,
      hint: /docs\/sql\.md/,
    });
}

async function checkTypeOrm(): Promise<void> {
  const { open } = await import("./typeorm.js");
  const module = version === "1" ? "typeorm" : "typeorm03";
  const db = await open(module, url);
  await checkCommon(db, (work) => db.transaction(work));
  await enqueue(db.manager, "manager");
  await expectCommitted("manager");

  await db.transaction(async (manager) => {
    await manager.transaction((inner) => enqueue(inner, "released"));
    const undone = manager.transaction(async (inner) => {
      await enqueue(inner, "undone");
      throw ROLL_BACK;
    });
    await assert.rejects(undone, ROLL_BACK);
    await enqueue(manager, "outer");
  });
  await expectCommitted("released", "outer");

  const runner = db.createQueryRunner();
  await assert.rejects(enqueue(runner, "early"), NOT_OPEN);
  for (const end of ["commitTransaction", "rollbackTransaction"] as const) {
    await runner.startTransaction();
    await enqueue(runner.manager, end);
    await runner[end]();
    for (const tx of [runner, runner.manager]) await assert.rejects(enqueue(tx, "late"), NOT_OPEN);
  }
  await runner.release();
  await expectCommitted("commitTransaction");
  await db.destroy();

  const sqlite = await open(module);
  await sqlite.transaction(expectSqliteRefused);
  await sqlite.destroy();
}

async function checkSequelize(): Promise<void> {
  const { open } = await import("./sequelize.js");
  const db = await open(version, url);
  await checkCommon(db, (work) => db.transaction(work));
  const begin = (options = {}) =>
    version === "6"
      ? db.transaction(options)
      : (Reflect.get(db, "startUnmanagedTransaction").call(db, options) as never);

  for (const end of ["commit", "rollback"] as const) {
    const transaction = await begin();
    await enqueue(transaction, end);
    const undone = await begin({ transaction });
    await enqueue(undone, "undone");
    await undone.rollback();
    const savepoint = await begin({ transaction });
    await enqueue(savepoint, "savepoint");
    await transaction[end]();
    for (const tx of [transaction, undone, savepoint])
      await assert.rejects(enqueue(tx, "late"), NOT_OPEN);
  }
  await expectCommitted("commit", "savepoint");

  // Version 7 passes a managed transaction on to all queries in its callback.
  const implicit = db.transaction(() => enqueue(db, "root").then(() => Promise.reject(ROLL_BACK)));
  await assert.rejects(implicit, ROLL_BACK);
  await expectCommitted(...(version === "6" ? ["root"] : []));
  await db.close();
  if (version !== "6") return;

  const { hostname: host, port, username, pathname } = new URL(url);
  const write = { host, port, username, database: pathname.slice(1) };
  const settings: Options[] = [
    { query: { plain: true, nest: true } },
    { dialectOptions: { prependSearchPath: true } },
    { replication: { write, read: [{ ...write, database: "missing" }] } },
  ];
  for (const more of settings) {
    const configured = await open(version, url, more);
    assert.equal((await enqueue(configured, "configured")).outcome, "created");
    await expectCommitted("configured");
    await configured.close();
  }

  // The driver is never loaded, because the dialect is refused first.
  const { Sequelize, Transaction } = await import("sequelize");
  const sqlite = new Sequelize({ dialect: "sqlite", dialectModule: {} });
  await expectSqliteRefused(new Transaction(sqlite, {}));
}

async function checkPrisma8(): Promise<void> {
  const { open, openSqlite } = await import("./prisma8.js");
  const db = open(url);
  await checkCommon(db, (work) => db.transaction(work));

  const savepoint = await db.transaction(async (tx) => {
    await tx.transaction((inner) => enqueue(inner, "released"));
    const undone = tx.transaction(async (inner) => {
      await enqueue(inner, "undone");
      throw ROLL_BACK;
    });
    await assert.rejects(undone, ROLL_BACK);
    await enqueue(tx, "outer");
    return tx.transaction(async (inner) => inner);
  });
  await assert.rejects(enqueue(savepoint, "late"), NOT_OPEN);
  await expectCommitted("released", "outer");

  // Prisma rolls back at its timeout, while the callback is still running.
  const timedOut = Promise.withResolvers<AsyncTransaction>();
  const overdue = db.transaction(
    (tx) => {
      timedOut.resolve(tx);
      return new Promise(() => {});
    },
    { timeout: 3_000 },
  );
  await assert.rejects(overdue, { code: /TIMEOUT/ });
  await assert.rejects(enqueue(await timedOut.promise, "late"), NOT_OPEN);

  // A serialization failure keeps the form in which the application looks for it.
  const message = { dedup_key: "contested", correlation_id: "first" };
  const conflict = db.transaction(
    async (tx) => {
      await enqueue(tx, "takes a snapshot");
      await outbox.enqueue(pool, "paid", {}, message);
      await outbox.enqueue(tx, "paid", {}, message);
    },
    { isolationLevel: "Serializable" },
  );
  await assert.rejects(conflict, { name: "SqlQueryError", sqlState: "40001" });
  await expectCommitted("first");

  // outbox's own refusals on the server are translated.
  const begun = await outbox.inbox.begin("mail", ID);
  assert.equal(begun.outcome, "begun");
  await assert.rejects(outbox.inbox.record(db, "mail", ID), { name: "OutboxError", kind: "busy" });

  const batch = Array.from({ length: 10_000 }, () => ({ kind: "paid", body: {} }));
  const answers = await db.transaction((tx) => outbox.enqueueMany(tx, batch));
  assert.equal(new Set(answers.map(({ id }) => id)).size, batch.length);
  await pool.query("DELETE FROM jobs.dispatch_outbox");

  // The check after an asynchronous validation depends on the protocol, which a cursor changes.
  const validate = (value: unknown) => setTimeout(20, { value: value as object });
  const kinds = { paid: { body: { "~standard": { validate } } } };
  const slow = new OutboxClient(pool, { schema: "jobs", kinds });
  for (const client of [db, open(url, { batchSize: 1 })]) {
    await slow.enqueue(client, "paid", {}, { correlation_id: "root" });
    await client.transaction((tx) => slow.enqueue(tx, "paid", {}, { correlation_id: "tx" }));
    await expectCommitted("root", "tx");
    await client.close();
  }

  const sqlite = await openSqlite(":memory:");
  // @ts-expect-error the compiler refuses these too
  await expectSqliteRefused(sqlite);
  // @ts-expect-error
  await sqlite.transaction(expectSqliteRefused);
  await sqlite.close();
}

const CHECKS: Record<string, () => Promise<void>> = {
  TypeORM: checkTypeOrm,
  Sequelize: checkSequelize,
  Prisma: checkPrisma8,
};
await CHECKS[orm]();
await pool.end();
console.log("passed");
