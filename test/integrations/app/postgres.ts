/** Runs the scenario on PostgreSQL. Arguments: the client's name and a connection URL. */
import pg from "pg";
import { check, CREATE_ORDERS, type Place } from "./scenario.js";

const [name, url] = process.argv.slice(2);
const pool = new pg.Pool({ connectionString: url });
const run = (place: Place, db: object = pool) =>
  check(db, place, async () =>
    (await pool.query("SELECT id FROM orders ORDER BY id")).rows.map(({ id }) => id),
  );

type Drizzle = import("drizzle-orm/pg-core").PgDatabase<
  import("drizzle-orm/pg-core").PgQueryResultHKT
>;

const inDrizzle =
  (db: Drizzle): Place =>
  ({ outbox, insert, message, finish }) =>
    db.transaction(async (tx) => {
      await tx.execute(insert);
      return finish(await outbox.enqueue(tx, ...message));
    });

async function inTypeOrm(version: string): Promise<void> {
  const db = await (await import("./typeorm.js")).open(version, url);
  await run(({ outbox, insert, message, finish }) =>
    db.transaction(async (manager) => {
      await manager.query(insert);
      return finish(await outbox.enqueue(manager, ...message));
    }),
  );
  await db.destroy();
}

async function inSequelize(version: string): Promise<void> {
  const db = await (await import("./sequelize.js")).open(version, url);
  await run(({ outbox, insert, message, finish }) =>
    db.transaction(async (transaction) => {
      await db.query(insert, { transaction });
      return finish(await outbox.enqueue(transaction, ...message));
    }),
  );
  await db.close();
}

const CLIENTS: Record<string, () => Promise<void>> = {
  pg: () =>
    run(async ({ outbox, insert, message, finish }) => {
      const client = await pool.connect();
      try {
        await client.query(`BEGIN; ${insert}`);
        const answer = finish(await outbox.enqueue(client, ...message));
        await client.query("COMMIT");
        return answer;
      } catch (error) {
        await client.query("ROLLBACK");
        throw error;
      } finally {
        client.release();
      }
    }),
  async "Bun.SQL"() {
    const sql = new Bun.SQL(url);
    await run(
      ({ outbox, insert, message, finish }) =>
        sql.begin(async (tx) => {
          await tx.unsafe(insert);
          return finish(await outbox.enqueue(tx, ...message));
        }),
      sql,
    );
    await sql.close();
  },
  async "postgres.js"() {
    const { default: postgres } = await import("postgres");
    const sql = postgres(url, { transform: postgres.camel });
    await run(({ outbox, insert, message, finish }) =>
      sql.begin(async (tx) => {
        await tx.unsafe(insert);
        return finish(await outbox.enqueue(tx, ...message));
      }),
    );
    await sql.end();
  },
  async "Drizzle on pg"() {
    await run(inDrizzle((await import("drizzle-orm/node-postgres")).drizzle(pool)));
  },
  async "Drizzle on postgres.js"() {
    const db = (await import("drizzle-orm/postgres-js")).drizzle(url);
    await run(inDrizzle(db));
    await db.$client.end();
  },
  async "Drizzle on Bun.SQL"() {
    const db = (await import("drizzle-orm/bun-sql")).drizzle(url);
    await run(inDrizzle(db), db.$client);
    await db.$client.close();
  },
  async Kysely() {
    const { PostgresDialect } = await import("kysely");
    await run((await import("./kysely.js")).inKysely(new PostgresDialect({ pool })));
  },
  async Knex() {
    const db = (await import("knex")).default({ client: "pg", connection: url });
    await run((await import("./knex.js")).inKnex(db));
    await db.destroy();
  },
  "TypeORM 1": () => inTypeOrm("typeorm"),
  "TypeORM 0.3": () => inTypeOrm("typeorm03"),
  async "TypeORM's QueryRunner"() {
    const db = await (await import("./typeorm.js")).open("typeorm", url);
    await run(async ({ outbox, insert, message, finish }) => {
      const runner = db.createQueryRunner();
      await runner.startTransaction();
      try {
        await runner.query(insert);
        const answer = finish(await outbox.enqueue(runner, ...message));
        await runner.commitTransaction();
        return answer;
      } catch (error) {
        await runner.rollbackTransaction();
        throw error;
      } finally {
        await runner.release();
      }
    });
    await db.destroy();
  },
  "Sequelize 6": () => inSequelize("6"),
  "Sequelize 7": () => inSequelize("7"),
  async "Prisma 7"() {
    const { PrismaPg } = await import("@prisma/adapter-pg");
    const { PrismaClient } = await import("generated-postgresql");
    const prisma = new PrismaClient({ adapter: new PrismaPg(pool) });
    await run(({ outbox, id, message, finish }) =>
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
  async "Prisma 8"() {
    const db = (await import("./prisma8.js")).open(url);
    await run(({ outbox, id, message, finish }) =>
      db.transaction(async (tx) => {
        await tx.orm.public.Order.create({ id });
        return finish(await outbox.enqueue(tx, ...message));
      }),
    );
    await db.close();
  },
};

await pool.query(CREATE_ORDERS);
await CLIENTS[name]();
await pool.end();
console.log("passed");
