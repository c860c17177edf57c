/** The `pace` of a worker, alone and beside others. */
import { describe, expect, setDefaultTimeout } from "bun:test";
import { batch, ignore } from "../fixtures/customers.ts";
import { application, ENGINES, errorOf, until } from "../fixtures/library.ts";
import { ordinaryIf, rareTest, test } from "../support/matrix.ts";

setDefaultTimeout(60_000);

const shortestGap = (starts) =>
  Math.min(...starts.toSorted((a, b) => a - b).map((at, n, all) => at - (all[n - 1] ?? 0)));

/** Works until a new destination has had its turn. Returns the others that got a message. */
async function sentHourly(app) {
  const sent = [];
  const deliver_to = crypto.randomUUID();
  await app.outbox().enqueue(app.db, "news", {}, { deliver_to });
  const news = ({ dispatch }) => sent.push(dispatch.deliver_to);
  const worker = app.outbox().work({ news }, { pace: "1/h" });
  await until(() => sent.includes(deliver_to));
  await worker.stop();
  return sent.filter((to) => to !== deliver_to);
}

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("kinds share it, and a high priority goes first", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ reset: { priority: "high" }, news: { priority: "low" } });
    for (const kind of ["news", "reset"])
      await app.outbox().enqueueMany(app.db, batch(kind, 2, "mail"));
    const sent = [];
    const send = ({ dispatch }) => sent.push(dispatch);
    await outbox.drain({ reset: send, news: send }, { pace: "20/s", prefetch: 8 });
    expect(sent.map(({ kind }) => kind)).toEqual(["reset", "reset", "news", "news"]);
    expect(shortestGap(sent.map(({ updated_at }) => updated_at))).toBeGreaterThan(0.049);
  });

  rareTest("workers of different kinds share it", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    await outbox.enqueueMany(app.db, [...batch("a", 3, "mail"), ...batch("b", 3, "mail")]);
    const starts = [];
    const send = ({ dispatch }) => starts.push(dispatch.updated_at);
    const workers = ["a", "b"].map((kind) => outbox.work({ [kind]: send }, { pace: "50ms" }));
    await until(() => starts.length === 6);
    await Promise.all(workers.map((worker) => worker.stop()));
    expect(shortestGap(starts)).toBeGreaterThan(0.049);
  });

  rareTest("those with another pace or none neither wait for it nor end it", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    await outbox.enqueueMany(app.db, batch("news", 2, "mail"));
    expect(await sentHourly(app)).toEqual(["mail"]);
    for (const [pace, to] of [
      ["0", "mail"],
      ["1ms", "sms"],
    ]) {
      await outbox.enqueueMany(app.db, [...batch("job", 2, to), ...batch("command", 2, to)]);
      const config = app.write("s.yaml", `dispatch: { notify_template: ["true"], pace: ${pace} }`);
      await outbox.drain({ job: ignore }, { pace });
      await app.cli("run", "--once", "--config", config);
      expect(await outbox.list({ status: "pending" })).toMatchObject([{ kind: "news" }]);
      const waits = `SELECT deliver_to FROM ${app.schema ?? "main"}.dispatch_destinations
        WHERE deliver_to = 'mail' AND paced_until > ${(await outbox.get(1)).created_at + 3_500}`;
      const found = await app.db.query(waits);
      expect(found.rows ?? found.all()).toHaveLength(1);
      expect(await sentHourly(app)).toEqual([]);
    }
  });

  rareTest.each([
    ["a higher rate", {}, { pace: "1000/s" }],
    ["no pace", {}, {}],
    ["skip_waits", {}, { pace: "1/h", skip_waits: true }],
    ["a rate of the kind", { pace: "1000/s" }, { pace: "1/h" }],
    ["an exempt kind", { pace: "0" }, { pace: "1/h" }],
  ])("with %s, the waits of many destinations end", async (_, news, options) => {
    await using app = await application(engine);
    await app.outbox().enqueueMany(
      app.db,
      batch("news", 80, (n) => `to ${n % 40}`),
    );
    let sent = 0;
    const slow = app.outbox({ news: { per_destination: 1 } });
    const worker = slow.work({ news: () => (sent += 1) }, { pace: "1/h" });
    await until(() => sent >= 40);
    await worker.stop();
    const counts = await app.outbox({ news }).drain({ news: ignore }, options);
    expect(counts).toMatchObject({ delivered: 40 });
  });
});

test.each([5, "5", "0/s", "1001/s", "fast"])("the pace %j is refused", async (pace) => {
  await using app = await application("memory");
  for (const call of [
    () => app.outbox({ k: { pace } }),
    () => app.outbox().drain({ k() {} }, { pace }),
  ])
    expect(await errorOf(call)).toMatch(/pace must be .*"5\/s"/);
});
