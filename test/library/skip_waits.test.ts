/** A drain with `skip_waits` leaves what its own handlers have put off. */
import { describe, expect } from "bun:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type Message, Snooze } from "../../src/index.ts";
import { ignore } from "../fixtures/customers.ts";
import { application, ENGINES } from "../fixtures/library.ts";
import { ordinaryIf } from "../support/matrix.ts";

const OPTIONS = { skip_waits: true, on_event: ignore };
/** A handler gives in after this many calls, so that a drain that chases it still ends. */
const MOST_CALLS = 5;

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("a snoozed message waits for the next drain, although its snooze is over", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    await outbox.enqueueMany(app.db, [
      { kind: "polls", body: {} },
      { kind: "flaky", body: {} },
    ]);
    let calls = 0;
    const handlers = {
      polls() {
        if (++calls < MOST_CALLS) throw new Snooze("20ms");
      },
      async flaky({ attempt }: Message) {
        await sleep(40);
        if (attempt < 3) throw new Error("down");
      },
    };

    const counts = await outbox.drain(handlers, OPTIONS);
    expect(counts).toMatchObject({ attempted: 4, retried: 2, delivered: 1 });
    expect(calls).toBe(1);
    await outbox.drain(handlers, OPTIONS);
    expect(calls).toBe(2);
  });

  test("so does a message enqueued with a delay, but not one without", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    await outbox.enqueueMany(app.db, [
      { kind: "later", body: {} },
      { kind: "next", body: {} },
    ]);
    const calls = { later: 0, next: 0 };
    const chain = (kind: keyof typeof calls, options: object) => async () => {
      if (++calls[kind] < MOST_CALLS) await outbox.enqueue(app.db, kind, {}, options);
      await sleep(100);
    };

    await outbox.drain(
      { later: chain("later", { delay: "200ms" }), next: chain("next", {}) },
      OPTIONS,
    );
    expect(calls).toEqual({ later: 1, next: MOST_CALLS });
  });

  test("a message whose delay was skipped runs once its ordering key is free", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    await outbox.enqueue(app.db, "k", {}, { ordering_key: "a" });
    await outbox.enqueue(app.db, "k", {}, { ordering_key: "a", delay: "1h" });
    const k = ({ attempt }: Message) => (attempt === 1 ? Promise.reject(new Error("down")) : null);
    expect(await outbox.drain({ k }, OPTIONS)).toMatchObject({ retried: 2, delivered: 2 });
  });
});
