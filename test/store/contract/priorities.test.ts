/** Who gets a free slot: priorities, the turns of destinations, and claims that are made ahead. */
import { describe, expect } from "bun:test";
import { forEachClaimPath } from "../../fixtures/store/claim_paths.ts";
import { times } from "../../fixtures/store/guards.ts";
import { type Claim, FAILED, only, type World } from "../../support/world.ts";
import { test, testMatrix } from "../../support/matrix.ts";

const LEVELS = {
  priorities: new Map([
    ["reset", "high"],
    ["news", "low"],
  ] as const),
};
const TURNS = { takesTurns: true };
/** The paths of PostgreSQL that depend on which kinds are waiting. */
const SEVERAL_KINDS = ["in one lane", "in a few lanes", "by kind"] as const;
/** PostgreSQL searches each priority by kind, and continues a search among many destinations. */
const SEVERAL_LEVELS = [...SEVERAL_KINDS, "by destination"] as const;

/** Enqueues messages to these destinations, a moment after the earlier ones. */
async function add(world: World, kind: string, to: readonly string[], more: object = {}) {
  const answers = await world.enqueueAll(to.map((deliver_to) => ({ kind, deliver_to, ...more })));
  await world.advanceClock(0.01);
  return answers.map(({ seq }) => seq);
}

/** Claims and delivers one message at a time, and returns their destinations. */
async function serve(world: World, count: number, limits: Partial<Claim>): Promise<string[]> {
  const served: string[] = [];
  while (served.length < count) {
    const claim = only(await world.claim({ ...limits, atMost: 1 }));
    served.push(claim.deliver_to);
    await world.advanceClock(0.01);
    await world.settle(claim);
  }
  return served;
}

forEachClaimPath(
  (open) => {
    describe("a priority", () => {
      test.each([
        ["one destination", ["a", "a", "a"]],
        ["several destinations", ["a", "b", "c"]],
      ])("orders the claims for %s", async (_, [first = "", second = "", third = ""]) => {
        await using world = await open(...SEVERAL_LEVELS);
        const low = await add(world, "news", [first, first]);
        const normal = await add(world, "ping", [second, second]);
        const high = await add(world, "reset", [third, third]);
        expect(await world.claimSeqs({ ...LEVELS, ...TURNS, atMost: 3 })).toEqual([
          ...high,
          ...normal.slice(0, 1),
        ]);
        expect(await world.claimSeqs({ ...LEVELS, ...TURNS })).toEqual([
          ...normal.slice(1),
          ...low,
        ]);
      });

      testMatrix(2, [
        [60, 1],
        [60, 20],
        [60, 60],
        [600, 1],
        [600, 20],
        [600, 300],
      ])("finds its message beside a backlog of %i for %i", async (size, count) => {
        // SQLite searches by kind beside a large backlog of a lower priority.
        const byDestination =
          size > 64 ? (["one by one", "with a pace", "in a batch"] as const) : [];
        await using world = await open(...SEVERAL_LEVELS, ...byDestination);
        const backlog = times(size, (n) => `to-${n % count}`);
        await add(world, "news", backlog);
        await add(world, "reset", backlog, { not_before: world.now + 3_600 });
        const limits = { ...LEVELS, ...TURNS, atMost: 1 };
        expect(only(await world.claim(limits)).kind).toBe("news");
        const normal = await add(world, "ping", ["to-0"]);
        const high = await add(world, "reset", ["to-0", "zed"]);
        const claimed = await world.claimSeqs({ ...limits, atMost: 2 });
        expect(claimed.toSorted((a, b) => a - b)).toEqual(high);
        expect(await world.claimSeqs(limits)).toEqual(normal);
      });

      test.each([
        ["pace", { paceS: 10 }],
        ["per_destination", { perDestination: 1 }],
      ])(
        "gets the next turn of a destination's %s, and leaves others their slots",
        async (_, own) => {
          await using world = await open(...SEVERAL_LEVELS, "one by one", "in a batch");
          const limits = { ...LEVELS, ...TURNS, ...own };
          await add(world, "news", ["a", "a"]);
          const running = only(await world.claim(limits));
          const high = await add(world, "reset", ["a"]);
          const other = await add(world, "news", ["b"]);
          expect(await world.claimSeqs(limits)).toEqual(other);
          await world.advanceClock(11);
          await world.settle(running);
          expect(await world.claimSeqs(limits)).toEqual(high);
        },
      );

      test("counts for a kind with many messages that are due later", async () => {
        await using world = await open(...SEVERAL_KINDS, "by destination");
        const limits = { ...LEVELS, ...TURNS, atMost: 1 };
        const next = async () => only(await world.claim(limits)).kind;
        await add(
          world,
          "ping",
          times(9, () => "a"),
        );
        await add(
          world,
          "reset",
          times(1_100, () => "b"),
          { not_before: world.now + 3_600 },
        );
        await add(world, "reset", ["b"], { not_before: world.now + 0.5 });
        expect([await next(), await next()]).toEqual(["ping", "ping"]);
        await world.advanceClock(0.5);
        expect([await next(), await next()]).toEqual(["reset", "ping"]);
        await add(world, "reset", ["b"]);
        expect([await next(), await next()]).toEqual(["reset", "ping"]);
        const now = { actor: "anna", dryRun: false, dueInS: 0, expiresInS: null };
        await world.store.retry({ seq: 10 }, now);
        expect(await world.claimSeqs({ ...limits, atMost: 100 })).toContain(10);
      });

      test("passes no ordering key, hold or circuit", async () => {
        await using world = await open(...SEVERAL_LEVELS);
        const circuit = { failures: 1, cooldownS: 60 };
        await add(world, "news", ["down"]);
        await world.settle(only(await world.claim()), FAILED, { circuit });
        const scope = { deliverTo: "held", kind: null, orderingKey: null };
        await world.store.hold(scope, { actor: "anna", forS: null, note: null });
        const first = await add(world, "news", ["a"], { ordering_key: "k" });
        await add(world, "reset", ["a"], { ordering_key: "k" });
        await add(world, "reset", ["held", "down"]);
        expect(await world.claimSeqs({ ...LEVELS, ...TURNS }, { circuit })).toEqual(first);
      });

      test("counts for a message whose runner has vanished, and not for an unrouted one", async () => {
        await using world = await open(...SEVERAL_LEVELS);
        const low = await add(world, "news", ["a", "a"]);
        const high = await add(world, "reset", ["b"]);
        expect(await world.claimSeqs({ ...LEVELS, atMost: 1 })).toEqual(high);
        await world.advanceClock(20);
        const kinds = new Map([["reset", null]]);
        expect(await world.claimSeqs({ ...LEVELS, kinds, atMost: 1 })).toEqual(low.slice(0, 1));
        expect(await world.claimSeqs({ ...LEVELS, atMost: 1 })).toEqual(high);
      });
    });

    describe("destinations", () => {
      testMatrix(1, [2, 8, 30])("take turns with %i older backlogs", async (count) => {
        await using world = await open(...(count > 16 ? SEVERAL_LEVELS : SEVERAL_KINDS));
        const backlog = times(count * 6, (n) => `busy-${n % count}`);
        await add(world, "news", backlog);
        await serve(world, count + 1, TURNS);
        await add(world, "ping", ["new"]);
        expect(await serve(world, count + 2, TURNS)).toContain("new");
      });

      test("take turns within a level", async () => {
        await using world = await open(
          ...SEVERAL_LEVELS,
          "one by one",
          "with a pace",
          "in a batch",
        );
        await add(
          world,
          "news",
          times(100, () => "low"),
        );
        await add(world, "reset", ["a", "a", "a", "b", "b", "b"]);
        await add(world, "reset", ["c"]);
        const served = await serve(world, 7, { ...LEVELS, ...TURNS });
        expect(served.slice(0, 3).toSorted()).toEqual(["a", "b", "c"]);
        expect(served).not.toContain("low");
      });
    });
  },
  { except: ["inline", "continued"] },
);

forEachClaimPath(
  (open) => {
    describe("a claim that is made ahead", () => {
      test("is no last attempt, also after a higher priority took the free slot", async () => {
        await using world = await open(...SEVERAL_LEVELS);
        await add(world, "reset", ["a"]);
        await add(world, "ping", ["b"], { max_attempts: 1 });
        expect(await world.claimSeqs({ ...LEVELS, ...TURNS, freeSlots: 1 })).toEqual([1]);
      });

      test("stops before a message that is on its last attempt", async () => {
        await using world = await open(...SEVERAL_KINDS);
        const before = await add(world, "ping", ["a", "a"]);
        const last = await add(world, "ping", ["a"], { max_attempts: 1 });
        const after = await add(world, "ping", ["a", "a"]);
        expect(await world.claimSeqs({ ...TURNS, freeSlots: 1 })).toEqual(before);
        expect(await world.claimSeqs({ ...TURNS, freeSlots: 0 })).toEqual([]);
        expect(await world.claimSeqs({ ...TURNS, freeSlots: 1 })).toEqual([...last, ...after]);
      });

      test("stops before a message whose runner has vanished, at every level", async () => {
        await using world = await open(...SEVERAL_LEVELS);
        const vanished = await add(world, "ping", ["a", "a", "a"]);
        await world.claim();
        await world.advanceClock(20);
        await add(world, "news", ["b"]);
        const limits = { ...LEVELS, ...TURNS, freeSlots: 2 };
        expect(await world.claimSeqs(limits)).toEqual(vanished.slice(0, 2));
        expect(await world.claimSeqs({ ...limits, freeSlots: 0 })).toEqual([]);
      });

      test("waits for that message beside many destinations", async () => {
        await using world = await open(...SEVERAL_KINDS);
        const last = await add(world, "ping", ["to-0"], { max_attempts: 1 });
        await add(
          world,
          "ping",
          times(60, (n) => `to-${n + 1}`),
        );
        const limits = { ...TURNS, atMost: 2, freeSlots: 0 };
        for (let pass = 0; pass < 3; pass += 1) expect(await world.claimSeqs(limits)).toEqual([]);
        expect(await world.claimSeqs({ ...limits, atMost: 1, freeSlots: 1 })).toEqual(last);
      });
    });
  },
  { except: ["inline", "continued"] },
);

// A pace makes destinations take turns by itself.
forEachClaimPath(
  (open) => {
    describe("destinations", () => {
      test("go by their due times if they do not take turns", async () => {
        await using world = await open(...SEVERAL_KINDS);
        await add(world, "ping", ["b", "b", "b"]);
        await add(world, "ping", ["a"]);
        expect(await serve(world, 4, {})).toEqual(["b", "b", "b", "a"]);
      });

      test("go by seq if they have one due time and do not take turns", async () => {
        await using world = await open(...SEVERAL_KINDS);
        await add(world, "ping", ["c", "a", "b", "a", "c"]);
        expect(await serve(world, 5, {})).toEqual(["c", "a", "b", "a", "c"]);
      });

      test("are served after the clock was set back", async () => {
        await using world = await open(...SEVERAL_KINDS);
        await add(world, "ping", ["a", "a"]);
        await world.advanceClock(7_200);
        await serve(world, 1, TURNS);
        await world.advanceClock(-3_600);
        expect(await serve(world, 1, TURNS)).toEqual(["a"]);
      });
    });
  },
  { except: ["inline", "continued", "with a pace"] },
);
