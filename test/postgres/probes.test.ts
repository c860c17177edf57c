/** A replaced probe is locked and limited like any claim. The store contract has the rule itself. */
import { expect, test } from "bun:test";
import { PostgresWorld } from "../support/postgres_world.ts";
import { FAILED, only } from "../support/world.ts";

const circuit = { failures: 1, cooldownS: 3_600 };

/** Lets message 1 open the circuit and fail its first probe, and waits for the next cooldown. */
async function afterCooldown(): Promise<PostgresWorld> {
  const world = await PostgresWorld.open();
  await world.enqueue();
  for (let failures = 0; failures < 2; failures += 1) {
    await world.settle(only(await world.claim({}, { circuit })), FAILED, { circuit });
    await world.advanceClock(circuit.cooldownS);
  }
  return world;
}

test("a probe skips an untried message that another session has locked", async () => {
  await using world = await afterCooldown();
  await world.enqueueAll([{}, {}, {}]);
  await (await world.begin()).run(`SELECT FROM outbox.dispatch_outbox WHERE seq = 4 FOR UPDATE`);
  expect(await world.claimSeqs({}, { circuit })).toEqual([3]);
});

test("a probe shares its pace with the other claims of its pass", async () => {
  await using world = await afterCooldown();
  await world.sql(`INSERT INTO dispatch_routes (kind, has_circuit) VALUES ('own', true)`);
  await world.enqueueAll([{ kind: "own" }, { kind: "untried" }]);
  const limits = { paceS: 1, routeLimits: new Map([["ping", { paceS: 0 }]]) };
  expect(await world.claimSeqs(limits, { circuit })).toEqual([3]);
});

test("a catch-up leaves a message due before its expiry if its early attempt failed", async () => {
  await using world = await afterCooldown();
  await world.enqueue();
  const probe = only(await world.claim({}, { circuit }));
  await world.sql(`UPDATE dispatch_outbox SET expires_at = next_attempt_at, backoff_until = 1e11
    WHERE seq = 1`);
  await world.settle(probe, undefined, { circuit, catchUp: { exceptKinds: [], atMost: 9 } });
  const { next_attempt_at, expires_at } = await world.row(1);
  expect(expires_at).toBe(next_attempt_at);
});
