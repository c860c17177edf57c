/** Bodies that JSON cannot hold as they are, and bodies that fail a schema. This runs on Node too. */
import { describe, expect, test } from "bun:test";
import { runInNewContext } from "node:vm";
import * as v from "valibot";
import { customers } from "../fixtures/customers.ts";
import { application, ENGINES, errorOf } from "../fixtures/library.ts";
import { output } from "../fixtures/output.ts";
import { rareTest } from "../support/matrix.ts";

const CUT = "ok 😀".slice(0, -1);

describe.each([...ENGINES])("%s", (engine) => {
  test("a nested Set is refused with its path, wherever a body comes in", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const body = { plans: [{ "the tags": new Set(["a"]) }] };
    const batch = [{}, body].map((each) => ({ kind: "k", body: each }));
    const schedules = { daily: { kind: "k", every: "1d", body } };
    for (const call of [
      () => outbox.enqueue(app.db, "k", body),
      () => outbox.enqueueMany(app.db, batch),
      () => outbox.drain({ k() {} }, { schedules }),
    ])
      expect(await errorOf(call)).toContain('body.plans[0]["the tags"] is of type Set');
    expect(await outbox.list()).toEqual([]);
  });

  test("half of an emoji is stored as U+FFFD in a body, and refused elsewhere", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const body = { text: CUT, [CUT]: ["😀", "\\ud83d", "\ude00\ud83d"] };
    await outbox.enqueue(app.db, "k", body);
    await outbox.enqueueMany(app.db, [{ kind: "k", body }]);
    await outbox.revive(app.db, ["seat"], { reset_epoch: 0, text: CUT });

    const stored = { text: "ok \ufffd", "ok \ufffd": ["😀", "\\ud83d", "\ufffd\ufffd"] };
    const rows = await outbox.list({ oldest_first: true }, { bodies: true });
    expect(rows.map((row) => row.body)).toMatchObject([stored, stored, { text: "ok \ufffd" }]);
    for (const field of ["dedup_key", "ordering_key", "tenant_id", "deliver_to"])
      expect(await errorOf(() => outbox.enqueue(app.db, "k", {}, { [field]: CUT }))).toContain(
        `${field} is not valid Unicode`,
      );
  });

  test("an invalid body is retried, and does not open its receiver's breaker", async () => {
    await using app = await application(engine);
    using server = await customers();
    using _ = output();
    const old = app.outbox({ event: { body: v.object({ n: v.number() }) } });
    const fresh = app.outbox({ event: {} });
    const handlers = { event: server.hook() };
    for (let count = 0; count < 6; count += 1) await fresh.enqueue(app.db, "event", { n: "new" });
    expect(await old.drain(handlers)).toMatchObject({ retried: 6, dead_letter: 0 });
    expect(await old.circuits()).toEqual([]);

    await old.enqueue(app.db, "event", { n: 1 });
    expect(await old.drain(handlers)).toMatchObject({ delivered: 1 });
    expect(await fresh.drain(handlers, { skip_waits: true })).toMatchObject({ delivered: 6 });
  });
});

rareTest("every value whose contents JSON drops is refused", async () => {
  await using app = await application("memory");
  class Declined extends Error {
    override readonly name = "Declined";
    readonly [Symbol.toStringTag] = "Declined";
  }
  class Prices extends Map {
    readonly currency = "EUR";
  }
  for (const [value, type] of [
    [new Prices(), "Map"],
    [new Declined(), "Error"],
    [new DOMException("x"), "Error"],
    [Promise.resolve(), "Promise"],
    [runInNewContext("({ id: 1, then() {} })"), "Promise"],
    [runInNewContext("new Set()"), "Set"],
    [runInNewContext("new Map()"), "Map"],
    [runInNewContext("Object.assign(new TypeError(), { code: 1 })"), "Error"],
    [{ toJSON: () => new Set([1]) }, "Set"],
    [/x/, "RegExp"],
    [new WeakMap(), "WeakMap"],
    [new ArrayBuffer(1), "ArrayBuffer"],
    [new Blob(["x"]), "Blob"],
    [new Map().keys(), "Map Iterator"],
  ]) {
    const body = { a: { toJSON: () => [0, value] } };
    expect(await errorOf(() => app.outbox().enqueue(app.db, "k", body))).toContain(
      `body.a[1] is of type ${type},`,
    );
  }
});

rareTest("any other value is stored as JSON.stringify writes it", async () => {
  await using app = await application("memory");
  const outbox = app.outbox();
  const shared = { n: 1 };
  const body = {
    ...JSON.parse('{"__proto__":{"a":{}}}'),
    own: [new Set([1]), new Error("x")].map((it) => Object.assign(it, { toJSON: (key) => key })),
    copy: { toJSON: () => ({ n: 1, toJSON: () => "again" }) },
    empty: [{}, Object.create(null), new (class extends Object {})(), runInNewContext("({})")],
    bytes: [Buffer.from("a"), new Uint8Array(1), new Uint8Array(0)],
    scalars: [Object("s"), Object(1), new Date(0), new URL("http://a/")],
    raw: JSON.rawJSON?.("1.0"), // Node 20 lacks it
    dropped: [undefined, () => {}, Symbol("s"), Number.NaN],
    twice: [shared, shared],
    then: "a text",
  };
  const { id } = await outbox.enqueue(app.db, "k", body);
  expect((await outbox.get(id))?.payload).toContain(`"body":${JSON.stringify(body)}}`);
});
