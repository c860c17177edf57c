/** What docs/switching.md says about outbox, and the hints for the options of other queues. */
import { describe, expect, test } from "bun:test";
import { cancelByKey, createOutbox, type Message } from "../../src/index.ts";
import { ignore } from "../fixtures/customers.ts";
import { application, ENGINES, errorOf, until } from "../fixtures/library.ts";
import { latch } from "../fixtures/output.ts";
import { rareTest } from "../support/matrix.ts";

const REPLACE = { dedup_key: "k:7", on_duplicate: "replace" } as const;
const QUIET = { on_event: ignore };

/** The options of a job, a queue and a schedule in pg-boss 12.40.0 and graphile-worker 0.18.0. */
const JOB_OPTIONS = `id startAfter singletonKey singletonSeconds singletonNextSlot group deadLetter
  expireInSeconds retentionSeconds deleteAfterSeconds retryLimit retryDelay retryBackoff
  retryDelayMax heartbeatSeconds db data policy partition warningQueueSize notify returnId tz
  precision queueName runAt maxAttempts jobKey jobKeyMode flags identifier payload task options
  backfillPeriod`.split(/\s+/);

const WORKER_OPTIONS = `pollingIntervalSeconds notifyPollingIntervalSeconds burstWhenReadyExceeds
  burstWhenBatchFull includeMetadata orderByCreatedOn batchSize ignoreStartAfter minPriority
  maxPriority localConcurrency localGroupConcurrency groupConcurrency heartbeatRefreshSeconds
  perJobResults transactional transactionTimeoutSeconds timeoutSeconds logger connectionString
  maxPoolSize pgPool noPreparedStatements preparedStatements forbiddenFlags events useNodeTime
  minResetLockedInterval maxResetLockedInterval preset gracefulShutdownAbortTimeout pollInterval
  workerId noHandleSignals taskList taskDirectory crontab crontabFile parsedCronItems concurrentJobs
  fileExtensions getQueueNameBatchDelay localQueue completeJobBatchDelay failJobBatchDelay`.split(
  /\s+/,
);

type App = Awaited<ReturnType<typeof application>>;

function hintOf(call: () => unknown): Promise<string> {
  return Promise.try(call).then(
    () => "no error",
    ({ hint }) => hint,
  );
}

/** Passes one option in each place that takes options, and returns the hints. */
async function hintsFor(app: App, name: string) {
  const option: object = { [name]: 1 };
  const outbox = app.outbox();
  const schedules = { s: { every: "1h", kind: "k", ...option } };
  return {
    enqueue: await hintOf(() => outbox.enqueue(app.db, "k", {}, option)),
    many: await hintOf(() => outbox.enqueueMany(app.db, [{ kind: "k", body: {}, ...option }])),
    create: await hintOf(() => createOutbox(app.db, option)),
    kind: await hintOf(() => app.outbox({ k: option })),
    work: await hintOf(() => outbox.work({ k() {} }, option).stop()),
    drain: await hintOf(() => outbox.drain({ k() {} }, option)),
    schedule: await hintOf(() => outbox.drain({ k() {} }, { schedules })),
  };
}

describe("hints", () => {
  test("every option of the two queues has a hint of its own in every place", async () => {
    await using app = await application("memory");
    for (const name of [...JOB_OPTIONS, ...WORKER_OPTIONS])
      for (const hint of Object.values(await hintsFor(app, name)))
        expect(`${name}: ${hint}`).not.toMatch(/: (valid (keys|fields)|no error|$)/);
  });

  test.each([
    ["jobKey", /replace/, /ordering_key/],
    ["singletonKey", /replace/, /expires_in/],
    ["queueName", /deliver_to.*per_destination/, /ordering_key/],
    ["group", /deliver_to.*per_destination/, /ordering_key/],
    ["expireInSeconds", /timeout/, /expires_/],
    ["retentionSeconds", /expires_in/, /retention/],
    ["retryLimit", /max_attempts.*add 1/, /retry_limit/],
  ])("the hint for %s names its counterpart, and no look-alike", async (name, right, wrong) => {
    await using app = await application("memory");
    for (const hint of Object.values(await hintsFor(app, name))) {
      expect(hint).toMatch(right);
      expect(hint).not.toMatch(wrong);
    }
  });

  test("a timeout for one message or schedule is not sent to expires_in", async () => {
    await using app = await application("memory");
    const { enqueue, many, schedule } = await hintsFor(app, "timeout");
    for (const hint of [enqueue, many, schedule]) expect(hint).toStartWith("set it for a kind");
  });

  test("a timeout for stop is sent to grace", async () => {
    await using app = await application("memory");
    const worker = app.outbox().work({ k() {} });
    expect(await hintOf(() => worker.stop({ timeout: 30_000 }))).toStartWith("use grace");
    await worker.stop();
  });

  test("a job in the shape of another queue is told about kind", async () => {
    await using app = await application("memory");
    for (const job of [
      { identifier: "k", payload: {} },
      { name: "k", data: {} },
    ])
      expect(await hintOf(() => app.outbox().enqueueMany(app.db, [job as never]))).toBe("use kind");
  });

  test("a valid field is not blamed for the mistake of another one", async () => {
    await using app = await application("memory");
    const options = { max_attempts: 2, expires_in: "1h", deliver_to: "d", dedup_key: "" };
    expect(await errorOf(() => app.outbox().enqueue(app.db, "k", {}, options))).toContain(
      "dedup_key",
    );
  });

  test.each([
    ["job-key", /--on-duplicate replace/, /try:/i],
    ["singleton-key", /--on-duplicate replace/, /try:/i],
    ["queue-name", /per_destination/, /ordering-key/],
    ["group", /per_destination/, /ordering-key/],
    ["expire-in-seconds", /dispatch\.timeout/, /expires-in/],
    ["timeout", /dispatch\.timeout/, /expires-in/],
    ["retry-limit", /--max-attempts\? Add 1/, /try:/i],
    ["tz", /TZ/, /mean --to/],
  ])("enqueue --%s is not taken for a look-alike", async (flag, right, wrong) => {
    await using app = await application("memory");
    const { stderr } = await app.cli("enqueue", "--kind", "k", "--to", "d", `--${flag}`, "5s");
    expect(stderr).toMatch(right);
    expect(stderr).not.toMatch(wrong);
  });
});

describe.each([...ENGINES])("%s", (engine) => {
  rareTest.each([
    ["once with a dedup key alone", { dedup_key: "k:7" }, 1],
    ["every time with replace", REPLACE, 4],
  ])("a job that enqueues itself runs %s", async (_, options, expected) => {
    await using app = await application(engine);
    const outbox = app.outbox();
    let runs = 0;
    const k = async () => ++runs < 4 && outbox.enqueue(app.db, "k", {}, options);
    await outbox.enqueue(app.db, "k", {}, options);
    for (let round = 0; round < 4; round++) await outbox.drain({ k });
    expect(runs).toBe(expected);
  });

  rareTest("the newest body and due time win, even those of another kind", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const seen: unknown[] = [];
    const note = ({ kind, body }: Message) => void seen.push([kind, body]);
    await outbox.enqueue(app.db, "k", { n: 1 }, { ...REPLACE, delay: "8h" });
    await outbox.enqueue(app.db, "other", { n: 2 }, REPLACE);
    await outbox.drain({ k: note, other: note });
    expect(seen).toEqual([["other", { n: 2 }]]);
    expect(await outbox.get(1)).toMatchObject({ reason_code: "dispatch.expired.replaced" });

    await outbox.enqueue(app.db, "k", {}, REPLACE);
    expect(await cancelByKey(outbox, app.db, "k:7")).toMatchObject({ changed: 1 });
  });

  rareTest("with an ordering key, a replacement during a run is kept and waits", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const options = { ...REPLACE, ordering_key: "k:7" };
    await outbox.enqueue(app.db, "k", {}, options);
    const gate = latch();
    const running = outbox.drain({ k: () => gate.opened });
    await until(async () => (await outbox.get(1))?.status === "delivering");

    await outbox.enqueue(app.db, "k", {}, options);
    expect(await outbox.drain({ k() {} })).toMatchObject({ attempted: 0 });
    gate.open();
    await running;
    await outbox.drain({ k() {} });
    expect((await outbox.stats()).status.delivered).toBe(2);
  });

  rareTest("a delayed message blocks its ordering key, but not its destination", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ k: { per_destination: 1 } });
    for (const options of [{ ordering_key: "q" }, { deliver_to: "q" }]) {
      await outbox.enqueue(app.db, "k", {}, { ...options, not_before: new Date(Date.now() + 3e7) });
      await outbox.enqueue(app.db, "k", {}, options);
    }
    await outbox.drain({ k() {} });
    expect(await outbox.list({ status: "delivered" })).toMatchObject([{ deliver_to: "q" }]);
  });

  rareTest.each([
    ["each kind", { per_destination: 1 }, {}, 3],
    ["the worker", {}, { per_destination: 1 }, 2],
  ])("per_destination of %s limits a queue", async (_, ofKind, ofWorker, expected) => {
    await using app = await application(engine);
    const outbox = app.outbox({ a: ofKind, b: ofKind });
    for (const [kind, deliver_to] of [
      ["a", "q"],
      ["a", "q"],
      ["b", "q"],
      ["a", "r"],
    ] as const)
      await outbox.enqueue(app.db, kind, {}, { deliver_to });
    const gate = latch();
    const handlers = { a: () => gate.opened, b: () => gate.opened };
    const running = outbox.drain(handlers, ofWorker);
    await until(async () => (await outbox.stats()).status.delivering >= expected);

    expect(await outbox.drain({ a() {}, b() {} }, ofWorker)).toMatchObject({ attempted: 0 });
    expect((await outbox.stats()).status.delivering).toBe(expected);
    gate.open();
    await running;
  });

  rareTest("max_attempts counts the first, and a dead letter frees its ordering key", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    await outbox.enqueue(app.db, "k", {}, { max_attempts: 4, ordering_key: "q" });
    await outbox.enqueue(app.db, "k", {}, { ordering_key: "q" });
    const fail = { k: () => Promise.reject(new Error("no")) };
    const counts = await outbox.drain(fail, { ...QUIET, skip_waits: true });
    expect(counts).toMatchObject({ attempted: 4 + 8, dead_letter: 2 });

    await outbox.retry(1);
    expect(await outbox.drain({ k() {} })).toMatchObject({ delivered: 1 });
  });

  rareTest("a backoff with the same base and max is a fixed delay", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ k: { backoff: { base: "100s", max: "100s", jitter: 0 } } });
    await outbox.enqueue(app.db, "k", {}, { max_attempts: 4 });
    const delays: number[] = [];
    await outbox.drain(
      { k: () => Promise.reject(new Error("no")) },
      {
        skip_waits: true,
        on_event: (event) =>
          event.type === "retried" &&
          delays.push(Math.round(event.dispatch.next_attempt_at - event.dispatch.updated_at)),
      },
    );
    expect(delays).toEqual([100, 100, 100]);
  });

  rareTest("timeout aborts a running handler, and expires_in drops a waiting message", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ timed: { timeout: "20ms" }, expiring: { expires_in: "20ms" } });
    await outbox.enqueue(app.db, "timed", {});
    await outbox.enqueue(app.db, "expiring", {});
    await Bun.sleep(50);
    const timed = ({ signal }: Message) =>
      new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
    const counts = await outbox.drain({ timed, expiring() {} }, QUIET);
    expect(counts).toMatchObject({ retried: 1, delivered: 0, expired: 1 });
  });

  rareTest("a dedup window counts from the stored message", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const outcome = async (dedup_window_seconds: number) =>
      (await outbox.enqueue(app.db, "k", {}, { dedup_key: "k:7", dedup_window_seconds })).outcome;
    expect([await outcome(3_600), await outcome(3_600)]).toEqual(["created", "duplicate"]);
    await Bun.sleep(50);
    expect(await outcome(0.02)).toBe("created");
  });

  rareTest("a worker's kinds share its concurrency, and start by priority", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ low: { priority: "low" }, normal: {}, high: { priority: "high" } });
    for (const kind of ["low", "normal", "high"] as const) await outbox.enqueue(app.db, kind, {});
    const steps: string[] = [];
    const run = async ({ kind }: Message) => {
      steps.push(kind);
      await Bun.sleep(1);
      steps.push("end");
    };
    await outbox.drain({ low: run, normal: run, high: run }, { concurrency: 1 });
    expect(steps).toEqual(["high", "end", "normal", "end", "low", "end"]);
  });

  rareTest("a body cannot be an array", async () => {
    await using app = await application(engine);
    expect(await errorOf(() => app.outbox().enqueue(app.db, "k", [1]))).toContain("is an array");
  });
});
