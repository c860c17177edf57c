/** The pass of a runner whose link is cut or frozen in the middle. */
import { expect, test } from "bun:test";
import type { SettleAndClaimOptions } from "../../src/store/delivery.ts";
import type { Store } from "../../src/store/store.ts";
import { type Mishap, Relay } from "../fixtures/postgres/relay.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { times } from "../fixtures/store/guards.ts";
import { claiming, FAILED, HOLDER, only, passOptions, settlement } from "../support/world.ts";

const CUTS: Mishap[] = ["cut request", "cut answer"];
const OTHER = { holder: "shop 2 2" };

/** Connects, and makes an empty pass. The first answer to the next one is then its result. */
async function behind(world: PostgresWorld, relay: Relay): Promise<Store> {
  const store = await world.connect(relay.address);
  await store.settleAndClaim(passOptions());
  return store;
}

/** Makes a pass that fails, and returns the store that a runner opens after that. */
async function broken(
  world: PostgresWorld,
  relay: Relay,
  cut: Mishap,
  options: SettleAndClaimOptions,
) {
  const store = await behind(world, relay);
  const sprung = relay.at(HOLDER, cut);
  expect(await store.settleAndClaim(options).catch((error: unknown) => error)).toBeInstanceOf(
    Error,
  );
  await sprung;
  // The server answers just before it commits. Another claim waits for that commit.
  await world.claim({ atMost: 0 }, OTHER);
  await store.close();
  return world.connect(relay.address);
}

test.each(CUTS)("an outcome is written once when it is sent again after a %s", async (cut) => {
  await using world = await PostgresWorld.open();
  using relay = await Relay.to(world.path);
  await world.enqueue({ max_attempts: 1 });
  const alerts = { to: "anna", maxAttempts: 3, naming: { source: null, flags: "" } };
  const options = passOptions({ alerts, settle: [settlement(only(await world.claim()), FAILED)] });
  const store = await broken(world, relay, cut, options);
  expect((await world.row(1)).status).toBe(cut === "cut answer" ? "dead_letter" : "delivering");
  expect(only((await store.settleAndClaim(options)).settled).result).toBe("applied");
  expect(await world.count("status_transitions WHERE status = 'dead_letter'")).toBe(1);
  expect(await world.count("dispatch_outbox WHERE deliver_to = 'anna'")).toBe(1);
  expect(await world.sql("SELECT failures FROM dispatch_destinations")).toEqual([{ failures: 1 }]);
});

test("an outcome is recognised after another runner has made the next attempt", async () => {
  await using world = await PostgresWorld.open();
  await world.enqueue();
  const first = only(await world.claim());
  await world.settle(first, FAILED);
  await world.advanceClock(60);
  await world.settle(only(await world.claim({}, OTHER)));
  expect((await world.settle(first, FAILED)).result).toBe("applied");
  expect((await world.row(1)).status).toBe("delivered");
});

test.each(CUTS)("a claim costs no attempt and no lease after a %s", async (cut) => {
  await using world = await PostgresWorld.open();
  using relay = await Relay.to(world.path);
  await world.enqueueAll([{}, { max_attempts: 1, ordering_key: "a" }]);
  const running = only(await world.claim({ atMost: 1 }));
  const store = await broken(world, relay, cut, claiming());
  expect((await world.row(2)).status).toBe(cut === "cut answer" ? "delivering" : "pending");
  const { taken } = await store.settleAndClaim(claiming());
  expect(taken).toMatchObject([{ seq: 2, status: "delivering", attempt: 1 }]);
  expect(await world.row(1)).toEqual(running);
});

// Twelve megabytes are more than the buffers of a connection hold.
test.each([1, 1_000_000])(
  "a host that freezes in a claim of bodies of %d bytes stops no other",
  async (size) => {
    await using world = await PostgresWorld.open();
    using relay = await Relay.to(world.path);
    await world.enqueueAll([...times(12, () => ({ body: { text: "x".repeat(size) } })), {}]);
    const store = await behind(world, relay);
    const frozen = relay.at(HOLDER, "freeze answer");
    const pass = store.settleAndClaim(claiming({ atMost: 12 }));
    await frozen;
    expect(await world.claimSeqs({}, OTHER)).toEqual([13]);
    await world.advanceClock(15);
    const takenOver = only(await world.claim({ atMost: 1 }, OTHER));
    relay.thaw();
    const settle = (await pass).taken.map((claim) => settlement(claim));
    const { settled } = await store.settleAndClaim(passOptions({ settle }));
    expect(settled.filter(({ result }) => result === "applied")).toHaveLength(11);
    expect(await world.row(takenOver.seq)).toEqual(takenOver);
  },
);
