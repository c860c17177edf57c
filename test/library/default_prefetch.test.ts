/** Who claims ahead without the option `prefetch`. test:integrations runs this on Node too. */
import { describe, expect } from "bun:test";
import type { Message, WorkerEvent, WorkOptions } from "../../src/index.ts";
import { application, ENGINES, until } from "../fixtures/library.ts";
import { latch, output, sleep } from "../fixtures/output.ts";
import { ordinaryIf, rareTest } from "../support/matrix.ts";

const QUICK = 150;
const SLOW = 40;

/** A backlog of quick messages, and then of slow ones, which hang until their gate opens. */
async function backlog(engine: (typeof ENGINES)[number], fields: object = {}) {
  const app = await application(engine);
  const outbox = app.outbox();
  const gate = latch();
  let hanging = 0;

  const requests = Array.from({ length: QUICK + SLOW }, (_, n) => ({
    kind: "k",
    body: { isSlow: n >= QUICK },
    ...fields,
  }));
  const answers = await outbox.enqueueMany(app.db, requests);

  const k = async ({ body }: Message<{ isSlow: boolean }>): Promise<void> => {
    if (!body.isSlow) return sleep(1);
    hanging += 1;
    await gate.opened;
  };
  return {
    ...app,
    outbox,
    answers,
    handlers: { k },
    /** Stops once all slots hang. Returns the messages that were claimed and never started. */
    async stopWhenFull(slots: number, stop: () => Promise<unknown>) {
      await until(() => hanging >= slots);
      const stopped = stop();
      gate.open();
      await stopped;
      return outbox.list({ reason: "released", limit: QUICK + SLOW });
    },
  };
}

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("a worker claims ahead of quick handlers, and gives the rest back silently", async () => {
    using printed = output();
    let released: { seq: number; attempt: number }[] = [];

    // If the machine pauses just before the handlers hang, the worker rightly claims nothing ahead.
    for (let round = 0; round < 5 && released.length === 0; round += 1) {
      await using app = await backlog(engine);
      const worker = app.outbox.work(app.handlers);
      released = await app.stopWhenFull(8, () => worker.stop({ grace: "1h" }));

      expect(await worker.done).toMatchObject({ attempted: QUICK + 8, delivered: QUICK + 8 });
      for (const { seq } of released) expect(await app.outbox.attempts(seq)).toEqual([]);
    }

    expect(released.length).toBeGreaterThan(0);
    expect(released.length).toBeLessThanOrEqual(24);
    expect(released.filter(({ attempt }) => attempt > 0)).toEqual([]);
    expect([...printed.logs, ...printed.warnings]).toEqual([]);
  });

  rareTest.each<[string, WorkOptions, object]>([
    ["prefetch: 0", { prefetch: 0 }, {}],
    ["a single slot", { concurrency: 1 }, {}],
    ["last attempts", {}, { max_attempts: 1 }],
  ])("a worker claims nothing ahead with %s", async (_, options, fields) => {
    await using app = await backlog(engine, fields);
    const worker = app.outbox.work(app.handlers, options);
    const stop = () => worker.stop({ grace: "1h" });
    expect(await app.stopWhenFull(options.concurrency ?? 8, stop)).toEqual([]);
  });

  rareTest.each(["drain", "deliver"])("%s claims nothing ahead", async (method) => {
    await using app = await backlog(engine);
    const stopper = new AbortController();
    const options = { signal: stopper.signal, grace: "1h" };
    const done =
      method === "drain"
        ? app.outbox.drain(app.handlers, options)
        : app.outbox.deliver(app.answers, app.handlers, options);

    const stop = (): Promise<unknown> => {
      stopper.abort();
      return done;
    };
    expect(await app.stopWhenFull(8, stop)).toEqual([]);
  });

  rareTest("with a single slot, a handler can cancel the next message", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const requests = Array.from({ length: 100 }, (_, n) => ({
      kind: "k",
      body: { n },
      dedup_key: `key ${n}`,
    }));
    await outbox.enqueueMany(app.db, requests);

    const started: number[] = [];
    const k = async ({ body: { n } }: Message<{ n: number }>): Promise<void> => {
      started.push(n);
      if (n % 10 === 0) await outbox.cancelByKey(app.db, `key ${n + 1}`);
    };
    const worker = outbox.work({ k }, { concurrency: 1 });
    await until(() => started.includes(99));
    await worker.stop();
    expect(started.filter((n) => n % 10 === 1)).toEqual([]);
  });

  rareTest("a waiting claim that an operator ends is no lost attempt", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    await outbox.enqueue(app.db, "k", {});
    await outbox.enqueue(app.db, "k", {});

    const gate = latch();
    const events: WorkerEvent[] = [];
    const options = { concurrency: 1, prefetch: 1, on_event: (e: WorkerEvent) => events.push(e) };
    const worker = outbox.work({ k: () => gate.opened }, options);
    await until(async () => (await outbox.get(2))?.status === "delivering");
    await outbox.cancel(2, { force: true });

    const stopped = worker.stop({ grace: "1h" });
    gate.open();
    await stopped;
    expect(events.map(({ type }) => type)).toEqual(["delivered"]);
  });
});

rareTest("on PostgreSQL, a claim that is given back wakes idle workers", async () => {
  await using app = await application("postgres");
  const outbox = app.outbox();
  await outbox.enqueue(app.db, "k", {});
  await outbox.enqueue(app.db, "k", {});

  await using pool = app.pool({});
  const listener = await pool.connect();
  const payloads: unknown[] = [];
  listener.on("notification", ({ payload }) => payloads.push(payload));
  await listener.query(`LISTEN "${app.schema}"`);

  const gate = latch();
  const worker = outbox.work({ k: () => gate.opened }, { concurrency: 1, prefetch: 1 });
  await until(async () => (await outbox.get(2))?.status === "delivering");
  const stopped = worker.stop({ grace: "1h" });
  gate.open();
  await stopped;

  // Notifications arrive in the order of their commits.
  await app.sql(`NOTIFY "${app.schema}", 'end'`);
  await until(() => payloads.includes("end"));
  listener.release(true);
  expect(payloads).toContain("");
});
