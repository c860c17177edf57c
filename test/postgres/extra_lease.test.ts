/** After an outage, holders get one more lease before their claims are ended or taken over. */
import { expect } from "bun:test";
import type { Dispatch } from "../../src/core/dispatch.ts";
import { Connection } from "../../src/runner/connection.ts";
import type { Store } from "../../src/store/store.ts";
import { failureOf } from "../fixtures/postgres/connecting.ts";
import { Relay } from "../fixtures/postgres/relay.ts";
import { ordinaryIf, rareTest, test } from "../support/matrix.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { CIRCUIT, CLAIM, type Claim, claiming, only, passOptions } from "../support/world.ts";

const LEASE_S = 15;
const OUTAGE_S = 60;

/** Another runner, which reaches the server through a relay, and has claimed once already. */
async function taker(world: PostgresWorld, limits: Partial<Claim> = {}) {
  const relay = await Relay.to(world.path);
  const connection = new Connection(world.deps.clock, () => world.connect(relay.address));
  const claim = (otherwise: Partial<Claim> = {}) =>
    connection.use((store) => takenBy(store, { ...limits, ...otherwise }));

  /** Loses the database for this long. */
  const outage = async (seconds: number): Promise<void> => {
    relay.isRefusing = true;
    relay.cut();
    await failureOf(connection.use((store) => store.changed()));
    await world.advanceClock(seconds);
    relay.isRefusing = false;
  };

  await claim({ atMost: 0 });
  return { relay, connection, claim, outage, [Symbol.dispose]: () => relay[Symbol.dispose]() };
}

async function takenBy(store: Store, limits: Partial<Claim> = {}): Promise<string[]> {
  const { taken } = await store.settleAndClaim({ ...claiming(limits), holder: "far 2 2" });
  return taken.map(({ status, attempt }) => `${status} ${attempt}`);
}

async function claimed(world: PostgresWorld, request = {}): Promise<Dispatch> {
  await world.enqueue(request);
  return only(await world.claim({ atMost: 1 }));
}

async function renew(world: PostgresWorld, { seq, lock_token }: Dispatch): Promise<boolean | null> {
  const renewal = { seq, lockToken: lock_token ?? "", leaseS: LEASE_S };
  return only((await world.store.settleAndClaim(passOptions({ renew: [renewal] }))).renewed);
}

/** Makes all claims wait until the returned transaction ends. */
async function holdClaimLock(world: PostgresWorld) {
  const lock = await world.begin();
  await lock.run(
    `SELECT pg_advisory_xact_lock('outbox.dispatch_outbox'::regclass::integer, 0)::text`,
  );
  return lock;
}

/** Sets the clock to some seconds after the start of the server. */
async function goToServerStart(world: PostgresWorld, seconds: number): Promise<void> {
  const startedAt = await world.db.value<number>(
    `SELECT ceil(date_part('epoch', pg_postmaster_start_time()))`,
  );
  await world.advanceClock(startedAt + seconds - world.now);
}

test.each([
  ["retried", {}, "delivering 2"],
  ["dead-lettered", { max_attempts: 1 }, "dead_letter 1"],
  ["expired", { expires_at: 30 }, "expired 1"],
])("after an outage, a claim is %s only one lease later", async (_, request, ending) => {
  await using world = await PostgresWorld.open();
  using other = await taker(world);
  const expiry = "expires_at" in request && { expires_at: world.now + request.expires_at };
  await claimed(world, { ...request, ...expiry });

  await other.outage(OUTAGE_S);
  expect(await other.claim()).toEqual([]);
  await world.advanceClock(LEASE_S - 1);
  expect(await other.claim()).toEqual([]);
  await world.advanceClock(1);
  expect(await other.claim()).toEqual([ending]);
});

test("without an outage, a claim is taken over as soon as its lease ends", async () => {
  await using world = await PostgresWorld.open();
  using other = await taker(world);
  await claimed(world);
  await world.advanceClock(LEASE_S);
  expect(await other.claim()).toEqual(["delivering 2"]);
});

test("a holder that returns renews its claim, and survives the next outage too", async () => {
  await using world = await PostgresWorld.open();
  using other = await taker(world);
  const claim = await claimed(world, { max_attempts: 1 });

  for (let outages = 0; outages < 2; outages += 1) {
    await other.outage(OUTAGE_S);
    expect(await other.claim()).toEqual([]);
    expect(await renew(world, claim)).toBe(true);
  }
  expect(await world.settle(claim)).toMatchObject({ result: "applied", move: { to: "delivered" } });
});

test("runners that start after a restart wait until one lease after the server's start", async () => {
  await using world = await PostgresWorld.open();
  await goToServerStart(world, -OUTAGE_S);
  await claimed(world, { max_attempts: 1 });

  // Each is a new run, as under cron.
  const runs: string[][] = [];
  for (const seconds of [1, LEASE_S - 2, LEASE_S]) {
    await goToServerStart(world, seconds);
    runs.push(await takenBy(await world.connect()));
  }
  expect(runs).toEqual([[], [], ["dead_letter 1"]]);
});

rareTest("a runner that starts a lease after the server waits for nothing", async () => {
  await using world = await PostgresWorld.open();
  await goToServerStart(world, -OUTAGE_S);
  await claimed(world);
  await goToServerStart(world, LEASE_S);
  expect(await takenBy(await world.connect())).toEqual(["delivering 2"]);
});

rareTest("a flapping connection delays the recovery from a crash by one lease", async () => {
  await using world = await PostgresWorld.open();
  using other = await taker(world);
  await claimed(world);

  const claimedAt = world.now;
  do await other.outage(3);
  while ((await other.claim()).length === 0 && world.now < claimedAt + 10 * LEASE_S);
  expect(world.now - claimedAt).toBe(2 * LEASE_S);
});

rareTest("a brief outage does not use up the extra lease", async () => {
  await using world = await PostgresWorld.open();
  using other = await taker(world);
  await claimed(world);
  for (const seconds of [1, OUTAGE_S]) {
    await other.outage(seconds);
    expect(await other.claim()).toEqual([]);
  }
});

rareTest("a lease that ends just after an outage is extended too", async () => {
  await using world = await PostgresWorld.open();
  using other = await taker(world);
  await claimed(world);
  await other.outage(LEASE_S - 1);
  expect(await other.claim()).toEqual([]);

  await world.advanceClock(LEASE_S - 1);
  expect(await other.claim()).toEqual([]);
  await world.advanceClock(1);
  expect(await other.claim()).toEqual(["delivering 2"]);
});

for (const takersLeaseS of [2, 600])
  ordinaryIf(takersLeaseS === 2)(
    `the extra lease is the holder's, beside a lease of ${takersLeaseS}s`,
    async () => {
      await using world = await PostgresWorld.open();
      using other = await taker(world, { defaultLeaseS: takersLeaseS });
      const { seq } = await claimed(world);
      await other.outage(OUTAGE_S);
      expect(await other.claim()).toEqual([]);
      expect(await world.row(seq)).toMatchObject({ next_attempt_at: world.now + LEASE_S });
    },
  );

rareTest("a worker ends no claim of another worker's kind during the extra lease", async () => {
  await using world = await PostgresWorld.open();
  const kinds = new Map([["own", LEASE_S]]);
  using other = await taker(world, { forHandlers: true, kinds, defaultLeaseS: null });
  await claimed(world, { max_attempts: 1 });
  await other.outage(OUTAGE_S);
  expect(await other.claim()).toEqual([]);
});

rareTest("a claim that a connected runner has seen lapse still gets the extra lease", async () => {
  await using world = await PostgresWorld.open();
  using other = await taker(world);
  await claimed(world);
  await other.outage(OUTAGE_S);
  expect(await takenBy(world.store, { defaultLeaseS: null })).toEqual([]);
  expect(await other.claim()).toEqual([]);
});

rareTest("a holder that is cut off alone loses its claim when the lease ends", async () => {
  await using world = await PostgresWorld.open();
  using holder = await taker(world);
  await world.enqueue();
  expect(await holder.claim()).toEqual(["delivering 1"]);
  await holder.outage(LEASE_S);
  expect(await takenBy(world.store)).toEqual(["delivering 2"]);
});

for (const path of ["a pass", "deliver"])
  rareTest(`${path} counts a claim for limits and ordering keys after an outage`, async () => {
    await using world = await PostgresWorld.open();
    using other = await taker(world);

    // An operator has put back the first message of a key, while the second one is running.
    const first = await world.enqueue({ ordering_key: "key", deliver_to: "elsewhere" });
    await world.store.cancel({ seq: first.seq }, { actor: "ops" });
    await claimed(world, { ordering_key: "key" });
    await world.store.retry({ seq: first.seq }, { actor: "ops" });
    const sameDestination = await world.enqueue();
    await other.outage(OUTAGE_S);

    if (path === "a pass") return expect(await other.claim({ perDestination: 1 })).toEqual([]);
    const kinds = new Map([["ping", LEASE_S]]);
    const options = { ...CLAIM, holder: "far 2 2", circuit: CIRCUIT, kinds, perDestination: 1 };
    const refusals = await other.connection.use(async (store) =>
      store.claimGiven(await store.untried([first.id, sameDestination.id]), options),
    );
    expect(refusals).toEqual(["behind its key", "destination full"]);
  });

rareTest("a call that was delayed on its way takes nothing over", async () => {
  await using world = await PostgresWorld.open();
  using other = await taker(world);
  await claimed(world, { max_attempts: 1 });

  const lock = await holdClaimLock(world);
  const delayed = other.claim();
  while (!(await lock.isAwaited())) await Bun.sleep(5);
  await world.advanceClock(OUTAGE_S);
  await lock.run("ROLLBACK");
  expect(await delayed).toEqual([]);
});

rareTest("the extra lease is granted even if the first claim after an outage fails", async () => {
  await using world = await PostgresWorld.open();
  using other = await taker(world);
  await claimed(world);
  await other.outage(OUTAGE_S);

  // A poll reconnects first, and the claim fails without a cut, so it is no outage of its own.
  await other.connection.use((store) => store.changed());
  const lock = await holdClaimLock(world);
  const failure = failureOf(other.claim());
  while (!(await lock.isAwaited())) await Bun.sleep(5);
  await lock.run(
    `SELECT pg_cancel_backend(pid) FROM pg_locks
     WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))`,
  );
  expect(await failure).toMatchObject({ kind: "busy" });
  await lock.run("ROLLBACK");

  expect(await other.claim()).toEqual([]);
  await world.advanceClock(LEASE_S);
  expect(await other.claim()).toEqual(["delivering 2"]);
});

rareTest("a poll that hangs and then succeeds counts as an outage", async () => {
  await using world = await PostgresWorld.open();
  using other = await taker(world);
  await claimed(world);

  const isFrozen = other.relay.at("pg_current_snapshot", "freeze answer");
  const poll = other.connection.use((store) => store.changed());
  await isFrozen;
  await world.advanceClock(OUTAGE_S);
  other.relay.thaw();
  await poll;
  expect(await other.claim()).toEqual([]);
});

rareTest("a connection that was replaced without an error counts as an outage", async () => {
  await using world = await PostgresWorld.open();
  await claimed(world);
  using relay = await Relay.to(world.path);
  const store = await world.connect(relay.address);
  expect(await takenBy(store)).toEqual([]);

  relay.cut();
  await store.changed().catch(() => {}); // fails unless the client has noticed the cut already
  await world.advanceClock(OUTAGE_S);
  expect(await takenBy(store)).toEqual([]);
});
