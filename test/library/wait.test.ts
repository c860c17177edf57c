/** `outbox.wait` resolves with a message once it has finished. */
import { describe, expect } from "bun:test";
import { getEventListeners } from "node:events";
import { OutboxClient, Permanent, RetryAfter, typed } from "../../src/index.ts";
import { application, ENGINES, errorOf, until } from "../fixtures/library.ts";
import { latch, output } from "../fixtures/output.ts";
import { ordinaryIf, rareTest, test } from "../support/matrix.ts";

const KINDS = { double: { result: typed<number>() } };
const HANDLERS = { double: ({ body }) => body.n * 2 };
const REPLACE = { dedup_key: "double", on_duplicate: "replace" } as const;

async function shop(engine: Parameters<typeof application>[0]) {
  const app = await application(engine);
  const outbox = app.outbox(KINDS);
  const add = async (n: number, options = {}) => outbox.enqueue(app.db, "double", { n }, options);
  /** On a busy machine, the last poll can be too late to tell the state. */
  const timeOut = async (answer) => {
    const { message, hint } = await outbox.wait(answer, { timeout: "1ms" }).catch((error) => error);
    return message.includes(", attempt ") ? `${message}; ${hint}` : timeOut(answer);
  };
  return { ...app, outbox, add, timeOut };
}

/** Records how many messages each poll of this client asks for, and counts its open connections. */
function spyOnPolls({ outboxParts: { backend } }) {
  const seen = { polls: [] as number[], connections: 0 };
  const { open } = backend;
  backend.open = async (...args) => {
    const store = await open(...args);
    seen.connections += 1;
    const finished = (refs) => (seen.polls.push(refs.length), store.finished(refs));
    return { ...store, finished, close: () => ((seen.connections -= 1), store.close()) };
  };
  return seen;
}

describe.each([...ENGINES, "memory"] as const)("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("it resolves with the result, also if the job has already ended", async () => {
    await using app = await shop(engine);
    const answer = await app.add(21);
    const waiting = app.outbox.wait(answer);
    await app.outbox.drain(HANDLERS);

    const message = await waiting;
    expect(message).toMatchObject({ status: "delivered", body: { n: 21 }, result: 42 });
    expect(await app.outbox.get(answer.id)).toMatchObject(message);
    for (const id of [answer.id, answer.seq, String(answer.seq)])
      expect(await app.outbox.wait(id)).toEqual(message);
  });

  test("it resolves with a dead letter and with a cancelled message", async () => {
    await using app = await shop(engine);
    using _ = output();
    const answers = [await app.add(1), await app.add(2, { dedup_key: "two" })];
    const waiting = Promise.all(answers.map((each) => app.outbox.wait(each)));
    await app.outbox.cancelByKey(app.db, "two");
    await app.outbox.drain({ double: () => Promise.reject(new Permanent("odd")) });

    const [dead, cancelled] = await waiting;
    expect(dead).toMatchObject({ status: "dead_letter", last_error: "odd" });
    expect(cancelled).toMatchObject({ reason_code: "dispatch.expired.cancelled" });
    expect(["result", "replaced_by"].filter((key) => key in cancelled)).toEqual([]);
  });

  test("it follows a chain of replaced messages, and get names each successor", async () => {
    await using app = await shop(engine);
    const first = await app.add(1, REPLACE);
    const waiting = app.outbox.wait(first);
    const second = await app.add(2, REPLACE);
    const third = await app.add(3, REPLACE);
    await app.outbox.drain(HANDLERS);

    expect(await waiting).toMatchObject({ id: third.id, result: 6 });
    expect(await app.outbox.wait(first.seq)).toMatchObject({ id: third.id, result: 6 });
    expect((await app.outbox.get(first.id))?.replaced_by).toBe(second.id);
  });

  test("it rejects if the message is gone, the time is up or the signal aborts", async () => {
    await using app = await shop(engine);
    const answer = await app.add(1);
    expect(await app.outbox.wait(answer, { timeout: "1ms" }).catch((error) => error)).toMatchObject(
      {
        kind: "busy",
        message: expect.stringContaining(`timed out after 1ms waiting for message ${answer.id}`),
      },
    );

    const stop = new AbortController();
    const aborted = app.outbox.wait(answer, { signal: stop.signal }).catch((error) => error);
    const purged = app.outbox.wait(answer).catch((error) => error);
    stop.abort("enough");
    expect(await aborted).toBe("enough");
    expect(await errorOf(() => app.outbox.wait(answer, { signal: stop.signal }))).toBe("enough");

    await app.outbox.purge(answer.id, { force: true });
    expect(await purged).toMatchObject({ kind: "no", message: expect.stringMatching(/not found/) });
  });

  rareTest("a replaced message whose running attempt succeeds has its own result", async () => {
    await using app = await shop(engine);
    const first = await app.add(1, REPLACE);
    const finish = latch();
    const draining = app.outbox.drain({ double: () => finish.opened.then(() => 2) });
    await until(async () => (await app.outbox.get(first.id))?.status === "delivering");
    await app.add(5, REPLACE);
    finish.open();
    await draining;

    const message = await app.outbox.wait(first);
    expect(message).toMatchObject({ id: first.id, result: 2 });
    expect(message).not.toHaveProperty("replaced_by");
  });

  rareTest(
    "all waits share one poll and one listener, and an idle client has neither",
    async () => {
      await using app = await shop(engine);
      const jobs = Array.from(
        { length: 200 },
        (_, n) => ({ kind: "double", body: { n } }) as const,
      );
      const answers = await app.outbox.enqueueMany(app.db, jobs);
      const client = new OutboxClient(app.db, { schema: app.schema });
      const seen = spyOnPolls(client);
      const { signal } = new AbortController();

      const waiting = Promise.all(answers.map((each) => client.wait(each, { signal })));
      await until(() => seen.polls.length >= 3);
      expect([new Set(seen.polls), seen.connections]).toEqual([new Set([200]), 1]);
      expect(getEventListeners(signal, "abort")).toHaveLength(1);

      await app.outbox.drain(HANDLERS);
      expect((await waiting).map(({ result }) => result)).toEqual(jobs.map((_, n) => n * 2));
      const polls = seen.polls.length;
      await until(() => seen.connections === 0);
      expect([seen.polls.length, getEventListeners(signal, "abort")]).toEqual([polls, []]);
    },
  );

  rareTest("a burst of replacements that each have a waiter takes two queries", async () => {
    await using app = await shop(engine);
    const answers = [];
    for (let n = 1; n <= 50; n += 1) answers.push(await app.add(n, REPLACE));
    await app.outbox.drain(HANDLERS);

    const seen = spyOnPolls(app.outbox);
    const messages = await Promise.all(answers.map((each) => app.outbox.wait(each)));
    expect(new Set(messages.map(({ result }) => result))).toEqual(new Set([100]));
    expect(seen.polls).toEqual([50, 49]);
  });

  rareTest("a long chain takes a few polls, each of which serves the other waits too", async () => {
    await using app = await shop(engine);
    const jobs = Array.from({ length: 1_100 }, (_, n) => ({
      kind: "double" as const,
      body: { n },
      ...REPLACE,
    }));
    const [first] = await app.outbox.enqueueMany(app.db, jobs);
    await app.outbox.drain(HANDLERS);
    const other = await app.add(1);

    const seen = spyOnPolls(app.outbox);
    const stop = new AbortController();
    const waiting = app.outbox.wait(other, { signal: stop.signal }).catch(() => {});
    expect((await app.outbox.wait(first)).result).toBe(2 * 1_099);
    expect(seen.polls).toEqual([2, 2, 2]);
    stop.abort();
    await waiting;
  });

  test("a timeout names the status, the attempt and the last error", async () => {
    await using app = await shop(engine);
    const answer = await app.add(1);
    expect(await app.timeOut(answer)).toMatch(
      /\(pending, attempt 0\/8\): it is due, and no worker has claimed it; .* check that a worker/,
    );

    let running;
    const double = async () => {
      running = await app.timeOut(answer);
      throw new Error("the depot is closed");
    };
    await app.outbox.drain({ double }, { on_event() {} });
    expect(running).toContain("(delivering, attempt 1/8): a worker has claimed it; ");
    expect(await app.timeOut(answer)).toMatch(
      /\(pending, attempt 1\/8\): the attempt failed; retrying in \w+; last error: the depot is closed; the message is not cancelled; raise timeout/,
    );
  });

  rareTest("or what blocks the message", async () => {
    await using app = await shop(engine);
    using _ = output();
    const first = await app.add(1, { ordering_key: "k", delay: "1h" });
    const second = await app.add(2, { ordering_key: "k" });
    const held = await app.add(3, { deliver_to: "held" });
    await app.outbox.hold({ deliver_to: "held" });
    const unacked = await app.add(4, { ack_required: true, deliver_to: "consumer" });
    const expiring = await app.add(5, { deliver_to: "down", expires_in: "1h" });
    await app.add(6, { deliver_to: "limited" });
    const replaced = await app.add(7, REPLACE);

    let behindOlder;
    const double = async ({ body, dispatch }) => {
      if (dispatch.deliver_to === "down") throw new RetryAfter("2h", "down");
      if (dispatch.deliver_to === "limited") throw new RetryAfter("1h", { pause: true });
      if (body.n === 7) behindOlder = await app.timeOut(await app.add(8, REPLACE));
    };
    await app.outbox.drain({ double }, { circuit: { failures: 1, cooldown: "1h" } });
    const behindCircuit = await app.add(9, { deliver_to: "down" });
    const paused = await app.add(10, { deliver_to: "limited" });
    await app.outbox.hold({ deliver_to: "consumer" });
    const expired = await app.add(11, { deliver_to: "held" });
    const table = `${app.schema ?? "main"}.dispatch_outbox`;
    await app.sql(
      `UPDATE ${table} SET next_attempt_at = 1, expires_at = 1 WHERE seq = ${expired.seq}`,
    );

    expect(behindOlder).toContain(": a message that it replaces is still running");
    expect((await app.outbox.wait(replaced)).status).toBe("delivered");
    for (const [answer, why] of [
      [first, /: it is due in \w+;/],
      [second, /: an earlier message of its ordering key is unfinished;/],
      [held, /: it is on hold;/],
      [unacked, /: it was sent, and is not acknowledged yet;/],
      [expiring, /: it expires in \w+, before its next attempt; last error: down;/],
      [expired, /: it has expired, and no worker has recorded that yet;/],
      [
        behindCircuit,
        /: no worker has claimed it, and its destination has an open circuit breaker;/,
      ],
      [paused, /: no worker has claimed it, and its destination has a rate limit;/],
    ] as const)
      expect(await app.timeOut(answer)).toMatch(why);
  });
});

describe.each(ENGINES)("%s", (engine) => {
  rareTest("a wait before the commit says so", async () => {
    await using app = await shop(engine);
    await app.sql("BEGIN");
    const error = await app.outbox.wait(await app.add(1)).catch((thrown) => thrown);
    await app.sql("ROLLBACK");
    expect(error).toMatchObject({ kind: "no", hint: expect.stringContaining("has committed") });
  });
});

rareTest(
  "in memory, a wait sees nothing of an open transaction, and goes on after it",
  async () => {
    await using app = await shop("memory");
    await app.sql("BEGIN");
    const answer = await app.add(1);
    const waiting = app.outbox.wait(answer);
    const error = await app.outbox.wait(answer, { timeout: "1ms" }).catch((thrown) => thrown);
    expect(error).toMatchObject({ kind: "busy", hint: "make the call after the commit" });

    await app.sql("COMMIT");
    await app.outbox.drain(HANDLERS);
    expect((await waiting).result).toBe(2);
  },
);

test("a wrong argument is refused", async () => {
  await using app = await shop("memory");
  const refusal = (...args) => errorOf(() => app.outbox.wait(...args));
  expect(await refusal(Promise.resolve())).toMatch(/the result of enqueue\(\), not a promise$/);
  expect(await refusal([])).toMatch(/the result of enqueue\(\), not an array$/);
  expect(await refusal(1, { timeout: 5_000 })).toContain("timeout must be a duration such as");
  expect(await refusal(1, { timeout: "25d" })).toContain("timeout must be at most 24d");
  expect(await refusal(1, { ttl: "5s" })).toContain('unknown key "ttl" in wait() options');
  expect(await refusal("seven")).toContain("message seven not found");
});
