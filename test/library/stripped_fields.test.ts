/** A webhook sends the output of the kind's schema. This runs on Node too. */
import { describe, expect } from "bun:test";
import { createHmac } from "node:crypto";
import * as v from "valibot";
import { typed, webhook } from "../../src/index.ts";
import { customers, ignore, keyOf } from "../fixtures/customers.ts";
import { application, ENGINES } from "../fixtures/library.ts";
import { output } from "../fixtures/output.ts";
import { rareTest, test } from "../support/matrix.ts";

const user = { id: 7, password_hash: "s3cret" };
const User = v.object({ id: v.number() });
const schemaOf = (change) => ({ "~standard": { validate: (it) => ({ value: change(it) }) } });

/** Sends a body twice. It is stored as this JSON text, as another program may have written it. */
async function send(schema, stored: string, wrap = (hook) => hook, options = {}) {
  await using app = await application("memory");
  using server = await customers();
  using printed = output();
  const outbox = app.outbox({ event: { body: schema } });
  await app.sql(`INSERT INTO dispatch_request (kind, deliver_to, body)
    VALUES ('event', 'one', '${stored}'), ('event', 'two', '${stored}')`);
  await outbox.drain({ event: wrap(server.hook()) }, options);
  return {
    bodies: [...new Set(server.requests.map(({ body }) => body))],
    warnings: printed.warnings.filter((text) => !text.includes("is wrapped")),
    message: await outbox.get(1),
  };
}

describe.each([...ENGINES])("%s", (engine) => {
  test("the output is signed and sent, and the stored message stays as it is", async () => {
    await using app = await application(engine);
    using server = await customers();
    using _ = output();
    const outbox = app.outbox({ event: { body: v.objectAsync({ id: v.number() }) } });
    const anyKind = app.outbox({ event: {} });
    const handlers = { event: server.hook({ sign: keyOf(1) }) };
    await outbox.deliver(await anyKind.enqueue(app.db, "event", user), handlers);
    await anyKind.enqueue(app.db, "event", user);
    await outbox.drain(handlers);

    expect(server.requests.map(({ body }) => body)).toEqual(['{"id":7}', '{"id":7}']);
    for (const { headers, body } of server.requests) {
      const signed = `${headers["webhook-id"]}.${headers["webhook-timestamp"]}.${body}`;
      const mac = createHmac("sha256", Buffer.alloc(32, 1)).update(signed).digest("base64");
      expect(headers["webhook-signature"]).toBe(`v1,${mac}`);
    }
    expect(await outbox.get(1)).toMatchObject({ status: "delivered", body: user });
  });
});

test.each([
  ["the body", User, user, { id: 7 }],
  ["an object", v.object({ user: User }), { user }, { user: { id: 7 } }],
  ["an array", v.object({ all: v.array(User) }), { all: [user] }, { all: [{ id: 7 }] }],
  ["a record", v.record(v.string(), User), { s3cret: user }, { s3cret: { id: 7 } }],
])(
  "a field that is stripped from %s is named once, without data",
  async (_, schema, body, sent) => {
    const { bodies, warnings } = await send(schema, JSON.stringify(body));
    expect(bodies).toEqual([JSON.stringify(sent)]);
    expect(warnings).toEqual([expect.stringContaining('does not send the field "password_hash"')]);
    expect(warnings.join()).not.toContain("s3cret");
  },
);

rareTest("the stored text is sent if the output is the same JSON", async () => {
  const stored =
    '{ "n": 9007199254740993, "at": "1970-01-01T00:00:00.000Z", "tags": [1.0, "\\u0061"], "x": 1e999 }';
  for (const schema of [
    undefined,
    typed(),
    v.looseObject({ x: v.number(), tags: v.array(v.any()) }),
    schemaOf((it) => new Map(Object.entries(it))),
    schemaOf((it) => ({ ...it, n: BigInt(it.n), at: new Date(it.at), tags: new Set(it.tags) })),
    schemaOf((it) => ({ ...it, absent: undefined })),
  ])
    expect(await send(schema, stored)).toMatchObject({ bodies: [stored], warnings: [] });
});

rareTest("a change is sent, and the other values keep their text", async () => {
  const stored = '{"n":9007199254740993,"ids":[9007199254740993,2],"s":"05","hash":"x"}';
  for (const [change, sent] of [
    [(it) => ({ n: it.n, v: 1 }), '{"n":9007199254740993,"v":1}'],
    [(it) => ({ ids: it.ids.slice(0, 1) }), '{"ids":[9007199254740993]}'],
    [(it) => ({ s: BigInt(it.s), big: 2n ** 64n }), '{"s":"5","big":18446744073709551616}'],
    [() => ({ s: new Date(0) }), '{"s":"1970-01-01T00:00:00.000Z"}'],
    [() => ({ s: new Set([1]), m: new Map([[1, [undefined]]]) }), '{"s":[1],"m":{"1":[null]}}'],
    [(it) => ({ toJSON: () => ({ s: it.s }), hash: it.hash }), '{"s":"05"}'],
    [(it) => [it.s], '["05"]'],
    [(it) => (delete it.hash, it), stored.replace(',"hash":"x"', "")],
  ] as const)
    expect((await send(schemaOf(change), stored)).bodies).toEqual([sent]);

  const repeated = '{"user":{"id":7,"hash":"x"},"user":{"id":7}}';
  expect((await send(v.object({ user: User }), repeated)).bodies).toEqual(['{"user":{"id":7}}']);
});

rareTest("an output that JSON cannot hold fails the attempt without a request", async () => {
  for (const [change, problem] of [
    [() => undefined, "has no JSON value"],
    [(it) => Object.assign(it, { self: it }), "is circular"],
    [() => ({ pattern: /x/ }), "type RegExp"],
    [() => ({ later: [Promise.resolve()] }), "type Promise"],
    [() => new Map([[{}, 1]]), "an object as a key"],
  ] as const)
    for (const wrap of [undefined, (hook) => (message) => hook(message)])
      expect(await send(schemaOf(change), JSON.stringify(user), wrap)).toMatchObject({
        bodies: [],
        message: { status: "pending", last_error: expect.stringContaining(problem) },
      });
});

rareTest("a wrapper or a hook cannot change what is sent", async () => {
  const around = (message, run) => ((message.body.added = 1), run());
  for (const wrap of [
    undefined,
    (hook) => (message) => hook(message),
    (hook) => (message) => hook({ ...message, body: user, dispatch: { ...message.dispatch } }),
  ])
    expect((await send(User, JSON.stringify(user), wrap, { around })).bodies).toEqual(['{"id":7}']);
});

rareTest("a lookup sees the output that is sent, and cannot change it", async () => {
  await using app = await application("memory");
  using server = await customers();
  let runs = 0;
  const outbox = app.outbox({ event: { body: schemaOf(() => ({ run: (runs += 1) })) } });
  await outbox.enqueue(app.db, "event", {}, { deliver_to: "one" });
  const event = webhook(({ body }) => {
    const url = `${server.origin}/${body.run}`;
    Object.assign(body, user);
    return { url, allow_private: true };
  });
  await outbox.drain({ event });
  expect(server.requests).toMatchObject([{ customer: "2", body: '{"run":2}' }]);
});

rareTest("there is no warning if no webhook sends the body", async () => {
  expect((await send(User, JSON.stringify(user), () => ignore)).warnings).toEqual([]);
});

test("the warnings end if the keys are data", async () => {
  const keys = Object.fromEntries(Array.from({ length: 101 }, (_, n) => [`key${n}`, n]));
  expect((await send(v.object({}), JSON.stringify(keys))).warnings).toHaveLength(100);
});
