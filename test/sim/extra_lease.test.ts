/** Runners on one file while a long write keeps all of them from renewing their leases. */
import { expect, test } from "bun:test";
import { enqueueOne, row, T0 } from "../support/basics.ts";
import { type Runner, type World, world } from "./world.ts";

/** A command that may run for 10 s gets a lease of 15 s. */
const LEASE_S = 15;

function pass({ clock }: World, seconds: number): Promise<void> {
  return clock.until(clock.sleep(seconds * 1_000));
}

/** The holder has just started a message with one attempt, which succeeds after 5 s. */
async function twoRunners(maxAttempts = 1) {
  const place = world();
  enqueueOne(place.db, { max_attempts: maxAttempts }, place.clock.now());
  place.script.set(1, [{ outcome: "ok", ms: 5_000 }]);
  const holder = place.runner("forever");
  await pass(place, 0.1);
  const other = place.runner("forever", { intervalMs: 1_000 });
  await pass(place, 0.1);
  return { place, holder, other };
}

/** Makes each pass of the runner find the file locked, for this long. */
function lock({ clock }: World, { mishaps }: Runner, seconds: number): void {
  mishaps.push(...Array(10_000).fill("busy"));
  void clock.sleep(seconds * 1_000).then(() => mishaps.splice(0));
}

const WAYS = {
  "finds the file locked": lock,
  "stands still": (_: World, runner: Runner, seconds: number) => runner.freeze(seconds * 1_000),
};

test.each(Object.entries(WAYS))(
  "a runner that %s for 17 s spares a live holder",
  async (_, wait) => {
    const { place, holder, other } = await twoRunners();
    lock(place, holder, 22);
    wait(place, other, 17);
    await pass(place, 30);
    expect(row(place.db, 1)).toMatchObject({ status: "delivered", attempt: 1 });
    expect(place.commands).toHaveLength(1);
  },
);

test("the extra lease holds on the machine's clock too", async () => {
  const { place, holder, other } = await twoRunners();
  lock(place, holder, 28);
  lock(place, other, 17);
  await pass(place, 20);
  place.clock.step(3_600);
  await pass(place, 15);
  expect(row(place.db, 1)).toMatchObject({ status: "delivered", attempt: 1 });
});

test("a holder that is known to be gone gets no extra lease", async () => {
  const { place, holder, other } = await twoRunners(2);
  holder.kill();
  lock(place, other, 17);
  await pass(place, 20);
  expect(row(place.db, 1)).toMatchObject({ status: "delivered", attempt: 2 });
});

test("a holder that stays silent gets one extra lease, however many outages follow", async () => {
  const { place, holder, other } = await twoRunners(2);
  holder.freeze(3_600_000);
  lock(place, other, 17);
  await pass(place, 25);
  for (let outage = 0; outage < 4; outage++) {
    lock(place, other, 3);
    await pass(place, 5);
  }
  expect((place.commands[1]?.startedS ?? 0) - T0).toBeWithin(17 + LEASE_S, 17 + LEASE_S + 4);
});

test("a lock of less than a second is no outage", async () => {
  const { place, holder, other } = await twoRunners(2);
  holder.freeze(3_600_000);
  await pass(place, LEASE_S - 0.5);
  lock(place, other, 0.7);
  await pass(place, 3);
  expect(row(place.db, 1)).toMatchObject({ status: "delivered", attempt: 2 });
});

test("opening the file is no outage, so the next run from cron takes over", async () => {
  const { place, holder, other } = await twoRunners(2);
  holder.freeze(3_600_000);
  other.kill();
  await pass(place, 60);
  await place.clock.until(place.runner("once").ran);
  expect(row(place.db, 1)).toMatchObject({ status: "delivered", attempt: 2 });
});
