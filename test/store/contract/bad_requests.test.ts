/** How status 400 counts for a circuit: a few refused messages are no outage, but a wrong key is. */
import { expect } from "bun:test";
import type { Outcome } from "../../../src/core/dispatch.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { FAILED, OK, only, passOptions, settlement, type World } from "../../support/world.ts";

const answered = (status: number): Outcome => ({
  ...FAILED,
  report: { ...FAILED.report, exit: null, status },
  error: `HTTP ${status}`,
});
const [BAD_REQUEST, DOWN] = [answered(400), answered(500)];
const circuit = { failures: 2, cooldownS: 60 };

/** Settles every due message with this outcome. Returns the changes of the circuit. */
async function attemptDue(world: World, outcome: Outcome, options = circuit): Promise<unknown[]> {
  const claims = await world.claim({}, { circuit: options });
  const settle = claims.map((claim) => settlement(claim, outcome));
  const { settled } = await world.store.settleAndClaim(passOptions({ settle, circuit: options }));
  return settled.map((each) => each.circuit);
}

async function attemptNew(world: World, outcome: Outcome, count: number, options = circuit) {
  await world.enqueueAll(Array.from({ length: count }, () => ({})));
  return attemptDue(world, outcome, options);
}

const unchanged = (count: number): null[] => Array<null>(count).fill(null);

forEachEngine((open) => {
  test("refused messages open the circuit only at ten times its limit", async () => {
    await using world = await open();
    expect(await attemptNew(world, BAD_REQUEST, 19)).toEqual(unchanged(19));
    expect(await attemptNew(world, BAD_REQUEST, 1)).toEqual(["opened"]);
    expect(await attemptNew(world, OK, 1)).toEqual([]);
  });

  test("the retries of refused messages never open it", async () => {
    await using world = await open();
    for (let round = 0; round < 6; round += 1) {
      const changes = await attemptNew(world, BAD_REQUEST, round === 0 ? 6 : 0);
      expect(changes).toEqual(unchanged(6));
      await world.advanceClock(86_400);
    }
    expect(await world.store.circuits()).toEqual([]);
    expect(await world.store.failing()).toMatchObject([{ deliver_to: "seat-1" }]);
  });

  test("refusals neither hasten nor delay the opening by other failures", async () => {
    await using world = await open();
    await attemptNew(world, BAD_REQUEST, 18);
    expect(await attemptNew(world, DOWN, 1)).toEqual([null]);
    expect(await attemptNew(world, BAD_REQUEST, 1)).toEqual([null]);
    expect(await attemptNew(world, DOWN, 1)).toEqual(["opened"]);
  });

  rareTest("a success starts the count again", async () => {
    await using world = await open();
    await attemptNew(world, BAD_REQUEST, 19);
    await attemptNew(world, OK, 1);
    await attemptNew(world, DOWN, 1);
    expect(await attemptNew(world, BAD_REQUEST, 20)).toEqual([...unchanged(19), "opened"]);
  });

  rareTest("closing the circuit by hand starts the count again", async () => {
    await using world = await open();
    await attemptNew(world, BAD_REQUEST, 20);
    const scope = { deliverTo: "seat-1", kind: null, orderingKey: null };
    await world.store.resume(scope, { actor: "ops" });
    expect(await attemptNew(world, BAD_REQUEST, 20)).toEqual([...unchanged(19), "opened"]);
  });

  rareTest("a probe that gets 400 starts another cooldown, also on a retry", async () => {
    await using world = await open();
    await attemptNew(world, DOWN, 2);
    await world.advanceClock(86_400);
    const probe = only(await world.claim({}, { circuit }));
    expect(probe.attempt).toBe(2);
    expect((await world.settle(probe, BAD_REQUEST, { circuit })).circuit).toBe("still open");
    expect(await attemptDue(world, OK)).toEqual([]);

    await world.advanceClock(60);
    expect(await attemptDue(world, OK)).toEqual(["closed"]);
  });

  rareTest("without circuits, refusals open nothing", async () => {
    await using world = await open();
    const off = { ...circuit, failures: 0 };
    expect(await attemptNew(world, BAD_REQUEST, 30, off)).toEqual(unchanged(30));
    expect(await attemptNew(world, BAD_REQUEST, 19)).toEqual(unchanged(19));
  });
});
