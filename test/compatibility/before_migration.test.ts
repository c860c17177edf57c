/**
 * This program on the PostgreSQL schema of release 0.13.0, between an upgrade and its migration.
 * Producers store their messages, and everything else names the migration.
 */
import { expect } from "bun:test";
import { OutboxClient, type WorkerEvent } from "../../src/index.ts";
import { MIGRATIONS } from "../../src/store/postgres/schema.ts";
import {
  PRODUCER_REVISION,
  readSchemaState,
  REQUIRED_REVISION,
} from "../../src/store/postgres/version.ts";
import { output } from "../fixtures/output.ts";
import { asUser } from "../fixtures/postgres/connecting.ts";
import { freshRole, uniqueName } from "../fixtures/postgres/database.ts";
import { poolAt } from "../fixtures/postgres/pool.ts";
import { rareTest, test } from "../support/matrix.ts";
import { DISPATCH, until, Workstation } from "../support/workstation.ts";
import { freshRoles, restorePostgres } from "./postgres_dump.ts";

const RELEASE = "908589c0";
const ENQUEUE = "enqueue --kind k --to d";
const NEEDS_MIGRATION = `needs a migration from schema revision 34 to ${REQUIRED_REVISION}`;

/** A database of that release without messages, and a host whose settings name it. */
async function unmigrated(role: "owner" | "run" = "owner", settings: object = {}) {
  await using stack = new AsyncDisposableStack();
  const roles = await freshRoles();
  const database = stack.use(await restorePostgres(RELEASE, roles));
  const { db } = database;
  await db.run(`TRUNCATE outbox.dispatch_outbox, outbox.dispatch_holds, outbox.dispatch_runners,
    outbox.dispatch_destinations RESTART IDENTITY CASCADE`);

  const address = asUser(roles[role], database.address);
  const host = stack.use(new Workstation());
  host.settings({ database: address, dispatch: DISPATCH, ...settings });
  const poolOf = (user: string) => owned.use(poolAt(asUser(user, database.address)));
  const statuses = (): Promise<string[]> =>
    db.value(`SELECT coalesce(json_agg(status ORDER BY seq), '[]') FROM outbox.dispatch_outbox`);
  const owned = stack.move();
  return Object.assign(owned, { roles, database, db, address, host, poolOf, statuses });
}

/** Runs the command that a text suggests, in a shell. */
async function paste(host: Workstation, text: string): Promise<string> {
  const { stdout, stderr } = await host.sh(/outbox migrate.*/.exec(text)?.[0] ?? "");
  return stdout + stderr;
}

test("the floors are the revision of that release, and one that a migration reaches", async () => {
  await using old = await unmigrated();
  expect((await readSchemaState(old.db))?.revision).toBe(PRODUCER_REVISION);
  expect(REQUIRED_REVISION).toBeLessThanOrEqual(MIGRATIONS.length);
});

test("commands exit 78 with a command that works, and migrate nothing themselves", async () => {
  await using old = await unmigrated();
  const { host } = old;
  let error = "";
  for (const line of [
    "ls",
    "status --json",
    "show 1",
    "hold --all",
    "run --once --dry-run",
    "run",
    "run --once",
  ]) {
    error = await host.runLine(line, { code: 78 });
    expect([line, error]).toEqual([line, expect.stringContaining(NEEDS_MIGRATION)]);
  }
  expect(await host.runLine("status", { code: 1 })).toMatch(
    /Delivery has stopped.*outbox migrate/s,
  );

  expect(await paste(host, error)).toContain("migrated from revision 34");
  await host.runLine("run --once");
});

test("every form of enqueue and revive stores, and a runner sends it after the migration", async () => {
  await using old = await unmigrated("run");
  const { host } = old;
  await host.runLine(`${ENQUEUE} --dedup-key a --on-duplicate keep_while_unfinished`);
  await host.runLine(`${ENQUEUE} --to e`);
  await host.runLine(`${ENQUEUE} --batch -`, { stdin: "{}\n{}\n" });
  await host.runLine("revive seat --reset-in 1h");
  for (const flags of ["--now", "--now --to e"])
    expect(await host.runLine(`${ENQUEUE} ${flags}`)).toMatch(/not sent now.*outbox migrate/);
  await host.runLine(`${ENQUEUE} --now --dedup-key a --on-duplicate fail`, { code: 1 });
  expect(await old.statuses()).toEqual(Array<string>(9).fill("pending"));

  await host.runLine(`migrate --db ${asUser(old.roles.owner, old.database.address)}`);
  await host.runLine("run --once");
  expect(host.lines("sent")).toHaveLength(8);
  // The role has got the privilege for the function that claims a stored message.
  await host.runLine(`${ENQUEUE} --now --to e`);
  expect(host.lines("sent")).toHaveLength(10);
});

test("exec keeps its job's exit code, and leaves its report and alert to a runner", async () => {
  await using old = await unmigrated();
  const { host } = old;
  const job = ["exec", "--name", "a", "--overdue", "1h", "--", "sh", "-c", "exit 7"];
  await host.run(job, { code: 7, stderr: /the report was not sent now: .*outbox migrate/ });
  expect(await old.statuses()).toEqual(["pending", "pending"]);
  expect(host.lines("sent")).toEqual([]);

  await host.runLine("migrate");
  await host.runLine("run --once");
  await host.run(job, { code: 7 });
  expect(host.lines("sent")).toHaveLength(1);
});

rareTest.each(["user", "group"])(
  "another role is told to log in for the owning %s",
  async (kind) => {
    await using old = await unmigrated("run");
    const { host, roles } = old;
    if (kind === "group") {
      const group = uniqueName();
      await old.db.run(`CREATE ROLE ${group} ROLE ${roles.owner};
      REASSIGN OWNED BY ${roles.owner} TO ${group}`);
    }
    const advice = await (kind === "user"
      ? host.runLine("status", { code: 1 })
      : host.runLine("ls", { code: 78 }));
    expect(advice).toContain(`//${roles.owner}@`);
    expect(await paste(host, advice)).toContain("migrated from revision 34");
  },
);

test("the other sources keep working, and the exit code tells of the unmigrated one", async () => {
  await using old = await unmigrated();
  const { host } = old;
  host.settings({ sources: { team: old.address }, dispatch: DISPATCH, run: { interval: "1s" } });
  for (const line of [ENQUEUE, `${ENQUEUE} --source team`]) await host.runLine(line);

  const advice = /outbox migrate --source team/;
  expect(await host.runLine("run --once", { code: 78 })).toMatch(advice);
  expect(host.lines("sent")).toHaveLength(1);
  expect(await host.runLine("ls", { code: 74 })).toMatch(
    /delivered.*outbox migrate --source team/s,
  );
  expect(await host.runLine("status", { code: 1 })).toMatch(advice);

  host.background("run");
  await host.runLine(ENQUEUE);
  await until(() => host.lines("sent").length === 2);
  await host.runLine("migrate --source team");
  await until(() => host.lines("sent").length === 3);
});

rareTest("a runner that cannot start sends its runner_error alert directly", async () => {
  await using old = await unmigrated("owner", { alerts: { to: "me", on: ["runner_error"] } });
  const { host } = old;
  await host.runLine("run --once", { code: 78 });
  host.aheadS = 600;
  await host.runLine("run --once", { code: 78 });
  expect(host.lines("sent")).toHaveLength(1);
});

test("the library stores in the caller's transaction, with no privilege on a table", async () => {
  await using old = await unmigrated();
  const role = await freshRole();
  await old.db.run(`GRANT USAGE ON SCHEMA outbox TO ${role};
    GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA outbox TO ${role}`);
  const pool = old.poolOf(role);
  // Each call is the first of its client, and so carries the check.
  const outbox = (): OutboxClient => new OutboxClient(pool);
  const single = { dedup_key: "a", on_duplicate: "keep_while_unfinished" } as const;

  await outbox().enqueue(pool, "k", {}, single);
  await outbox().cancelByKey(pool, "a");
  await outbox().enqueueMany(pool, [{ kind: "k", body: {}, ...single }]);
  await outbox().revive(pool, ["seat"], { reset_epoch: 4e9 });
  expect(await outbox().inbox.record(pool, "consumer", "a".repeat(32))).toBe(true);
  expect(await old.statuses()).toEqual(["expired", "pending", "pending"]);
});

rareTest("install() of a role that does not own the schema names the migration", async () => {
  await using old = await unmigrated();
  const outbox = new OutboxClient(old.poolOf(old.roles.run));
  expect(await outbox.install().catch(String)).toContain("one is pending from revision 34");
});

rareTest(
  "a conflicting dedup key is refused before the migration, unless it is shared",
  async () => {
    await using old = await unmigrated();
    using _ = output();
    const pool = old.poolOf(old.roles.run);
    const outbox = new OutboxClient(pool);
    const enqueue = (kind: string, shared_key = false) =>
      outbox.enqueue(pool, kind, {}, { dedup_key: "a", tenant_id: kind, shared_key });
    await enqueue("mail");
    expect(await enqueue("invoice").catch(String)).toContain("another tenant");
    expect(await enqueue("invoice", true)).toMatchObject({ outcome: "duplicate" });
  },
);

test("the library's other calls name install(), and a waiting worker starts after it", async () => {
  await using old = await unmigrated();
  using _ = output();
  const pool = old.poolOf(old.roles.run);
  const outbox = new OutboxClient(pool);
  const answer = await outbox.enqueue(pool, "k", {});
  const handlers = { k() {} };
  const refusal = { kind: "settings", hint: expect.stringContaining("install()") };

  for (const call of [
    () => outbox.list(),
    () => outbox.drain(handlers),
    () => outbox.deliver(answer, handlers),
  ])
    expect(await call().catch((error: unknown) => error)).toMatchObject(refusal);
  expect(await outbox.metrics()).toMatch(/^outbox_source_up\S* 0$/m);

  const events: WorkerEvent[] = [];
  const worker = outbox.work(handlers, { on_event: (event) => void events.push(event) });
  old.defer(async () => void (await worker.stop()));
  await until(() => events.length > 0);
  expect(events).toMatchObject([{ type: "error", error: refusal }]);
  expect(await worker.health()).toMatchObject({ ok: false });

  await new OutboxClient(old.poolOf(old.roles.owner)).install();
  await until(async () => (await old.statuses())[0] === "delivered");
});
