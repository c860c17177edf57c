/** Progress on PostgreSQL: locks, roles and deletions by hand. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { OutboxClient } from "../../src/index.ts";
import { application, until } from "../fixtures/library.ts";
import { latch, output } from "../fixtures/output.ts";
import { freshRole } from "../fixtures/postgres/database.ts";

setDefaultTimeout(60_000);

async function shop() {
  const app = await application("postgres");
  const outbox = app.outbox();
  const add = () => outbox.enqueue(app.db, "job", {});
  const progressOf = async (id) => (await outbox.get(id))?.progress;
  const rows = async () => (await app.db.query(`TABLE ${app.schema}.dispatch_progress`)).rowCount;
  return { ...app, outbox, add, progressOf, rows };
}

test.each([
  ["message", "dispatch_outbox"],
  ["progress", "dispatch_progress"],
])("a locked %s delays only its own value, which follows later", async (_, table) => {
  await using app = await shop();
  await app.add();
  await app.add();
  const [locked, finish] = [latch(), latch()];
  const draining = app.outbox.drain({
    async job({ progress }) {
      progress(1);
      await locked.opened;
      progress(2);
      await finish.opened;
    },
  });
  await until(async () => (await app.rows()) === 2);

  await app.sql(`BEGIN; SELECT FROM ${app.schema}.${table} WHERE seq = 1 FOR UPDATE`);
  locked.open();
  await until(async () => (await app.progressOf(2)) === 2);
  expect(await app.progressOf(1)).toBe(1);

  await app.sql("COMMIT");
  await until(async () => (await app.progressOf(1)) === 2);
  finish.open();
  await draining;
});

test("the last value of a locked message is written with its outcome", async () => {
  await using app = await shop();
  await app.add();
  const [started, locked] = [latch(), latch()];
  const job = ({ progress }) => (started.open(), locked.opened.then(() => progress("last")));
  const draining = app.outbox.drain({ job });
  await started.opened;

  await app.sql(`BEGIN; SELECT FROM ${app.schema}.dispatch_outbox FOR UPDATE`);
  locked.open();
  await app.sql("SELECT pg_sleep(0.1); COMMIT");
  await draining;
  expect(await app.outbox.get(1)).toMatchObject({ status: "delivered", progress: "last" });
});

test("while the table is locked, outcomes and claims go on", async () => {
  await using app = await shop();
  using seen = output();
  for (let n = 0; n < 3; n += 1) await app.add();

  await app.sql(`BEGIN; LOCK ${app.schema}.dispatch_progress`);
  const job = async ({ progress }) => (progress(1), app.sql("SELECT pg_sleep(0.02)"));
  const counts = await app.outbox.drain({ job }, { concurrency: 1 });
  await app.sql("COMMIT");

  expect(counts).toMatchObject({ attempted: 3, delivered: 3 });
  await until(() => seen.logs.length === 3);
  for (const line of seen.logs) expect(line).toMatch(/cannot be stored: could not obtain lock/);
});

test("a value needs no claim lock", async () => {
  await using app = await shop();
  await app.add();
  const claimLock = `'${app.schema}.dispatch_outbox'::regclass::oid::integer, 0`;
  let rows;
  await app.outbox.drain(
    {
      async job({ progress }) {
        await app.sql(`SELECT pg_advisory_lock(${claimLock})`);
        progress(1);
        await until(async () => (rows = await app.rows()) > 0);
        await app.sql(`SELECT pg_advisory_unlock(${claimLock})`);
      },
    },
    { on_event() {} },
  );
  expect(rows).toBe(1);
});

test("a role without the table delivers, waits and purges, and leaves no progress", async () => {
  await using app = await shop();
  using seen = output();
  const role = await freshRole();
  await app.cli("migrate", "--grant", role, "run");
  await using pool = app.pool({ user: role });
  const limited = new OutboxClient(pool, { schema: app.schema });
  const handlers = { job: ({ progress }) => progress(1) };
  await app.add();
  await limited.drain(handlers);
  expect((await limited.get(1))?.progress).toBe(1);

  await app.sql(`REVOKE ALL ON ${app.schema}.dispatch_progress FROM ${role}`);
  await app.add();
  expect(await limited.drain(handlers)).toMatchObject({ delivered: 1 });
  await until(() => seen.logs.length > 0);
  expect(seen.logs).toEqual([expect.stringMatching(/cannot be stored: .*permission denied/)]);
  expect(await limited.wait(1, { on_progress() {} })).not.toHaveProperty("progress");

  await limited.purge(1);
  expect(await app.rows()).toBe(0);
});

test("a role that may only read tables gets the progress, and the state of a late message", async () => {
  await using app = await shop();
  const role = await freshRole();
  await app.sql(`GRANT pg_read_all_data TO ${role};
    REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA ${app.schema} FROM PUBLIC`);
  await app.add();
  await app.outbox.drain({ job: ({ progress }) => progress(1) });
  await app.add();

  await using pool = app.pool({ user: role });
  const reader = new OutboxClient(pool, { schema: app.schema });
  expect([(await reader.get(1))?.progress, (await reader.wait(1)).progress]).toEqual([1, 1]);
  // On a busy machine, the last poll can be too late to tell the state.
  const timeOut = () => reader.wait(2, { timeout: "1ms" }).catch(({ message }) => message);
  let message;
  await until(async () => (message = await timeOut()).includes("attempt"));
  expect(message).toBe("timed out after 1ms waiting for message 2 (pending, attempt 0/8)");
});

test.each(["DELETE FROM", "TRUNCATE"])("%s the messages deletes their progress", async (sql) => {
  await using app = await shop();
  await app.add();
  await app.outbox.drain({ job: ({ progress }) => progress(1) });
  expect(await app.rows()).toBe(1);
  await app.sql(`${sql} ${app.schema}.dispatch_outbox`);
  expect(await app.rows()).toBe(0);
});
