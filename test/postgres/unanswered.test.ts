/** A claim commits, but its answer is lost, while the process has a second worker. */
import { expect } from "bun:test";
import { failureOf } from "../fixtures/postgres/connecting.ts";
import { Relay } from "../fixtures/postgres/relay.ts";
import { rareTest, test } from "../support/matrix.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { claiming } from "../support/world.ts";

const FIRST = { ...claiming(), holder: "here 1 1" };
const SECOND = { ...claiming({ defaultLeaseS: null }), holder: "here 1 1 #2" };

async function twoWorkers(world: PostgresWorld, relay: Relay) {
  const [first, second] = [await world.connect(relay.address), await world.connect(relay.address)];
  await world.enqueue({ deliver_to: "the marker", max_attempts: 1 });
  return { first, second };
}

async function attemptsTaken(store, options): Promise<string[]> {
  const { taken } = await store.settleAndClaim(options);
  return taken.map(({ status, attempt }) => `${status} ${attempt}`);
}

test.each([
  ["within the lease", 0],
  ["after the lease", 3_600],
])("a lost claim costs no attempt if another worker comes first, %s", async (_, seconds) => {
  await using world = await PostgresWorld.open();
  using relay = await Relay.to(world.path);
  const { first, second } = await twoWorkers(world, relay);
  void relay.cutAnswerWith("the marker");
  await failureOf(first.settleAndClaim(FIRST));
  await world.advanceClock(seconds);

  expect(await attemptsTaken(second, SECOND)).toEqual([]);
  expect(await attemptsTaken(first, FIRST)).toEqual(["delivering 1"]);
});

rareTest(
  "a worker releases the lost claim of one that has stopped, and no live claim",
  async () => {
    await using world = await PostgresWorld.open();
    using relay = await Relay.to(world.path);
    const { first, second } = await twoWorkers(world, relay);
    expect(await attemptsTaken(first, FIRST)).toEqual(["delivering 1"]);

    await world.enqueue({ deliver_to: "lost on the way", max_attempts: 1 });
    void relay.cutAnswerWith("lost on the way");
    await failureOf(first.settleAndClaim(FIRST));

    const { taken } = await second.settleAndClaim({ ...FIRST, holder: SECOND.holder });
    expect(taken).toMatchObject([{ deliver_to: "lost on the way", attempt: 1 }]);
  },
);
