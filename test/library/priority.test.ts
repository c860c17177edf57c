/** Priorities beside prefetched claims. test:integrations runs this on Node too. */
import { describe, expect, test } from "bun:test";
import type { KindOptions, WorkOptions } from "../../src/index.ts";
import { makeClaimsInstant } from "../fixtures/instant_claims.ts";
import { application, ENGINES, until } from "../fixtures/library.ts";

makeClaimsInstant();

function batch(kind: string, length: number) {
  return Array.from({ length }, () => ({ kind, body: {}, deliver_to: "mail" }));
}

describe.each([...ENGINES])("%s", (engine) => {
  test("a drain starts the highest priority first", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ a: { priority: "low" }, b: {}, c: { priority: "high" } });
    await outbox.enqueueMany(app.db, ["a", "b", "c"].flatMap((kind) => batch(kind, 3)) as never);
    let order = "";
    const note = ({ kind }: { kind: string }): void => void (order += kind);
    await outbox.drain({ a: note, b: note, c: note }, { concurrency: 2, prefetch: 2 });
    expect(order).toBe("cccbbbaaa");
  });

  /** A worker with two slots, whose handlers of a backlog end only when the test says so. */
  async function busy(urgent: KindOptions, bulk: KindOptions, options: WorkOptions) {
    const app = await application(engine);
    const outbox = app.outbox<Record<string, KindOptions>>({ urgent, bulk });
    await outbox.enqueueMany(app.db, batch("bulk", 30));
    const started: string[] = [];
    const ends: (() => void)[] = [];
    let isOver = false;
    const run = async ({ kind }: { kind: string }): Promise<void> => {
      started.push(kind);
      if (!isOver) await new Promise<void>((end) => ends.push(end));
    };
    const events: unknown[] = [];
    const on_event = (event: unknown): number => events.push(event);
    const worker = outbox.work(
      { urgent: run, bulk: run },
      { concurrency: 2, on_event, ...options },
    );
    await until(() => started.length === 2);
    const count = async (status: "delivering"): Promise<number> =>
      (await outbox.list({ status })).length;
    return {
      started,
      ends,
      events,
      count,
      enqueue: () => outbox.enqueueMany(app.db, batch("urgent", 1)),
      async [Symbol.asyncDispose]() {
        isOver = true;
        for (const end of ends) end();
        await worker.stop();
        await app[Symbol.asyncDispose]();
      },
    };
  }

  const HIGH = { priority: "high" } as const;
  test.each<[string, KindOptions, KindOptions, WorkOptions]>([
    ["high beside normal", HIGH, {}, {}],
    ["normal beside low", {}, { priority: "low" }, {}],
    ["with a per_destination that the claims could use up", HIGH, {}, { per_destination: 5 }],
    ["with a per_destination of the concurrency", HIGH, {}, { per_destination: 2 }],
    ["with its own concurrency", { ...HIGH, concurrency: 1 }, {}, {}],
    ["with its own pace", { ...HIGH, pace: "1h" }, {}, {}],
    ["on its last attempt", { ...HIGH, max_attempts: 1 }, {}, {}],
  ])("a message gets one of the next two slots: %s", async (_, urgent, bulk, options) => {
    await using app = await busy(urgent, bulk, { prefetch: 10, ...options });
    await app.enqueue();
    for (const ended of [1, 2]) {
      app.ends.shift()?.();
      await until(() => app.started.length > ended + 1 && app.events.length === ended);
    }
    expect(app.started.slice(2)).toContain("urgent");
  });

  test("a full queue takes it when it arrives, so it is first if all slots end at once", async () => {
    await using app = await busy(HIGH, {}, { prefetch: 10 });
    await app.enqueue();
    await until(async () => (await app.count("delivering")) !== 12);
    expect(await app.count("delivering")).toBe(13);
    for (const end of app.ends.splice(0)) end();
    await until(() => app.started.length > 2);
    expect(app.started[2]).toBe("urgent");
  });
});
