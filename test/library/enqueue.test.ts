/** Options, batches and warnings of `enqueue`. test:integrations runs this on Node too. */
import { describe, expect } from "bun:test";
import * as v from "valibot";
import { type NewMessage, OutboxError, typed } from "../../src/index.ts";
import { application, ENGINES, errorOf } from "../fixtures/library.ts";
import { output } from "../fixtures/output.ts";
import { rareTest, test } from "../support/matrix.ts";

describe.each([...ENGINES])("%s", (engine) => {
  test("a repeat with another ordering key keeps the first message, and warns each time", async () => {
    await using app = await application(engine);
    using seen = output();
    const outbox = app.outbox();
    const dedup_key = "order-7";
    const { id } = await outbox.enqueue(app.db, "email", { n: 1 }, { dedup_key });
    await outbox.enqueue(app.db, "email", { n: 2 }, { dedup_key, delay: "1m" });
    expect(seen.warnings).toEqual([]);

    const ordered = { dedup_key, ordering_key: "o" };
    for (const _ of [1, 2])
      expect(await outbox.enqueue(app.db, "email", {}, ordered)).toMatchObject({ id });
    const warning = expect.stringMatching(
      RegExp(`"order-7" is already used by ${id} .*different ordering_key.*was not enqueued$`),
    );
    expect(seen.warnings).toEqual([warning, warning]);

    const batch = Array.from({ length: 13 }, () => ({ kind: "email", body: {}, ...ordered }));
    await outbox.enqueueMany(app.db, batch);
    expect(seen.warnings.slice(11)).toEqual([warning, expect.stringContaining("3 more messages")]);
  });

  test("delay and expires_in count from the enqueue, and from a retry", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const times = async () => {
      const row = await outbox.get(1);
      return [row?.next_attempt_at, row?.expires_at].map((at) =>
        Math.round((Number(at) - Number(row?.updated_at)) / 60),
      );
    };
    await outbox.enqueue(app.db, "k", {}, { delay: "5m", expires_in: "1h" });
    expect(await times()).toEqual([5, 60]);
    expect(await outbox.drain({ k() {} })).toMatchObject({ attempted: 0 });
    await outbox.retry(1, { delay: "2h", expires_in: "3h" });
    expect(await times()).toEqual([120, 180]);

    const mistakes: [object, string][] = [
      [{ delay: 300 }, "delay must be a duration"],
      [{ expires_in: "-1m" }, "expires_in must be a duration"],
      [{ delay: "1m", not_before: new Date() }, "delay cannot be combined with not_before"],
      [{ expires_in: "1m", expires_at: 4e9 }, "expires_in cannot be combined with expires_at"],
      [{ delay: "1h", expires_in: "5m" }, "would expire before it is due"],
      [{ expires_in: "0" }, "would expire before it is due"],
    ];
    for (const [options, text] of mistakes)
      expect(await errorOf(() => outbox.enqueue(app.db, "k", {}, options))).toContain(text);
    expect(await outbox.list()).toHaveLength(1);
  });

  test("an expiry that must be a duration is refused, and nothing of its batch is stored", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    for (const expires_at of [0, 3_600, new Date(3_600), 86_400_000, 946_684_799]) {
      const refusal = /expires_at is in the year 19\d\d, /;
      const messages = [{}, { expires_at }].map((times) => ({ kind: "k", body: {}, ...times }));
      expect(await errorOf(() => outbox.enqueue(app.db, "k", {}, { expires_at }))).toMatch(refusal);
      expect(await errorOf(() => outbox.enqueueMany(app.db, messages))).toMatch(refusal);
    }
    expect(await outbox.list()).toEqual([]);

    await outbox.enqueue(app.db, "k", {}, { expires_at: 946_684_800 });
    await outbox.revive(app.db, ["seat"], { reset_epoch: 1 });
    expect(await outbox.list()).toHaveLength(2);
    expect(await errorOf(() => outbox.retry(1, { expires_at: 3_600 }))).toContain("year 1970");
  });

  test("enqueueMany joins the transaction, and returns its results in order", async () => {
    await using app = await application(engine);
    const kinds = { paid: { body: typed<{ n: number }>(), max_attempts: 3 }, ship: {} };
    const outbox = app.outbox(kinds);
    const messages: NewMessage<typeof kinds>[] = [
      { kind: "paid", body: { n: 1 }, ordering_key: 'a"\\,{}', dedup_key: "x" },
      { kind: "ship", body: {}, deliver_to: "depot", delay: "1h" },
      { kind: "paid", body: { n: 1 }, ordering_key: 'a"\\,{}', dedup_key: "x" },
      { kind: "paid", body: { n: 2 }, ordering_key: 'a"\\,{}' },
    ];
    await app.sql("BEGIN");
    await outbox.enqueueMany(app.db, messages);
    await app.sql("ROLLBACK");
    expect(await outbox.list()).toEqual([]);
    expect(await outbox.enqueueMany(app.db, [])).toEqual([]);

    const answers = await outbox.enqueueMany(app.db, messages);
    expect(answers.map(({ outcome }) => outcome)).toEqual([
      "created",
      "created",
      "duplicate",
      "created",
    ]);
    expect(await Promise.all(answers.map(({ id }) => outbox.get(id)))).toMatchObject([
      { body: { n: 1 }, max_attempts: 3 },
      { body: {}, deliver_to: "depot" },
      { id: answers[0]?.id },
      { body: { n: 2 } },
    ]);
    const seen: number[] = [];
    await outbox.drain({ paid: ({ body }) => seen.push(body.n), ship: () => seen.push(0) });
    expect(seen).toEqual([1, 2]);
    expect(await Promise.all([outbox.release("paid"), outbox.release("ship")])).toEqual([
      true,
      true,
    ]);
  });

  rareTest(
    "enqueueMany names the invalid message, states its limits, and stores nothing",
    async () => {
      await using app = await application(engine);
      const body = v.object({ n: v.number() });
      const outbox = app.outbox({
        k: { body },
        any: {},
        slow: { body: v.objectAsync(body.entries) },
      });
      const good = { kind: "k", body: { n: 1 } };
      const large = { kind: "any", body: { text: "x".repeat(1_000_000) } };
      const mistakes: [unknown, string][] = [
        [[good, { kind: "k", body: { n: "1" } }], "messages[1]: invalid JSON body"],
        [[good, { kind: "slow", body: {} }, { kind: "slow", body: {} }], "messages[1]: "],
        [[{ kind: "slow", body: {} }, { kind: "typo" }], "messages["],
        [[good, good, null], "messages[2]: expected { kind, body }"],
        [[{ ...good, options: {} }], 'messages[0]: unknown field "options"'],
        [good, "must be an array"],
        [Array.from({ length: 100_001 }, () => good), "at most 100,000 messages"],
        [Array.from({ length: 70 }, () => large), "at most 64 MiB"],
      ];
      for (const [messages, text] of mistakes)
        expect(await errorOf(() => outbox.enqueueMany(app.db, messages as never))).toContain(text);
      expect(await outbox.list()).toEqual([]);
    },
  );

  test("hints name only what the library has", async () => {
    await using app = await application(engine);
    const hintOf = async (body: object, options: object) =>
      (async () => app.outbox().enqueue(app.db, "k", body, options))().then(
        () => "no error",
        (error) => (error instanceof OutboxError ? error.hint : String(error)),
      );
    expect(await hintOf({ text: "x".repeat(2 ** 20) }, {})).toBe(
      "store the content elsewhere, and enqueue a reference to it",
    );
    expect(await hintOf({}, { later: 5 })).toMatch(/valid fields: .*delay, expires_in/);
  });
});

rareTest(
  "enqueueMany sends one statement to PostgreSQL, and opposite batches do not deadlock",
  async () => {
    await using app = await application("postgres");
    await using pool = app.pool({ max: 2 });
    const outbox = app.outbox({ k: {} });
    const messages = Array.from({ length: 600 }, (_, n) => ({
      kind: "k" as const,
      body: {},
      ...(n % 2 === 0 ? { dedup_key: `${n}` } : { ordering_key: `${n}` }),
    }));
    let statements = 0;
    const query = (sql: string, values: string[]) => ((statements += 1), pool.query(sql, values));
    const counting = { query, connect() {}, idleCount: 0 };
    await Promise.all([pool.query("SELECT 1"), pool.query("SELECT 1")]);
    await Promise.all(
      [messages, messages.toReversed()].map((all) => outbox.enqueueMany(counting, all)),
    );
    expect(statements).toBe(2);
    expect((await outbox.stats()).depth).toBe(900);
  },
);
