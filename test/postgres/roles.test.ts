/** Roles that share an outbox: what they cannot do to each other, and how access is revoked. */
import { afterAll, expect, test } from "bun:test";
import type { Answer } from "../../src/core/dispatch.ts";
import { grant } from "../../src/store/postgres/grants.ts";
import { asUser, clientAt } from "../fixtures/postgres/connecting.ts";
import { admin, freshRole, freshSchema, Session } from "../fixtures/postgres/database.ts";
import { callEnqueue, resultOf } from "../fixtures/postgres/program.ts";
import { Looking } from "../web/looking.ts";
import { DISPATCH, Workstation } from "../support/workstation.ts";
import { BASELINE } from "../fixtures/revisions.ts";

const schema = await freshSchema("");
const host = new Workstation().settings({ database: schema.address, dispatch: DISPATCH });
afterAll(async () => {
  host[Symbol.dispose]();
  await schema[Symbol.asyncDispose]();
});

async function roleWith(...rights: string[]): Promise<string> {
  const role = await freshRole();
  for (const right of rights) await host.runLine(`migrate --install --grant ${role} ${right}`);
  return role;
}

const [shop, blog, sender] = [
  await roleWith("enqueue"),
  await roleWith("enqueue"),
  await roleWith("run"),
];
const as = (role: string): string => `--db ${asUser(role, schema.address)}`;
const hex = (): string => crypto.randomUUID().replaceAll("-", "");
const statusOf = ({ id }: { id: string }): Promise<string> =>
  schema.db.value(`SELECT status FROM outbox.dispatch_outbox WHERE id = $id`, { id });

async function enter(role: string, ...requests: object[]): Promise<Answer> {
  await using db = new Session(asUser(role, schema.address));
  const usual = { signal_id: "s", kind: "k", deliver_to: "d", max_attempts: 1, body: "{}" };
  const all = JSON.stringify(requests.map((fields) => ({ id: hex(), ...usual, ...fields })));
  return await db.value(`SELECT outbox.enter_all($all::jsonb) -> 0`, { all });
}

test("a duplicate reveals its ack token only to its own role and to readers", async () => {
  const [dedup_key, ack_token] = [hex(), hex()];
  const { id } = await enter(shop, { dedup_key, ack_token });
  for (const known of [{ dedup_key }, { id }, { id, dedup_key, replaces: "key" }])
    expect(await enter(blog, known)).toMatchObject({ id, ack_token: null, differs: [] });
  const member = await freshRole();
  await admin.run(`GRANT ${shop} TO ${member}`);
  for (const role of [shop, member, sender])
    expect(await enter(role, { dedup_key })).toMatchObject({ ack_token });
});

test("a role cancels by key what it may replace", async () => {
  const cancel = async (role: string, key: string): Promise<unknown> => {
    await using db = new Session(asUser(role, schema.address));
    return await db.value(`SELECT outbox.cancel_by_key($key)`, { key }).catch(String);
  };
  for (const role of [shop, sender]) {
    const dedup_key = hex();
    const message = await enter(shop, { dedup_key });
    expect(await cancel(blog, dedup_key)).toContain("permission denied to cancel");
    expect(await cancel(role, dedup_key)).toEqual({ changed: 1, refused: 0 });
    expect(await statusOf(message)).toBe("expired");
  }
  expect(await cancel(await roleWith("look"), hex())).toContain("permission denied for function");
});

test("an enqueue role replaces only its own messages by key", async () => {
  const replace = { dedup_key: hex(), replaces: "key" };
  const [first, second] = [await enter(shop, replace), await enter(shop, replace)];
  expect(await statusOf(first)).toBe("expired");
  expect(await resultOf(enter(blog, replace))).toStartWith("42501");
  await using pooled = new Session(schema.address);
  await pooled.run(`SET ROLE ${blog}`);
  const call = callEnqueue(pooled, { dedup_key: replace.dedup_key, on_duplicate: "replace" });
  expect(await resultOf(call)).toStartWith("42501");
  await enter(blog, { dedup_key: replace.dedup_key, dedup_window_seconds: 1e-6 });
  await enter(blog, replace);
  expect(await statusOf(second)).toBe("pending");
  await enter(sender, replace);
  expect(await statusOf(second)).toBe("expired");
});

test("keep_while_unfinished follows the holder of any role, and ends only an expired one", async () => {
  const single = { dedup_key: hex(), replaces: "finished" };
  const expired = await enter(shop, { ...single, expires_at: 1 });
  const holder = await enter(blog, { ...single, ack_token: hex() });
  expect(await statusOf(expired)).toBe("expired");
  expect(await enter(shop, single)).toMatchObject({ id: holder.id, ack_token: null, differs: [] });

  await host.runLine(`cancel ${holder.id}`);
  await using db = new Session(asUser(shop, schema.address));
  const options = { dedup_key: single.dedup_key, on_duplicate: "keep_while_unfinished" };
  expect(await callEnqueue(db, options)).toMatchObject({ outcome: "created" });
});

test("an enqueue role replaces only its own pings for a seat", async () => {
  const ping = (role: string): Promise<Answer> =>
    enter(role, { kind: "revival_ping", dedup_key: hex(), replaces: "seat" });
  const pings = [await ping(shop), await ping(blog), await ping(blog)];
  expect(await Promise.all(pings.map(statusOf))).toEqual(["pending", "expired", "pending"]);
});

test("an enqueue role stores no more than the owner allows", async () => {
  const body = JSON.stringify({ text: "x".repeat(1_048_576) });
  const deep = `{"a":${"[".repeat(600)}${"]".repeat(600)}}`;
  for (const fields of [{ body }, { signal_id: body }, { body: deep }])
    for (const batch of [[fields], [{}, fields]])
      expect(await resultOf(enter(shop, ...batch))).toStartWith("OX001");
  expect(await resultOf(enter(shop, {}, {}))).toBe("ok");
  expect(await resultOf(enter(sender, { body }))).toBe("ok");
  await schema.db.run(`UPDATE outbox.dispatch_schema SET max_body_bytes = 2000000`);
  expect(await resultOf(enter(shop, { body }))).toBe("ok");
});

test("a limits.payload above the default still applies after an upgrade", async () => {
  await using old = await freshSchema(BASELINE);
  using owner = new Workstation().settings({ database: old.address, limits: { payload: "3MiB" } });
  using producer = new Workstation().settings({
    database: old.address,
    limits: { payload: "9MiB" },
  });
  const limit = () => old.db.value(`SELECT max_body_bytes::int FROM outbox.dispatch_schema`);
  await owner.runLine(`migrate --grant ${sender} run`);
  expect(await limit()).toBe(3 * 1_048_576);
  // Only the owner raises the limit, and default settings do not lower it.
  await producer.runLine(`migrate --db ${asUser(sender, old.address)}`);
  await host.runLine(`migrate --db ${old.address}`);
  expect(await limit()).toBe(3 * 1_048_576);
});

test.each(["enqueue", "look", "run"])("after --revoke, a %s role can be dropped", async (right) => {
  const role = await roleWith(right);
  await host.runLine(`migrate --revoke ${role} ${as(sender)}`, { code: 77 });
  expect(await host.runLine(`migrate --revoke ${role}`)).not.toContain("still");
  expect(await resultOf(admin.run(`DROP ROLE ${role}`))).toBe("ok");
});

test("--revoke with a level keeps the others, and reports access that remains", async () => {
  const role = await roleWith("enqueue", "look");
  await host.runLine(`migrate --revoke ${role} enqueue`);
  await host.runLine(`ls ${as(role)}`);
  await host.runLine(`enqueue --kind k --to d ${as(role)}`, { code: 77 });
  await admin.run(`GRANT ${shop} TO ${role}`);
  expect(await host.runLine(`migrate --revoke ${role}`)).toContain("still has access");
  for (const wrong of [`${sender} look`, "postgres", "nobody"])
    await host.runLine(`migrate --revoke ${wrong}`, { code: 1 });
});

test("after a superuser's upgrade, the owner and a run role can use the new objects", async () => {
  await using old = await freshSchema("");
  const owner = await freshRole();
  await old.db.run(`ALTER SCHEMA ${old.name} OWNER TO ${owner}; SET ROLE ${owner}; ${BASELINE}`);
  await using superuser = clientAt(old.address);
  await grant(superuser, sender, "run");
  await host.runLine(`migrate --db ${old.address}`);
  for (const role of [owner, sender])
    await host.runLine(`enqueue --kind k --to d --now --db ${asUser(role, old.address)}`);
  expect(host.lines("sent")).toHaveLength(2);
});

test("the dashboard offers no changes in a source that its role can only read", async () => {
  const team = asUser(await roleWith("look"), schema.address);
  const { seq } = await enter(shop, {});
  await host.runLine("hold --kind k");
  using viewer = new Workstation().settings({ sources: { team }, dispatch: DISPATCH });
  const dashboard = new Looking(viewer);
  expect((await dashboard.overview()).isReadOnly).toBe(true);
  await viewer.enqueue({});
  const { isReadOnly, troubles: problems } = await dashboard.overview();
  expect(isReadOnly).toBe(false);
  const fixes = problems.flatMap((problem) => problem.remedies);
  expect(fixes.filter(({ command }) => command.includes("resume"))).toMatchObject([{ verb: null }]);
  expect((await dashboard.messages({ source: "team" })).isReadOnly).toBe(true);
  expect((await dashboard.message(`team:${seq}`)).isReadOnly).toBe(true);
  expect((await dashboard.message("default:1")).isReadOnly).toBe(false);
  expect((await new Looking(host, {}, as(sender).split(" ")).overview()).isReadOnly).toBe(false);
});

test("a role with run access erases a tenant, and stops its running attempt from being repeated", async () => {
  const { id } = await enter(shop, { tenant_id: "erased", kind: "erased" });
  await enter(shop, { tenant_id: "erased" });
  await schema.db.run(
    `UPDATE outbox.dispatch_outbox SET status = 'delivering', attempt = 1, lock_token = 'running',
       reason_code = 'dispatch.delivering.attempt', next_attempt_at = outbox.clock() + 3600
     WHERE id = $id`,
    { id },
  );
  await host.runInProcess(`purge --tenant-id erased ${as(sender)}`.split(" "), {
    code: 1,
    stdout: "1 message purged: 1 pending\n",
    stderr: /being delivered/,
  });
  const mark = `SELECT replaced_by FROM outbox.dispatch_outbox WHERE id = $id`;
  expect(await schema.db.value(mark, { id })).toBe("cancellation");
});
