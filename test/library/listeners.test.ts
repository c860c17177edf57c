/** How `done`, `drain` and `deliver` wait for an asynchronous `on_event`. */
import { afterEach, describe, expect, jest, spyOn } from "bun:test";
import { Permanent, type WorkerEvent } from "../../src/index.ts";
import { application, ENGINES, errorOf } from "../fixtures/library.ts";
import { latch } from "../fixtures/output.ts";
import { ordinaryIf, rareTest } from "../support/matrix.ts";

afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

const never = (): Promise<never> => new Promise(() => {});
const refuse = (): Promise<never> => Promise.reject(new Permanent("no"));

/** Returns the process warnings from now on, which are no longer printed. */
function warnings(): string[] {
  const texts: string[] = [];
  spyOn(process, "emitWarning").mockImplementation((text) => void texts.push(String(text)));
  return texts;
}

/** A listener that outlasts the rest of a run, and then notes the type of its event. */
function slowListener() {
  const heard: string[] = [];
  const on_event = async ({ type }: WorkerEvent): Promise<void> => {
    await Bun.sleep(150);
    heard.push(type);
  };
  return { heard, on_event };
}

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("stop() waits until a listener has stored its fallbacks", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    for (let n = 0; n < 8; n += 1) await outbox.enqueue(app.db, "push", {});

    const running = latch();
    let started = 0;
    const push = () => ((started += 1) === 8 && running.open(), running.opened.then(refuse));
    const on_event = () => Bun.sleep(150).then(() => outbox.enqueue(app.db, "email", {}));
    const worker = outbox.work({ push }, { on_event });
    await running.opened;

    expect(await worker.stop()).toMatchObject({ dead_letter: 8 });
    expect(await outbox.list({ kind: "email" })).toHaveLength(8);
  });

  test("drain waits for its listeners", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const { heard, on_event } = slowListener();
    await outbox.enqueue(app.db, "k", {});
    await outbox.drain({ k() {} }, { on_event });
    expect(heard).toEqual(["delivered"]);
  });

  test("deliver waits for a listener that delivers a fallback itself", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const handlers = { push: refuse, email() {} };
    const on_event = async ({ type }: WorkerEvent): Promise<void> => {
      if (type !== "dead_letter") return;
      await Bun.sleep(150);
      await outbox.deliver(await outbox.enqueue(app.db, "email", {}), handlers, { on_event });
    };
    await outbox.deliver(await outbox.enqueue(app.db, "push", {}), handlers, { on_event });
    expect(await outbox.list({ kind: "email" })).toMatchObject([{ status: "delivered" }]);
  });

  rareTest("a drain with skip_waits also handles what a listener enqueues", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const on_event = async ({ type }: WorkerEvent): Promise<void> => {
      await Bun.sleep(150);
      if (type === "dead_letter") await outbox.enqueue(app.db, "email", {});
    };
    await outbox.enqueue(app.db, "push", {});
    const counts = await outbox.drain({ push: refuse, email() {} }, { on_event, skip_waits: true });
    expect(counts).toMatchObject({ dead_letter: 1, delivered: 1 });
  });

  rareTest("with abandon, stop() waits for the listener of the lost attempt", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const { heard, on_event } = slowListener();
    const running = latch();
    await outbox.enqueue(app.db, "k", {});
    const worker = outbox.work({ k: () => (running.open(), never()) }, { on_event });
    await running.opened;
    await worker.stop({ grace: "0s", abandon: true });
    expect(heard).toEqual(["lost"]);
  });

  rareTest("done rejects only after the listener has heard of the fatal error", async () => {
    await using app = await application(engine);
    await app.sql(`UPDATE ${app.schema ?? "main"}.dispatch_schema SET version = version + 1`);
    warnings();
    const heard: string[] = [];
    const on_event = async (event: WorkerEvent): Promise<void> => {
      await Bun.sleep(150);
      heard.push(String(event.error));
    };
    const worker = app.outbox().work({ k() {} }, { on_event });
    expect(await errorOf(() => worker.done)).toContain("has schema version");
    expect(heard.at(-1)).toContain("the outbox worker has stopped");
  });
});

rareTest("a listener that awaits stop() is freed, with a warning", async () => {
  await using app = await application("sqlite");
  const outbox = app.outbox();
  const warned = warnings();
  const freed = latch();
  await outbox.enqueue(app.db, "k", {});
  const worker = outbox.work({ k() {} }, { on_event: () => worker.stop().then(freed.open) });
  await freed.opened;
  expect(warned).toEqual([expect.stringContaining("1 call of on_event after 5s")]);
});

rareTest("under fake timers, a listener that waits for one does not hang the drain", async () => {
  await using app = await application("sqlite");
  const outbox = app.outbox({ k: { max_attempts: 20 } });
  const warned = warnings();
  jest.useFakeTimers();
  await outbox.enqueue(app.db, "k", {});

  const on_event = () => new Promise((resolve) => setTimeout(resolve, 10));
  const k = () => Promise.reject(new Error("down"));
  const counts = await outbox.drain({ k }, { on_event, skip_waits: true });
  expect(counts).toMatchObject({ retried: 19, dead_letter: 1 });
  // It waits after the first round and after the last, and not twenty times.
  expect(warned).toEqual([
    expect.stringContaining("1 call of on_event after 1s"),
    expect.stringContaining("19 calls of on_event after 1s"),
  ]);
});
