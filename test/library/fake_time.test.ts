/** The library under fake timers. test:integrations runs this with Vitest on Node too. */
import { afterEach, describe, expect, jest, setSystemTime, test } from "bun:test";
import { application, ENGINES } from "../fixtures/library.ts";

afterEach(() => {
  jest.useRealTimers();
  setSystemTime();
});

const START = Date.UTC(2031, 0, 1, 0, 0, 0, 123);
const quiet = { on_event() {} };
const MODES = {
  "fake timers": () => jest.useFakeTimers(),
  "a system time in the future": () => setSystemTime(new Date(START)),
  "a system time in the past": () => setSystemTime(new Date(2020, 1, 1)),
};

describe.each([...ENGINES, "memory"] as const)("%s", (engine) => {
  test.each(Object.entries(MODES))("drain works with %s", async (_, fake) => {
    await using app = await application(engine);
    const outbox = app.outbox({ k: { backoff: { base: "0" } }, next: {} });
    // Of the real class, which the fake replaces.
    const expires_at = new Date(Math.max(Date.now(), START) + 86_400_000);
    fake();
    await outbox.enqueue(app.db, "k", {}, { expires_at });
    const handlers = {
      async k({ attempt }: { attempt: number }) {
        if (attempt < 4) throw new Error("not yet");
        await outbox.enqueue(app.db, "next", {});
      },
      next: () => outbox.enqueue(app.db, "next", {}, { delay: "1h" }),
    };
    for (let round = 0; round < 2; round += 1)
      expect(await outbox.drain(handlers, quiet)).toMatchObject({ attempted: 1, retried: 1 });
    const counts = await outbox.drain(handlers, { ...quiet, skip_waits: true });
    expect(counts).toMatchObject({ retried: 1, delivered: 2 });
    expect(await outbox.list({ status: "pending" })).toHaveLength(1);
    jest.useRealTimers();
  });
});

test("on SQLite, delays, backoff and pace follow the system time exactly", async () => {
  await using app = await application("sqlite");
  const outbox = app.outbox({ k: { backoff: { base: "30s", jitter: 0 } }, sms: { pace: "1m" } });
  const attemptedAt = async (ms: number) => {
    setSystemTime(new Date(START + ms));
    const handlers = { k: () => Promise.reject(new Error("down")), sms() {} };
    return (await outbox.drain(handlers, quiet)).attempted;
  };
  setSystemTime(new Date(START));
  await outbox.enqueue(app.db, "k", {}, { delay: "5m", expires_in: "7m" });
  const counts: number[] = [];
  for (const ms of [299_999, 300_000, 359_999, 360_000, 420_000])
    counts.push(await attemptedAt(ms));
  expect(counts).toEqual([0, 1, 0, 1, 1]);
  expect(await outbox.get(1)).toMatchObject({ status: "expired", created_at: START / 1_000 });

  for (const _ of [1, 2]) await outbox.enqueue(app.db, "sms", {});
  expect([await attemptedAt(420_000), await attemptedAt(481_000)]).toEqual([1, 1]);
});

test("at a frozen time, what a handler enqueues is left to the next drain", async () => {
  await using app = await application("sqlite");
  const outbox = app.outbox();
  setSystemTime(new Date(START));
  let runs = 0;
  const k = () => (runs += 1) < 50 && outbox.enqueue(app.db, "k", {});
  await k();
  for (const _ of [1, 2]) expect(await outbox.drain({ k })).toMatchObject({ delivered: 1 });
});
