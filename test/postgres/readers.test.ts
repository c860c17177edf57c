/** Readers and sweeps beside open transactions and other hosts. */
import { expect, test } from "bun:test";
import { delivererOf } from "../../src/diagnostics/deliverer.ts";
import { delivererText } from "../../src/diagnostics/overview.ts";
import { grant } from "../../src/store/postgres/grants.ts";
import { AGGREGATE_EVERY } from "../../src/store/postgres/retention.ts";
import { SCHEMA } from "../../src/store/postgres/schema.ts";
import { freshRole } from "../fixtures/postgres/database.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { attempt, DAY_S, many, seqsOf, sweep, TOUCHY } from "../fixtures/store/reading.ts";
import { CLAIM, FAILED, HOLDER, request, settlement } from "../support/world.ts";
import { T0 } from "../support/basics.ts";

const ENQUEUE = `SELECT outbox.enqueue('ping', 'seat-1')`;

test("a transition that commits after a later one is not missed", async () => {
  await using world = await PostgresWorld.open();
  const [early, late] = [await world.begin(), await world.begin()];
  await early.run(ENQUEUE);
  let { mark } = await world.store.moved({}, null);
  const next = async (): Promise<number[]> => {
    const moved = await world.store.moved({}, mark);
    mark = moved.mark;
    return seqsOf(moved.rows);
  };
  await late.run(`SAVEPOINT inner_one; ${ENQUEUE}`);
  await world.enqueue();
  expect(await next()).toEqual([3]);
  await late.run("COMMIT");
  expect(await next()).toEqual([2]);
  await early.run("COMMIT");
  expect(await next()).toEqual([1]);
  expect(await next()).toEqual([]);
});

test("the samples have the waiting count, even if a transition is aggregated late", async () => {
  await using world = await PostgresWorld.open();
  const program = await world.begin();
  await program.run(ENQUEUE);
  await world.enqueueAll(many(3));
  await world.advanceClock(60);
  await world.claim({ atMost: 2 });
  await sweep(world.store);
  await program.run("COMMIT");
  const series = () => world.sql("SELECT at, waiting FROM dispatch_series ORDER BY at");
  const expected = [
    { at: T0, waiting: 4 },
    { at: T0 + 60, waiting: 2 },
  ];
  expect(await series()).toEqual(expected);
  await sweep(world.store);
  expect(await world.count("dispatch_uncounted")).toBe(0);
  expect(await series()).toEqual(expected);
});

test("while one host aggregates, the others go on, and nothing counts twice", async () => {
  await using world = await PostgresWorld.open();
  await world.enqueueAll(many(2));
  const folder = await world.begin();
  await folder.run("SELECT outbox.count_moves()");
  await world.claim({ atMost: 1 });
  await sweep(world.store);
  const metrics = await world.store.metrics();
  expect(metrics.status).toMatchObject({ pending: 1, delivering: 1 });
  await folder.run("COMMIT");
  expect(await world.store.metrics()).toEqual(metrics);
});

test("a runner that never sweeps aggregates too, a batch with each pass", async () => {
  await using world = await PostgresWorld.open();
  await world.sql(
    `INSERT INTO dispatch_uncounted (at, kind, status)
     SELECT ${T0}, 'ping', 'acked' FROM generate_series(1, 4000)`,
  );
  await world.enqueueAll(many(AGGREGATE_EVERY));
  await world.claim({ atMost: AGGREGATE_EVERY, perDestination: AGGREGATE_EVERY });
  for (const left of [1_000, 0]) {
    await world.claim();
    expect(await world.count("dispatch_uncounted")).toBe(left);
  }
  expect((await world.store.metrics()).status).toMatchObject({ acked: 4_000, pending: 0 });
});

test("if messages are only sent with --now, one of many senders aggregates", async () => {
  await using world = await PostgresWorld.open();
  await world.sql(`SELECT setval('dispatch_outbox_seq_seq', ${AGGREGATE_EVERY}, false)`);
  const options = { holder: HOLDER, leaseS: 15, perDestination: 1, ...TOUCHY };
  await world.store.enqueueClaimed(request(), options);
  await world.settle(await world.row(AGGREGATE_EVERY));
  expect(await world.count("dispatch_uncounted")).toBe(1);
});

test("a sweep skips rows that are locked or that another sweep is deleting", async () => {
  await using world = await PostgresWorld.open();
  await attempt(
    world,
    many(203, () => ({ max_attempts: 1 })),
    FAILED,
  );
  await world.store.beginNotice("old", "text");
  await world.db.run(`SELECT outbox.handled(repeat('f', 32), 'shop')`);
  await world.advanceClock(8 * DAY_S);
  const kept = { deliveredS: 1, deadLetterS: 1, inboxS: 1 };
  const [program, sweeper] = [await world.begin(), await world.begin()];
  const locked = ["dispatch_outbox", "dispatch_inbox", "dispatch_told", "dispatch_destinations"];
  for (const table of locked) await program.run(`SELECT FROM outbox.${table} LIMIT 1 FOR UPDATE`);
  await sweeper.run(`SELECT outbox.sweep('${JSON.stringify(kept)}', '{}', NULL)`);
  expect((await sweep(world.store, kept)).removed).toBe(2);
  await sweeper.run("COMMIT");
  await program.run("COMMIT");
  expect((await sweep(world.store, kept)).removed).toBe(2);
  for (const table of locked) expect(await world.count(table)).toBe(0);
});

test("a runner on another host is active until it has been silent for 90 seconds", async () => {
  await using world = await PostgresWorld.open();
  const elsewhere = { standingOf: () => "unknown" as const, parseHolder: () => null };
  const deliverer = async () => delivererOf(await world.store.runners(), world.now, elsewhere);
  await world.claim({}, { enter: { once: false, version: "1", path: "", gone: [] } });
  await world.advanceClock(30);
  await world.claim();
  await world.advanceClock(90);
  expect(await deliverer()).toMatchObject({ is: "running", since: T0 });
  await world.advanceClock(1);
  expect(await deliverer()).toMatchObject({
    is: "none",
    last: { how: "silent", endedAt: T0 + 30 },
  });
  expect(delivererText(await deliverer(), world)).toMatch(/last seen 1.* ago/);
  await world.claim();
  expect(await deliverer()).toMatchObject({ is: "running", since: T0 });
});

test("a dry run stops after a thousand messages, and says so", async () => {
  await using world = await PostgresWorld.open();
  await world.enqueueAll(many(1_001));
  const options = { ...CLAIM, ...TOUCHY, kindsDiffer: false };
  const dry = await world.store.dryRun({ ...options, settlementOf: (claim) => settlement(claim) });
  expect(dry.moves).toHaveLength(1_000);
  expect(dry.rolledBack).toEqual({ atMost: 1_000, isCut: true });
});

test("a role with the look right gets the same results as the owner", async () => {
  await using world = await PostgresWorld.open(SCHEMA);
  await attempt(world, [{ max_attempts: 1 }, { ordering_key: "k" }], FAILED, TOUCHY);
  const address = new URL(world.path);
  address.username = await freshRole();
  await grant(world.client, address.username, "look");
  const page = { selection: {}, limit: 0, oldestFirst: true, after: null };
  const answers = async (store: typeof world.store) => [
    await store.find({ seq: 2 }),
    await store.blockers(await store.list(page)),
    await store.waitingGroups({ faultyKinds: [], soundKinds: [], isDefaultRouteFaulty: false }),
    await store.metrics(),
    await store.samples(),
    await store.deadLetters(),
    await store.newDeadLetters(60),
    await store.runners(),
    await (await store.searcher()).counts({ to: ["seat-1"] }),
  ];
  expect(await answers(await world.connect(address.href))).toEqual(await answers(world.store));
});

test("a row that is too large for the index of dead letters is refused", async () => {
  await using world = await PostgresWorld.open();
  const entered = world.sql(
    `INSERT INTO dispatch_outbox (
       id, kind, deliver_to, ordering_key, payload, next_attempt_at, created_at, updated_at)
     VALUES (repeat('a', 32), 'k', 'd', repeat('k', 1025), '{}', 0, 0, 0)`,
  );
  expect(await entered.catch(String)).toContain("ordering_key 1024");
});
