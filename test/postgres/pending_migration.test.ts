/** What `status`, runners and `migrate` say about an older schema, and about a current one. */
import { Database } from "bun:sqlite";
import { expect, spyOn, test } from "bun:test";
import pg from "pg";
import { createOutbox } from "../../src/index.ts";
import { MIGRATIONS } from "../../src/store/postgres/schema.ts";
import { SCHEMA_REVISION } from "../../src/store/sqlite/version.ts";
import { DISPATCH, TERMINAL, until, Workstation } from "../support/workstation.ts";
import { asUser } from "../fixtures/postgres/connecting.ts";
import { freshRole, freshSchema, uniqueName } from "../fixtures/postgres/database.ts";
import { installRevision, postgresRevision } from "../fixtures/revisions.ts";

const LATEST = MIGRATIONS.length;
const OLD = postgresRevision(7);
const PENDING = /migration is pending/;

/** Runs the command that a text suggests, in a shell. */
async function paste(host: Workstation, text: string): Promise<string> {
  const { stdout, stderr } = await host.sh(/outbox migrate.*/.exec(text)?.[0] ?? "");
  return stdout + stderr;
}

test("status gives advice that works for a source, and needs no attention", async () => {
  await using schema = await freshSchema(OLD);
  using host = new Workstation().settings({
    sources: { team: schema.address },
    dispatch: DISPATCH,
  });
  const status = await host.runLine("status");
  expect(status).toMatch(PENDING);
  expect(status).toContain("outbox migrate --source team");
  expect(await host.runLine("status --check")).toBe("");
  expect(await host.runLine("status --json --source team")).toContain('"needs_person":false');
  expect(await paste(host, status)).toEndWith(`revision ${LATEST}; migrated from revision 7\n`);
  for (const line of ["status", "run --once"])
    expect(await host.runLine(line)).not.toMatch(PENDING);
});

test.each(["user", "group"])(
  "another role is advised to log in for the owning %s",
  async (kind) => {
    await using schema = await freshSchema("");
    const [login, other] = [await freshRole(), await freshRole()];
    const owner = kind === "user" ? login : uniqueName();
    if (kind === "group") await schema.db.run(`CREATE ROLE ${owner} ROLE ${login}`);
    await schema.db.run(`ALTER SCHEMA ${schema.name} OWNER TO ${owner}; SET ROLE ${owner}; ${OLD};
    GRANT USAGE ON SCHEMA ${schema.name} TO ${other};
    GRANT ALL ON ALL TABLES IN SCHEMA ${schema.name} TO ${other}`);
    const database =
      kind === "user" ? asUser(other, schema.address) : `${schema.address}&user=${other}`;
    using host = new Workstation().settings({ database, dispatch: DISPATCH });
    const advice = await host.runLine(kind === "user" ? "status" : "run --once");
    expect(advice).toContain(`//${login}@`);
    expect(await paste(host, advice)).toContain("migrated from revision 7");
  },
);

test("the warning is logged hourly under cron, and at each start on a terminal or in a service", async () => {
  await using schema = await freshSchema(OLD);
  using host = new Workstation().settings({ database: schema.address, dispatch: DISPATCH });
  expect(await host.runLine("run --once")).toMatch(PENDING);
  expect(await host.runLine("run --once")).toBe("");
  expect(await host.runLine("run --once", { terminal: TERMINAL })).toMatch(PENDING);
  const runner = host.background("run");
  await host.runLine("enqueue --kind k --to d");
  await until(() => host.lines("sent").length === 1);
  expect(runner.readStderr()).toMatch(/warn .*migration is pending/);
  await schema.db.run(`UPDATE outbox.dispatch_told SET told_at = told_at - 3600`);
  expect(await host.runLine("run --once")).toMatch(PENDING);
});

test("library workers log it once, and report no error", async () => {
  await using schema = await freshSchema(OLD);
  using log = spyOn(console, "error").mockImplementation(() => {});
  const pool = new pg.Pool({ connectionString: schema.address });
  const outbox = createOutbox(pool, { schema: schema.name });
  const events: unknown[] = [];
  const options = { on_event: (event: unknown) => void events.push(event) };
  await outbox.drain({ k: () => {} }, options);
  await outbox.drain({ k: () => {} }, options);
  expect(log.mock.calls).toEqual([[expect.stringMatching(/migration is pending.*install\(\)/)]]);
  expect(events).toEqual([]);
});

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
