/** One tenant's messages, and filter values that are missing. This runs on Node too. */
import { describe, expect } from "bun:test";
import { application, ENGINES, errorOf, until } from "../fixtures/library.ts";
import { latch } from "../fixtures/output.ts";
import { ordinaryIf, rareTest, test } from "../support/matrix.ts";

const VERBS = ["retry", "cancel", "purge"] as const;
const NOTHING = { changed: 0, refused: 0 };
const seqsOf = (rows) => rows.map(({ seq }) => seq);

/** Messages 1 to 3 are delivered, and 4 to 6 are waiting: for acme, for other, and for no tenant. */
async function shop(engine) {
  const app = await application(engine);
  const outbox = app.outbox();
  const messages = ["acme", "other", null].map((tenant_id) => ({
    kind: "event",
    body: { text: "paid" },
    tenant_id,
    user_id: `${tenant_id}'s user`,
  }));
  await outbox.enqueueMany(app.db, messages);
  await outbox.drain({ event() {} });
  await outbox.enqueueMany(app.db, messages);
  const others = () => Promise.all([2, 3, 5, 6].map((seq) => outbox.get(seq)));
  return { ...app, outbox, others, acme: outbox.forTenant("acme") };
}

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  rareTest("a filter that hides its values is refused, instead of matching all", async () => {
    await using app = await shop(engine);
    class Scope {
      get tenant_id() {
        return app.schema ?? "acme";
      }
    }
    const own = { tenant_id: "acme" };
    for (const [filter, cause] of [
      [Promise.resolve(own), "is of type Promise"],
      [new Map(Object.entries(own)), "is of type Map"],
      [new URLSearchParams(own), "is of type URLSearchParams"],
      [new Scope(), "is of type Scope"],
      [Object.assign(Object.create(own), { kind: "event" }), "is inherited"],
    ])
      for (const call of ["list", "count", ...VERBS])
        expect(await errorOf(() => app.outbox[call](filter))).toContain(cause);

    const bare = Object.assign(Object.create(null), own);
    expect(seqsOf(await app.outbox.list(bare))).toEqual([4, 1]);
  });

  test("a tenant lists, pages and changes its own messages, and no others", async () => {
    await using app = await shop(engine);
    const { acme } = app;
    const before = await app.others();
    for (const filter of [
      undefined,
      { search: "PAID" },
      { tenant_id: undefined },
      { since: new Date(0) },
    ])
      expect(seqsOf(await acme.list(filter))).toEqual([4, 1]);
    expect(await acme.list({ after: 4 }, { bodies: true })).toMatchObject([
      { seq: 1, body: { text: "paid" } },
    ]);
    expect(await acme.get(1)).toEqual(await app.outbox.get(1));
    expect(await acme.cancel({ kind: "event" })).toEqual({ changed: 1, refused: 0 });
    expect(await acme.retry(4, { expires_in: "1h" })).toMatchObject({ outcome: "changed" });
    expect(await acme.purge("1")).toMatchObject({ outcome: "changed" });
    expect(await acme.purge({ all: true })).toEqual({ changed: 1, refused: 0 });
    expect(await acme.list()).toEqual([]);
    expect(await app.others()).toEqual(before);
  });

  rareTest("the message or the name of another tenant behaves like an unknown one", async () => {
    await using app = await shop(engine);
    const { acme } = app;
    const before = await app.others();
    for (const id of [...before.flatMap((it) => [it.seq, it.id]), 99, "no ID"]) {
      expect(await acme.get(id)).toBeNull();
      for (const verb of VERBS)
        expect(await acme[verb](id, { force: true })).toEqual({ outcome: "not_found" });
    }
    for (const id of [4, 5, 99])
      expect(await errorOf(() => acme.purge(id, { forse: true }))).toContain("unknown key");
    for (const verb of VERBS) expect(await acme[verb]({ tenant_id: "other" })).toEqual(NOTHING);
    expect(await acme.list({ tenant_id: "other" })).toEqual([]);
    expect(seqsOf(await acme.list({ tenant_id: ["other", "acme"] }))).toEqual([4, 1]);
    expect(await acme.cancel({ tenant_id: ["other", "acme"] })).toMatchObject({ changed: 1 });
    expect(await app.others()).toEqual(before);
  });

  rareTest("a purge by tenant or user counts the unfinished matches that it leaves", async () => {
    await using app = await shop(engine);
    const { outbox } = app;
    const dry = (filter) => outbox.purge(filter, { dry_run: true });
    const done = latch();
    const worker = outbox.work({ event: () => done.opened }, { concurrency: 1 });
    try {
      await until(async () => (await outbox.get(4))?.status === "delivering");
      for (const filter of [
        { tenant_id: "acme" },
        { tenant_id: "other", search: "paid" },
        { user_id: "acme's user" },
      ])
        expect(await dry(filter)).toEqual({ changed: 1, refused: 0, unfinished: 1 });
      expect(await dry({ all: true })).toStrictEqual({ changed: 3, refused: 0 });
      expect(await dry({ tenant_id: "acme", search: "refund" })).toStrictEqual(NOTHING);
      expect(await dry({ tenant_id: "acme", status: "delivered" })).toStrictEqual({
        changed: 1,
        refused: 0,
      });
      expect(await outbox.purge({ tenant_id: ["acme", "other"], search: "paid" })).toMatchObject({
        changed: 2,
        unfinished: 2,
      });
      expect(seqsOf(await outbox.list())).toEqual([6, 5, 4, 3]);
    } finally {
      done.open();
      await worker.stop();
    }
  });

  test("a change refuses any undefined filter value, and a read those of an owner", async () => {
    await using app = await shop(engine);
    const { outbox } = app;
    const before = await outbox.list();
    const refusal = (call, filter, options?) => errorOf(() => outbox[call](filter, options));

    for (const key of ["tenant_id", "user_id", "deliver_to", "dedup_key", "tenantId"])
      for (const value of [undefined, ["acme", undefined], Object.assign([], { length: 1 })]) {
        const filter = { kind: "event", [key]: value };
        const isOwner = /_id|_to/.test(key);
        for (const call of [...VERBS, "hold", "resume", ...(isOwner ? ["list", "count"] : [])])
          expect(await refusal(call, filter)).toContain(`${key} of ${call}() is undefined`);
        expect(await refusal("purge", filter, { dry_run: true })).toContain("is undefined");
      }
    expect(await outbox.list({ kind: undefined, after: undefined })).toEqual(before);
    expect(await outbox.count({ status: undefined })).toEqual(await outbox.count());
    expect(await outbox.holds()).toEqual([]);

    const own = outbox.forTenant("acme");
    const missing = { tenant_id: undefined, user_id: undefined, deliver_to: undefined };
    expect(seqsOf(await own.list(missing))).toEqual([4, 1]);
    expect(await own.count(missing)).toMatchObject([{ pending: 1, delivered: 1 }]);
  });
});

test("a missing tenant or filter value is refused, and changes nothing", async () => {
  await using app = await shop("memory");
  const before = await app.outbox.list();
  for (const id of [undefined, null, "", 7, ["acme"], {}, "acme\0", "\ud800"])
    expect(() => app.outbox.forTenant(id)).toThrow("the tenant ID of forTenant()");
  const mistakes = [
    [{ kind: "event", deliver_to: undefined }, "the filter deliver_to"],
    [{ all: true, kind: undefined }, "the filter kind"],
    [{ kind: [undefined] }, "is undefined"],
    [{ all: true, kind: "event" }, "cannot be combined"],
    [{}, "the filter is empty"],
    [{ all: false }, "the filter is empty"],
    [Promise.resolve(4), "the filter is empty"],
    [undefined, "id must be"],
    [null, "id must be"],
    [[4], "id must be"],
  ];
  for (const verb of VERBS)
    for (const [which, error] of mistakes)
      expect(await errorOf(() => app.acme[verb](which))).toContain(error);
  expect(await errorOf(() => app.acme.list(null))).toContain("must be an object");
  expect(await app.outbox.list()).toEqual(before);
});
