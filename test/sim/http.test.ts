/** Runners with the real HTTP transport, over a simulated network and in virtual time. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { attemptsFor } from "../../src/core/backoff.ts";
import type { HttpEndpoint } from "../../src/core/http.ts";
import type { Route } from "../../src/runner/plan.ts";
import { HttpTransport } from "../../src/transport/http/http.ts";
import { enqueueOne, T0 } from "../support/basics.ts";
import { breaches } from "../store/invariants.ts";
import { POLICY, route, world } from "./world.ts";
import { orLong } from "../support/long.ts";

const CIRCUIT = { failures: 2, cooldownS: 60 };
const LATENCY_MS = 20;

interface Hit {
  readonly id: string;
  readonly to: string;
  readonly atMs: number;
  /** 0 for a connection reset. */
  readonly status: number;
}

function endpoint(to: string): [string, HttpEndpoint] {
  const url = {
    path: [],
    name: "url",
    text: `https://hook.example/${to}`,
    variables: [],
    problem: null,
  };
  return [
    to,
    {
      url,
      method: "POST",
      headers: [],
      body: "body",
      isForm: false,
      maxText: null,
      sign: [],
      tls: {},
      permanentStatuses: [410],
      successStatuses: [],
      allowPrivate: false,
      mistakes: [],
      warnings: [],
    },
  ];
}

/** A world with receivers for the destinations `a` and `b`. */
function network(answer: (atMs: number, hits: readonly Hit[]) => number, retryAfter = "1") {
  const place = world();
  const { clock, db } = place;
  const hits: Hit[] = [];
  const endpoints = new Map(["a", "b"].map(endpoint));
  const fetch = async (url: string, { headers }: BunFetchRequestInit): Promise<Response> => {
    const atMs = clock.monotonicMs();
    const status = answer(atMs, hits);
    hits.push({
      id: new Headers(headers).get("webhook-id") ?? "",
      to: url.slice(-1),
      atMs,
      status,
    });
    await clock.sleep(LATENCY_MS);
    if (status === 0) throw Object.assign(new Error("reset"), { code: "ECONNRESET" });
    return new Response(null, {
      status,
      headers: status === 429 ? { "retry-after": retryAfter } : {},
    });
  };
  const options = { route: endpoints, env: {}, outputLimit: 100, userAgent: "outbox" };
  return {
    ...place,
    hits,
    endpoints,
    http: (change: Partial<Route> = {}) =>
      route({
        transport: new HttpTransport(options, clock, { fetch, resolve: () => Promise.resolve([]) }),
        ...change,
      }),
    fill(count: number, request: Parameters<typeof enqueueOne>[1] = {}) {
      for (let n = 0; n < count; n++) enqueueOne(db, { deliver_to: "a", ...request }, T0 - 1);
    },
    advanceClock: (seconds: number) => clock.until(clock.sleep(seconds * 1_000)),
    delivered: () => place.rows().filter(({ status }) => status === "delivered").length,
  };
}

const onePerSecond = (atMs: number, hits: readonly Hit[]): number =>
  hits.some((hit) => hit.status === 200 && hit.atMs > atMs - 1_000) ? 429 : 200;

test.each([
  ["once", 1],
  ["forever", 1],
  ["forever", 3],
] as const)(
  "20 messages reach a receiver that allows one a second in 21 s (%s, %d runners)",
  async (mode, runners) => {
    const place = network(onePerSecond);
    place.fill(20, { max_attempts: 1 });
    for (let n = 0; n < runners; n++)
      place.runner(mode, { defaultRoute: place.http(), circuit: CIRCUIT });
    await place.advanceClock(21);
    expect(place.delivered()).toBe(20);
    expect(place.hits.length).toBeLessThanOrEqual(45);
  },
);

/** Answers like a receiver that holds `burst` tokens, and gains one every `everyMs`. */
function bucket(burst: number, everyMs: number): (atMs: number) => number {
  let fullAtMs = 0;
  return (atMs) => {
    if (fullAtMs - atMs > (burst - 1) * everyMs) return 429;
    fullAtMs = Math.max(fullAtMs, atMs) + everyMs;
    return 200;
  };
}

describe.each([
  ["once", 1],
  ["forever", 1],
  ["forever", 3],
] as const)("without Retry-After (%s, %d runners)", (mode, runners) => {
  test.each([
    { burst: 60, everyMs: 5_000, messages: 90, seconds: 165, refusals: 50 },
    { burst: 1, everyMs: 500, messages: 20, seconds: 21, refusals: 25 },
    { burst: 100, everyMs: 10, messages: 400, seconds: 5, refusals: 12 },
  ])("a backlog is sent promptly, with few 429s: %j", async (limit) => {
    const place = network(bucket(limit.burst, limit.everyMs), "");
    place.fill(limit.messages);
    for (let n = 0; n < runners; n++) place.runner(mode, { defaultRoute: place.http() });
    await place.advanceClock(limit.seconds);
    expect(place.delivered()).toBe(limit.messages);
    expect(place.hits.length - limit.messages).toBeLessThanOrEqual(limit.refusals);
  });
});

test.each(["once", "forever"] as const)(
  "a route's pace avoids every 429, though the clock jumps (%s)",
  async (mode) => {
    const place = network(onePerSecond);
    place.fill(5, { kind: "chat" });
    place.runner(mode, { routes: new Map([["chat", place.http({ paceS: 1 })]]) });
    place.clock.at(1_500, () => place.clock.step(3_600));
    await place.advanceClock(5);
    expect(place.hits.map(({ status }) => status)).toEqual([200, 200, 200, 200, 200]);
  },
);

test.each([
  ["1", 35_000],
  ["120", 100],
  ["0", 16_000],
])("a drain ends despite endless 429s with Retry-After %s", async (retryAfter, withinMs) => {
  const place = network(() => 429, retryAfter);
  place.fill(6);
  await place.clock.until(place.runner("once", { defaultRoute: place.http() }).ran);
  expect(place.clock.monotonicMs()).toBeLessThan(withinMs);
  expect(place.rows().filter(({ status }) => status !== "pending")).toEqual([]);
});

test("endless short pauses end a message, but only after its retry_for", async () => {
  const place = network(() => 429, "7");
  place.fill(1, { max_attempts: attemptsFor(180_000, POLICY.backoff) });
  place.runner("forever", { defaultRoute: place.http() });
  await place.advanceClock(600);
  expect(place.rows()).toMatchObject([{ status: "dead_letter" }]);
  expect(place.hits.at(-1)?.atMs).toBeGreaterThan(180_000);
});

test("a clock that is set back does not prolong a pause", async () => {
  const place = network((atMs) => (atMs === 0 ? 429 : 200), "5");
  place.fill(1);
  place.runner("forever", { defaultRoute: place.http() });
  await place.advanceClock(1);
  place.clock.step(-3_600);
  enqueueOne(place.db, { deliver_to: "a" }, place.clock.now());
  await place.advanceClock(8);
  expect(place.delivered()).toBe(1);
});

test("an unlisted destination waits alone, uses no attempts, and resumes once listed", async () => {
  const place = network(() => 200);
  place.fill(10, { deliver_to: "c", max_attempts: 1 });
  place.fill(10);
  const { problem } = await place.clock.until(
    place.runner("once", { defaultRoute: place.http() }).ran,
  );
  expect(problem?.kind).toBe("settings");
  expect(place.delivered()).toBe(10);
  const { events } = place.runner("forever", { defaultRoute: place.http() });
  await place.advanceClock(1);
  const { length } = place.history();
  await place.advanceClock(100);
  expect(place.history()).toHaveLength(length);
  place.endpoints.set(...endpoint("c"));
  await place.advanceClock(2);
  expect(place.delivered()).toBe(20);
  expect(events.filter(({ kind }) => kind !== "settled")).toMatchObject([
    { kind: "fault over", deliverTo: "c" },
  ]);
});

test("a later run reports that a destination has been fixed", async () => {
  const place = network(() => 200);
  place.fill(1, { deliver_to: "c" });
  await place.clock.until(place.runner("once", { defaultRoute: place.http() }).ran);
  place.endpoints.set(...endpoint("c"));
  const { ran, events } = place.runner("once", { defaultRoute: place.http() });
  await place.clock.until(ran);
  expect(events.map(({ kind }) => kind).toSorted()).toEqual(["fault over", "settled"]);
});

test("at most 256 requests are claimed over all routes, and commands use the other slots", async () => {
  const place = network(() => 200);
  for (const kind of ["one", "two"]) place.fill(150, { kind });
  place.fill(5);
  const routes = new Map(["one", "two"].map((kind) => [kind, place.http()]));
  const { ran } = place.runner("once", { routes, concurrency: 1_024, perDestination: 1_024 });
  await place.advanceClock(0.01);
  expect([place.hits.length, place.commands.length]).toEqual([256, 5]);
  expect((await place.clock.until(ran)).counters).toMatchObject({ attempted: 305, delivered: 305 });
});

test("with any responses and crashes, messages end as their receivers said and pauses are kept", async () => {
  const answers = fc.array(fc.constantFrom(200, 0, 302, 401, 410, 429, 429, 500), {
    minLength: 10,
    maxLength: 30,
  });
  const crashes = fc.array(
    fc.tuple(fc.nat(6), fc.constantFrom("kill before", "kill after", "busy")),
    { maxLength: 3 },
  );
  const property = fc.property(answers, crashes, async (statuses, mishaps) => {
    const place = network((_, { length }) => statuses[length] ?? 200);
    place.fill(6, { max_attempts: 50 });
    place.fill(4, { deliver_to: "b", ordering_key: "key", max_attempts: 50 });
    const policy = { ...POLICY, backoff: { baseMs: 1_000, maxMs: 2_000, jitter: 0 } };
    const plan = { defaultRoute: place.http({ policy }), circuit: { ...CIRCUIT, cooldownS: 2 } };
    for (const [passes, mishap] of mishaps)
      place
        .runner("forever", plan)
        .mishaps.push(...Array.from({ length: passes }, () => "none" as const), mishap);
    place.runner("forever", plan);
    await place.advanceClock(120);

    const history = place.history();
    for (const { id, status } of place.rows()) {
      const own = place.hits.filter((hit) => hit.id === id);
      expect(`${status} ${own.at(-1)?.status}`).toBeOneOf(["delivered 200", "dead_letter 410"]);
      const claims = history.filter(
        (move) => move.entity_id === id && move.status === "delivering",
      );
      expect(own.length).toBeLessThanOrEqual(claims.length);
    }
    for (const { entity_id, created_at } of history.filter(({ metadata }) =>
      metadata.includes('"status":429'),
    )) {
      const paused = place.hits.find(({ id }) => id === entity_id)?.to;
      const middleMs = (created_at - T0) * 1_000 + 500;
      expect(
        place.hits.filter(({ to, atMs }) => to === paused && Math.abs(atMs - middleMs) < 498),
      ).toEqual([]);
    }
    const ordered = place.hits.filter(({ to }) => to === "b").map(({ id }) => id);
    expect(ordered).toEqual(ordered.toSorted());
    expect(breaches(place.db, place.clock.now())).toEqual([]);
  });
  await fc.assert(property, { numRuns: orLong(5, 20), seed: 1 });
}, 60_000);
