/** How a worker with a webhook shares its slots, and gets through the outage of a customer. */
import { describe, expect, jest, test } from "bun:test";
import { type Answer, batch, customers, ignore } from "../fixtures/customers.ts";
import { application, ENGINES, until } from "../fixtures/library.ts";
import { latch, output, sleep } from "../fixtures/output.ts";

const QUIET = { on_event: ignore };
const HOUR = { backoff: { base: "1h" } };

function fail(): never {
  throw new Error("no");
}

describe.each([...ENGINES])("%s", (engine) => {
  async function shop(answer: Parameters<typeof customers>[0], kinds = {}) {
    const app = await application(engine);
    const [server, printed] = [await customers(answer), output()];
    const outbox = app.outbox({ event: HOUR, other: HOUR, email: HOUR, ...kinds });
    return {
      ...app,
      ...server,
      printed,
      outbox,
      add: (...args: Parameters<typeof batch>) =>
        outbox.enqueueMany(app.db, batch(...args) as never),
      count: async (filter: object) => (await outbox.list({ ...filter, limit: 0 })).length,
      async circuits(where: string) {
        const sql = `SELECT route FROM ${app.schema ?? "main"}.dispatch_destinations WHERE ${where}`;
        const db = app.db as never as { prepare?(sql: string): { all(): object[] } };
        return db.prepare?.(sql).all() ?? (await app.db.query(sql)).rows;
      },
      async [Symbol.asyncDispose]() {
        printed[Symbol.dispose]();
        server[Symbol.dispose]();
        await app[Symbol.asyncDispose]();
      },
    };
  }

  test.each([
    [{}, {}, 4],
    [{ per_destination: 6 }, { per_destination: 2 }, 6],
    [{}, { per_destination: 2 }, 2],
    [{ concurrency: 30 }, {}, 4],
    [{}, { prefetch: 20 }, 4],
  ])("a hanging customer holds few slots (%j, %j)", async (kind, options, slots) => {
    await using app = await shop((it) => (it.customer === "hangs" ? "hang" : 204), {
      event: { timeout: "1h", ...kind },
    });
    await app.add("event", 20, "hangs");
    await app.add("event", 20, (n) => `c${n}`);
    await app.add("email", 20, "hangs");
    const worker = app.outbox.work({ event: app.hook(), email() {} }, { ...options, ...QUIET });
    await until(async () => (await app.count({ status: "delivered" })) === 40);
    await until(() => app.to("hangs").length >= slots);
    expect(await app.count({ status: "delivering" })).toBe(slots);
    await worker.stop({ grace: "0" });
  });

  test("a webhook's concurrency below per_destination limits a customer across workers", async () => {
    await using app = await shop((it) => (it.customer === "hangs" ? "hang" : 204), {
      event: { timeout: "1h", concurrency: 2 },
    });
    await app.add("event", 6, "hangs");
    const first = app.outbox.work({ event: app.hook() }, QUIET);
    await until(() => app.to("hangs").length >= 2);
    await app.add("event", 1, "fine");
    const second = app.outbox.work({ event: app.hook() }, QUIET);
    await until(async () => (await app.count({ status: "delivered" })) === 1);
    const running = await app.count({ status: "delivering" });
    await Promise.all([first, second].map((worker) => worker.stop({ grace: "0" })));
    expect(running).toBe(2);
  });

  test.each([
    [{}, 8, 56],
    [{ prefetch: 100 }, 8, 56],
    [{ concurrency: 20 }, 20, 0],
  ])("with %j, other kinds get %d slots and webhooks %d more", async (options, others, hooks) => {
    await using app = await shop(() => "hang", { event: { timeout: "1h" } });
    const gate = latch();
    let emails = 0;
    const email = () => (emails += 1) && gate.opened;
    await app.add("email", 30, "email");
    const worker = app.outbox.work({ event: app.hook(), email }, { ...options, ...QUIET });
    await until(() => emails >= others);
    await app.add("event", 100, (n) => `c${n}`);
    await until(() => app.requests.length >= hooks);
    await sleep(50);
    expect([emails, app.requests.length]).toEqual([others, hooks]);
    const stopped = worker.stop({ grace: "0" });
    gate.open();
    await stopped;
  });

  test.each([{}, { prefetch: 100 }])(
    "with %j, one of two webhooks can take 56 slots, and neither takes the other 8",
    async (options) => {
      const patient = { timeout: "1h" };
      await using app = await shop(() => "hang", { event: patient, other: patient });
      const gate = latch();
      const email = jest.fn(() => gate.opened);
      await app.add("event", 100, (n) => `c${n}`);
      const handlers = { event: app.hook(), other: app.hook(), email };
      const worker = app.outbox.work(handlers, { ...options, ...QUIET });
      await until(() => app.requests.length >= 56);
      await app.add("other", 10, (n) => `d${n}`);
      await app.add("email", 30, "email");
      await until(() => email.mock.calls.length >= 8);
      expect([app.requests.length, await app.count({ status: "delivering" })]).toEqual([56, 64]);
      const stopped = worker.stop({ grace: "0" });
      gate.open();
      await stopped;
    },
  );

  test("webhooks alone have all 64 slots", async () => {
    await using app = await shop(() => "hang", { event: { timeout: "1h" } });
    await app.add("event", 100, (n) => `c${n}`);
    const worker = app.outbox.work({ event: app.hook() }, QUIET);
    await until(() => app.requests.length >= 64);
    expect(await app.count({ status: "delivering" })).toBe(64);
    await worker.stop({ grace: "0" });
  });

  test.each(["normal", "high"])("emails pass a backlog of %s webhooks", async (priority) => {
    await using app = await shop(() => 204, { event: { priority, timeout: "1h" } });
    await app.add("event", 1_000, (n) => `c${n % 250}`);
    await app.add("email", 24, "email");
    let sentBefore = Infinity;
    const email = () => (sentBefore = app.requests.length);
    const { delivered } = await app.outbox.drain({ event: app.hook(), email }, QUIET);
    expect(delivered).toBe(1_024);
    expect(sentBefore).toBeLessThan(500);
  });

  // Only a server gives all claims of one pass the same time.
  if (engine === "postgres")
    test("a nearly full pool does not make the claims of webhooks small", async () => {
      await using app = await shop(() => "hang", { event: { timeout: "1h" } });
      const gate = latch();
      await app.add("email", 7, "email");
      const worker = app.outbox.work({ event: app.hook(), email: () => gate.opened }, QUIET);
      await until(async () => (await app.count({ status: "delivering" })) === 7);
      await app.add("event", 100, (n) => `c${n}`);
      await until(() => app.requests.length === 56);
      const claimed = await app.outbox.list({ kind: "event", status: "delivering", limit: 0 });
      const stopped = worker.stop({ grace: "0" });
      gate.open();
      await stopped;
      expect(new Set(claimed.map(({ updated_at }) => updated_at)).size).toBeLessThanOrEqual(3);
    });

  test("a breaker stops one webhook for one customer, and other kinds have none", async () => {
    await using app = await shop((it) => (it.url === "/down" ? 500 : 204));
    await app.add("event", 20, "down");
    await app.add("event", 3, "up");
    await app.add("email", 20, "down");
    const email = jest.fn(fail);
    await app.outbox.drain({ event: app.hook(), email }, QUIET);
    expect(app.to("down").length).toBeGreaterThanOrEqual(5);
    expect(app.to("down").length).toBeLessThanOrEqual(8);
    expect([app.to("up").length, email.mock.calls.length]).toEqual([3, 20]);
    expect(await app.circuits("open_until IS NOT NULL")).toEqual([{ route: "event" }]);
    expect(await app.circuits("failing_since > 0 AND route IS NULL")).toHaveLength(1);
    await app.add("other", 2, "down");
    const other = app.hook({ url: `${app.origin}/second` });
    expect(await app.outbox.drain({ event: app.hook(), other })).toMatchObject({
      attempted: 2,
      delivered: 2,
    });
  });

  test.each([
    ["one customer", 1, "1h"],
    ["one customer", 1, "1ms"],
    ["many customers", 40, "1h"],
    ["many customers", 40, "1ms"],
  ])(
    "other kinds treat another worker's breakers for %s (%d, %s) as without a webhook",
    async (_, count, cooldown) => {
      const claimsOf = async (hasWebhook: boolean) => {
        await using app = await shop(() => 204);
        await app.add("other", count * 2, (n) => `c${n % count}`);
        await app.outbox.drain({ other: fail }, { circuit: { failures: 1, cooldown }, ...QUIET });
        const open = `open_until - failed_at > ${cooldown === "1h" ? 3_599 : 0}`;
        expect(await app.circuits(open)).toHaveLength(count);
        await app.add("email", count * 3, (n) => `c${n % count}`);
        // A worker that obeys the breakers sets the blocked lanes aside.
        if (cooldown === "1h") await app.outbox.drain({ email: fail }, { circuit: { cooldown } });
        // The handlers wait for each other, so a limit of one probe would never let them end.
        const together = latch();
        let started = 0;
        const email = () => {
          if ((started += 1) === Math.min(8, count * 3)) together.open();
          return together.opened.then(fail);
        };
        await app.outbox.drain({ email, ...(hasWebhook && { event: app.hook() }) }, QUIET);
        return [started, (await app.circuits(open)).length];
      };
      expect(await claimsOf(true)).toEqual(await claimsOf(false));
    },
  );

  test.each([
    [true, 0],
    [false, 5],
  ])(
    "with catch_up: %j, %d failed messages keep waiting after the probe",
    async (catch_up, left) => {
      let status = 500;
      await using app = await shop(() => status);
      const options = { catch_up, per_destination: 1, ...QUIET };
      await app.add("event", 6, "acme");
      await app.add("email", 1, "acme");
      await app.outbox.drain({ event: app.hook(), email: fail }, options);
      status = 204;
      await app.cli("resume", "--to", "acme");
      await app.outbox.drain({ event: app.hook(), email() {} }, options);
      expect(await app.count({ kind: "event", status: "pending" })).toBe(left);
      expect(await app.count({ kind: "email", status: "pending" })).toBe(1);
    },
  );

  test("ordinary handlers catch up too, but only their worker's kinds", async () => {
    await using app = await shop(() => 204);
    const options = { catch_up: true, circuit: { failures: 3, cooldown: "1ms" }, ...QUIET };
    await app.add("other", 1, "acme");
    await app.add("email", 3, "acme");
    await app.outbox.drain({ other: fail, email: fail }, options);
    await app.add("email", 1, "acme");
    expect(await app.outbox.drain({ email() {} }, options)).toMatchObject({ delivered: 4 });
    expect(await app.outbox.drain({ other() {} }, options)).toMatchObject({ attempted: 0 });
  });

  test.each([{}, { circuit: { failures: 0 } }])(
    "after a 429, no prefetched claim starts for that customer (%j)",
    async (options) => {
      const refusal: Answer = [429, { "retry-after": "3600" }];
      await using app = await shop((it) => (it.customer === "busy" ? refusal : 204));
      await app.add("event", 4, "busy");
      await app.add("event", 4, "idle");
      await app.add("email", 4, "busy");
      const handlers = { event: app.hook(), email() {} };
      const ahead = { concurrency: 1, prefetch: 20, ...options, ...QUIET };
      expect(await app.outbox.drain(handlers, ahead)).toMatchObject({ delivered: 8 });
      expect(app.to("busy")).toHaveLength(1);
      const waiting = await app.outbox.list({ status: "pending", oldest_first: true });
      expect(waiting.map(({ attempt }) => attempt).slice(1)).toEqual([0, 0, 0]);
    },
  );

  test.each<Answer>([500, [429, { "retry-after": "3600" }], 429])(
    "skip_waits gets past the breaker and the pause of %j",
    async (answer) => {
      await using app = await shop(() => answer, { event: { max_attempts: 3 } });
      await app.add("event", 10, "acme");
      const signal = answer === 429 ? AbortSignal.timeout(50) : undefined;
      await app.outbox.drain({ event: app.hook() }, { signal, ...QUIET });
      const options = { skip_waits: true, catch_up: true, ...QUIET };
      expect(await app.outbox.drain({ event: app.hook() }, options)).toMatchObject({
        dead_letter: 10,
      });
    },
  );

  test.each([
    [true, 0],
    [undefined, 0],
    [false, 1],
  ])("a request that a stop with refund: %j aborts uses %d attempts", async (refund, attempt) => {
    await using app = await shop(() => "hang", { event: { timeout: "1h" } });
    await app.add("event", 1, "acme");
    const worker = app.outbox.work({ event: app.hook() }, QUIET);
    await until(() => app.requests.length === 1);
    await worker.stop({ grace: "0", refund });
    expect(await app.outbox.get(1)).toMatchObject({ status: "pending", attempt });
    expect(await app.circuits("failures > 0")).toHaveLength(attempt);
  });
});
