/** The class `OutboxClient`. test:integrations runs this on Node too. */
// oxlint-disable typescript/unbound-method -- these tests show that the methods are bound
import { describe, expect } from "bun:test";
import { OutboxClient } from "../../src/index.ts";
import { application, ENGINES, errorOf, until } from "../fixtures/library.ts";
import { ordinaryIf, rareTest, test } from "../support/matrix.ts";

const kinds = { mail: {}, report: { max_attempts: 2 } };
const quiet = { on_event() {} };
const NONE = {
  pending: 0,
  due: 0,
  delivering: 0,
  delivered: 0,
  acked: 0,
  dead_letter: 0,
  expired: 0,
};

const clientOf = (app, options = {}) =>
  new OutboxClient(app.db, { kinds, schema: app.schema, ...options });

function down() {
  throw new Error("down");
}

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("every method works after it is taken from a spread copy", async () => {
    await using app = await application(engine);
    const { db } = app;
    const { install, enqueue, enqueueMany, cancelByKey, deliver, drain, work, ...rest } =
      clientOf(app);
    const { get, list, count, attempts, stats, circuits, metrics, forTenant } = rest;
    const { retry, cancel, purge, ack, hold, holds, resume, release, revive, inbox } = rest;
    await install();
    expect(rest.kinds).toBe(kinds);

    const first = await enqueue(db, "mail", { n: 1 }, { tenant_id: "acme", ack_required: true });
    expect(await deliver(first, { mail() {} })).toMatchObject({ attempted: 1, retried: 0 });
    expect(await ack(first.id, first.ack_token)).toBe("acked");
    expect(await get(first.id)).toMatchObject({ status: "acked", body: { n: 1 } });
    expect(await inbox.record(db, "depot", first.id)).toBe(true);

    const [failing, reminder] = await enqueueMany(db, [
      { kind: "report", body: {} },
      { kind: "mail", body: {}, dedup_key: "trial:7", delay: "1d" },
    ]);
    await drain({ report: down }, { ...quiet, circuit: { failures: 1 } });
    expect(await attempts(failing.id)).toMatchObject([{ error: "down", http: null }]);
    expect(await attempts(999)).toEqual([]);
    expect(await circuits()).toMatchObject([{ deliver_to: "report", failures: 1 }]);
    expect(await stats()).toMatchObject({ depth: 2, open_circuits: 1 });
    expect(await metrics()).toMatch(/^outbox_source_up\S* 1$/m);
    expect(await count()).toEqual([
      { kind: "mail", ...NONE, pending: 1, acked: 1 },
      { kind: "report", ...NONE, pending: 1 },
    ]);
    expect(await forTenant("acme").list()).toMatchObject([{ id: first.id }]);

    expect(await cancelByKey(db, "trial:7")).toEqual({ changed: 1, refused: 0 });
    expect(await cancel(failing.id)).toMatchObject({ outcome: "changed" });
    expect(await purge(failing.id)).toMatchObject({ outcome: "changed" });
    expect(await retry(reminder.id)).toMatchObject({ outcome: "changed" });
    await hold({ kind: "mail" }, { note: "repairs" });
    expect(await holds()).toMatchObject([{ kind: "mail", note: "repairs" }]);
    expect(await resume({ kind: "mail" })).toMatchObject({ holds: 1 });
    expect(await release("report")).toBe(true);
    expect(await revive(db, ["builder"], { reset_epoch: 0 })).toMatchObject([{ seq: 4 }]);

    const { health, stop, done } = { ...work({ mail() {} }) };
    await until(async () => (await list({ status: "delivered" })).length === 1);
    await until(async () => (await health()).ok);
    await stop();
    expect(await done).toMatchObject({ delivered: 1 });
    expect(await health()).toEqual({ ok: false, reason: "stopped" });
  });

  test("revive joins the transaction, and leaves its pings to a runner", async () => {
    await using app = await application(engine);
    const outbox = clientOf(app, { strict: true });
    const reset_epoch = 32_000_000_000;
    const outcomes = async (options) =>
      (await outbox.revive(app.db, ["a", "b"], options)).map(({ outcome }) => outcome);
    for (const end of ["ROLLBACK", "COMMIT"]) {
      await app.sql("BEGIN");
      expect(await outcomes({ reset_epoch })).toEqual(["created", "created"]);
      await app.sql(end);
    }
    expect(await outcomes({ reset_epoch })).toEqual(["duplicate", "duplicate"]);

    await outcomes({ reset_epoch: reset_epoch + 600, replace: true, text: "go" });
    const ping = { next_attempt_at: reset_epoch + 600, expires_at: reset_epoch + 4_200 };
    expect(await outbox.list({ status: "pending" }, { bodies: true })).toMatchObject([
      { ...ping, kind: "revival_ping", deliver_to: "b", body: { text: "go" } },
      { ...ping, kind: "revival_ping", deliver_to: "a" },
    ]);
    expect(await outbox.release("revival_ping")).toBe(false);
  });

  test("revive with the ID of a message points to retry", async () => {
    await using app = await application(engine);
    const outbox = clientOf(app);
    const { id, seq } = await app.outbox().enqueue(app.db, "k", {});
    for (const given of [[id], [seq], [[id]], [app.db, id], [app.db, seq]])
      expect(await (async () => outbox.revive(...given))().catch((error) => error)).toMatchObject({
        kind: "data",
        hint: expect.stringContaining("outbox.retry(id)"),
      });
  });

  rareTest("revive stores all of its pings or none, and fails as its client does", async () => {
    await using app = await application(engine);
    const outbox = clientOf(app);
    const call = () => outbox.revive(app.db, ["a", ""], { reset_epoch: 0 });
    if (engine === "sqlite") expect(call).toThrow("the seat");
    else expect(await call().catch(String)).toContain("the seat");
    expect(await errorOf(() => outbox.revive(app.db, ["a"], {}))).toContain("reset_epoch");
    expect(await outbox.revive(app.db, [], { reset_epoch: 0 })).toEqual([]);
    expect(await outbox.list()).toEqual([]);

    const twice = await outbox.revive(app.db, ["a", "a"], { reset_epoch: 0, replace: true });
    expect(twice).toMatchObject([{ outcome: "created" }, { outcome: "duplicate" }]);
  });

  rareTest("a spread copy and a proxy keep the kinds and options of their client", async () => {
    await using app = await application(engine);
    const client = clientOf(app, { strict: true });
    const { ...copy } = client;
    for (const outbox of [client, copy, new Proxy(client, {})]) {
      await outbox.enqueue(app.db, "mail", {}, { dedup_key: "k" });
      expect(await outbox.cancelByKey(app.db, "k")).toMatchObject({ changed: 1 });
      expect(await outbox.circuits()).toEqual([]);
      expect(await outbox.metrics()).toContain('kind="report"');
      const list = () => outbox.forTenant("acme").list({ tenant_id: undefined });
      expect(await errorOf(list)).toContain("tenant_id of list() is undefined");

      const worker = outbox.work({ mail() {} });
      await worker.stop();
      expect(await worker.health()).toEqual({ ok: false, reason: "stopped" });
    }
  });

  test("a tenant counts only its own messages", async () => {
    await using app = await application(engine);
    const outbox = clientOf(app, { strict: true });
    for (const tenant_id of ["acme", "acme", "other", null])
      await outbox.enqueue(app.db, "mail", {}, { tenant_id, delay: "1d" });
    const { count } = outbox.forTenant("acme");
    const pending = async (filter) => (await count(filter)).map((each) => each.pending);

    expect(await pending()).toEqual([2, 0]);
    expect(await pending({ tenant_id: ["other", "acme"], kind: "mail" })).toEqual([2]);
    expect(await pending({ tenant_id: "other" })).toEqual([0, 0]);
    expect(await errorOf(() => count({ tenant_id: undefined }))).toContain("is undefined");
    expect(await errorOf(() => count({ tenant_id: [] }))).toContain("must not be empty");
    expect(await errorOf(() => outbox.count({ kind: "mial" }))).toContain("unknown kind");
    expect(() => outbox.forTenant("")).toThrow("the tenant ID");
  });
});

test("the client has bound every method", async () => {
  await using app = await application("memory");
  const client = clientOf(app);
  const methods = Object.getOwnPropertyNames(OutboxClient.prototype);
  expect(methods.filter((name) => !Object.hasOwn(client, name))).toEqual(["constructor"]);
  expect(client.enqueue(app.db, "mail", {})).toMatchObject({ outcome: "created" });
});

rareTest("the override of a subclass calls super, and survives destructuring", async () => {
  await using app = await application("memory");
  class Audited extends OutboxClient {
    seen = [];
    override get(id) {
      this.seen.push(id);
      return super.get(id);
    }
  }
  const outbox = new Audited(app.db);
  const { id } = outbox.enqueue(app.db, "mail", {});
  const { get } = outbox;
  expect(await get(id)).toMatchObject({ id });
  expect(outbox.seen).toEqual([id]);
});

rareTest("an error in the arguments names the constructor", async () => {
  await using app = await application("memory");
  expect(() => new OutboxClient({})).toThrow("new OutboxClient() takes a pg Pool");
  expect(() => clientOf(app, { kind: {} })).toThrow('"kind" in new OutboxClient() options');
});

rareTest("deliver says what comes first if it gets a database there", async () => {
  await using app = await application("memory");
  const outbox = clientOf(app);
  const answer = outbox.enqueue(app.db, "mail", {});
  const error = await errorOf(() => outbox.deliver(app.db, answer, { mail() {} }));
  expect(error).toContain("deliver() takes the result of enqueue()");
});
