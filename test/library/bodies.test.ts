/** Bodies that JSON cannot hold as they are, and bodies that fail a schema. This runs on Node too. */
import { describe, expect } from "bun:test";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { runInNewContext } from "node:vm";
import * as v from "valibot";
import { typed } from "../../src/index.ts";
import { customers } from "../fixtures/customers.ts";
import { application, ENGINES, errorOf } from "../fixtures/library.ts";
import { output } from "../fixtures/output.ts";
import { ordinaryIf, rareTest, test } from "../support/matrix.ts";

const CUT = "ok 😀".slice(0, -1);

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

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

  test("an Error is stored as its name, message, code and status, and its cause's", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const cause = Object.assign(new TypeError("refused"), { code: "ECONNREFUSED" });
    const error = Object.assign(new Error("no charge", { cause }), {
      status: 502,
      token: "s3cr3t",
    });
    await outbox.enqueue(app.db, "k", error);
    await outbox.enqueueMany(app.db, [{ kind: "k", body: { order: 7, errors: [error] } }]);

    const stored = {
      name: "Error",
      message: "no charge",
      status: 502,
      cause: { name: "TypeError", message: "refused", code: "ECONNREFUSED" },
    };
    const rows = await outbox.list({ oldest_first: true }, { bodies: true });
    expect(rows.map((row) => row.body)).toEqual([stored, { order: 7, errors: [stored] }]);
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
  class Money {
    readonly #cents = 100;
    get cents() {
      return this.#cents;
    }
  }
  class Euros extends Money {}
  class Prices extends Map {
    readonly currency = "EUR";
  }
  for (const [value, type] of [
    [new Prices(), "Map"],
    [new Money(), "Money"],
    [new Euros(), "Euros"],
    [runInNewContext("new (class Id { #id = 1; get id() { return this.#id } })()"), "Id"],
    [Promise.resolve(), "Promise"],
    [runInNewContext("({ id: 1, then() {} })"), "Promise"],
    [runInNewContext("new Set()"), "Set"],
    [runInNewContext("new Map()"), "Map"],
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
  class Order {
    readonly cents = 100;
    get euros() {
      return this.cents / 100;
    }
  }
  class Decimal {
    readonly #digits = "1.10";
    get digits() {
      return this.#digits;
    }
    toJSON() {
      return this.#digits;
    }
  }
  class Ping {
    send() {}
  }
  const body = {
    ...JSON.parse('{"__proto__":{"a":{}}}'),
    own: [new Set([1]), new Map()].map((it) => Object.assign(it, { toJSON: (key) => key })),
    copy: { toJSON: () => ({ n: 1, toJSON: () => "again" }) },
    empty: [{}, Object.create(null), new (class extends Object {})(), runInNewContext("({})")],
    instances: [new Order(), new Decimal(), new Ping(), runInNewContext("new (class {})()")],
    likeAnError: { name: "Error", message: "x", stack: "y", token: "z" },
    bytes: [Buffer.from("a"), new Uint8Array(1), new Uint8Array(0)],
    scalars: [Object("s"), Object(1), new Date(0), new URL("http://a/")],
    raw: JSON.rawJSON("1.0"),
    dropped: [undefined, () => {}, Symbol("s"), Number.NaN],
    twice: [shared, shared],
    then: "a text",
  };
  const { id } = await outbox.enqueue(app.db, "k", body);
  expect((await outbox.get(id))?.payload).toContain(`"body":${JSON.stringify(body)}}`);
});

/** Enqueues an error as the whole body and within one, and returns what both store of it. */
async function storedOf(error: object) {
  await using app = await application("memory");
  const outbox = app.outbox();
  await outbox.enqueue(app.db, "k", error);
  await outbox.enqueue(app.db, "k", { errors: [error], next: { n: 1 } });
  const [whole, nested] = await outbox.list({ oldest_first: true }, { bodies: true });
  expect(nested.body).toEqual({ errors: [whole.body], next: { n: 1 } });
  return whole.body;
}

const errorWith = (fields: object) => Object.assign(new Error("x"), fields);
const PLAIN = { name: "Error", message: "x" };

function fail(): never {
  throw new Error("unreadable");
}

rareTest("an Error of any class or realm is stored", async () => {
  class Declined extends Error {
    override readonly name = "Declined";
    readonly [Symbol.toStringTag] = "Declined";
  }
  // Under Jest, a DOMException is no instance of the test's Error.
  const foreign =
    "({ __proto__: { [Symbol.toStringTag]: 'DOMException', name: 'Error', message: 'x' } })";
  for (const [error, stored] of [
    [new Declined("x"), { ...PLAIN, name: "Declined" }],
    [new DOMException("x", "AbortError"), { ...PLAIN, name: "AbortError", code: 20 }],
    [new AggregateError([errorWith({ token: 1 })], "x"), { ...PLAIN, name: "AggregateError" }],
    [Object.assign(Object.create(Error.prototype), { message: "x", token: 1 }), PLAIN],
    [
      runInNewContext("Object.assign(new TypeError('x'), { token: 1 })"),
      { ...PLAIN, name: "TypeError" },
    ],
    [runInNewContext(foreign), PLAIN],
    [Object.setPrototypeOf(errorWith({ token: 1 }), { name: "Error" }), PLAIN],
  ])
    expect(await storedOf(error)).toEqual(stored);
});

rareTest("the errors of real calls are stored without their other fields", async () => {
  for (const [call, fields] of [
    [() => readFileSync("/no/such/file"), { code: "ENOENT" }],
    [() => execFileSync("sh", ["-c", "exit 3"]), { status: 3 }],
    [() => v.parse(v.object({ n: v.number() }), { token: "s3cr3t" }), { name: "ValiError" }],
  ] as const) {
    const error = await (async () => call())().catch((thrown) => thrown);
    expect(await storedOf(error)).toEqual({ name: "Error", message: error.message, ...fields });
  }
});

rareTest("no field or cause of an Error makes the enqueue throw", async () => {
  const circular = errorWith({});
  circular.cause = errorWith({ cause: circular });
  const revoked = Proxy.revocable({}, {});
  revoked.revoke();
  for (const [error, fields] of [
    [errorWith({ code: 2n ** 64n, status: { token: 1 } }), { code: "18446744073709551616" }],
    [errorWith({ code: Symbol("s"), status: Number.NaN, request: new Set() }), {}],
    [Object.defineProperties(errorWith({}), { code: { get: fail }, cause: { get: fail } }), {}],
    [errorWith({ cause: "timed out" }), { cause: { message: "timed out" } }],
    [errorWith({ cause: { status: 401, headers: { token: 1 } } }), { cause: { status: 401 } }],
    [errorWith({ cause: { token: 1 } }), {}],
    [errorWith({ cause: revoked.proxy }), {}],
    [errorWith({ cause: errorWith({ toJSON: () => ({ token: 1 }) }) }), { cause: PLAIN }],
    [circular, { cause: PLAIN }],
    [errorWith({ message: "y".repeat(2_000_000) }), { message: `${"y".repeat(8_192)}…` }],
  ])
    expect(await storedOf(error)).toEqual(Object.assign({}, PLAIN, fields));

  let chain = errorWith({});
  for (let length = 0; length < 10_000; length += 1) chain = errorWith({ cause: chain });
  expect(JSON.stringify(await storedOf(chain)).match(/"cause"/g)).toHaveLength(5);
});

/** Like the error of axios, whose `toJSON` has the request with its headers. */
class RequestError extends Error {
  toJSON() {
    return { config: { headers: { "X-Session": "s3cr3t" } } };
  }
}

test("the toJSON of an Error is ignored, unless the program calls it", async () => {
  const error = new RequestError("x");
  const foreign = runInNewContext("Object.assign(new Error('x'), { toJSON: () => 's3cr3t' })");
  for (const each of [error, foreign, { toJSON: () => error }, errorWith({ toJSON: fail })])
    expect(await storedOf(each)).toEqual(PLAIN);
  expect(await storedOf(error.toJSON())).toEqual(error.toJSON());
});

rareTest("so it is in a whole body, a result, a webhook's output and a thrown object", async () => {
  await using app = await application("memory");
  using server = await customers();
  const error = new RequestError("x");
  const Revived = v.pipe(
    v.object({}),
    v.transform(() => ({ error })),
  );
  const outbox = app.outbox({ returns: { result: typed() }, throws: {}, posts: { body: Revived } });
  await outbox.enqueue(app.db, "returns", error);
  await outbox.enqueue(app.db, "throws", {});
  await outbox.enqueue(app.db, "posts", {}, { deliver_to: "acme" });
  await outbox.drain(
    {
      returns: () => [error],
      throws: () => Promise.reject({ step: 2, error }),
      posts: server.hook(),
    },
    { on_event() {} },
  );

  const { body, result } = await outbox.get(1);
  expect([body, result]).toEqual([PLAIN, [PLAIN]]);
  const thrown = await outbox.get(2);
  expect(JSON.parse(thrown.last_error)).toEqual({ step: 2, error: PLAIN });
  expect(JSON.stringify(thrown)).not.toContain("s3cr3t");
  expect(server.requests.map((each) => JSON.parse(each.body))).toEqual([{ error: PLAIN }]);
});

rareTest("a schema, a typed kind and a webhook get what is stored of an Error", async () => {
  await using app = await application("memory");
  using server = await customers();
  using seen = output();
  const Stored = v.strictObject({ name: v.string(), message: v.string() });
  const Revived = v.pipe(
    Stored,
    v.transform(({ message }) => errorWith({ message, token: 1 })),
  );
  const outbox = app.outbox({
    checked: { body: v.object({ error: Stored }) },
    revived: { body: v.object({ error: Revived }) },
    typed: { body: typed<{ error: Error; at: string }>() },
  });
  const error = errorWith({ when: new Date() });
  const to = { deliver_to: "acme" };
  await outbox.enqueue(app.db, "checked", { error }, to);
  await outbox.enqueue(app.db, "revived", { error }, to);
  await outbox.enqueue(app.db, "typed", { error, at: new Date().toISOString() }, to);

  const hook = server.hook();
  await outbox.drain({ checked: hook, revived: hook, typed: hook });
  expect(server.requests.map(({ body }) => JSON.parse(body).error)).toEqual([PLAIN, PLAIN, PLAIN]);
  expect(seen.warnings).toEqual([]);
});
