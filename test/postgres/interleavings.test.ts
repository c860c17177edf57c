/** Plays the interleavings, and shows with planted faults that they can fail. */
import { expect, test } from "bun:test";
import { SCHEMA } from "../../src/store/postgres/schema.ts";
import { Claimant } from "../../src/store/postgres/settle_and_claim.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { AT_ONCE } from "../fixtures/store/guards.ts";
import { claiming, only, passOptions } from "../support/world.ts";
import { INTERLEAVINGS, waitsFor } from "./interleavings.ts";

test.each(Object.entries(INTERLEAVINGS))("concurrently: %s", async (_, play) => {
  await using world = await PostgresWorld.open();
  await play(world);
  expect(await world.breaches()).toEqual([]);
});

test("a claim that would not see the one before it is refused", async () => {
  await using world = await PostgresWorld.open();
  const session = await world.begin();
  await session.run("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ");
  const claim = new Claimant(session, world.deps.entropy).settleAndClaim(claiming());
  expect(await claim.catch(String)).toContain("a claim needs READ COMMITTED");
});

/** A claim stops between choosing its messages and locking them, while `outbox.gate` is locked. */
const GATED = `${SCHEMA}
  CREATE TABLE outbox.gate ();
  ALTER FUNCTION outbox.search_lanes RENAME TO search_ungated;
  CREATE FUNCTION outbox.search_lanes(
    t outbox.claim_terms, steps integer,
    INOUT walked_to text, OUT chosen bigint[], OUT passed text[], OUT stopped_at text
  ) LANGUAGE plpgsql AS $$
  BEGIN
    SELECT * INTO walked_to, chosen FROM outbox.search_ungated(t, steps, walked_to);
    LOCK outbox.gate IN SHARE MODE;
  END $$`;

test("a claim leaves a message whose lease is renewed just after it was chosen", async () => {
  await using world = await PostgresWorld.open(GATED);
  await world.enqueue();
  const renew = [{ seq: 1, lockToken: only(await world.claim()).lock_token ?? "", leaseS: 15 }];
  await world.advanceClock(15);
  await world.claim({ atMost: 0 }); // puts the message back into its lane
  const gate = await world.begin();
  await gate.run(`LOCK outbox.gate`);
  const takeover = world.claimSeqs().catch(String);
  expect(await waitsFor(world, gate, takeover)).toBe(true);
  await (await world.connect()).settleAndClaim(passOptions({ renew }));
  await gate.run("COMMIT");
  expect(await takeover).toEqual([]);
  expect(await world.row(1)).toMatchObject({ attempt: 1, next_attempt_at: world.now + 15 });
});

test("a claim leaves a message that is postponed just after it was chosen", async () => {
  await using world = await PostgresWorld.open(GATED);
  await world.enqueue();
  const gate = await world.begin();
  await gate.run(`LOCK outbox.gate`);
  const claim = world.claimSeqs().catch(String);
  expect(await waitsFor(world, gate, claim)).toBe(true);
  await (await world.connect()).retry({ seq: 1 }, { ...AT_ONCE, dueInS: 60 });
  await gate.run("COMMIT");
  expect(await claim).toEqual([]);
});

/** Returns the schema in which this statement runs before each mark is left. */
function beforeMarks(statement: string): string {
  return `${SCHEMA}
    CREATE FUNCTION outbox.planted() RETURNS trigger LANGUAGE plpgsql
      AS $$ BEGIN ${statement}; RETURN NEW; END $$;
    CREATE TRIGGER planted BEFORE INSERT ON outbox.dispatch_marks
      FOR EACH ROW EXECUTE FUNCTION outbox.planted()`;
}

const FAULTS: [fault: string, schema: string, foundBy: keyof typeof INTERLEAVINGS][] = [
  [
    "no claim lock",
    SCHEMA.replaceAll("_advisory_xact_lock(", "_advisory_xact_lock_shared("),
    "two claims keep one limit",
  ],
  [
    "no key lock",
    `${SCHEMA} CREATE OR REPLACE FUNCTION outbox.lock_key(ordering_key text) RETURNS void
       LANGUAGE plpgsql AS 'BEGIN END'`,
    "nothing of a key overtakes an open enqueue, and other keys go on",
  ],
  [
    "caches kept by the enqueue and the settle",
    beforeMarks(`UPDATE outbox.dispatch_outbox SET ready = true
      WHERE NOT ready AND seq = outbox.first_of_key(NEW.ordering_key); RETURN NULL`),
    "the next of a key commits while the settle of the first is open",
  ],
  [
    "no marks",
    beforeMarks("RETURN NULL"),
    "the first of a key is locked when its turn comes, and goes later",
  ],
  [
    "no new mark for a locked dispatch",
    beforeMarks("IF pg_trigger_depth() = 1 THEN RETURN NULL; END IF"),
    "the first of a key is locked when its turn comes, and goes later",
  ],
  [
    "a claim that waits for rows",
    SCHEMA.replaceAll("SKIP LOCKED", ""),
    "a claim waits for no locked row, and takes it later",
  ],
];

test.each(FAULTS)("a planted fault is found: %s", async (_, schema, foundBy) => {
  await using world = await PostgresWorld.open(schema);
  // An expectation must fail. An error of the server would only show that the fault is badly made.
  const failure = await INTERLEAVINGS[foundBy](world).then(() => "none", String);
  expect(Bun.stripANSI(failure)).toContain("expect(received)");
});
