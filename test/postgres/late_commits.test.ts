/** A transaction locks a running message for longer than its lease of 15 s. */
import { expect, test } from "bun:test";
import type { Dispatch } from "../../src/core/dispatch.ts";
import { hostEntropy } from "../../src/platform/host.ts";
import { prepareRequest } from "../../src/store/postgres/enqueue.ts";
import { migrationScript } from "../../src/store/postgres/migration_script.ts";
import type { Queries } from "../../src/store/postgres/queries.ts";
import { freshRole } from "../fixtures/postgres/database.ts";
import { callEnqueue } from "../fixtures/postgres/program.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { BASELINE } from "../fixtures/revisions.ts";
import { only, passOptions, request } from "../support/world.ts";

const KEYS = { dedup_key: "k", ordering_key: "o" };

const replace = (db: Queries) => callEnqueue(db, { ...KEYS, on_duplicate: "replace" });
const lock = (db: Queries) => db.run(`SELECT FROM outbox.dispatch_outbox FOR SHARE`);

async function replaceImmediately(db: Queries): Promise<void> {
  await db.run("SET CONSTRAINTS ALL IMMEDIATE");
  await replace(db);
}

/** Lets time pass while a runner keeps renewing a claim whose message is locked. */
async function renewFor(world: PostgresWorld, claim: Dispatch, leaseS = 15): Promise<void> {
  const renew = [{ seq: claim.seq, lockToken: claim.lock_token ?? "", leaseS }];
  for (let round = 0; round < 4; round += 1) {
    await world.advanceClock(10);
    expect((await world.store.settleAndClaim(passOptions({ renew }))).renewed).toEqual([null]);
  }
}

test.each([
  ["a replacement commits", replace, "COMMIT", {}],
  ["a replacement with immediate constraints commits", replaceImmediately, "COMMIT", {}],
  ["a replacement rolls back", replace, "ROLLBACK", {}],
  ["a replacement of the last attempt rolls back", replace, "ROLLBACK", { max_attempts: 1 }],
  ["a reader commits", lock, "COMMIT", {}],
])("an attempt keeps its claim when %s late", async (_, hold, end, fields) => {
  await using world = await PostgresWorld.open();
  await world.enqueueAll([{ ...KEYS, ...fields }, { ordering_key: "o" }]);
  const claim = only(await world.claim());
  const program = await world.begin();
  await hold(program);
  await renewFor(world, claim);
  expect(await world.claimSeqs()).toEqual([]);
  await program.run(end);
  expect(await world.claimSeqs()).toEqual([]);
  await world.enqueue();
  expect(await world.claimSeqs({ perDestination: 1 })).toEqual([]);
  expect(await world.settle(claim)).toMatchObject({ result: "applied", move: { to: "delivered" } });
  expect(await world.claimSeqs()).toContain(2);
});

test.each([
  ["COMMIT", 15, 15, [1, 2]],
  ["ROLLBACK", 15, 15, [1]],
  // A runner tries a locked message only once a second.
  ["COMMIT", 1, 3, [1, 2]],
])("after %s, a dead runner's lease of %d s ends in %d s", async (end, leaseS, lastsS, taken) => {
  await using world = await PostgresWorld.open();
  await world.enqueue(KEYS);
  const claim = only(await world.claim());
  const program = await world.begin();
  await replace(program);
  await renewFor(world, claim, leaseS);
  await program.run(end);
  await world.advanceClock(lastsS - 1);
  expect(await world.claimSeqs()).toEqual([]);
  await world.advanceClock(1);
  expect(await world.claimSeqs()).toEqual(taken);
  expect(await world.count("dispatch_renewals")).toBe(1);
});

test("a lease that had run out is protected again once it is renewed", async () => {
  await using world = await PostgresWorld.open();
  await world.enqueue();
  const claim = only(await world.claim());
  await world.advanceClock(16);
  expect(await world.claimSeqs({ inFlight: [claim.seq] })).toEqual([]);
  const renew = [{ seq: claim.seq, lockToken: claim.lock_token ?? "", leaseS: 15 }];
  await world.store.settleAndClaim(passOptions({ renew }));
  const program = await world.begin();
  await lock(program);
  await renewFor(world, claim);
  await program.run("COMMIT");
  expect(await world.claimSeqs()).toEqual([]);
});

test("a role whose privileges were granted by hand keeps working after a migration", async () => {
  await using world = await PostgresWorld.open(BASELINE);
  const [role, schema] = [await freshRole(), `SCHEMA ${world.db.schema}`];
  await world.db.run(`GRANT USAGE ON ${schema} TO ${role};
    GRANT ALL ON ALL TABLES IN ${schema} TO ${role};
    GRANT ALL ON ALL FUNCTIONS IN ${schema} TO ${role}`);
  await world.db.run(migrationScript(world.db.schema, 1));
  await world.db.run(`REVOKE ALL ON outbox.dispatch_renewals FROM ${role}; SET ROLE ${role}`);
  await world.enqueue();
  const { seq, lock_token: token } = only(await world.claim());
  const program = await world.begin();
  await lock(program);
  const renewals = JSON.stringify([{ seq, token, lease_s: 15 }]);
  const renew = `SELECT to_json(outbox.renew($renewals::jsonb))`;
  expect(await world.db.value<null[]>(renew, { renewals })).toEqual([null]);
  expect(await world.db.value<null>(`SELECT outbox.renewed_until('token')`)).toBeNull();
  const sent = JSON.stringify(prepareRequest(request(), hostEntropy));
  const enter = `SELECT (outbox.enter($sent::jsonb, NULL)).outcome`;
  expect(await world.db.value<string>(enter, { sent })).toBe("created");
});
