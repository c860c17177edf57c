/** The server of the tests, and what can only be seen on a server that nobody else uses. */
import { expect, spyOn, test } from "bun:test";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { bunDriver } from "../../src/store/postgres/drivers/bun.ts";
import { Client } from "../../src/store/postgres/connection/client.ts";
import { createStore } from "../../src/store/postgres/engine.ts";
import { SCHEMA } from "../../src/store/postgres/schema.ts";
import { until } from "../support/workstation.ts";
import { freshSchema, Session } from "../fixtures/postgres/database.ts";
import { cached } from "../fixtures/postgres/programs.ts";
import { claiming, request } from "../support/world.ts";
import { countedEntropy, handClock } from "../support/basics.ts";

const STARTER = `
  const { startServer } = await import("./server.ts");
  globalThis.server = await startServer({ settings: { autovacuum: "off" } });
  console.log(server.url);
  await Bun.stdin.text();`;

test("an idle runner changes nothing on a server, which ends when its tests are killed", async () => {
  await using tests = Bun.spawn([process.execPath, "-e", STARTER], {
    cwd: join(import.meta.dir, "../fixtures/postgres"),
    stdin: "pipe",
    detached: true,
  });
  const url = new TextDecoder().decode((await tests.stdout.getReader().read()).value).trim();
  const client = new Client({ driver: bunDriver, url: `${url}/postgres`, lockTimeoutMs: 60_000 });
  await client.run(`CREATE SCHEMA outbox; ${SCHEMA}`);
  const store = createStore(client, { clock: handClock(), entropy: countedEntropy() });
  await store.enqueue([request({ ordering_key: "a" }), request({ ordering_key: "a" })]);
  const idle = claiming({ defaultLeaseS: null });
  await store.settleAndClaim(idle);
  expect(await store.changed()).toBe(true);
  await store.settleAndClaim(idle);
  expect(await store.changed()).toBe(false);
  await store.enqueue([request()]);
  expect(await store.changed()).toBe(true);

  const directory = dirname(await client.value<string>("SHOW data_directory"));
  process.kill(-tests.pid, "SIGKILL");
  while (existsSync(directory)) await Bun.sleep(25);
  expect(await store.now().catch(() => "gone")).toBe("gone");
  await store.close();
}, 120_000);

test("a test's schema is dropped although the statement of a killed runner is still running", async () => {
  const schema = await freshSchema("CREATE TABLE outbox.a (); CREATE TABLE outbox.b ()");
  await using runner = new Session(schema.address);
  // The drop locks the tables in the order of their creation, so it holds a and waits for b.
  await runner.run("BEGIN; TABLE outbox.b");
  const dropped = schema[Symbol.asyncDispose]().then(() => "dropped", String);
  await until(() => runner.isAwaited());
  // The drop began to wait first, so it loses the deadlock unless this process stalls for a second.
  await runner.run("TABLE outbox.a; COMMIT").catch(() => runner.run("ROLLBACK"));
  expect(await dropped).toBe("dropped");
  const { name } = schema;
  expect(await runner.all(`SELECT FROM pg_namespace WHERE nspname = $name`, { name })).toEqual([]);
});

test("the download of a server is announced before it begins", async () => {
  using log = spyOn(console, "error").mockImplementation(() => {});
  const download = cached("never-complete", "npm", () => {
    throw new Error(`after: ${log.mock.calls.join()}`);
  });
  expect(await download.catch(String)).toMatch(/after: downloading .* npm .*TEST_POSTGRES_BIN/);
});
