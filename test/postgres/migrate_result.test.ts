/** What `migrate` says about an older, a current and a later schema. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import pg from "pg";
import { OutboxClient } from "../../src/index.ts";
import { MIGRATIONS } from "../../src/store/postgres/schema.ts";
import { SCHEMA_REVISION } from "../../src/store/sqlite/version.ts";
import { Workstation } from "../support/workstation.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { installRevision } from "../fixtures/revisions.ts";

const LATEST = MIGRATIONS.length;
test("migrate says what it changed on PostgreSQL", async () => {
  await using schema = await freshSchema("");
  using host = new Workstation().settings({ database: schema.address });
  expect(await host.runLine("migrate --install")).toEndWith("; installed");
  expect(await host.runLine("migrate")).toEndWith("; already up to date");
  const same = { revision: LATEST, previous_revision: LATEST };
  expect(await host.jsonInProcess(["migrate"])).toMatchObject([{ ...same, changed: false }]);
  await schema.db.run(`TRUNCATE outbox.dispatch_schema`);
  expect(await host.jsonInProcess(["migrate"])).toMatchObject([{ ...same, changed: true }]);
  host.settings({ database: schema.address, limits: { payload: "2MiB" } });
  expect(await host.runLine("migrate")).toContain("raised the body limit");
  expect(await host.runLine("migrate")).toEndWith("; already up to date");
});

test("migrate says what it changed on SQLite", async () => {
  using host = new Workstation();
  const database = host.file("app.db");
  host.settings({ database });
  using db = new Database(database);
  db.run("CREATE TABLE orders (id)");
  installRevision(db, 8);
  const migrated = { revision: SCHEMA_REVISION, previous_revision: 8, changed: true };
  expect(await host.jsonInProcess(["migrate"])).toMatchObject([migrated]);
  expect(await host.runLine("migrate --install")).toEndWith("; already up to date");
  db.run("DROP INDEX dispatch_dead");
  expect(await host.runLine("migrate --install")).toEndWith("; repaired missing parts");
  using other = new Database(host.file("other.db"));
  other.run("CREATE TABLE orders (id)");
  expect(await host.runLine("migrate --install --db other.db")).toEndWith("; installed");
});

test("a later PostgreSQL revision is not damaged for lacking a name, but this one is", async () => {
  await using schema = await freshSchema();
  using host = new Workstation().settings({ database: schema.address });
  await schema.db.run(`DROP INDEX outbox.dispatch_tenant; DROP FUNCTION outbox.recount`);
  expect(await host.runLine("migrate", { code: 74 })).toContain("restore the database");

  await schema.db.run(`UPDATE outbox.dispatch_schema SET revision = revision + 1`);
  expect(await host.runLine("migrate")).toEndWith("; already up to date");
  const pool = new pg.Pool({ connectionString: schema.address });
  await new OutboxClient(pool, { schema: schema.name }).install();
});

test("a later SQLite revision is not damaged for lacking a name, but this one is", async () => {
  using host = new Workstation();
  await host.runLine("enqueue --kind k --to d");
  host.sql("DROP TABLE dispatch_samples");
  host.sql("DROP INDEX dispatch_dead");
  expect(await host.runLine("migrate --install", { code: 74 })).toContain("has lost outbox tables");

  host.sql("UPDATE dispatch_schema SET revision = revision + 1");
  expect(await host.runLine("migrate --install")).toEndWith("; already up to date");
  using db = new Database(host.database);
  await new OutboxClient(db).install();
  expect(db.query("SELECT 1 FROM sqlite_schema WHERE name = 'dispatch_dead'").get()).toBeNull();
});
