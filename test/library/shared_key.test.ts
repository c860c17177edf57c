/** `shared_key` and `--shared-key`: a dedup key that kinds or tenants share on purpose. */
import type { Database } from "bun:sqlite";
import { afterEach, describe, expect, setDefaultTimeout } from "bun:test";
import { asAsync } from "../fixtures/async_sqlite.ts";
import { application, ENGINES, errorOf } from "../fixtures/library.ts";
import { output } from "../fixtures/output.ts";
import { ID } from "../support/home.ts";
import { ordinaryIf, rareTest, test, testMatrix } from "../support/matrix.ts";
import { Workstation } from "../support/workstation.ts";

setDefaultTimeout(60_000);

const KEY = { dedup_key: "rebuild" };
const SHARED = { ...KEY, shared_key: true };
const ORIGIN = {
  OUTBOX_TENANT_ID: "acme",
  OUTBOX_USER_ID: "ann",
  OUTBOX_USER_ROLES: "admin",
  OUTBOX_CORRELATION_ID: "op-1",
};
const INHERITED = { tenant_id: "acme", user_id: "ann", user_roles: "admin" };
const NOBODY = { tenant_id: null, user_id: null, user_roles: null };

afterEach(() => Object.keys(ORIGIN).forEach((name) => delete process.env[name]));

describe.each([...ENGINES, "async sqlite"] as const)("%s", (client) => {
  const test = ordinaryIf(client === "sqlite");

  async function open() {
    const app = await application(client === "postgres" ? client : "sqlite");
    const tx = client === "async sqlite" ? asAsync(app.db as unknown as Database) : app.db;
    return Object.assign(app, { tx, client: app.outbox() });
  }

  test("one job at three priorities is enqueued once, and silently", async () => {
    await using app = await open();
    using seen = output();
    const once = { ...SHARED, on_duplicate: "keep_while_unfinished" } as const;
    const enqueue = (kind: string, options = once) => app.client.enqueue(app.tx, kind, {}, options);

    const { id } = await enqueue("sync_low");
    for (const kind of ["sync", "sync_high"])
      expect(await enqueue(kind)).toMatchObject({ id, outcome: "duplicate" });
    expect(seen.warnings).toEqual([]);

    // The option applies to one call, so the key is still guarded for all others.
    const unshared = { ...once, shared_key: false };
    expect(await Promise.try(() => enqueue("sync", unshared)).catch((it) => it)).toMatchObject({
      message: expect.stringContaining("another kind"),
      hint: expect.stringContaining("shared_key: true"),
    });

    await app.client.drain({ sync_low() {} });
    expect(await enqueue("sync_high")).toMatchObject({ outcome: "created" });
  });

  testMatrix(client === "sqlite" ? 1 : 0, [
    ["replace", ["acme expired", "globex pending"]],
    ["keep_while_unfinished", ["acme pending"]],
    [undefined, ["acme pending"]],
  ] as const)("tenants that are named share the key with %s", async (on_duplicate, expected) => {
    await using app = await open();
    const of = (tenant_id: string) => ({ kind: "k", body: {}, ...SHARED, tenant_id, on_duplicate });
    await app.client.enqueueMany(app.tx, [of("acme"), of("globex")]);

    const all = await app.client.list({ oldest_first: true });
    expect(all.map(({ tenant_id, status }) => `${tenant_id} ${status}`)).toEqual(expected);
    const unshared = [{ ...of("initech"), shared_key: null }];
    const error = await Promise.try(() => app.client.enqueueMany(app.tx, unshared)).catch(
      (it) => it,
    );
    expect(error.hint).toMatch(/tenant ID in the key.*shared_key: true/);
  });

  test("a shared message inherits no tenant or user, so an erasure leaves it", async () => {
    await using app = await open();
    Object.assign(process.env, ORIGIN);
    const shared = await app.client.enqueue(app.tx, "k", {}, SHARED);
    const own = await app.client.enqueue(app.tx, "k", {}, { dedup_key: "own" });
    expect(await app.client.get(own.id)).toMatchObject(INHERITED);

    await app.client.purge({ tenant_id: "acme" });
    await app.client.purge({ user_id: "ann" });
    expect(await app.client.list()).toMatchObject([
      { id: shared.id, ...NOBODY, correlation_id: "op-1" },
    ]);
  });
});

describe.each(ENGINES)("the CLI on %s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  const ENQUEUE = "enqueue --to me --text x --dedup-key rebuild".split(" ");

  test("--shared-key lifts the refusal that names it", async () => {
    await using app = await application(engine);
    const { stdout } = await app.cli(...ENQUEUE, "--kind", "a", "--tenant-id", "acme");
    const other = [...ENQUEUE, "--kind", "b", "--tenant-id", "globex"];

    const refused = await app.cli(...other);
    expect(refused).toMatchObject({
      code: 65,
      stderr: expect.stringContaining("add --shared-key"),
    });
    expect(await app.cli(...other, "--shared-key")).toMatchObject({ code: 0, stdout, stderr: "" });
  });

  rareTest("in a batch, the flag applies to the lines that have a key", async () => {
    await using app = await application(engine);
    const lines = [{}, { ...KEY, tenant_id: "acme" }, { ...KEY, tenant_id: "globex" }];
    const enqueue = (all: object[], ...flags: string[]) => {
      const batch = app.write("batch.jsonl", all.map((it) => JSON.stringify(it)).join("\n"));
      return app.cli("enqueue", "--kind", "k", "--to", "me", "--batch", batch, ...flags);
    };

    expect(await enqueue(lines)).toMatchObject({ code: 65 });
    expect(await enqueue(lines, "--shared-key")).toMatchObject({ code: 0 });
    expect(await enqueue([{ ...SHARED, tenant_id: "globex" }])).toMatchObject({ code: 0 });
    expect(await app.outbox().list()).toHaveLength(2);
  });
});

test("a delivery command's shared message inherits only the correlation ID", async () => {
  using home = new Workstation();
  const enqueue = ["enqueue", "--kind", "k", "--to", "me", "--dedup-key"];
  await home.run([...enqueue, "own"], { stdout: ID }, { env: ORIGIN });
  await home.run([...enqueue, "shared", "--shared-key"], { stdout: ID }, { env: ORIGIN });
  expect(home.rows()).toMatchObject([INHERITED, { ...NOBODY, correlation_id: "op-1" }]);
});

rareTest("the option needs a key, and is no way to reach past a tenant's view", async () => {
  await using app = await application("sqlite");
  const outbox = app.outbox();
  const enqueue = (options: object) => errorOf(() => outbox.enqueue(app.db, "k", {}, options));
  expect(await enqueue({ shared_key: true })).toContain("shared_key requires dedup_key");
  expect(await enqueue({ ...KEY, shared_key: "yes" })).toContain("must be true or false");
  expect(await app.cli("enqueue", "--kind", "k", "--to", "me", "--shared-key")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("--shared-key requires --dedup-key"),
  });

  const tenant = outbox.forTenant("acme");
  for (const method of ["list", "count", "cancel", "purge", "retry"] as const)
    expect(await errorOf(() => tenant[method](SHARED as never))).toContain("shared_key");
});
