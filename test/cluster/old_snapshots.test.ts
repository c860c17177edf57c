/** `status` names whatever holds vacuum back. Each test has a server to itself. */
import { $ } from "bun";
import { expect, setDefaultTimeout, test } from "bun:test";
import { serverProblems } from "../../src/diagnostics/database_problems.ts";
import { serverHealth } from "../../src/store/postgres/health.ts";
import { asUser, clientAt } from "../fixtures/postgres/connecting.ts";
import { Session } from "../fixtures/postgres/database.ts";
import { findPrograms } from "../fixtures/postgres/programs.ts";
import { startServer } from "../fixtures/postgres/server.ts";
import { until, Workstation } from "../support/workstation.ts";
import { standbyOf, useTransactionIds } from "./standby.ts";

setDefaultTimeout(120_000);

const SNAPSHOT = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1";

async function start(stack: AsyncDisposableStack) {
  const settings = { max_prepared_transactions: "2", wal_level: "logical", autovacuum: "off" };
  const { url } = stack.use(await startServer({ settings }));
  const address = `${url}/postgres`;
  const db = stack.use(new Session(address));
  await db.run("CREATE DATABASE other");
  await db.run("CREATE ROLE viewer LOGIN");
  const viewer = stack.use(clientAt(asUser("viewer", address)));
  /** The note that a role without privileges gets, if anything of this age counts as old. */
  const note = async (oldS = 0) =>
    serverProblems(await serverHealth(viewer, oldS), { path: address, source: null }).find(
      ({ why }) => why.includes("old snapshot"),
    );
  /** Pastes the suggested commands into a shell, and returns what the first one prints. */
  const follow = async (): Promise<string | undefined> => {
    const env = { PATH: `${(await findPrograms()).bin}:/usr/bin:/bin` };
    const printed = [];
    for (const fix of (await note())?.fixes ?? [])
      printed.push(await $`sh -c ${fix.command}`.env(env).text());
    return printed[0];
  };
  return { address, db, other: stack.use(new Session(`${url}/other`)), note, follow };
}

test("in another database, a writer is named and a reader is not", async () => {
  await using stack = new AsyncDisposableStack();
  const { other, note, follow } = await start(stack);
  await other.run("SET application_name = import");
  await other.run(SNAPSHOT);
  expect(await note()).toBeUndefined();
  await other.run("CREATE TABLE t ()");
  expect((await note())?.why).toEndWith("import (postgres), which has written in database other");
  expect(await follow()).toContain("CREATE TABLE t ()");
  await until(async () => (await note()) === undefined);
});

test("a prepared transaction is named instead of a query that only reaches back to it", async () => {
  await using stack = new AsyncDisposableStack();
  const { address, db, other, note, follow } = await start(stack);
  await other.run("BEGIN; CREATE TABLE t (); PREPARE TRANSACTION 'order 7'");
  await useTransactionIds(db, 25_000);
  await stack.use(new Session(address)).run(SNAPSHOT);
  expect(await note()).toMatchObject({
    why: expect.stringContaining("for prepared transaction 'order 7' in database other"),
    whatNext: expect.stringContaining("COMMIT PREPARED or ROLLBACK PREPARED"),
  });
  expect(await follow()).toMatch(/order 7 .* other/);
  // By the count of transactions it is old, but its time says otherwise.
  expect(await note(70)).toBeUndefined();
});

test.each([
  ["without a slot", null],
  ["with a slot", "reports"],
])("the feedback of a standby %s is named", async (_, slot) => {
  await using stack = new AsyncDisposableStack();
  const { address, db, note, follow } = await start(stack);
  const follower = stack.use(new Session(await standbyOf(address, stack)));
  const set = async (setting: string): Promise<void> => {
    await follower.run(`ALTER SYSTEM SET ${setting}`);
    await follower.run("SELECT pg_reload_conf()");
  };
  if (slot !== null) {
    await db.run(`SELECT pg_create_physical_replication_slot('${slot}')`);
    await set(`primary_slot_name = ${slot}`);
    await until(() => db.value("SELECT active FROM pg_replication_slots"));
  }
  expect(await note()).toBeUndefined();
  await set("hot_standby_feedback = on");
  await until(async () => (await note()) !== undefined);
  expect(await note()).toMatchObject({
    why: expect.stringMatching(/for standby walreceiver$/),
    whatNext: expect.stringContaining("hot_standby_feedback"),
  });
  expect(await follow()).toContain("walreceiver");
  expect(await note(300)).toBeUndefined();
  await set("hot_standby_feedback = off");
  await until(async () => (await note()) === undefined);
});

test("status names the slot of a standby that is gone, but no logical slot", async () => {
  await using stack = new AsyncDisposableStack();
  const { address, db, note, follow } = await start(stack);
  const home = stack.use(new Workstation()).settings({ database: address });
  await home.runLine("migrate --install");
  await home.runLine("migrate --grant viewer look");
  await db.run("SELECT pg_create_logical_replication_slot('changes', 'pgoutput')");
  await db.run("SELECT pg_create_physical_replication_slot('reports')");
  {
    await using standby = new AsyncDisposableStack();
    const follower = standby.use(new Session(await standbyOf(address, standby)));
    await follower.run("ALTER SYSTEM SET primary_slot_name = reports");
    await follower.run("ALTER SYSTEM SET hot_standby_feedback = on");
    await follower.run("SELECT pg_reload_conf()");
    await until(() => db.value("SELECT bool_or(xmin IS NOT NULL) FROM pg_replication_slots"));
  }
  await until(() => db.value("SELECT NOT bool_or(active) FROM pg_replication_slots"));
  await useTransactionIds(db, 99_000);
  expect(await home.runLine("status")).not.toContain("snapshot");
  await useTransactionIds(db, 1_000);
  expect(await home.runLine("status")).toMatch(/replication\s+slot\s+reports.*Start the standby/s);
  await follow();
  expect(await note()).toBeUndefined();
});
