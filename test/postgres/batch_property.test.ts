/** Random batches return and store what single calls do, also as an application's trigger sees it. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { prepareRequest, type PreparedRequest } from "../../src/store/postgres/enqueue.ts";
import { enqueueReserving } from "../../src/store/postgres/enqueue_in_transaction.ts";
import { ProducerGuard } from "../../src/store/postgres/producer_guard.ts";
import { SCHEMA } from "../../src/store/postgres/schema.ts";
import { countedEntropy } from "../support/basics.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { request } from "../support/world.ts";
import { scaled } from "../support/long.ts";

const PLAIN = `${SCHEMA}
  INSERT INTO outbox.dispatch_routes VALUES ('with_fallback', false, 60);
  CREATE TABLE outbox.seen (n serial, name text, id text, history bigint);`;
/** Triggers fire in the order of their names, so one runs before outbox's own and one after it. */
const WITH_TRIGGERS = `${PLAIN}
  CREATE FUNCTION outbox.sees() RETURNS trigger LANGUAGE plpgsql AS $$
  BEGIN
    INSERT INTO outbox.seen (name, id, history)
    SELECT TG_NAME, NEW.id, count(*) FROM outbox.status_transitions;
    RETURN NULL;
  END $$;
  CREATE TRIGGER a AFTER INSERT ON outbox.dispatch_outbox
  FOR EACH ROW EXECUTE FUNCTION outbox.sees();
  CREATE TRIGGER z AFTER INSERT ON outbox.dispatch_outbox
  FOR EACH ROW EXECUTE FUNCTION outbox.sees();`;
const TABLES = [
  "dispatch_outbox",
  "status_transitions",
  "dispatch_uncounted",
  "dispatch_fallbacks",
  "dispatch_marks",
  "dispatch_key_locks",
  "seen",
];

const fields = fc.record(
  {
    kind: fc.constantFrom("plain", "with_fallback"),
    deliver_to: fc.constantFrom("d", ',"e":null'),
    body: fc.constantFrom({}, { a: 1, b: null }, { text: 'é"\\' }),
    ordering_key: fc.constantFrom("account:1", "user:1"),
    ack_required: fc.boolean(),
    not_before: fc.constantFrom(1, 4e9),
    expires_at: fc.constant(5e9),
    max_attempts: fc.constant(3),
    tenant_id: fc.constant("t"),
  },
  { requiredKeys: [] },
);
const dedup_key = fc.constantFrom(..."abcdefghAé".split(""));
const dedup = fc.oneof(
  { weight: 10, arbitrary: fc.constant({}) },
  { weight: 30, arbitrary: fc.record({ dedup_key }) },
  fc.record({ dedup_key, on_duplicate: fc.constantFrom("replace", "keep_while_unfinished") }),
  fc.record({ dedup_key, dedup_window_seconds: fc.constant(5) }),
);
const batch = fc.array(fc.tuple(fields, dedup), { minLength: 2, maxLength: 8 });
const batches = fc.array(batch, { minLength: 2, maxLength: 4 });

async function stored(calls: readonly PreparedRequest[][], level: string, schema: string) {
  await using world = await PostgresWorld.open(schema, { isShared: true });
  const answers = [];
  await world.db.run(`BEGIN ISOLATION LEVEL ${level}`);
  for (const call of calls)
    answers.push(...(await enqueueReserving(world.db, new ProducerGuard(), call, [])));
  await world.db.run("COMMIT");

  const rowsOf = (table) =>
    world.sql(`SELECT to_jsonb(t) - 'written_by' FROM ${table} t ORDER BY 1`);
  return { answers, rows: await Promise.all(TABLES.map(rowsOf)) };
}

test.each([
  ["READ COMMITTED", "without triggers", PLAIN, 80],
  ["READ COMMITTED", "with triggers", WITH_TRIGGERS, 30],
  ["SERIALIZABLE", "without triggers", PLAIN, 20],
])("in %s %s, random batches equal single calls", async (level, _, schema, runs) => {
  const property = fc.property(batches, async (given) => {
    const entropy = countedEntropy();
    const calls = given.map((all) =>
      all.map(([some, more]) => prepareRequest(request({ ...some, ...more }), entropy)),
    );
    const singles = calls.flat().map((each) => [each]);
    expect(await stored(calls, level, schema)).toEqual(await stored(singles, level, schema));
  });
  await fc.assert(property, { numRuns: scaled(runs) });
});
