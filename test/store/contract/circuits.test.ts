/** When the circuit of a destination opens and closes, and what it keeps back. */
import { describe, expect, test } from "bun:test";
import type { Outcome } from "../../../src/core/dispatch.ts";
import { FAILED, filled, settleAll } from "../../fixtures/store/circuits.ts";
import { forEachEngine } from "../../support/engines.ts";
import { OK, REPORT } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

forEachEngine((open) => {
  describe("a circuit", () => {
    test("opens after the configured failures in a row, and nothing is claimed until its cooldown is over", async () => {
      await using world = await open();
      const { attempts, claim, store } = await filled(world);
      expect(await attempts(FAILED, 3)).toEqual([null, null, "opened"]);
      expect(await store.circuits()).toEqual([
        {
          kind: null,
          deliver_to: "seat-1",
          failures: 3,
          failing_since: T0,
          failed_at: T0,
          opened_at: T0,
          open_until: T0 + 60,
        },
      ]);
      expect((await store.metrics()).open_circuits).toBe(1);
      const before = await world.count("status_transitions");
      await world.advanceClock(59.999);
      expect(await claim()).toEqual([]);
      expect(await world.count("status_transitions")).toBe(before);
      expect(await store.nextInMs()).toBeCloseTo(1, 3);
      await world.advanceClock(0.001);
      expect(await claim()).toHaveLength(1);
    });

    test("counts only failures in a row, so a success resets the count", async () => {
      await using world = await open();
      const { attempts } = await filled(world);
      expect(await attempts(FAILED, 2)).toEqual([null, null]);
      expect(await attempts(OK, 1)).toEqual([null]);
      expect(await attempts(FAILED, 3)).toEqual([null, null, "opened"]);
    });

    test("leaves other destinations alone", async () => {
      await using world = await open();
      const { attempts, claim } = await filled(world);
      await attempts(FAILED, 3);
      await world.enqueue({ deliver_to: "seat-2" });
      expect((await claim()).map((one) => one.deliver_to)).toEqual(["seat-2"]);
    });

    test("allows exactly one probe after its cooldown, over all runners and batches", async () => {
      await using world = await open();
      const { attempts, claim } = await filled(world);
      await attempts(FAILED, 3);
      await world.advanceClock(60);
      const claims = await Promise.all([claim(), claim(), claim(), claim()]);
      expect(claims.map((taken) => taken.length)).toEqual([1, 0, 0, 0]);
    });

    test("allows another probe once the lease of a killed runner's probe has run out", async () => {
      await using world = await open();
      const { attempts, claim } = await filled(world);
      await attempts(FAILED, 3);
      await world.advanceClock(60);
      expect(await claim()).toHaveLength(1);
      await world.advanceClock(14.999);
      expect(await claim()).toHaveLength(0);
      await world.advanceClock(0.001);
      expect([(await claim()).length, (await claim()).length]).toEqual([1, 0]);
    });

    test("begins a new cooldown when the probe fails", async () => {
      await using world = await open();
      const { attempts, claim } = await filled(world);
      await attempts(FAILED, 3);
      await world.advanceClock(61);
      expect(await attempts(FAILED, 1)).toEqual(["still open"]);
      await world.advanceClock(59);
      expect(await claim()).toEqual([]);
      await world.advanceClock(1);
      expect(await claim()).toHaveLength(1);
    });

    test("is closed by any success, also by one that began before it opened", async () => {
      await using world = await open();
      const { claim, pass, store } = await filled(world);
      const claims = await claim(4);
      const { settled } = await pass(settleAll(claims.slice(0, 3), FAILED));
      expect(settled.map((one) => one.circuit)).toEqual([null, null, "opened"]);
      expect(
        (await pass(settleAll(claims.slice(3), OK))).settled.map((one) => one.circuit),
      ).toEqual(["closed"]);
      expect(await store.circuits()).toEqual([]);
      await world.advanceClock(1);
      expect(await claim()).toHaveLength(4);
    });

    test("is closed by a success that the consumer acknowledged before it was settled", async () => {
      await using world = await open();
      const { attempts, claim, pass, store } = await filled(world, 0);
      const acked = await world.enqueue({ ack_required: true });
      const [first] = await claim(1);
      for (let n = 0; n < 5; n++) await world.enqueue();
      await attempts(FAILED, 3);
      expect(await store.ack({ id: acked.id }, acked.ack_token ?? "")).toBe("acked");
      await world.advanceClock(1);
      const { settled } = await pass(settleAll(first === undefined ? [] : [first], OK));
      expect(settled).toMatchObject([{ result: "acked", circuit: "closed" }]);
    });

    test("keeps its cooldown when an attempt that began earlier fails meanwhile", async () => {
      await using world = await open();
      const { claim, pass, store } = await filled(world);
      const claims = await claim(4);
      await pass(settleAll(claims.slice(0, 3), FAILED));
      await world.advanceClock(10);
      expect(
        (await pass(settleAll(claims.slice(3), FAILED))).settled.map((one) => one.circuit),
      ).toEqual(["still open"]);
      expect(await store.circuits()).toMatchObject([{ failures: 4, open_until: T0 + 60 }]);
    });

    test.each<Outcome>([
      { kind: "rejected", report: REPORT, error: "never" },
      { kind: "fault", error: "no such command" },
      { kind: "released", error: "shut down", exhausted: false },
      { kind: "unresolvable", error: "no route" },
    ])("does not count an outcome that is $kind", async (outcome) => {
      await using world = await open();
      const { attempts, store } = await filled(world);
      await attempts(FAILED, 2);
      expect(await attempts(outcome, 1)).toEqual([null]);
      await world.advanceClock(100);
      expect(await attempts(outcome, 1)).toEqual([null]);
      expect(await store.circuits()).toEqual([]);
      expect(await attempts(FAILED, 1)).toEqual(["opened"]);
    });

    test("counts neither vanished runners nor the outcome of a runner that lost its token", async () => {
      await using world = await open();
      const { claim, pass, store } = await filled(world, 4);
      const late = await claim(4);
      for (let n = 0; n < 5; n++) {
        await world.advanceClock(15);
        await claim(4);
      }
      expect(
        (await pass(settleAll(late, FAILED))).settled.map((one) => `${one.result} ${one.circuit}`),
      ).toEqual(Array(4).fill("lost null"));
      expect((await pass(settleAll(late, OK))).settled.map((one) => one.circuit)).toEqual(
        Array(4).fill(null),
      );
      expect(await store.circuits()).toEqual([]);
      expect(await world.count("dispatch_destinations WHERE failures <> 0")).toBe(0);
    });

    test("does not keep a message from expiring", async () => {
      await using world = await open();
      const { attempts, claim } = await filled(world, 3);
      await world.enqueue({ expires_at: T0 + 5 });
      await attempts(FAILED, 3);
      await world.advanceClock(5);
      expect(await claim()).toMatchObject([{ seq: 4, status: "expired" }]);
      expect(await world.breaches()).toEqual([]);
    });

    test("is turned off by 0: none opens, and those that are open close", async () => {
      await using world = await open();
      const { attempts, pass, store } = await filled(world);
      await attempts(FAILED, 3);
      const { taken } = await pass({ circuit: { failures: 0, cooldownS: 60 } });
      expect(taken).toHaveLength(4);
      expect(
        (
          await pass({ ...settleAll(taken, FAILED), circuit: { failures: 0, cooldownS: 60 } })
        ).settled.map((one) => one.circuit),
      ).toEqual(Array(4).fill(null));
      expect(await store.circuits()).toEqual([]);
    });

    test("lasts no longer than the cooldown that the settings have now", async () => {
      await using world = await open();
      const { attempts, pass, store } = await filled(world);
      await attempts(FAILED, 3);
      await world.advanceClock(30);
      const taken = async (cooldownS: number): Promise<number> =>
        (await pass({ circuit: { failures: 3, cooldownS } })).taken.length;
      expect(await taken(600)).toBe(0);
      expect(await store.circuits()).toMatchObject([{ open_until: T0 + 60 }]);
      expect(await taken(31)).toBe(0);
      expect(await store.nextInMs()).toBe(1_000);
      expect([await taken(30), await taken(30)]).toEqual([1, 0]);
    });

    test("lasts no longer than its cooldown after a clock that was ahead is set right", async () => {
      await using world = await open();
      const { attempts, claim, store } = await filled(world);
      await world.advanceClock(7_200);
      await attempts(FAILED, 3);
      await world.advanceClock(-7_200);
      expect(await claim()).toEqual([]);
      expect(await store.circuits()).toMatchObject([{ open_until: T0 + 60 }]);
      await world.advanceClock(60);
      expect(await claim()).toHaveLength(1);
    });

    test("opens at the first failure if the threshold is 1", async () => {
      await using world = await open();
      const { pass, claim } = await filled(world);
      const [one] = await claim(1);
      const options = {
        ...settleAll(one === undefined ? [] : [one], FAILED),
        circuit: { failures: 1, cooldownS: 60 },
      };
      expect((await pass(options)).settled[0]?.circuit).toBe("opened");
    });
  });
});
