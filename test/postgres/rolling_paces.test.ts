/** Runners with different paces share a database, as during a rolling deploy. */
import { describe, expect, test } from "bun:test";
import { BY, EVERYTHING, hold, times } from "../fixtures/store/guards.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { type Claim, settlement } from "../support/world.ts";

const [LONG_S, SHORT_S] = [3_600, 1_800];
const TENANTS = times(30, (n) => ({ deliver_to: `tenant-${n}` }));

describe.each<[string, string, (paceS: number) => Partial<Claim>]>([
  ["a route", "dispatch_lanes", (paceS) => ({ routeLimits: new Map([["ping", { paceS }]]) })],
  ["all kinds", "dispatch_destinations", (paceS) => ({ paceS })],
])("with two paces for %s", (_, table, pace) => {
  /** Starts a message to each tenant, and leaves a second one waiting. */
  async function started(paceS: number): Promise<PostgresWorld> {
    const world = await PostgresWorld.open();
    await world.enqueueAll([...TENANTS, ...TENANTS]);
    const settle = (await world.claim(pace(paceS))).map((claim) => settlement(claim));
    expect(settle).toHaveLength(30);
    await world.claim(pace(paceS), { settle });
    return world;
  }

  async function takeTurns(world: PostgresWorld): Promise<void> {
    for (const paceS of [LONG_S, SHORT_S, LONG_S, SHORT_S]) {
      await world.advanceClock(0.1);
      expect(await world.claimSeqs(pace(paceS))).toEqual([]);
    }
  }

  const versions = (world: PostgresWorld) =>
    world.sql(`SELECT to_key, xmin::text FROM ${table} WHERE to_key ~ '^tenant'
      UNION ALL SELECT to_key, xmin::text FROM dispatch_aside_lanes ORDER BY 1, 2`);

  test.each([LONG_S, SHORT_S])("idle runners stop rewriting waits of %d s", async (first) => {
    await using world = await started(first);
    await takeTurns(world);
    const before = await versions(world);
    expect(before).toHaveLength(60);
    await takeTurns(world);
    expect(await versions(world)).toEqual(before);
  });

  test.each([LONG_S, SHORT_S])("a start at %d s rewrites no other wait", async (paceS) => {
    await using world = await started(LONG_S);
    await hold(world, { deliverTo: "other" });
    await world.enqueue({ deliver_to: "other" });
    await takeTurns(world);
    const ofTenants = `SELECT to_key, xmin::text FROM ${table} WHERE to_key ~ '^tenant' ORDER BY 1`;
    const before = await world.sql(ofTenants);
    await world.store.resume({ ...EVERYTHING, deliverTo: "other" }, BY);
    await world.advanceClock(1);
    expect(await world.claim(pace(paceS))).toMatchObject([{ deliver_to: "other" }]);
    await takeTurns(world);
    expect(await world.sql(ofTenants)).toEqual(before);
    const waits = `SELECT DISTINCT round((paced_until - paced_at) / 100) * 100 AS s FROM ${table}`;
    expect(await world.sql(waits)).toEqual([{ s: SHORT_S }]);
  });

  test("a longer pace applies to waits that began under a shorter one", async () => {
    await using world = await started(SHORT_S);
    await world.advanceClock(SHORT_S - 1);
    await world.claim(pace(LONG_S));
    await world.advanceClock(2);
    expect(await world.claim(pace(LONG_S))).toEqual([]);
    await world.advanceClock(LONG_S - SHORT_S);
    expect(await world.claim(pace(LONG_S))).toHaveLength(30);
  });

  test("after the deploy, the longer pace applies from the next start", async () => {
    await using world = await started(LONG_S);
    await takeTurns(world);
    await world.advanceClock(SHORT_S + 1);
    await world.enqueueAll(TENANTS);
    expect(await world.claim({ ...pace(SHORT_S), defaultLeaseS: 9_000 })).toHaveLength(30);
    await world.claim(pace(LONG_S));
    await world.advanceClock(SHORT_S + 1);
    expect(await world.claim(pace(LONG_S))).toEqual([]);
  });
});
