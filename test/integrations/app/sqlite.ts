/** Runs the scenario on SQLite. Arguments: the client's name and a file. */
import type { BaseSQLiteDatabase } from "drizzle-orm/sqlite-core";
import { checkDriver, type Connection } from "./sqlite_driver.js";
import { check, CREATE_ORDERS, type Place } from "./scenario.js";

const [name, file] = process.argv.slice(2);
const openBetter = async (path = file) => new (await import("better-sqlite3")).default(path);
const openBun = async (path = file) => new (await import("bun:sqlite")).Database(path);

function run(db: Connection, place: Place): Promise<void> {
  db.exec(`PRAGMA journal_mode = WAL; PRAGMA busy_timeout = 30000; ${CREATE_ORDERS}`);
  return check(db, place, () =>
    db
      .prepare("SELECT id FROM orders")
      .all()
      .map((row) => Number((row as { id: unknown }).id)),
  );
}

async function runDriver(open: (path: string) => Promise<Connection>): Promise<void> {
  await checkDriver(await open(`${file}2`), await open(`${file}2`));
  for (const db of [await open(file), await open(":memory:")])
    await run(db, ({ outbox, insert, message, finish }) => {
      db.exec(`BEGIN IMMEDIATE; ${insert}`);
      try {
        const answer = finish(outbox.enqueue(db, ...message));
        db.exec("COMMIT");
        return answer;
      } catch (error) {
        db.exec("ROLLBACK");
        throw error;
      }
    });
}

const runDrizzle = (db: BaseSQLiteDatabase<"sync", unknown> & { $client: Connection }) =>
  run(db.$client, ({ outbox, insert, message, finish }) =>
    db.transaction(
      (tx) => {
        tx.run(insert);
        return finish(outbox.enqueue(tx, ...message));
      },
      { behavior: "immediate" },
    ),
  );

const CLIENTS: Record<string, () => Promise<void>> = {
  "bun:sqlite": () => runDriver(openBun),
  "better-sqlite3": () => runDriver(async (path) => (await openBetter(path)).defaultSafeIntegers()),
  async "node:sqlite"() {
    const { DatabaseSync } = await import("node:sqlite");
    await runDriver(async (path) => new DatabaseSync(path, { readBigInts: true }));
  },
  async "Drizzle on bun:sqlite"() {
    await runDrizzle((await import("drizzle-orm/bun-sqlite")).drizzle(await openBun()));
  },
  async "Drizzle on better-sqlite3"() {
    await runDrizzle((await import("drizzle-orm/better-sqlite3")).drizzle(await openBetter()));
  },
  async Kysely() {
    const { SqliteDialect } = await import("kysely");
    const database = await openBetter();
    await run(database, (await import("./kysely.js")).inKysely(new SqliteDialect({ database })));
  },
  async Knex() {
    const { inKnex, openKnex } = await import("./knex.js");
    const { db, connection } = await openKnex(file);
    await run(connection, inKnex(db));
    await db.destroy();
  },
  async "Prisma 7"() {
    const { PrismaBetterSqlite3 } = await import("@prisma/adapter-better-sqlite3");
    const { PrismaClient } = await import("generated-sqlite");
    const prisma = new PrismaClient({ adapter: new PrismaBetterSqlite3({ url: file }) });
    await run(await openBetter(), ({ outbox, id, message, finish }) =>
      prisma.$transaction(
        async (tx) => {
          await tx.orders.create({ data: { id } });
          return finish(await outbox.enqueue(tx, ...message));
        },
        { maxWait: 60_000, timeout: 60_000 },
      ),
    );
    await prisma.$disconnect();
  },
};

await CLIENTS[name]();
console.log("passed");
