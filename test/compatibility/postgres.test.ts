/** This program on the released PostgreSQL schema, before and after `outbox migrate`. */
import { expect, test } from "bun:test";
import { grant, keepingGrants } from "../../src/store/postgres/grants.ts";
import { MIGRATIONS } from "../../src/store/postgres/schema.ts";
import { readSchemaState, requireRevision } from "../../src/store/postgres/version.ts";
import { inProcess } from "../support/in_process.ts";
import { until, Workstation } from "../support/workstation.ts";
import { asUser, clientAt, failureOf } from "../fixtures/postgres/connecting.ts";
import { admin, freshRole, freshSchema } from "../fixtures/postgres/database.ts";
import { type Run, succeed } from "./releases.ts";
import { ackToken, commandLines, fill, SETTINGS } from "./scenario.ts";
import { BASELINE } from "../fixtures/revisions.ts";

const ENQUEUE = "enqueue --kind k --to d";

function runAt(place: Workstation, address: string): Run {
  return (args) => inProcess(args, { cwd: place.home, env: place.env({ OUTBOX_DB: address }) });
}

test("the baseline is the schema that 05bde28 installs", () => {
  expect(Bun.SHA256.hash(BASELINE, "hex")).toBe(
    "32b35d1fe2baced2a0513efae5e38fc8d307a2a2c1f27c367c3b632a2da77da9",
  );
});

test("every command works on the baseline, and only migrate changes the schema", async () => {
  await using schema = await freshSchema(BASELINE);
  using place = new Workstation().settings(SETTINGS);
  const run = runAt(place, schema.address);
  await fill(run);
  for (const line of commandLines(await ackToken(run, 3))) {
    expect(await readSchemaState(schema.db)).toEqual({ version: 1, revision: 1 });
    expect([line, await run(line.split(" "))]).toMatchObject([line, { code: 0 }]);
  }
  expect(await readSchemaState(schema.db)).toEqual({ version: 1, revision: MIGRATIONS.length });
});

test.each([
  [
    "a worker's record",
    null,
    "run --once",
    `UPDATE outbox.dispatch_runners SET path = 'handlers:[]'`,
  ],
  ["a runner's record", true, "run --once", "SELECT"],
  ["a command's exit code", true, `${ENQUEUE} --now`, "DELETE FROM outbox.dispatch_runners"],
])("after %s, the migration sets had_runner to %p", async (_, had_runner, line, sql) => {
  await using schema = await freshSchema(BASELINE);
  using place = new Workstation().settings(SETTINGS);
  await succeed(runAt(place, schema.address), line);
  await schema.db.run(sql);
  await succeed(runAt(place, schema.address), "migrate");
  expect(await schema.db.get("SELECT had_runner FROM outbox.dispatch_seen")).toEqual({
    had_runner,
  });
});

test("only the owner migrates, and messages and grants survive", async () => {
  await using schema = await freshSchema(BASELINE);
  await schema.db.run(`REVOKE ALL ON ALL FUNCTIONS IN SCHEMA ${schema.name} FROM PUBLIC`);
  await using client = clientAt(schema.address);
  using place = new Workstation().settings(SETTINGS);
  const login = async (right: "enqueue" | "look" | "run"): Promise<string> => {
    const role = await freshRole();
    await grant(client, role, right);
    return asUser(role, schema.address);
  };
  const [producer, viewer, runner] = [
    await login("enqueue"),
    await login("look"),
    await login("run"),
  ];
  await fill(runAt(place, runner));
  const messages = `SELECT to_json(w)::text FROM outbox.dispatch_whole w ORDER BY seq`;
  const before = await schema.db.all(messages);
  expect((await failureOf(requireRevision(client, "dedup", "x"))).hint).toContain("outbox migrate");
  await place.runInProcess(["migrate", "--db", runner], { code: 77, stderr: /schema owner/ });

  await succeed(runAt(place, schema.address), "migrate");
  await requireRevision(client, "dedup", "x");
  expect(await schema.db.all(messages)).toEqual(before);
  await client.write((db) =>
    db.run(keepingGrants(db.schema, `CREATE FUNCTION outbox.added() RETURNS int STABLE RETURN 1;`)),
  );
  await using application = clientAt(producer);
  await using reader = clientAt(viewer);
  await application.run(`SELECT outbox.enqueue('k', 'd')`);
  await reader.run(`SELECT outbox.added()`);
  expect((await failureOf(application.run(`SELECT outbox.added()`))).kind).toBe("permission");
  expect((await failureOf(reader.run(`SELECT outbox.enqueue('k', 'd')`))).kind).toBe("permission");
  await succeed(runAt(place, producer), ENQUEUE);
  await succeed(runAt(place, viewer), "stats --json");
  await succeed(runAt(place, runner), "run --once");
});

test("a migration that waits for a long transaction lets others enqueue", async () => {
  await using schema = await freshSchema(BASELINE);
  using place = new Workstation();
  const run = runAt(place, schema.address);
  await schema.db.run(`BEGIN; SELECT outbox.enqueue('k', 'd')`);
  const migrated = succeed(run, "migrate");
  await until(() =>
    admin.value(`SELECT EXISTS (SELECT FROM pg_locks
      WHERE NOT granted AND relation = '${schema.name}.dispatch_outbox'::regclass)`),
  );
  await succeed(run, ENQUEUE);
  await schema.db.run(`COMMIT`);
  await migrated;
  expect(await place.jsonInProcess(["ls", "--db", schema.address])).toHaveLength(2);
});
