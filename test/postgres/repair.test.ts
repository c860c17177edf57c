/** What test cleaners and logical replication leave behind, and how `migrate` repairs it. */
import { expect, test } from "bun:test";
import { install } from "../../src/store/postgres/migrate.ts";
import { MIGRATIONS, SCHEMA } from "../../src/store/postgres/schema.ts";
import { DISPATCH, until, Workstation } from "../support/workstation.ts";
import { clientAt } from "../fixtures/postgres/connecting.ts";
import { type Fresh, freshSchema } from "../fixtures/postgres/database.ts";
import { callEnqueue } from "../fixtures/postgres/program.ts";
import { BASELINE } from "../fixtures/revisions.ts";

const ENQUEUE = "enqueue --kind k --to d";
const COUNTS = `SELECT reason, n FROM outbox.dispatch_totals
  WHERE name IN ('status', 'dead') AND n <> 0`;

function hostOf({ address }: Fresh): Workstation {
  return new Workstation().settings({ database: address, dispatch: DISPATCH });
}

async function truncateAll({ db, name }: Fresh): Promise<void> {
  const tables = await db.value<string>(
    `SELECT string_agg(schemaname || '.' || tablename, ',') FROM pg_tables WHERE schemaname = $name`,
    { name },
  );
  await db.run(`TRUNCATE ${tables} RESTART IDENTITY`);
}

test.each([
  ["released", BASELINE],
  ["latest", SCHEMA],
])("migrate repairs the %s schema after every table was truncated", async (_, text) => {
  await using schema = await freshSchema(text);
  using host = hostOf(schema);
  await truncateAll(schema);
  const { id } = await callEnqueue(schema.db);
  expect(await host.runLine("ls", { code: 74 })).toContain("outbox migrate --db");
  expect(
    (await host.runLine("migrate --json")).split("\n", 1).map((line): unknown => JSON.parse(line)),
  ).toMatchObject([
    { revision: MIGRATIONS.length, repaired: expect.arrayContaining(["schema version"]) },
  ]);
  await host.runLine("run --once");
  expect(host.lines("sent")).toEqual([id]);
  expect(await schema.db.all(`TABLE outbox.dispatch_seen`)).toHaveLength(1);
  expect(await host.runLine("migrate --json")).not.toContain("repaired");
});

test("a live runner reports the lost version, and resumes after the library's install", async () => {
  await using schema = await freshSchema();
  await using client = clientAt(schema.address);
  using host = hostOf(schema);
  const first = await callEnqueue(schema.db);
  const runner = host.background("run");
  // A runner exits if its first pass fails, and it registers as a sleeper before that pass ends.
  await until(() =>
    schema.db.value(`SELECT bool_and(status = 'delivered') FROM outbox.dispatch_outbox`),
  );
  await until(() => schema.db.value(`SELECT EXISTS (TABLE outbox.dispatch_sleepers)`));
  await schema.db.run(`TRUNCATE outbox.dispatch_schema`);
  const { id } = await callEnqueue(schema.db);
  await until(() => runner.readStderr().includes("schema version"));
  expect(runner.readStderr()).toContain("outbox migrate");
  await install(client);
  await until(() => host.lines("sent").length > 1 || runner.hasExited());
  expect(host.lines("sent")).toEqual([first.id, id]);
}, 60_000);

test("truncating the messages resets their counts and history", async () => {
  await using schema = await freshSchema();
  using host = hostOf(schema);
  for (const line of [ENQUEUE, "enqueue --kind k --to bad", "run --once"]) await host.runLine(line);
  await schema.db.run(`SELECT outbox.count_moves()`);
  await host.runLine(ENQUEUE);
  await schema.db.run(`INSERT INTO outbox.dispatch_fallbacks (seq, due_at) VALUES (1, 0)`);
  await schema.db.run(`TRUNCATE outbox.dispatch_outbox`);
  expect(await schema.db.all(`SELECT seq FROM outbox.dispatch_fallbacks`)).toEqual([]);
  await host.runLine(ENQUEUE);
  expect(await schema.db.all(COUNTS)).toEqual([{ reason: "pending", n: 1 }]);
  expect(await schema.db.all(`SELECT id FROM outbox.status_transitions`)).toHaveLength(1);
});

test("migrate rebuilds counters and ordering from the messages", async () => {
  await using schema = await freshSchema();
  using host = hostOf(schema);
  const { id } = await callEnqueue(schema.db, { ordering_key: "a" });
  await schema.db.run(`TRUNCATE outbox.dispatch_marks, outbox.dispatch_uncounted`);
  await host.runLine("migrate");
  await host.runLine("run --once");
  expect(host.lines("sent")).toEqual([id]);
  expect(await schema.db.all(COUNTS)).toEqual([{ reason: "delivered", n: 1 }]);
});

test("errors from lagging sequences point to migrate, which advances them", async () => {
  await using schema = await freshSchema();
  using host = hostOf(schema);
  await host.runLine("hold --kind a");
  await schema.db.run(`SELECT outbox.enqueue('k', 'd') FROM generate_series(1, 30);
    SELECT setval(oid, 1, false) FROM pg_class
    WHERE relkind = 'S' AND relnamespace = '${schema.name}'::regnamespace`);
  const lines = [ENQUEUE, "hold --kind b"];
  for (const line of lines) {
    const error = await host.runLine(line, { code: 74 });
    expect(error).toMatch(/sequences.*outbox migrate/s);
    expect(error).not.toContain("trigger");
  }
  expect(await host.runLine("migrate")).toContain("sequences");
  for (const line of lines) await host.runLine(line);
  expect((await host.listField("seq")).at(-1)).toBe(31);
});
