/** A worker never waits for a message that a producer has locked, and settles it later. */
import { expect } from "bun:test";
import { application, errorOf, until } from "../fixtures/library.ts";
import { rareTest, test, testMatrix } from "../support/matrix.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { CLAIM, passOptions, request, settlement } from "../support/world.ts";

const KEYS = ["a", "b", "c"];
const jobs = (keys: string[]) =>
  keys.map(
    (dedup_key) => ({ kind: "sync", body: {}, dedup_key, on_duplicate: "replace" }) as const,
  );

/** What a producer does with some keys in its transaction. */
const CHANGES = {
  enqueueMany: (outbox, tx, keys) => outbox.enqueueMany(tx, jobs(keys)),
  async cancelByKey(outbox, tx, keys) {
    for (const key of keys) await outbox.cancelByKey(tx, key);
  },
};

/** Ways to run the messages. Each returns a function that waits for their counts. */
const RUNS = {
  work(outbox, handlers, options) {
    const worker = outbox.work(handlers, options);
    return () => worker.stop();
  },
  prefetch: (outbox, handlers, options) =>
    RUNS.work(outbox, handlers, { ...options, prefetch: 24 }),
  drain(outbox, handlers, options) {
    const counts = outbox.drain(handlers, options);
    return () => counts;
  },
  deliver(outbox, handlers, options, answers) {
    const counts = outbox.deliver(answers, handlers, options);
    return () => counts;
  },
};

/** Starts the attempts of three messages, which end together, and opens a transaction. */
async function threeRunning(run: keyof typeof RUNS, options = {}) {
  const stack = new AsyncDisposableStack();
  const app = stack.use(await application("postgres"));
  const outbox = app.outbox({ sync: {} });
  const answers = await outbox.enqueueMany(app.db, jobs(KEYS));

  const gate = Promise.withResolvers<void>();
  const started: string[] = [];
  const events: string[] = [];
  const sync = ({ id }) => (started.push(id), gate.promise);
  const on_event = ({ type }) => void events.push(type);
  const end = RUNS[run](outbox, { sync }, { ...options, on_event }, answers);
  await until(() => started.length === 3);

  const tx = await stack.use(app.pool({ max: 1 })).connect();
  stack.defer(() => tx.release());
  await tx.query("BEGIN");
  const statuses = () => Promise.all([1, 2, 3].map(async (seq) => (await outbox.get(seq))?.status));
  const parts = { app, outbox, tx, started, events, end, statuses, endAttempts: gate.resolve };
  return Object.assign(stack, parts);
}

const CASES = Object.keys(RUNS).flatMap((run) => Object.keys(CHANGES).map((it) => [run, it]));

testMatrix(1, CASES)("%s does not deadlock with %s", async (run, change) => {
  await using box = await threeRunning(run);
  await CHANGES[change](box.outbox, box.tx, ["b"]);
  box.endAttempts();
  await until(() => box.events.length >= 2);
  expect(box.events).toEqual(["delivered", "delivered"]);
  expect(await box.statuses()).toEqual(["delivered", "delivering", "delivered"]);

  // A worker is being stopped while its outcome waits.
  const counts = box.end();
  await CHANGES[change](box.outbox, box.tx, ["a", "c"]);
  await box.tx.query("COMMIT");
  const { attempted, delivered } = await counts;
  expect([attempted, delivered]).toEqual([box.started.length, box.started.length]);
  expect(await box.statuses()).toEqual(["delivered", "delivered", "delivered"]);
  expect(new Set(box.events)).toEqual(new Set(["delivered"]));
});

rareTest("an outcome that waits keeps its claim beyond the lease", async () => {
  await using box = await threeRunning("work", { lease: "1s" });
  await box.outbox.cancelByKey(box.tx, "b");
  box.endAttempts();
  const isRenewedLate = `SELECT FROM ${box.app.schema}.dispatch_renewals, ${box.app.schema}.dispatch_outbox
    WHERE seq = 2 AND ends_at > next_attempt_at + 4`;
  await until(async () => (await box.app.db.query(isRenewedLate)).rowCount > 0);
  await box.tx.query("ROLLBACK");
  expect(await box.outbox.drain({ sync() {} })).toMatchObject({ attempted: 0 });
  expect(await box.end()).toMatchObject({ attempted: 3, delivered: 3 });
  expect(box.events).toEqual(["delivered", "delivered", "delivered"]);
});

rareTest("a worker that is stopped gives up on a lock that lasts, and says so", async () => {
  await using box = await threeRunning("work");
  await box.outbox.cancelByKey(box.tx, "b");
  box.endAttempts();
  expect(await errorOf(() => box.end())).toContain("an open transaction has locked a message");
  expect(box.events).toEqual(["delivered", "delivered", "lost", "error"]);
  await box.tx.query("ROLLBACK");
});

rareTest("a failure that waits for a lock keeps no prefetched message from starting", async () => {
  await using app = await application("postgres");
  await using pool = app.pool({ max: 1 });
  const outbox = app.outbox({ sync: {} });
  await outbox.enqueueMany(app.db, jobs(KEYS));
  const tx = await pool.connect();
  const sync = async ({ dispatch }) => {
    if (dispatch.dedup_key !== "a") return;
    await tx.query("BEGIN");
    await outbox.cancelByKey(tx, "a");
    throw new Error("down");
  };
  const worker = outbox.work(
    { sync },
    { concurrency: 1, prefetch: 24, circuit: {}, on_event() {} },
  );
  await until(async () => (await outbox.list({ status: "delivered" })).length === 2);
  await tx.query("COMMIT");
  tx.release();
  expect(await worker.stop()).toMatchObject({ attempted: 3, delivered: 2 });
});

/** Has the store fail soon if it waits for a lock. */
async function impatientWorld(): Promise<PostgresWorld & AsyncDisposable> {
  const world = await PostgresWorld.open(undefined, { isShared: false });
  await world.client.run("SET lock_timeout = '1s'");
  return world;
}

test("a pass settles and claims beside the rows that a bulk change has locked", async () => {
  await using world = await impatientWorld();
  await world.enqueueAll([{}, {}, {}, {}, {}]);
  const claims = await world.claim({ atMost: 4 });
  const released = { kind: "released", error: "no slot", exhausted: false } as const;
  const settle = claims.map((claim) => settlement(claim, claim.seq > 2 ? released : undefined));
  const operator = await world.begin();
  await operator.run(`SELECT outbox.lock_dispatches('{1,3}')`);

  const first = await world.store.settleAndClaim(passOptions({ settle, claim: CLAIM }));
  expect(first.settled.map(({ result }) => result)).toEqual([
    "locked",
    "applied",
    "locked",
    "applied",
  ]);
  expect(first.taken.map(({ seq }) => seq)).toEqual([4, 5]);
  await operator.run("COMMIT");
  const again = await world.store.settleAndClaim(passOptions({ settle: [settle[0], settle[2]] }));
  expect(again.settled.map(({ result }) => result)).toEqual(["applied", "applied"]);
  expect([(await world.row(1)).status, (await world.row(3)).status]).toEqual([
    "delivered",
    "pending",
  ]);
});

rareTest("an outcome whose claim is gone is lost, even if its message is locked", async () => {
  await using world = await impatientWorld();
  await world.enqueue();
  const [stale] = await world.claim();
  await world.advanceClock(15);
  await world.claim();
  await (await world.begin()).run(`SELECT outbox.lock_dispatches('{1}')`);
  expect((await world.settle(stale)).result).toBe("lost");
});

rareTest("skipping waits passes over a locked message", async () => {
  await using world = await impatientWorld();
  await world.enqueueAll(KEYS.map((dedup_key) => ({ dedup_key, not_before: world.now + 60 })));
  await (await world.begin()).run(`SELECT outbox.cancel_by_key('b')`);
  await world.store.skipWaits(["ping"], "all");
  expect(await world.claimSeqs()).toEqual([1, 3]);
});

const addFallback = (world: PostgresWorld) =>
  world.sql(`INSERT INTO dispatch_routes VALUES ('ping', false, 60, NULL)`);

rareTest.each([
  [90, [90, 60, 90]],
  [null, [60]],
])("a fallback time of %p is applied beside a locked message", async (afterS, lateAfterS) => {
  await using world = await impatientWorld();
  await addFallback(world);
  await world.enqueueAll(KEYS.map((dedup_key) => ({ dedup_key })));
  await (await world.begin()).run(`SELECT outbox.cancel_by_key('b')`);
  await world.sql(`UPDATE dispatch_routes SET fallback_after_s = ${afterS}, applied_to = 0`);
  expect(await world.store.applyRoutes()).toBe(false);
  const rows = await world.sql(`SELECT late_at - due_at AS s FROM dispatch_fallbacks ORDER BY seq`);
  expect(rows.map(({ s }) => s)).toEqual(lateAfterS);
});

rareTest("a copy is left for later while the copy that it replaces is locked", async () => {
  await using world = await impatientWorld();
  const copy = async (seq: number) => {
    const of = await world.row(seq);
    const copies = [{ of, request: request({ kind: "sms", dedup_key: `fallback-of:${of.id}` }) }];
    return (await world.store.fallBack({ copies, ended: [], dueBy: null })).made;
  };
  await addFallback(world);
  await world.enqueue({ dedup_key: "a" });
  await copy(1);
  await world.enqueue({ dedup_key: "a", on_duplicate: "replace" });

  const operator = await world.begin();
  await operator.run(`SELECT outbox.lock_dispatches('{2}')`);
  expect(await copy(3)).toEqual([]);
  await operator.run("COMMIT");
  expect(await copy(3)).toMatchObject([{ of: 3 }]);
  expect((await world.row(2)).reason_code).toBe("dispatch.expired.replaced");
});
