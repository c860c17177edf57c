/** `RetryAfter` with `pause`. This runs on Node too. */
import { describe, expect, test } from "bun:test";
import { type Kinds, RetryAfter } from "../../src/index.ts";
import { batch, customers, ignore } from "../fixtures/customers.ts";
import { application, ENGINES, errorOf, secondCopy, until } from "../fixtures/library.ts";
import { latch } from "../fixtures/output.ts";

const quiet = { on_event: ignore, concurrency: 1 };
/** A pause that reaches the end of a backoff would use an attempt. */
const KINDS: Kinds = { mail: { backoff: { base: "1d" } }, sms: {} };
const limited = () => Promise.reject(new RetryAfter("1m", { pause: true }));

describe.each([...ENGINES])("%s", (engine) => {
  test("it pauses every kind of the destination for all workers, until resume", async () => {
    await using app = await application(engine);
    const outbox = app.outbox(KINDS);
    await outbox.enqueueMany(app.db, batch("mail", 20, "provider"));
    const circuit = { failures: 1 };
    const counts = await outbox.drain({ mail: limited }, { ...quiet, circuit });
    expect(counts.attempted).toBe(1);
    expect((await outbox.list()).map(({ attempt }) => attempt)).toEqual(Array(20).fill(0));
    expect(await outbox.circuits()).toEqual([]);
    expect(await outbox.attempts(1)).toMatchObject([{ error: "retry requested after 1m" }]);
    expect((await app.cli("show", "1")).stdout).toContain("attempt 1: failed after");

    await outbox.enqueueMany(app.db, [...batch("sms", 1, "provider"), ...batch("sms", 1, "other")]);
    const handlers = { mail() {}, sms() {} };
    expect(await app.outbox().drain(handlers)).toMatchObject({ attempted: 1, delivered: 1 });
    await outbox.resume({ deliver_to: "provider" });
    expect(await outbox.drain(handlers)).toMatchObject({ delivered: 20 });
  });

  test("the gauge counts a paused destination once, and no pace, hold or breaker", async () => {
    await using app = await application(engine);
    using receiver = await customers(() => [429, { "retry-after": "3600" }]);
    const outbox = app.outbox<Kinds>({ event: {}, mail: {}, paced: { pace: "1h" }, broken: {} });
    const gauge = async () =>
      /^outbox_destinations_paused\{source="default"\} (\d+)$/m.exec(await outbox.metrics())?.[1];
    await outbox.hold({ deliver_to: "held" });
    await outbox.enqueueMany(app.db, [...batch("paced", 1, "slow"), ...batch("broken", 1, "down")]);
    const broken = () => Promise.reject(new Error("down"));
    await outbox.drain({ paced() {}, broken }, { ...quiet, circuit: { failures: 1 } });
    expect(await gauge()).toBe("0");

    // A webhook has a pause of its own, so "a" is paused twice.
    await outbox.enqueueMany(app.db, [
      ...batch("event", 1, "a"),
      ...batch("event", 1, "b"),
      ...batch("mail", 1, "a"),
    ]);
    const { attempted } = await outbox.drain({ event: receiver.hook(), mail: limited }, quiet);
    expect([attempted, await gauge()]).toEqual([3, "2"]);
    await outbox.resume({ deliver_to: "a" });
    expect(JSON.parse((await app.cli("status", "--json")).stdout).paused_destinations).toBe(1);
  });

  test.each(["1s", "0s"])("after a pause of %s, every message is delivered", async (wait) => {
    await using app = await application(engine);
    const outbox = app.outbox<Kinds>({ mail: { ...KINDS.mail, max_attempts: 1 } });
    await outbox.enqueueMany(app.db, batch("mail", 20, "provider"));
    const { RetryAfter: Other } = await secondCopy();
    let calls = 0;
    const mail = () =>
      (calls += 1) === 1 && Promise.reject(new Other(wait, "429", { pause: true }));
    const worker = outbox.work({ mail }, { ...quiet, prefetch: 4 });
    await until(async () => (await outbox.stats()).depth === 0);
    expect(await worker.stop()).toMatchObject({ delivered: 20, dead_letter: 0 });
  });

  test("without the option, only the message waits", async () => {
    await using app = await application(engine);
    const outbox = app.outbox(KINDS);
    await outbox.enqueueMany(app.db, batch("mail", 3, "provider"));
    const mail = () => Promise.reject(new RetryAfter("1m", { pause: false }));
    expect(await outbox.drain({ mail }, quiet)).toMatchObject({ retried: 3 });
  });

  test("skip_waits ignores the pause, and still ends", async () => {
    await using app = await application(engine);
    const outbox = app.outbox<Kinds>({ mail: { max_attempts: 2 } });
    await outbox.enqueueMany(app.db, batch("mail", 3, "provider"));
    const counts = await outbox.drain({ mail: limited }, { ...quiet, skip_waits: true });
    expect(counts).toMatchObject({ dead_letter: 3 });
  });

  test("a stop with refund keeps the pause", async () => {
    await using app = await application(engine);
    const outbox = app.outbox(KINDS);
    await outbox.enqueueMany(app.db, batch("mail", 2, "provider"));
    const started = latch();
    const mail = ({ signal }) =>
      new Promise((resolve) => (signal.addEventListener("abort", resolve), started.open())).then(
        limited,
      );
    const worker = outbox.work({ mail }, quiet);
    await started.opened;
    await worker.stop({ grace: "0s", refund: true });
    expect(await outbox.get(1)).toMatchObject({ attempt: 0 });
    expect(await outbox.drain({ mail() {} })).toMatchObject({ attempted: 0 });
  });

  test("the handler of deliver pauses the destination too, and a success ends that", async () => {
    await using app = await application(engine);
    const outbox = app.outbox(KINDS);
    const send = async (deliver_to, count, mail) => {
      const answers = await outbox.enqueueMany(app.db, batch("mail", count, deliver_to));
      const counts = await outbox.deliver(answers, { mail }, { on_event: ignore });
      await outbox.cancel({ deliver_to });
      return counts;
    };
    expect(await send("provider", 1, limited)).toMatchObject({ attempted: 1, dead_letter: 0 });
    expect(await send("provider", 1, ignore)).toMatchObject({ attempted: 0 });

    await send("brief", 1, () => Promise.reject(new RetryAfter("1s", { pause: true })));
    await until(async () => (await send("brief", 1, ignore)).delivered === 1);
    let running = 0;
    const untilBothRun = () => ((running += 1), until(() => running === 2));
    expect(await send("brief", 2, untilBothRun)).toMatchObject({ delivered: 2 });
  });
});

test("the options may follow the wait or the message", () => {
  const cause = new Error("429");
  expect(new RetryAfter("1m", { pause: true, cause })).toMatchObject({ pause: true, cause });
  const named = new RetryAfter("1m", "slow down", { pause: true, cause });
  expect([named.message, named.pause, named.cause]).toEqual(["slow down", true, cause]);
  expect(new RetryAfter("1m", cause as never).message).toBe("Error: 429");
});

test("a pause that is not a boolean is refused", async () => {
  expect(await errorOf(() => new RetryAfter("1m", { pause: "yes" } as never))).toContain(
    "pause of RetryAfter must be a boolean",
  );
});

test("any other object in place of the message keeps the wait, and its first key is named", () => {
  for (const key of ["paused", "error"])
    expect(new RetryAfter("1m", { [key]: true })).toMatchObject({
      delay_ms: 60_000,
      message: `retry requested after 1m (ignored the unknown option "${key}"; valid: pause, cause)`,
    });
  const described = { toString: () => "slow down" };
  expect(new RetryAfter("1m", described as never).message).toBe("slow down");
});
