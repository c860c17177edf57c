/** What docs/reference/switching.md says about outbox in its rows for BullMQ. */
import { describe, expect } from "bun:test";
import { type Kinds, type Message, OutboxClient, Permanent, Snooze } from "../../src/index.ts";
import { ignore } from "../fixtures/customers.ts";
import { application, ENGINES, until } from "../fixtures/library.ts";
import { latch } from "../fixtures/output.ts";
import { onceOnPostgres } from "../support/long.ts";

const QUIET = { on_event: ignore };
const WHILE_UNFINISHED = { dedup_key: "k:7", on_duplicate: "keep_while_unfinished" } as const;

const fail = () => Promise.reject(new Error("no"));
const reject = () => Promise.reject(new Permanent("no"));

describe.each([...ENGINES])("%s", (engine) => {
  const test = onceOnPostgres(engine);

  async function open(kinds?: Kinds) {
    const app = await application(engine);
    const outbox = new OutboxClient(app.db, { kinds, schema: app.schema });
    const add = async (kind: string, options: object = {}, body: object = {}) =>
      (await outbox.enqueue(app.db, kind, body, options)).outcome;
    return { ...app, outbox, add };
  }

  test.each([
    ["a fixed delay", { base: "100s", max: "100s" }, [100, 100, 100, 100]],
    ["an exponential one from half the delay", { base: "50s", jitter: 0 }, [100, 200, 400, 800]],
    ["at most 30 minutes by default", { base: "500s", jitter: 0 }, [1_000, 1_800, 1_800, 1_800]],
  ])("backoff gives %s", async (_, backoff, expected) => {
    await using app = await open({ k: { max_attempts: 5, backoff } });
    await app.add("k");
    const waits: number[] = [];
    await app.outbox.drain(
      { k: fail },
      {
        skip_waits: true,
        on_event: ({ type, dispatch }) =>
          type === "retried" &&
          waits.push(Math.round(dispatch.next_attempt_at - dispatch.updated_at)),
      },
    );
    expect(waits).toEqual(expected);
  });

  test("attempts count from 1, end in events, and all come back with retry", async () => {
    await using app = await open({ k: { max_attempts: 3 } });
    await app.add("k");
    const seen: unknown[] = [];
    const k = ({ attempt }: Message) => (seen.push(attempt), fail());
    await app.outbox.drain({ k }, { skip_waits: true, on_event: ({ type }) => seen.push(type) });
    expect(seen).toEqual([1, "retried", 2, "retried", 3, "dead_letter"]);

    await app.outbox.retry(1);
    const again = await app.outbox.drain({ k: fail }, { ...QUIET, skip_waits: true });
    expect(again.attempted).toBe(3);
  });

  test("cancelByKey leaves the key of a finished message taken, and a purge frees it", async () => {
    await using app = await open();
    const key = { dedup_key: "k:7" };
    await app.add("k", key);
    await app.outbox.drain({ k() {} });
    expect(await app.outbox.cancelByKey(app.db, "k:7")).toMatchObject({ changed: 0 });
    expect(await app.add("k", key)).toBe("duplicate");
    await app.outbox.purge(key);
    expect(await app.add("k", key)).toBe("created");
  });

  test("a crash uses up the only attempt", async () => {
    await using app = await open({ k: { max_attempts: 1 } });
    await app.add("k");
    const [started, gate] = [latch(), latch()];
    const k = () => (started.open(), gate.opened);
    const worker = app.outbox.work({ k }, { ...QUIET, lease: "1s" });
    await started.opened;
    await worker.stop({ grace: "0s", abandon: true });

    let repeats = 0;
    await until(async () => {
      await app.outbox.drain({ k: () => repeats++ }, QUIET);
      return (await app.outbox.get(1))?.status !== "delivering";
    });
    gate.open();
    expect([(await app.outbox.get(1))?.status, repeats]).toEqual(["dead_letter", 0]);
  });

  test("Permanent ends a message and Snooze is free, but BullMQ's class is retried", async () => {
    await using app = await open();
    class UnrecoverableError extends Error {
      override name = "UnrecoverableError";
    }
    for (const kind of ["permanent", "snoozed", "unrecoverable"]) await app.add(kind);
    const handlers = {
      permanent: reject,
      snoozed: () => Promise.reject(new Snooze("1h")),
      unrecoverable: () => Promise.reject(new UnrecoverableError("no")),
    };
    await app.outbox.drain(handlers, QUIET);
    expect(await app.outbox.list({ oldest_first: true })).toMatchObject([
      { status: "dead_letter" },
      { status: "pending", attempt: 0 },
      { status: "pending", attempt: 1 },
    ]);
  });

  test("a dedup key alone is taken until retention deletes its message", async () => {
    await using app = await open();
    const jobId = { dedup_key: "k:7" };
    await app.add("k", jobId);
    await app.outbox.drain({ k() {} });
    expect(await app.add("k", jobId)).toBe("duplicate");

    const worker = app.outbox.work({ k() {} }, { retention: { delivered: "1ms" } });
    await until(async () => (await app.outbox.get(1)) === null);
    await worker.stop();
    expect(await app.add("k", jobId)).toBe("created");
  });

  test("keep_while_unfinished drops a repeat until the message has ended", async () => {
    await using app = await open();
    const repeat = () => app.add("k", WHILE_UNFINISHED);
    const outcomes: Record<string, string> = { first: await repeat(), waiting: await repeat() };
    const k = async () => {
      outcomes["running"] = await repeat();
      await fail();
    };
    await app.outbox.drain({ k }, QUIET);
    outcomes["retrying"] = await repeat();
    await app.outbox.drain({ k: reject }, { ...QUIET, skip_waits: true });
    outcomes["dead"] = await repeat();
    await app.outbox.drain({ k() {} });
    outcomes["delivered"] = await repeat();

    expect(outcomes).toEqual({
      first: "created",
      waiting: "duplicate",
      running: "duplicate",
      retrying: "duplicate",
      dead: "created",
      delivered: "created",
    });
  });

  test("a window throttles also after the delivery, and a replacement debounces", async () => {
    await using app = await open();
    const bodies: unknown[] = [];
    const note = ({ kind, body }: Message) => bodies.push([kind, body]);
    const handlers = { throttled: note, debounced: note };
    for (const n of [1, 2, 3]) {
      await app.add("throttled", { dedup_key: "t", dedup_window_seconds: 3_600 }, { n });
      await app.add("debounced", { dedup_key: "d", on_duplicate: "replace", delay: "1h" }, { n });
      await app.outbox.drain(handlers);
    }
    await app.outbox.drain(handlers, { skip_waits: true });
    expect(bodies).toEqual([
      ["throttled", { n: 1 }],
      ["debounced", { n: 3 }],
    ]);
  });

  test.each([
    ["a kind's pace", { a: { pace: "1h" }, b: { pace: "1h" } }, {}, 2],
    ["the pace of a worker whose kinds share a destination", { a: {}, b: {} }, { pace: "1h" }, 1],
  ])("%s allows no burst, and counts over all workers", async (_, kinds, options, expected) => {
    await using app = await open(kinds);
    const jobs = ["a", "a", "b", "b"].map((kind) => ({ kind, body: {}, deliver_to: "queue" }));
    const answers = await app.outbox.enqueueMany(app.db, jobs);
    // `deliver` follows the rules of a worker, but does not wait for the next start.
    const handlers = { a() {}, b() {} };
    const first = await app.outbox.deliver(answers, handlers, options);
    const elsewhere = new OutboxClient(app.db, { kinds, schema: app.schema });
    const second = await elsewhere.deliver(answers, handlers, options);
    expect([first.delivered, second.delivered]).toEqual([expected, 0]);
  });

  test("a hold pauses a kind until it is resumed", async () => {
    await using app = await open();
    await app.outbox.hold({ kind: "k" });
    await app.add("k");
    expect(await app.outbox.drain({ k() {} })).toMatchObject({ attempted: 0 });
    await app.outbox.resume({ kind: "k" });
    expect(await app.outbox.drain({ k() {} })).toMatchObject({ delivered: 1 });
  });

  test("count has the states of getJobCounts", async () => {
    await using app = await open({ k: { backoff: { base: "1h" } }, other: {} });
    for (const k of [ignore, reject, fail]) {
      await app.add("k");
      await app.outbox.drain({ k }, QUIET);
    }
    await app.add("k", { delay: "1h" });
    await app.add("k", { dedup_key: "k:7" });
    await app.outbox.cancelByKey(app.db, "k:7");

    await app.add("k");
    const [started, gate] = [latch(), latch()];
    const k = () => (started.open(), gate.opened);
    const running = app.outbox.drain({ k }, { concurrency: 1 });
    await started.opened;
    await app.add("k");
    await until(async () => (await app.outbox.count({ kind: "k" }))[0].due > 0);
    const counts = await app.outbox.count({ kind: "k" });
    gate.open();
    await running;

    const ended = { delivered: 1, acked: 0, dead_letter: 1, expired: 1 };
    expect(counts).toEqual([{ kind: "k", pending: 3, due: 1, delivering: 1, ...ended }]);
  });

  test("an ordering key runs the parent after a dead-lettered child", async () => {
    await using app = await open();
    for (const kind of ["child", "parent"]) await app.add(kind, { ordering_key: "flow" });
    await app.outbox.drain({ child: reject, parent() {} }, { ...QUIET, skip_waits: true });
    expect(await app.outbox.list({ status: "delivered" })).toMatchObject([{ kind: "parent" }]);
  });

  test("a new schedule waits for its next time", async () => {
    await using app = await open();
    const schedules = { s: { every: "366d", kind: "k" } };
    expect(await app.outbox.drain({ k() {} }, { schedules })).toMatchObject({ attempted: 0 });
  });

  test.each([
    ["overlap by default", {}, { delivering: 3 }],
    [
      "wait with replace and a key",
      { replace: true, ordering_key: "s" },
      { delivering: 1, pending: 1 },
    ],
  ])("the runs of a slow schedule %s", async (_, options, expected) => {
    await using app = await open();
    const gate = latch();
    const schedules = { s: { every: "1s", kind: "k", ...options } };
    const worker = app.outbox.work({ k: () => gate.opened }, { schedules, concurrency: 3 });
    let counts = { pending: 0, delivering: 0, expired: 0 };
    await until(async () => {
      [counts = counts] = await app.outbox.count();
      return counts.delivering === 3 || (counts.delivering > 0 && counts.expired > 0);
    });
    gate.open();
    await worker.stop();

    expect(counts).toMatchObject(expected);
  });
});
