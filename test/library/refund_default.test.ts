/** A stop gives an interrupted attempt back by default, up to three times in a row. */
import { describe, expect } from "bun:test";
import { once } from "node:events";
import { type Message, type OutboxClient, RetryAfter, Snooze } from "../../src/index.ts";
import { application, ENGINES, until } from "../fixtures/library.ts";
import { output } from "../fixtures/output.ts";
import { rareTest, testMatrix } from "../support/matrix.ts";

const NO_BACKOFF = { base: "0", max: "0" };

async function untilAborted({ signal }: Message): Promise<never> {
  if (!signal.aborted) await once(signal, "abort");
  throw signal.reason;
}

/** Starts a worker, and stops it once `slots` long jobs are running. Short jobs end at once. */
async function deploy(outbox: OutboxClient, slots = 1, stop = {}, work = {}): Promise<void> {
  let running = 0;
  const job = (message: Message) => message.body.isShort || ((running += 1), untilAborted(message));
  const worker = outbox.work({ job }, { concurrency: slots, ...work });
  await until(() => running === slots);
  await worker.stop({ grace: "0", ...stop });
}

/** Returns the arguments of a call whose time is up as soon as a long job starts. */
function cutOff(options = {}) {
  const limit = new AbortController();
  const job = (message: Message) => {
    queueMicrotask(() => limit.abort());
    return untilAborted(message);
  };
  return [{ job }, { signal: limit.signal, ...options }] as const;
}

function longThenShort(long: number, short: number, destinations = 1) {
  return Array.from({ length: long + short }, (_, n) => ({
    kind: "job" as const,
    body: { isShort: n >= long },
    deliver_to: `d${100 + (n % destinations)}`,
  }));
}

describe.each(ENGINES)("%s", (engine) => {
  testMatrix(engine === "sqlite" ? 1 : 0, [
    ["stop", (outbox) => deploy(outbox)],
    ["drain", (outbox) => outbox.drain(...cutOff())],
    ["deliver", (outbox, answer) => outbox.deliver(answer, ...cutOff())],
  ])("%s refunds an attempt, and logs one line", async (_, interrupt) => {
    await using app = await application(engine);
    using printed = output();
    const outbox = app.outbox({ job: { max_attempts: 2 } });
    const answer = await outbox.enqueue(app.db, "job", {});

    await interrupt(outbox, answer);
    expect(await outbox.get(answer.id)).toMatchObject({ status: "pending", attempt: 0 });
    expect(printed.logs).toEqual([
      `outbox: message ${answer.id} (kind job): attempt 1 of 2 was interrupted and is not counted`,
    ]);
  });

  testMatrix(engine === "sqlite" ? 3 : 0, [
    ["the only attempt counts", 1, {}, { status: "dead_letter", attempt: 1 }],
    ["refund: true gives the only attempt back", 1, { refund: true }, { attempt: 0 }],
    ["the last of two attempts is given back", 2, {}, { status: "pending", attempt: 1 }],
  ])("an interruption at the limit: %s", async (_name, max_attempts, options, expected) => {
    await using app = await application(engine);
    using _ = output();
    const outbox = app.outbox({ job: { max_attempts, backoff: NO_BACKOFF } });
    const { id } = await outbox.enqueue(app.db, "job", {});
    if (max_attempts === 2) await outbox.drain({ job: () => Promise.reject(new Error("down")) });

    await deploy(outbox, 1, options);
    expect(await outbox.get(id)).toMatchObject(expected);
  });

  rareTest.each([
    ["a snooze", () => new Snooze("1h")],
    ["a rate limit", () => new RetryAfter("1s", { pause: true })],
  ])("%s during a stop does not use the only attempt", async (_name, thrown) => {
    await using app = await application(engine);
    using _ = output();
    const outbox = app.outbox({ job: { max_attempts: 1 } });
    const { id } = await outbox.enqueue(app.db, "job", {});

    const [{ job }, options] = cutOff();
    await outbox.drain({ job: (it) => job(it).catch(() => Promise.reject(thrown())) }, options);
    expect(await outbox.get(id)).toMatchObject({ status: "pending", attempt: 0 });
  });

  testMatrix(engine === "sqlite" ? 1 : 0, [
    ["by default, the fourth and later ones count", {}, [0, 0, 0, 1, 2]],
    ["with refund: true, none counts", { refund: true }, [0, 0, 0, 0, 0]],
    ["with refund: false, all count", { refund: false }, [1, 2, 3, 4, 5]],
  ])("five interruptions in a row: %s", async (name, options, expected) => {
    await using app = await application(engine);
    using _ = output();
    const outbox = app.outbox({ job: { backoff: NO_BACKOFF } });
    const { id } = await outbox.enqueue(app.db, "job", {});

    const attempts = [];
    for (let n = 0; n < 5; n += 1) {
      await (n % 2 === 0 ? deploy(outbox, 1, options) : outbox.drain(...cutOff(options)));
      attempts.push((await outbox.get(id))?.attempt);
    }
    expect(attempts).toEqual(expected);
  });

  rareTest.each([
    [
      "an attempt that ends by itself",
      1,
      (outbox) => outbox.drain({ job: () => Promise.reject(new Error("down")) }),
    ],
    ["an operator's retry", 0, (outbox, id) => outbox.retry(id, { force: true })],
  ])("%s allows three more refunds", async (name, used, between) => {
    await using app = await application(engine);
    using _ = output();
    const outbox = app.outbox({ job: { backoff: NO_BACKOFF } });
    const { id } = await outbox.enqueue(app.db, "job", {});

    for (let n = 0; n < 3; n += 1) await deploy(outbox);
    await between(outbox, id);
    for (let n = 0; n < 3; n += 1) await deploy(outbox);
    expect((await outbox.get(id))?.attempt).toBe(used);
    await deploy(outbox);
    expect((await outbox.get(id))?.attempt).toBe(used + 1);
  });

  rareTest("a prefetched claim that never started keeps its due time and its refunds", async () => {
    await using app = await application(engine);
    using printed = output();
    const outbox = app.outbox({ job: { backoff: NO_BACKOFF }, urgent: { priority: "high" } });
    const { id } = await outbox.enqueue(app.db, "job", {});
    for (let n = 0; n < 2; n += 1) await deploy(outbox);
    const before = await outbox.get(id);

    await outbox.enqueue(app.db, "urgent", {});
    for (let n = 0; n < 2; n += 1) {
      const handlers = { job: untilAborted, urgent: untilAborted };
      const worker = outbox.work(handlers, { concurrency: 1, prefetch: 4 });
      await until(async () => (await outbox.get(id))?.status === "delivering");
      await worker.stop({ grace: "0" });
    }
    expect((await outbox.get(id))?.next_attempt_at).toBe(before?.next_attempt_at);
    expect(printed.logs.filter((line) => line.includes(id))).toHaveLength(2);

    await deploy(outbox);
    expect((await outbox.get(id))?.attempt).toBe(0);
    await deploy(outbox);
    expect((await outbox.get(id))?.attempt).toBe(1);
  });

  testMatrix(engine === "sqlite" ? 1 : 0, [
    ["8 long jobs", longThenShort(8, 12), {}],
    ["8 long jobs, with prefetch", longThenShort(8, 12), { prefetch: 24 }],
    ["16 long jobs, with prefetch", longThenShort(16, 12), { prefetch: 24 }],
    ["16 long jobs, with prefetch and destinations", longThenShort(16, 12, 28), { prefetch: 24 }],
    ["8 long jobs, with prefetch and destinations", longThenShort(8, 12, 20), { prefetch: 24 }],
  ])("12 short jobs start through ten deploys behind %s", async (name, messages, work) => {
    await using app = await application(engine);
    using _ = output();
    const outbox = app.outbox({ job: {} });
    await outbox.enqueueMany(app.db, messages);

    for (let n = 0; n < 10; n += 1) await deploy(outbox, 8, { refund: true }, work);
    expect(await outbox.list({ status: "delivered" })).toHaveLength(12);
  });

  testMatrix(engine === "sqlite" ? 1 : 0, [
    [6, "normal"],
    [5, "normal"],
    [5, "high"],
  ])(
    "a refunded message leaves probes to others (%d failures, %s priority)",
    async (failures, priority) => {
      await using app = await application(engine);
      using _ = output();
      const shared = { deliver_to: "mail", backoff: { base: "1h" } };
      const outbox = app.outbox({ job: { ...shared, priority }, quick: shared });
      const circuit = { failures: 5, cooldown: "1ms" };
      const down = () => Promise.reject(new Error("down"));
      for (let n = 0; n < failures; n += 1) {
        await outbox.enqueue(app.db, "quick", {});
        await until(async () => (await outbox.drain({ quick: down }, { circuit })).retried === 1);
      }

      for (let n = 0; n < 4; n += 1) await outbox.enqueue(app.db, "quick", {});
      await outbox.enqueue(app.db, "job", {});
      for (let drains = 0; drains < 6; drains += 1) {
        const [handlers, options] = cutOff({ circuit, refund: true });
        await outbox.drain({ ...handlers, quick() {} }, options);
      }
      expect(await outbox.list({ status: "delivered" })).toHaveLength(4);
    },
  );
});
