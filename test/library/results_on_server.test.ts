/** Results and `outbox.wait` on PostgreSQL: roles, locks and outages. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { OutboxClient, typed } from "../../src/index.ts";
import { freshRoles, restorePostgres } from "../compatibility/postgres_dump.ts";
import { application, errorOf, until } from "../fixtures/library.ts";
import { latch } from "../fixtures/output.ts";
import { asUser } from "../fixtures/postgres/connecting.ts";
import { type Fresh, freshRole, SERVER_URL } from "../fixtures/postgres/database.ts";
import { poolAt } from "../fixtures/postgres/pool.ts";
import { Relay } from "../fixtures/postgres/relay.ts";

setDefaultTimeout(60_000);

const kinds = { job: { result: typed<number>() } };
const HANDLERS = { job: () => 42 };

function clientOf({ address, db }: Fresh, role = "postgres") {
  const pool = poolAt(asUser(role, address));
  const outbox = new OutboxClient(pool, { kinds, schema: db.schema });
  return { pool, outbox, [Symbol.asyncDispose]: pool[Symbol.asyncDispose] };
}

/** Makes a role that has this privilege on all columns of the messages but one, and all others. */
async function roleWithout({ db }: Fresh, privilege: string, column: string): Promise<string> {
  const role = await freshRole();
  const columns = await db.value<string>(
    `SELECT string_agg(attname, ',') FROM pg_attribute
     WHERE attrelid = 'outbox.dispatch_outbox'::regclass AND attnum > 0 AND attname <> $column`,
    { column },
  );
  await db.run(`GRANT USAGE ON SCHEMA "${db.schema}" TO ${role};
    GRANT ALL ON ALL TABLES IN SCHEMA "${db.schema}" TO ${role};
    GRANT ALL ON ALL FUNCTIONS IN SCHEMA "${db.schema}" TO ${role};
    REVOKE ${privilege} ON outbox.dispatch_outbox, outbox.dispatch_whole FROM ${role};
    GRANT ${privilege} (${columns}) ON outbox.dispatch_outbox TO ${role}`);
  return role;
}

test("a role that may only enqueue cannot wait, and one that may look can", async () => {
  await using app = await application("postgres");
  const role = await freshRole();
  await app.cli("migrate", "--grant", role, "enqueue");
  await using pool = app.pool({ user: role });
  const outbox = new OutboxClient(pool, { kinds, schema: app.schema });
  const answer = await outbox.enqueue(pool, "job", {});
  await app.outbox(kinds).drain(HANDLERS);

  expect(await outbox.wait(answer).catch((error) => error)).toMatchObject({
    kind: "permission",
    hint: expect.stringContaining("outbox migrate --grant ROLE look"),
  });
  await app.cli("migrate", "--grant", role, "look");
  expect((await outbox.wait(answer)).result).toBe(42);
});

test("a migration lets a role with column grants store results, and read them only with bodies", async () => {
  // Release 0.13.0 is the last one without results.
  await using database = await restorePostgres("908589c0", await freshRoles());
  await database.db.run(`TRUNCATE outbox.dispatch_holds`);
  await using writer = clientOf(database, await roleWithout(database, "UPDATE", "payload"));
  await using reader = clientOf(database, await roleWithout(database, "SELECT", "payload"));
  await using owner = clientOf(database);
  await owner.outbox.install();

  const answer = await owner.outbox.enqueue(owner.pool, "job", {});
  await writer.outbox.drain(HANDLERS);
  expect((await writer.outbox.wait(answer)).result).toBe(42);
  for (const column of ["result", "result_error"]) {
    const select = `SELECT ${column} FROM "${database.db.schema}".dispatch_outbox`;
    expect(await errorOf(() => reader.pool.query(select))).toContain("permission denied");
  }

  // A role that gets its columns after the migration may lack the new ones.
  await using older = clientOf(database, await roleWithout(database, "UPDATE", "result"));
  const second = await owner.outbox.enqueue(owner.pool, "job", {});
  expect(await older.outbox.drain(HANDLERS)).toMatchObject({ attempted: 1, delivered: 1 });
  expect(await owner.outbox.wait(second)).not.toHaveProperty("result");
});

test("the result of a locked message is written with its outcome, after the others", async () => {
  await using app = await application("postgres");
  const outbox = app.outbox(kinds);
  const jobs = [1, 2].map(() => ({ kind: "job", body: {} }) as const);
  const [locked, free] = await outbox.enqueueMany(app.db, jobs);
  const finish = latch();
  const draining = outbox.drain({ job: () => finish.opened.then(() => 42) });
  await until(async () => (await outbox.list({ status: "delivering" })).length === 2);

  await app.sql(`BEGIN; SELECT FROM ${app.schema}.dispatch_outbox WHERE seq = 1 FOR UPDATE`);
  finish.open();
  expect((await outbox.wait(free)).result).toBe(42);
  expect(await outbox.get(locked.id)).not.toHaveProperty("result");

  await app.sql("COMMIT");
  await draining;
  expect((await outbox.wait(locked)).result).toBe(42);
});

test("a wait outlasts an outage, and names it if the time is up first", async () => {
  await using app = await application("postgres");
  using relay = await Relay.to(SERVER_URL);
  await using pool = app.pool({ port: Number(new URL(relay.address).port) });
  const outbox = new OutboxClient(pool, { schema: app.schema });
  const answer = await app.outbox(kinds).enqueue(app.db, "job", {});
  const waiting = outbox.wait(answer, { timeout: "1m" });
  const timeOut = () => outbox.wait(answer, { timeout: "1ms" }).catch((error) => error);
  await timeOut();

  relay.isRefusing = true;
  relay.cut();
  await app.outbox(kinds).drain(HANDLERS);
  await until(async () => (await timeOut()).message.includes("cannot be reached"));
  relay.isRefusing = false;
  expect((await waiting).result).toBe(42);
});
