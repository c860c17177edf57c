/** What an operator sees of a destination that fails, and can do about it. */
import { describe, expect } from "bun:test";
import type { Outcome } from "../../../src/core/dispatch.ts";
import { circuitTopic } from "../../../src/store/delivery.ts";
import { CIRCUIT, FAILED, filled, settleAll } from "../../fixtures/store/circuits.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { OK, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

forEachEngine((open) => {
  test("a circuit is closed by an operator who resumes its destination and nothing else", async () => {
    await using world = await open();
    const { attempts, claim, store } = await filled(world);
    await attempts(FAILED, 3);
    expect(await store.beginNotice(circuitTopic(store.path, "seat-1"), "open")).toBe("report");
    const all = { deliverTo: null, kind: null, orderingKey: null };
    const by = { actor: "anna" };
    const others = [
      { ...all, deliverTo: "seat-2" },
      { ...all, deliverTo: "seat-1", kind: "ping" },
      all,
    ] as const;
    for (const scope of others)
      for (const force of [false, true])
        expect(await store.resume(scope, { ...by, force })).toEqual({ holds: 0, circuit: null });
    expect(await claim()).toEqual([]);
    expect(await store.resume({ ...all, deliverTo: "seat-1" }, by)).toEqual({
      holds: 0,
      circuit: "seat-1",
    });
    expect(await store.resume({ ...all, deliverTo: "seat-1" }, by)).toEqual({
      holds: 0,
      circuit: null,
    });
    expect(await world.sql("SELECT action, actor, details FROM admin_events")).toEqual([
      {
        action: "dispatch.resume",
        actor: "anna",
        details:
          '{"deliver_to":"seat-1","kind":null,"ordering_key":null,"ended":0,"circuit_closed":true}',
      },
    ]);
    await world.advanceClock(1);
    expect(await claim(4)).toHaveLength(4);
    // The failures are counted from 0 again, and the next opening is reported again.
    expect(await world.count("dispatch_destinations WHERE failures <> 0")).toBe(0);
    expect(await store.beginNotice(circuitTopic(store.path, "seat-1"), "open")).toBe("report");
  });

  describe("a destination fails", () => {
    rareTest.each([
      ["with circuits", CIRCUIT],
      ["with circuits turned off", { failures: 0, cooldownS: 60 }],
    ])("from its first failure until its next success: %s", async (_, circuit) => {
      await using world = await open();
      const { store, pass } = await filled(world, 8);
      const comesTo = async (outcome: Outcome): Promise<void> => {
        await world.advanceClock(10);
        const { taken } = await pass({ circuit }, 1);
        await pass({ circuit, claim: null, ...settleAll(taken, outcome) });
      };
      await comesTo(OK);
      expect(await store.failing()).toEqual([]);
      await comesTo(FAILED);
      await comesTo(FAILED);
      expect(await store.failing()).toEqual([{ deliver_to: "seat-1", failing_since: T0 + 20 }]);
      await comesTo(OK);
      expect(await store.failing()).toEqual([]);
      await comesTo(FAILED);
      expect(await store.failing()).toEqual([{ deliver_to: "seat-1", failing_since: T0 + 50 }]);
    });

    rareTest("also after an operator has closed its circuit", async () => {
      await using world = await open();
      const { attempts, store } = await filled(world);
      await attempts(FAILED, 3);
      const scope = { deliverTo: "seat-1", kind: null, orderingKey: null };
      expect(await store.resume(scope, { actor: "anna" })).toMatchObject({ circuit: "seat-1" });
      expect(await store.failing()).toEqual([{ deliver_to: "seat-1", failing_since: T0 }]);
    });
  });

  describe("retry of a message behind an open circuit", () => {
    const NOW = { actor: "anna", dryRun: false, dueInS: 0, expiresInS: null };
    const isOpen = async ({ store }: World): Promise<number> => (await store.circuits()).length;

    test("ends the cooldown alone: this message is the probe, and no other goes with it", async () => {
      await using world = await open();
      const here = await filled(world);
      await here.attempts(FAILED, 3);
      expect(await here.claim()).toEqual([]);
      expect((await here.store.retry({ seq: 40 }, NOW)).outcome).toBe("changed");
      const probe = await here.claim();
      expect(probe.map(({ seq }) => seq)).toEqual([40]);
      expect(await isOpen(world)).toBe(1);
      // The probe fails, so the others wait for another cooldown.
      await here.pass(settleAll(probe, FAILED));
      expect(await here.claim()).toEqual([]);
      await here.store.retry({ seq: 41 }, NOW);
      const next = await here.claim();
      expect(next.map(({ seq }) => seq)).toEqual([41]);
      await here.pass(settleAll(next, OK));
      expect([await isOpen(world), (await here.claim()).length]).toEqual([0, 4]);
      expect(await world.breaches()).toEqual([]);
    });

    test("leaves the cooldown alone if something else blocks the message", async () => {
      await using world = await open();
      const here = await filled(world, 3);
      await world.enqueue({ ordering_key: "k", not_before: T0 + 900 });
      await world.enqueue({ ordering_key: "k" });
      await here.attempts(FAILED, 3);
      await here.store.retry({ seq: 5 }, NOW);
      expect(await here.claim()).toEqual([]);
      await here.store.retry({ seq: 4 }, NOW);
      expect((await here.claim()).map(({ seq }) => seq)).toEqual([4]);
    });

    rareTest("of several retried messages, only the first is the probe", async () => {
      await using world = await open();
      const here = await filled(world);
      await here.attempts(FAILED, 3);
      for (const seq of [30, 20]) await here.store.retry({ seq }, NOW);
      expect((await here.claim()).map(({ seq }) => seq)).toEqual([30]);
    });
  });
});
