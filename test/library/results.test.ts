/** A kind with `result` stores what its handler returns. */
import { describe, expect } from "bun:test";
import * as v from "valibot";
import { OutboxClient, typed } from "../../src/index.ts";
import { application, ENGINES, errorOf, until } from "../fixtures/library.ts";
import { latch, output } from "../fixtures/output.ts";
import { ordinaryIf, rareTest, test } from "../support/matrix.ts";

const MIB = 2 ** 20;

function schemaOf(validate: (value: unknown) => unknown) {
  return { "~standard": { validate } };
}

function nested(depth: number): unknown {
  return depth === 0 ? 1 : [nested(depth - 1)];
}

describe.each(ENGINES)("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  /** Delivers one message for each value, which its handler returns. */
  async function returning(app, kind: object, values: readonly unknown[]) {
    const outbox = app.outbox({ job: kind });
    const jobs = values.map((_, index) => ({ kind: "job", body: { index } }));
    const answers = await outbox.enqueueMany(app.db, jobs);
    const counts = await outbox.drain({ job: ({ body }) => values[body.index] }, { on_event() {} });
    expect(counts).toMatchObject({ attempted: values.length, delivered: values.length });
    return Promise.all(answers.map(({ id }) => outbox.get(id)));
  }

  test("get and show have the result, and neither lists nor the history do", async () => {
    await using app = await application(engine);
    const [message] = await returning(app, { result: typed() }, [{ link: "invoice-7.pdf" }]);
    expect(message).toMatchObject({ status: "delivered", result: { link: "invoice-7.pdf" } });

    const shown = await app.cli("show", "1");
    expect(shown.stdout).toContain('Result\n  {\n    "link": "invoice-7.pdf"\n  }');
    const json = JSON.parse((await app.cli("show", "1", "--json")).stdout);
    expect(json.result).toEqual({ link: "invoice-7.pdf" });

    const elsewhere = [
      message.history,
      await app.outbox().list({}, { bodies: true }),
      await app.cli("ls", "--json"),
      await app.cli("ls", "--export", "1"),
    ];
    expect(JSON.stringify(elsewhere)).not.toContain("invoice-7");
  });

  test("a kind without result stores nothing", async () => {
    await using app = await application(engine);
    for (const message of await returning(app, {}, [{ id: 7 }, new Response()]))
      expect(["result", "result_error", "replaced_by"].filter((key) => key in message)).toEqual([]);
  });

  test("any JSON value is a result, and undefined is none", async () => {
    await using app = await application(engine);
    const values = [0, "", "a\0b", false, null, [1, "ü"], nested(512), "x".repeat(MIB - 2)];
    const others = [undefined, new Date(0), "cut \ud83d"];
    const messages = await returning(app, { result: typed() }, [...values, ...others]);
    expect(messages.map(({ result }) => result)).toEqual([
      ...values,
      undefined,
      "1970-01-01T00:00:00.000Z",
      "cut \ufffd",
    ]);
    expect(messages.filter((message) => "result_error" in message)).toEqual([]);
  });

  test("the output of the schema is stored, so a stripped field is not", async () => {
    await using app = await application(engine);
    const result = v.object({ id: v.pipe(v.string(), v.transform(Number)), at: v.date() });
    const row = { id: "7", at: new Date(0), password_hash: "x" };
    const [message] = await returning(app, { result }, [row]);
    expect(message.result).toEqual({ id: 7, at: "1970-01-01T00:00:00.000Z" });
  });

  test("a message whose result is invalid is delivered, and says why it has none", async () => {
    await using app = await application(engine);
    using seen = output();
    const values = [{ n: "7" }, { n: 7 }];
    const [message] = await returning(app, { result: v.object({ n: v.number() }) }, values);
    const why = 'the result is invalid: n: Invalid type: Expected number but received "7"';
    expect(seen.logs).toEqual([
      `outbox: message ${message.id} (kind job) was delivered without a result: ${why}`,
    ]);
    expect(message).toMatchObject({ status: "delivered", last_error: null, result_error: why });
    expect(message).not.toHaveProperty("result");
    expect((await app.cli("show", "1")).stdout).toContain(`no result    ${why}`);
  });

  test("so is one whose result JSON cannot hold, or that is too large", async () => {
    await using app = await application(engine);
    using seen = output();
    const cycle = { self: {} };
    cycle.self = cycle;
    const cases = [
      ["é".repeat(MIB / 2), `it has ${MIB + 2} bytes, and the limit is ${MIB}; store the content`],
      [{ id: 1n }, "BigInt"],
      [cycle, "result.self is a circular reference"],
      [{ ids: new Set() }, "result.ids is of type Set, whose contents JSON cannot hold; convert"],
      [new Response("hi"), "result is of type Response"],
      [nested(513), "the result is nested deeper than 512 levels"],
      [() => {}, "it is a function, which has no JSON value"],
      [{ toJSON: () => JSON.parse("\0") }, "JSON"],
    ] as const;
    const values = cases.map(([value]) => value);
    const messages = await returning(app, { result: typed() }, values);
    for (const [index, { result, result_error }] of messages.entries()) {
      expect(result).toBeUndefined();
      expect(result_error).toMatch(/^the result cannot be stored: /);
      expect(result_error).toContain(cases[index][1]);
    }
    expect(seen.logs).toHaveLength(cases.length);
  });

  rareTest("so is one whose schema throws, rejects or never answers", async () => {
    await using app = await application(engine);
    using seen = output();
    const fail = () => {
      throw new Error("no postgres://shop:hunter2secret@db/shop \0");
    };
    const steps = [fail, async () => fail(), () => new Promise(() => {}), () => undefined];
    const kind = { result: schemaOf((index) => steps[index]()), timeout: "50ms" };
    const errors = (await returning(app, kind, [0, 1, 2, 3])).map((each) => each.result_error);
    for (const error of errors) expect(error).toMatch(/^the schema of the result has failed: /);
    expect(errors[2]).toMatch(/it was still running when the attempt was aborted$/);
    expect([...errors, ...seen.logs].join()).not.toContain("hunter2secret");
  });

  rareTest(
    "an asynchronous schema still checks a handler that returns after its timeout",
    async () => {
      await using app = await application(engine);
      const result = schemaOf(async (value) => ({ value }));
      const outbox = app.outbox({ job: { result, timeout: "1ms" } });
      await outbox.enqueue(app.db, "job", {});
      await outbox.drain({
        job: ({ signal }) => new Promise((done) => signal.addEventListener("abort", () => done(7))),
      });
      expect(await outbox.get(1)).toMatchObject({ status: "delivered", result: 7 });
    },
  );

  rareTest("deliver stores the handler's value, not that of the around hook", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ job: { result: typed() } });
    const answer = await outbox.enqueue(app.db, "job", {}, { tenant_id: "acme" });
    const around = (_, run) => run().then(() => "span");
    await outbox.deliver(answer, { job: () => 7 }, { around });
    expect((await outbox.forTenant("acme").get(answer.id))?.result).toBe(7);
    expect(await outbox.forTenant("other").get(answer.id)).toBeNull();
  });

  rareTest("each resend of a message with ack_required replaces the result", async () => {
    await using app = await application(engine);
    using _ = output();
    const outbox = app.outbox({ job: { result: typed() } });
    const { id, ack_token } = await outbox.enqueue(app.db, "job", {}, { ack_required: true });
    const send = async (value: unknown) => {
      await outbox.retry(id, { force: true });
      await outbox.drain({ job: () => value });
      const { result, result_error } = await outbox.get(id);
      return [result, result_error !== undefined];
    };
    expect(await send(1)).toEqual([1, false]);
    expect(await send(1n)).toEqual([undefined, true]);
    expect(await send(3)).toEqual([3, false]);

    await outbox.ack(id, ack_token);
    expect(await outbox.wait(id)).toMatchObject({ status: "acked", result: 3 });
  });

  rareTest("an attempt that has lost its lease stores no result", async () => {
    await using app = await application(engine);
    using _ = output();
    const outbox = app.outbox({ job: { result: typed(), backoff: { base: "0s" } } });
    await outbox.enqueue(app.db, "job", {});
    const finish = latch();
    const first = outbox.drain({ job: () => finish.opened.then(() => "stale") }, { lease: "1h" });
    await until(async () => (await outbox.get(1))?.status === "delivering");

    const table = engine === "sqlite" ? "dispatch_outbox" : `${app.schema}.dispatch_outbox`;
    const monotonic = engine === "sqlite" ? ", lease_ends_s = 0" : "";
    await app.sql(`UPDATE ${table} SET next_attempt_at = 1 ${monotonic}`);
    await until(async () => (await outbox.drain({ job: () => "fresh" })).delivered === 1);
    finish.open();
    await first;
    expect((await outbox.get(1))?.result).toBe("fresh");
  });
});

test("result must be a schema", async () => {
  await using app = await application("memory");
  expect(await errorOf(() => new OutboxClient(app.db, { kinds: { job: { result: true } } }))).toBe(
    "OutboxError: result must be a Standard Schema, such as one from Zod, Valibot or ArkType, or typed()",
  );
});
