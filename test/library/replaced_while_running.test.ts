/** A replaced message never runs after, or beside, the message that has replaced it. */
import { describe, expect, setDefaultTimeout } from "bun:test";
import type { Message } from "../../src/index.ts";
import { application, ENGINES, until } from "../fixtures/library.ts";
import { latch, output, sleep } from "../fixtures/output.ts";
import { onceOnPostgres } from "../support/long.ts";

setDefaultTimeout(60_000);

type Price = Message<{ price: number }>;

const REPLACE = { dedup_key: "price", on_duplicate: "replace" } as const;

describe.each(ENGINES)("%s", (engine) => {
  const test = onceOnPostgres(engine);

  /** A shop whose handler keeps price 10 running until `finish` opens. */
  async function shop(kind = {}) {
    const app = await application(engine);
    const printed = output();
    const outbox = app.outbox({ price: kind, marker: {} });
    const finish = latch();
    const seen: string[] = [];
    const workers = new AsyncDisposableStack();
    const handlers = {
      async price({ body: { price } }: Price) {
        seen.push(`start ${price}`);
        if (price === 10) await finish.opened;
        seen.push(`end ${price}`);
      },
      marker() {},
    };
    const isDelivered = async ({ id }) => (await outbox.get(id))?.status === "delivered";
    return {
      ...app,
      outbox,
      finish,
      seen,
      handlers,
      isDelivered,
      set: (price: number, more = {}) =>
        outbox.enqueue(app.db, "price", { price }, { ...REPLACE, ...more }),
      work: (options = {}, own: object = handlers) =>
        workers.adopt(outbox.work(own, options), (it) => it.stop()),
      /** Resolves once a worker has passed over everything that it could not claim. */
      async passed() {
        const marker = await outbox.enqueue(app.db, "marker", {}, { deliver_to: "elsewhere" });
        await until(() => isDelivered(marker));
      },
      async [Symbol.asyncDispose]() {
        finish.open();
        await workers.disposeAsync();
        printed[Symbol.dispose]();
        await app[Symbol.asyncDispose]();
      },
    };
  }

  test("a replacement waits for the running attempt, and ls and status say so", async () => {
    await using app = await shop();
    await app.set(10);
    app.work();
    await until(() => app.seen.length === 1);
    const newer = await app.set(12);
    await app.passed();
    expect(app.seen).toEqual(["start 10"]);
    expect((await app.cli("ls")).stdout).toContain("waiting for the attempt of message 1");
    expect(await app.cli("status")).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("an older attempt with the same dedup key has not ended"),
    });

    app.finish.open();
    await until(() => app.isDelivered(newer));
    expect(app.seen).toEqual(["start 10", "end 10", "start 12", "end 12"]);
  });

  test("a replacement waits for a message in another worker's prefetch queue", async () => {
    await using app = await shop();
    await app.set(10, { dedup_key: "other" });
    const older = await app.set(11);
    app.work({ concurrency: 1, prefetch: 4 }, { price: (it) => app.handlers.price(it) });
    await until(async () => (await app.outbox.get(older.id))?.status === "delivering");
    const newer = await app.set(12);
    app.work();
    await app.passed();

    app.finish.open();
    await until(() => app.isDelivered(newer));
    await until(async () => (await app.outbox.get(older.id))?.status !== "delivering");
    expect(app.seen.findLast((each) => each !== "end 10")).toBe("end 12");
  });

  test("a handler can replace its own key", async () => {
    await using app = await shop();
    const seen: unknown[] = [];
    await app.set(1);
    const price = async ({ body }: Price) => {
      seen.push(body.price);
      if (body.price < 4) await app.set(body.price + 1);
    };
    const worker = app.outbox.work({ price });
    await until(() => seen.length === 4);
    await worker.stop();
    expect(seen).toEqual([1, 2, 3, 4]);
  });

  test("deliver waits for the older attempt", async () => {
    await using app = await shop();
    const older = app.outbox.deliver(await app.set(10), app.handlers);
    await until(() => app.seen.length === 1);
    const newer = app.outbox.deliver(await app.set(12), app.handlers);
    await sleep(150);
    app.finish.open();
    await Promise.all([older, newer]);
    expect(app.seen).toEqual(["start 10", "end 10", "start 12", "end 12"]);
  });

  test("deliver leaves the message to a worker after five seconds", async () => {
    await using app = await shop();
    const older = app.outbox.deliver(await app.set(10), app.handlers);
    await until(() => app.seen.length === 1);
    const newer = await app.set(12);
    await app.outbox.deliver(newer, app.handlers);
    expect(await app.outbox.get(newer.id)).toMatchObject({ status: "pending", attempt: 0 });
    app.finish.open();
    await older;
  });

  test("a handler that ignores its timeout does not stall its key", async () => {
    await using app = await shop({ timeout: "1s" });
    await app.set(10);
    app.work({ lease: "1s" });
    await until(() => app.seen.length === 1);
    const newer = await app.set(12);
    await until(() => app.isDelivered(newer));
    expect(app.seen).toEqual(["start 10", "start 12", "end 12"]);
    expect((await app.cli("show", "1")).stdout).toContain("ignoring its timeout");
  });

  test.each([
    ["an ordering key", {}, { ordering_key: "price" }],
    ["one attempt at a time", { per_destination: 1 }, {}],
  ])("with %s, the claim of such a handler is still renewed", async (_, kind, more) => {
    await using app = await shop({ timeout: "100ms", ...kind });
    const older = await app.set(10, more);
    app.work({ lease: "3s" });
    await until(() => app.seen.length === 1);
    await app.set(12, more);

    const leaseEnds = new Set();
    await until(async () => {
      leaseEnds.add((await app.outbox.get(older.id))?.next_attempt_at);
      return leaseEnds.size === 3 || app.seen.length > 1;
    });
    expect(app.seen).toEqual(["start 10"]);
  });
});
