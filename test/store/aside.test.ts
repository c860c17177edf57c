/** On SQLite, messages that are due later do not keep blocked lanes from being set aside. */
import { expect, test } from "bun:test";
import { levelsToSearch } from "../../src/store/sqlite/levels.ts";
import { SqliteWorld } from "../support/engines.ts";
import { times } from "../fixtures/store/guards.ts";
import { FAILED, settlement } from "../support/world.ts";
import { claimOptions } from "../support/basics.ts";

const DAY_S = 86_400;
const PACED = { routeLimits: new Map([["hook", { paceS: 2 * DAY_S }]]) };
const ASLEEP = "dispatch_aside_lanes WHERE wakes_at > 0";

/** Gives each of these destinations a due message that waits for its pace. */
async function pace(world: SqliteWorld, count: number): Promise<void> {
  await world.enqueueAll(times(count, (n) => ({ kind: "hook", deliver_to: `tenant-${n}` })));
  await world.sql(`INSERT INTO dispatch_lanes (kind, deliver_to, paced_until, paced_boot, paced_s)
    SELECT kind, deliver_to, ${world.now + 2 * DAY_S}, NULL, NULL FROM dispatch_outbox WHERE kind = 'hook'`);
}

async function schedule(world: SqliteWorld, count: number): Promise<void> {
  const not_before = world.now + DAY_S;
  await world.enqueueAll(times(count, (n) => ({ deliver_to: `later-${n}`, not_before })));
}

function isByKind(world: SqliteWorld, options: object = PACED): boolean | undefined {
  return levelsToSearch(world.handle(), claimOptions(world.now, options))[0]?.isByKind;
}

// The limit is 64 rows, and 16 for each kind that is searched. Here that is only the paced kind.
test.each([
  [80, 0, false],
  [81, 0, true],
  [80, 600, false],
  [81, 64, true],
  [81, 65, true],
  [300, 600, true],
  [600, 512, true],
  [600, 513, true],
  [3_000, 600, true],
  [4_200, 4_097, true],
])(
  "%d paced and %d scheduled messages are searched by kind: %p",
  async (paced, later, expected) => {
    await using world = new SqliteWorld();
    await pace(world, paced);
    const scheduled = { kind: "other", not_before: world.now + DAY_S };
    await world.enqueueAll(times(later, () => scheduled));
    expect(isByKind(world, { ...PACED, kinds: new Map([["other", null]]) })).toBe(expected);
  },
);

test.each([
  [256, false],
  [257, true],
])(
  "%d paused destinations beside scheduled messages are searched by kind: %p",
  async (n, expected) => {
    await using world = new SqliteWorld();
    await world.enqueueAll(times(n, (at) => ({ kind: "hook", deliver_to: `tenant-${at}` })));
    await world.sql(`UPDATE dispatch_destinations SET throttled_until = ${world.now + 60}`);
    await schedule(world, 1_001);
    expect(isByKind(world, {})).toBe(expected);
  },
);

test.each([
  [8, 8, 0],
  [9, 8, 17],
  [600, 20, 620],
])(
  "of %d scheduled and %d failing destinations, %d are set aside",
  async (later, failing, aside) => {
    await using world = new SqliteWorld();
    await world.enqueueAll(times(failing, (n) => ({ deliver_to: `failing-${n}` })));
    for (const claim of await world.claim())
      await world.claim({ atMost: 0 }, { settle: [settlement(claim, FAILED)] });
    await schedule(world, later);
    await pace(world, 300);
    const { seq } = await world.enqueue();
    expect(await world.claimSeqs(PACED)).toEqual([seq]);
    expect(await world.count(`${ASLEEP} AND kind = 'hook'`)).toBe(300);
    expect(await world.count(`${ASLEEP} AND kind = 'ping'`)).toBe(aside);
    expect(await world.breaches()).toEqual([]);
  },
);

/** Sets 2,500 scheduled messages aside, which takes three passes, and lets them come due. */
async function comeDue(world: SqliteWorld): Promise<void> {
  await schedule(world, 2_500);
  await pace(world, 200);
  await world.enqueue({ deliver_to: "z", max_attempts: 1 });
  for (const asleep of [1_000, 2_000, 2_500]) {
    await world.claim({ ...PACED, inFlight: [2_701] });
    expect(await world.count(`${ASLEEP} AND kind = 'ping'`)).toBe(asleep);
  }
  await world.advanceClock(DAY_S);
}

test("a pass sets aside and wakes only some of many scheduled messages", async () => {
  await using world = new SqliteWorld();
  await comeDue(world);
  for (const asleep of [1_500, 500, 0]) {
    expect(await world.claim({ ...PACED, atMost: 1 })).toHaveLength(1);
    expect(await world.count(`${ASLEEP} AND kind = 'ping'`)).toBe(asleep);
  }
});

test("a pass wakes them all if the first ones cannot start", async () => {
  await using world = new SqliteWorld();
  await comeDue(world);
  const last = "SELECT seq FROM dispatch_outbox WHERE deliver_to = 'later-999'";
  const [{ seq } = { seq: 0 }] = await world.sql<{ seq: number }>(last);
  const inFlight = times(2_701, (n) => n + 1).filter((each) => each !== seq);
  expect(await world.claimSeqs({ ...PACED, inFlight })).toEqual([seq]);
});
