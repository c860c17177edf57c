/** Which message probes an open circuit, so that messages that always fail hold up no others. */
import { describe, expect } from "bun:test";
import { forEachClaimPath } from "../../fixtures/store/claim_paths.ts";
import { hold, times } from "../../fixtures/store/guards.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { type Claim, FAILED, OK, only, type World } from "../../support/world.ts";

/** Opens the circuit with messages 1 to 5, and leaves 6 to 8 untried behind them. */
async function openCircuit(world: World): Promise<void> {
  await world.enqueueAll(times(5, () => ({ max_attempts: 99 })));
  for (const claim of await world.claim()) await world.settle(claim, FAILED);
  await world.advanceClock(7_200);
  await world.enqueueAll(times(3, () => ({ max_attempts: 99 })));
}

/** Lets a probe fail after each cooldown, and returns their `seq`. */
async function failingProbes(world: World, count: number, limits: Partial<Claim> = {}) {
  const probes: number[] = [];
  while (probes.length < count) {
    const probe = only(await world.claim(limits));
    probes.push(probe.seq);
    expect(await world.claim(limits)).toEqual([]);
    await world.settle(probe, FAILED);
    expect(await world.claim(limits)).toEqual([]);
    await world.advanceClock(60);
  }
  return probes;
}

forEachClaimPath(
  (open) => {
    describe("probes", () => {
      const openAny = () => open("in one lane", "in a few lanes");

      test("alternate between the next due message and the newest untried one", async () => {
        await using world = await openAny();
        await openCircuit(world);
        expect(await failingProbes(world, 8)).toEqual([1, 8, 2, 7, 3, 6, 4, 5]);
      });

      rareTest.each([
        ["of the runner", { perDestination: 1 }],
        ["of the route", { routeLimits: new Map([["ping", { perDestination: 1 }]]) }],
      ])("keep their order with a per_destination of 1 %s", async (_, limits) => {
        await using world = await open(
          ...(["one by one", "with a pace", "in a batch", "by kind", "by destination"] as const),
          ...(["in one lane", "in a few lanes"] as const),
        );
        await openCircuit(world);
        expect(await failingProbes(world, 3, limits)).toEqual([1, 2, 3]);
      });

      rareTest("reach another kind beside bad messages whose route keeps its order", async () => {
        await using world = await open(
          "one by one",
          "with a pace",
          "in a batch",
          "in one lane",
          "in a few lanes",
          "by kind",
          "by destination",
        );
        await openCircuit(world);
        const { seq } = await world.enqueue({ kind: "news" });
        const routeLimits = new Map([["ping", { perDestination: 1 }]]);
        expect(await failingProbes(world, 4, { routeLimits })).toEqual([1, seq, 2, 3]);
      });

      test("leave an untried message whose ordering key is on hold", async () => {
        await using world = await openAny();
        await openCircuit(world);
        await hold(world, { orderingKey: "k" });
        await world.enqueue({ ordering_key: "k" });
        expect(await failingProbes(world, 4)).toEqual([1, 8, 2, 7]);
      });

      rareTest("are the message that an operator has retried, whatever their turn", async () => {
        await using world = await openAny();
        await openCircuit(world);
        await failingProbes(world, 1);
        await world.store.retry(
          { seq: 1 },
          { actor: "anna", dryRun: false, dueInS: 0, expiresInS: null },
        );
        expect(await failingProbes(world, 1)).toEqual([1]);
      });

      rareTest("take no untried message that may not start", async () => {
        await using world = await open(
          "in one lane",
          "in a few lanes",
          "by kind",
          "by destination",
        );
        await openCircuit(world);
        const scope = { deliverTo: null, kind: "held", orderingKey: null };
        await world.store.hold(scope, { actor: "anna", forS: null, note: null });
        await world.enqueueAll([
          { kind: "held", ordering_key: "k" },
          { ordering_key: "k" },
          { kind: "unrouted" },
          { not_before: world.now + 3_600 },
        ]);
        const limits = { kinds: new Map([["unrouted", null]]), inFlight: [8] };
        expect(await failingProbes(world, 2, limits)).toEqual([1, 7]);
      });

      rareTest("reach a good message behind bad ones of a higher priority", async () => {
        await using world = await open(
          "in one lane",
          "in a few lanes",
          "by kind",
          "by destination",
        );
        await openCircuit(world);
        const { seq } = await world.enqueue({ kind: "news" });
        const priorities = new Map([["ping", "high"] as const]);
        expect(await failingProbes(world, 2, { priorities })).toEqual([1, seq]);
      });

      rareTest(
        "let all good messages through, although a catch-up brings the bad ones back",
        async () => {
          await using world = await openAny();
          const catchUp = { exceptKinds: [], atMost: 100 };
          const run = async (): Promise<void> => {
            for (let claims; (claims = await world.claim({ atMost: 4 })).length > 0;)
              for (const claim of claims)
                await world.settle(claim, claim.seq > 8 ? OK : FAILED, { catchUp });
            await world.advanceClock(60);
          };
          await world.enqueueAll(times(8, () => ({ max_attempts: 99 })));
          for (let minute = 0; minute < 120; minute += 1) await run();
          await world.enqueueAll(times(20, () => ({})));
          for (let minute = 0; minute < 8; minute += 1) await run();
          expect(await world.count("dispatch_outbox WHERE status = 'delivered'")).toBe(20);
        },
      );
    });
  },
  { except: ["inline", "continued"] },
);
