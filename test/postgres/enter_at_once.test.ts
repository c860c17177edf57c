/** A batch takes its own path, which must store what single requests store. */
import { expect } from "bun:test";
import type { Answer } from "../../src/core/dispatch.ts";
import { checkRequest } from "../../src/core/request.ts";
import { hostEntropy } from "../../src/platform/host.ts";
import { enqueueAll, prepareRequest } from "../../src/store/postgres/enqueue.ts";
import { freshRole, freshSchema, Session } from "../fixtures/postgres/database.ts";
import { reusedSchema } from "../fixtures/postgres/reuse.ts";
import { resultOf } from "../fixtures/postgres/program.ts";
import { rareTest, test } from "../support/matrix.ts";

const request = (fields: object = {}, durations: object = {}) => ({
  ...prepareRequest(checkRequest({ kind: "k", deliver_to: "d", ...fields }), hostEntropy),
  ...durations,
});

const TEXTS = "session_id schedule_run_id emitter_role tenant_id user_id user_roles correlation_id";
const traceparent = `00-${"1".repeat(32)}-${"2".repeat(16)}-01`;

test("a batch stores and returns the same as single requests, even if it is resent", async () => {
  const requests = [
    request({ ...Object.fromEntries(TEXTS.split(" ").map((name) => [name, name])), traceparent }),
    request({ body: { text: 'é"\\' }, ack_required: true, max_attempts: 3, ordering_key: "o" }),
    request({ ordering_key: "o", not_before: 4e9, expires_at: 5e9 }),
    request({ not_before: 1, expires_at: 2 }),
    request({}, { delay_s: 60, expires_in_s: 90 }),
  ];
  const stored = async (batches: (typeof requests)[]) => {
    await using schema = await reusedSchema();
    const { db } = schema;
    await db.run(`CREATE OR REPLACE FUNCTION outbox.clock() RETURNS float8 RETURN 1.8e9::float8`);
    const answers: Answer[] = [];
    for (const batch of batches) answers.push(...(await enqueueAll(db, batch)));
    expect(await enqueueAll(db, requests)).toEqual(answers);
    const rows = (table: string) =>
      db.all(`SELECT to_jsonb(t) - 'written_by' FROM outbox.${table} t`);
    const tables = ["dispatch_outbox", "status_transitions", "dispatch_marks"];
    return [answers, ...(await Promise.all(tables.map(rows)))];
  };
  expect(await stored([requests])).toEqual(await stored(requests.map((each) => [each])));
});

rareTest(
  "a batch refuses an invalid request, and waits for a transaction that has its ordering key",
  async () => {
    await using schema = await reusedSchema();
    const invalid = [request(), { ...request(), kind: " " }];
    expect(await resultOf(enqueueAll(schema.db, invalid))).toContain("kind is blank");

    await using earlier = new Session(schema.address);
    await earlier.run("BEGIN");
    await enqueueAll(earlier, [request({ ordering_key: "o" })]);
    await schema.db.run("SET lock_timeout = 20");
    const behind = [request(), request({ ordering_key: "o" })];
    expect(await resultOf(enqueueAll(schema.db, behind))).toStartWith("55P03");
    await earlier.run("ROLLBACK");
  },
);

rareTest("a batch writes its history with one statement, which no setting turns off", async () => {
  await using schema = await reusedSchema();
  const { db } = schema;
  await db.run("SET outbox_history.batches_entries = 'true'");
  await enqueueAll(db, [request(), request(), request()]);
  await enqueueAll(db, [request()]);
  await db.run("SELECT outbox.enqueue('k', 'd'); RESET outbox_history.batches_entries");
  const statements = `SELECT count(*) AS n FROM outbox.status_transitions
    GROUP BY written_by, cmin::text ORDER BY written_by`;
  expect(await db.all(statements)).toEqual([{ n: 3 }, { n: 1 }, { n: 1 }]);
});

rareTest("a policy on the history can see the messages of a batch", async () => {
  await using schema = await freshSchema();
  const { db } = schema;
  const role = await freshRole();
  // A superuser is exempt from policies, so the functions get another owner.
  await db.run(`GRANT ALL ON SCHEMA ${db.schema} TO ${role};
    GRANT ALL ON ALL TABLES IN SCHEMA ${db.schema} TO ${role};
    GRANT ALL ON ALL FUNCTIONS IN SCHEMA ${db.schema} TO ${role};
    ALTER FUNCTION outbox.enter_all OWNER TO ${role};
    ALTER FUNCTION outbox.dispatch_enters OWNER TO ${role};
    ALTER TABLE outbox.status_transitions ENABLE ROW LEVEL SECURITY;
    CREATE POLICY of_messages ON outbox.status_transitions
    USING (EXISTS (SELECT FROM outbox.dispatch_outbox o WHERE o.id = entity_id))`);
  await enqueueAll(db, [request(), request()]);
  expect(await db.all("SELECT entity_id FROM outbox.status_transitions")).toHaveLength(2);
});
