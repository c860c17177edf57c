/** Under steady arrivals, every message that nothing blocks starts within a few rounds of its kind. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { times } from "../fixtures/store/guards.ts";
import { forEachEngine } from "../support/engines.ts";
import type { World } from "../support/world.ts";
import { play, type Start, type Stream, type Traffic, type Worker } from "./traffic.ts";
import { everyOther, scaled } from "../support/long.ts";

/** In a round, as many messages start as there are destinations, or as the workers can claim. */
const ROUNDS = 3;
/** How many starts new destinations may add to a round (docs/reference/limits.md#delivery). */
const NEWCOMERS = 64;

const customers = (count: number): string[] => times(count, (n) => `customer-${100 + n}`);
const BUSY = "customer-103";
const HOOKS: Stream = { to: [BUSY], isWebhook: true, depth: 4, ms: ({ seq }) => 25 + (seq % 7) };
const LONG: Stream = { to: [BUSY], depth: 1, ms: () => Infinity };
const jobsIn = (starts: readonly Start[]) => starts.filter(({ kind }) => kind === "job");

/** Returns the destinations whose next job waited for more starts of other jobs than it may. */
async function keptWaiting(world: World, traffic: Traffic): Promise<string[]> {
  const { to: all = [], depth = 2 } = traffic.streams["job"] ?? {};
  const rising = all.filter((to) => to.endsWith("#")).length;
  const claims = traffic.workers
    .filter(({ kinds }) => kinds.includes("job"))
    .reduce((sum, { concurrency = 8, prefetch = 0 }) => sum + concurrency + prefetch, 0);
  const most = ROUNDS * Math.max(all.length + rising * depth, claims) + rising * NEWCOMERS;
  const isEnough = (starts: readonly Start[]): boolean =>
    jobsIn(starts).length >= most * 2 || starts.length >= most * 20;
  const jobs = jobsIn(await play(world, traffic, isEnough));
  expect(jobs.length).toBeGreaterThanOrEqual(most * 2);
  return all.filter((name) => {
    const places = [-1, ...jobs.flatMap(({ to }, at) => (to === name ? at : [])), jobs.length];
    return places.some((place, n) => place - (places[n - 1] ?? place) > most);
  });
}

const beside = (other: Stream, workers: Worker[], count = 20): Traffic => ({
  streams: { other, job: { to: customers(count) } },
  workers,
});
const TOGETHER = [{ kinds: ["other", "job"] }];
const SPLIT = [{ kinds: ["other"] }, { kinds: ["job"] }];
const alone = (job: Stream, worker: Partial<Worker> = {}): Traffic => ({
  streams: { job },
  workers: [{ kinds: ["job"], ...worker }],
});
const BRIEF: Stream = { to: [BUSY], depth: 1, isOrdered: true, ms: () => 7 };
const ORDERS: Stream = { to: ["email", "order-#", "zed"], depth: 24 };

const CASES: Record<string, Traffic> = {
  "steady webhooks of one customer": beside(HOOKS, TOGETHER),
  "steady webhooks in another worker": beside(HOOKS, SPLIT),
  "steady webhooks, and only busy customers": beside(HOOKS, SPLIT, 5),
  "one long job": beside(LONG, TOGETHER),
  "long jobs of three customers": beside({ ...LONG, to: customers(3) }, TOGETHER),
  "one long job in another worker, and few customers": beside(LONG, SPLIT, 12),
  "brief jobs in another worker": beside(BRIEF, SPLIT),
  "brief jobs of a higher priority": beside({ ...BRIEF, options: { priority: "high" } }, TOGETHER),
  "a kind's concurrency, beside a stream of another kind": {
    streams: { other: HOOKS, job: { to: customers(20), options: { concurrency: 2 } } },
    workers: [{ kinds: ["other", "job"], concurrency: 8 }],
  },
  "a kind's concurrency and short runs": alone(
    { to: customers(24), depth: 8, options: { concurrency: 4 } },
    { stopsAfter: 20 },
  ),
  "prefetch and short runs": alone(
    { to: customers(24), depth: 8 },
    { concurrency: 2, prefetch: 8, stopsAfter: 4 },
  ),
  "prefetch and a single attempt": alone(
    { to: customers(40), options: { max_attempts: 1, per_destination: 2 } },
    { concurrency: 2, prefetch: 16 },
  ),
  "prefetch, a single attempt and a single slot": alone(
    { to: customers(24), depth: 1, options: { max_attempts: 1 } },
    { concurrency: 1, prefetch: 4 },
  ),
  "rising names": alone(ORDERS),
  "rising names and short runs": alone(ORDERS, { stopsAfter: 40 }),
};

const maybe = <T>(...values: T[]) => fc.constantFrom(undefined, ...values);
const SETUP = fc.record({
  count: fc.constantFrom(5, 12, 17, 24, 40),
  hasOrders: fc.constantFrom(false, false, false, true),
  depth: fc.constantFrom(1, 2, 8),
  spreadMs: fc.constantFrom(1, 3),
  isOrdered: fc.boolean(),
  isWebhook: fc.constantFrom(false, false, true),
  failsEvery: fc.constantFrom(Infinity, 7),
  options: fc.record({
    concurrency: maybe(undefined, 2, 4),
    per_destination: maybe(1, 2),
    max_attempts: maybe(1),
    priority: maybe("low" as const),
  }),
  worker: fc.record({
    concurrency: fc.constantFrom(4, 8),
    prefetch: maybe(8),
    stopsAfter: maybe(undefined, 12, 40),
  }),
  other: fc.constantFrom("none", "hooks", "long", "brief"),
  layout: fc.constantFrom("together", "split", "twice"),
});
const SETUPS = await fc.sample(SETUP, {
  seed: Number(process.env["TEST_SEED"] ?? 1),
  numRuns: Number(process.env["TEST_SEEDS"] ?? scaled(12)),
  plugins: [fc.unbiased()],
});

function trafficOf(setup: (typeof SETUPS)[number]): Traffic {
  const { count, hasOrders, spreadMs, worker, layout, other: sort, ...job } = setup;
  const to = [...customers(count), ...(hasOrders ? ["order-#"] : [])];
  // With more, they could fill every slot, and a lower priority would rightly wait.
  const hooks = { ...HOOKS, options: { per_destination: 2 } };
  const other = { none: { to: [] }, hooks, long: LONG, brief: BRIEF }[sort];
  // A message in its backoff blocks its ordering key.
  if (job.isOrdered && job.options.max_attempts !== 1) job.failsEvery = Infinity;
  const own = { ...worker, kinds: ["job"] };
  const workers = {
    together: [{ ...worker, kinds: ["other", "job"] }],
    split: [{ kinds: ["other"] }, own],
    twice: [{ kinds: ["other"] }, own, own],
  }[layout];
  return {
    streams: { other, job: { ...job, to, ms: ({ seq }) => 10 + (seq % spreadMs) } },
    workers,
  };
}

forEachEngine((open, engine) => {
  const cases = Object.entries(CASES);

  test.each(engine === "sqlite" ? cases : everyOther(cases))(
    "every customer gets its turn with %s",
    async (_, traffic) => {
      await using world = await open();
      expect(await keptWaiting(world, traffic)).toEqual([]);
    },
  );

  test.each(SETUPS)("every customer gets its turn with %j", async (setup) => {
    await using world = await open();
    expect(await keptWaiting(world, trafficOf(setup))).toEqual([]);
  });

  test.each([
    [1, 8, {}],
    [2, 4, { per_destination: 2 }],
    [4, 2, {}],
    [7, 2, {}],
  ])("%i hanging destinations with %i kinds and %j leave slots", async (size, count, options) => {
    await using world = await open();
    const hanging = { to: times(size, (n) => `a-${n}`), depth: 1, options, ms: () => Infinity };
    const streams = Object.fromEntries(times(count, (n) => [`k${n}`, hanging]));
    const all = { ...streams, job: { to: customers(20) } };
    const traffic = { streams: all, workers: [{ kinds: Object.keys(all) }] };
    expect(await keptWaiting(world, traffic)).toEqual([]);
  });

  test.each([4, 8, 9])("two hanging destinations get half of %i slots", async (concurrency) => {
    await using world = await open();
    const hanging = { ...LONG, to: ["a-0", "a-1"] };
    const streams = { a: hanging, b: hanging, c: hanging, job: { to: customers(9) } };
    const workers = [{ kinds: Object.keys(streams), concurrency }];
    const starts = await play(world, { streams, workers }, ({ length }) => length > 100);
    expect(starts.filter(({ kind }) => kind !== "job")).toHaveLength(Math.floor(concurrency / 2));
  });

  test("attempts that hang until a short run ends have used their turns", async () => {
    await using world = await open();
    const other = { ...LONG, to: times(4, (n) => `a-${n}`) };
    const workers = [{ kinds: ["other", "job"], concurrency: 4, stopsAfter: 4 }];
    expect(await keptWaiting(world, beside(other, workers))).toEqual([]);
  });
});
