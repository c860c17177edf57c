/** What `status` says about a server, and that its fixes help. */
import { expect } from "bun:test";
import { serverProblems } from "../../src/diagnostics/database_problems.ts";
import { serverHealth } from "../../src/store/postgres/health.ts";
import { TestHome } from "../support/home.ts";
import { rareTest, test } from "../support/matrix.ts";
import { until } from "../support/workstation.ts";
import { asUser, clientAt } from "../fixtures/postgres/connecting.ts";
import { admin, freshRole, freshSchema, Session } from "../fixtures/postgres/database.ts";
import { startServer } from "../fixtures/postgres/server.ts";

/** Returns the statements that a text suggests for psql. */
function statementsIn(text: string): string[] {
  return Array.from(text.matchAll(/psql [^\s?]+ -c '(.*?)'/g), ([, statement = ""]) => statement);
}

test("status names risky defaults and a read-only server", async () => {
  await using schema = await freshSchema();
  using place = new TestHome();
  const role = await freshRole({ isSuperuser: true });
  await using client = clientAt(asUser(role, schema.address));
  const status = ["status", "--db", client.address];
  await admin.run(`ALTER ROLE ${role} SET synchronous_commit = off;
    ALTER ROLE ${role} SET default_transaction_isolation = serializable`);
  const risky = await place.runInProcess(status, {
    stdout: /synchronous_commit off.*uses SERIALIZABLE/s,
  });
  for (const statement of statementsIn(risky)) await client.run(statement);
  expect(await place.runInProcess(status, { stdout: /All is well/ })).not.toMatch(
    /commit|SERIALIZABLE/,
  );

  await admin.run(`ALTER ROLE ${role} SET default_transaction_read_only = on`);
  const stopped = await place.runInProcess(status, { code: 1, stdout: /the server is read-only/ });
  expect(await client.all(statementsIn(stopped)[0] ?? "")).not.toEqual([]);
});

rareTest("an old snapshot is named with the way to end it", async () => {
  // A writer in any database counts, so the shared server would name and end that of another test.
  await using server = await startServer({ settings: { autovacuum: "off" } });
  const address = `${server.url}/postgres`;
  await using client = clientAt(address);
  await using dump = new Session(address);
  await dump.run(`SET application_name = pg_dump`);
  await dump.run(`BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1`);
  expect((await serverHealth(client)).oldSnapshot).toBeNull();
  const [old] = serverProblems(await serverHealth(client, 0), {
    path: client.address,
    source: "team",
  });
  expect(old?.why).toMatch(/team .*old snapshot.*pg_dump \(postgres\)$/);
  for (const statement of statementsIn(JSON.stringify(old))) await client.run(statement);
  await until(async () => (await serverHealth(client, 0)).oldSnapshot === null);
});
