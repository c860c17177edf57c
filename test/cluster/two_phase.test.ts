/** Two-phase commit, which needs a server with its own settings. */
import { expect, test } from "bun:test";
import { SCHEMA } from "../../src/store/postgres/schema.ts";
import { until } from "../support/workstation.ts";
import { connectTo, startServer } from "../fixtures/postgres/server.ts";

test("while a runner is idle, an enqueue can be prepared, and a plain commit notifies", async () => {
  await using server = await startServer({ settings: { max_prepared_transactions: "2" } });
  await using sql = connectTo(`${server.url}/postgres`);
  await sql.unsafe(`CREATE SCHEMA outbox; ${SCHEMA}
    INSERT INTO outbox.dispatch_sleepers VALUES ('runner', 'infinity')`);
  const enqueue = `SELECT outbox.enqueue('k', 'd', ordering_key => 'a')`;
  for (const setup of ["", "SET CONSTRAINTS ALL IMMEDIATE; SET LOCAL outbox.notify = off;"]) {
    await sql.unsafe(`BEGIN; ${setup} ${enqueue}`);
    await sql.unsafe(`PREPARE TRANSACTION 'order'`);
    await sql.unsafe(`COMMIT PREPARED 'order'`);
  }
  const heard: string[] = [];
  await sql.listen("outbox", (payload) => void heard.push(payload));
  await sql.unsafe(enqueue);
  await until(() => heard.length === 1);
  expect(await sql.unsafe(`SELECT id FROM outbox.dispatch_outbox`)).toHaveLength(3);
  expect(await sql.unsafe(`TABLE outbox.dispatch_key_locks`)).toHaveLength(0);
}, 120_000);
