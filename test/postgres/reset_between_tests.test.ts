/** The statement with which docs/library-tests.md empties the outbox between two tests. */
import { expect, setDefaultTimeout, test } from "bun:test";
import type { Kinds } from "../../src/index.ts";
import { blockWith } from "../docs/pages.ts";
import { type Answer, batch, customers, ignore } from "../fixtures/customers.ts";
import { application, until } from "../fixtures/library.ts";

setDefaultTimeout(60_000);

type App = Awaited<ReturnType<typeof application>>;

const RESET = blockWith("docs/library-tests.md", "TRUNCATE").text;
const reset = (app: App) => app.sql(RESET.replaceAll("outbox.", `${app.schema}.`));

const BLOCKS: Record<string, { answer?: Answer; pace?: string; isHeld?: boolean }> = {
  "open circuit breakers": { answer: 500 },
  "rate limit pauses": { answer: [429, { "retry-after": "3600" }] },
  paces: { pace: "1h" },
  holds: { isHeld: true },
};

test.each(Object.entries(BLOCKS))("the reset ends %s", async (_, { answer, pace, isHeld }) => {
  await using app = await application("postgres");
  using before = await customers(() => answer ?? 204);
  using after = await customers();
  const outbox = app.outbox<Kinds>({ event: { pace } });
  const options = { circuit: { failures: 1, cooldown: "1h" }, on_event: ignore };
  // Claims set lanes aside only if many are blocked.
  const events = batch("event", 40, (n) => `customer-${n}`);
  const send = async (receiver: typeof after): Promise<number> => {
    await outbox.enqueueMany(app.db, events);
    return (await outbox.drain({ event: receiver.hook() }, options)).delivered;
  };
  const lanesAside = async () =>
    (await app.db.query(`TABLE ${app.schema}.dispatch_aside_lanes`)).rowCount;
  for (const { deliver_to } of isHeld ? events : []) await outbox.hold({ deliver_to });
  await send(before);
  await outbox.enqueueMany(app.db, events);
  const worker = outbox.work({ event: after.hook() }, options);
  await until(async () => (await lanesAside()) !== 0);
  expect(await worker.stop()).toMatchObject({ attempted: 0 });

  await reset(app);
  const left = await lanesAside();
  expect({ left, delivered: await send(after) }).toEqual({ left: 0, delivered: events.length });
});

test("the reset empties the inbox", async () => {
  await using app = await application("postgres");
  const record = () => app.outbox().inbox.record(app.db, "billing", "0a".repeat(16));
  expect([await record(), await record()]).toEqual([true, false]);
  await reset(app);
  expect(await record()).toBe(true);
});

test("the reset forgets the position of a schedule", async () => {
  await using app = await application("postgres");
  const schedules = { report: { kind: "report", every: "1d" } };
  const listed = async () => (await app.cli("schedules", "--json")).stdout;
  await app.outbox().drain({ report() {} }, { schedules });
  expect(await listed()).toContain("report");
  await reset(app);
  expect(await listed()).toBe("");
});

test("after the reset, stats() is that of a new outbox", async () => {
  await using app = await application("postgres");
  const outbox = app.outbox();
  const atFirst = await outbox.stats();
  await outbox.enqueue(app.db, "ship", {});
  await outbox.drain({ ship() {} });
  await app.sql(`SELECT ${app.schema}.count_moves()`);
  await outbox.enqueue(app.db, "ship", {});
  await outbox.drain({ ship() {} });
  await reset(app);
  expect(await outbox.stats()).toEqual(atFirst);
});
