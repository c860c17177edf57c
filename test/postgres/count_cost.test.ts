/** Each part of a count reads a limited number of rows, whatever the statistics say. */
import { expect, test } from "bun:test";
import { Count } from "../../src/store/count/count.ts";
import { groupReader, MESSAGES } from "../../src/store/count/part.ts";
import { preferIndexes } from "../../src/store/postgres/planner.ts";
import type { Queries } from "../../src/store/postgres/queries.ts";
import { sqlOf } from "../../src/store/postgres/sql.ts";
import { runAsync } from "../../src/store/sql.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";

const REACH = { walked: 500, lookedUp: 250, tied: 500, tiedNeighbours: 1_000, remembered: 5_000 };

function load(first: number, last: number, tenant: string, reason: string, time = "i"): string {
  return `INSERT INTO outbox.dispatch_outbox (id, kind, deliver_to, payload, next_attempt_at,
      created_at, updated_at, status, reason_code, tenant_id, dedup_key, ordering_key)
    SELECT i, 'event', 'hook', '{}', ${time}, i, ${time}, '${reason.split(".")[0]}',
      'dispatch.${reason}', '${tenant}', 'key-' || i, 'line-' || (i / 10)
    FROM generate_series(${first}, ${last}) i`;
}

const ROWS_SO_FAR = `SELECT sum(pg_stat_get_xact_tuples_returned(oid))::bigint FROM pg_class
  WHERE oid = 'outbox.dispatch_outbox'::regclass OR oid IN (
    SELECT indexrelid FROM pg_index WHERE indrelid = 'outbox.dispatch_outbox'::regclass)`;

/** Returns how many rows each part has read. */
async function rowsOfParts(db: Queries, selection: object): Promise<number[]> {
  const count = new Count(selection, 1e9, REACH);
  const parts: number[] = [];
  await db.run("BEGIN");
  await preferIndexes(db);
  for (let totals = null; totals === null;) {
    const before = await db.value<number>(ROWS_SO_FAR);
    totals = await runAsync(count.readPart(sqlOf(db)));
    parts.push((await db.value<number>(ROWS_SO_FAR)) - before);
  }
  await db.run("ROLLBACK");
  return parts;
}

/** Each selection, and the most parts that it may take. The table takes 60. */
const CASES = [
  [{}, 60],
  [{ kind: ["none"] }, 60],
  [{ tenantId: ["small", "unknown"] }, 1],
  [{ tenantId: ["small"], status: ["delivered"] }, 2],
  [{ tenantId: ["old"] }, 33],
  [{ tenantId: ["huge"], status: ["dead_letter"] }, 1],
  [{ status: ["pending"] }, 25],
  [{ status: ["delivered"] }, 81],
  [{ status: ["expired"] }, 11],
  [{ since: 29_900, status: ["delivered", "acked"] }, 1],
  [{ dedupKey: ["key-7", "key-29000"] }, 1],
  [{ orderingKey: ["line-1090"], status: ["pending"] }, 1],
] as const;

test("with stale statistics and with fresh ones, each part stays within its reach", async () => {
  await using schema = await freshSchema();
  const { db } = schema;
  await db.run(
    `ALTER TABLE outbox.dispatch_outbox DISABLE TRIGGER USER, SET (autovacuum_enabled = off);
     ${load(1, 50, "small", "delivered.transport_ok")};
     ANALYZE outbox.dispatch_outbox;
     ${load(51, 8_000, "old", "delivered.transport_ok")};
     ${load(8_001, 11_000, "huge", "pending.enqueued")};
     ${load(11_001, 11_100, "huge", "dead_letter.rejected")};
     ${load(11_101, 11_800, "huge", "expired.cancelled", "5")};
     ${load(11_801, 30_000, "huge", "delivered.transport_ok")}`,
  );

  const tooMany: string[] = [];
  for (const statistics of ["stale", "fresh"]) {
    if (statistics === "fresh") await db.run("ANALYZE outbox.dispatch_outbox");
    for (const [selection, mostParts] of CASES) {
      const parts = await rowsOfParts(db, selection);
      // The planner reads a few rows too, to find the ends of an index.
      if (parts.length > mostParts || Math.max(...parts) > REACH.tiedNeighbours + 20)
        tooMany.push(JSON.stringify([statistics, selection, parts]));
    }
  }
  expect(tooMany).toEqual([]);
  expect(await rowsOfParts(db, {})).toSatisfy((parts) => Math.min(...parts) >= REACH.walked);
});

test("a message without a dedup key is not compared with each key of the filter", async () => {
  await using schema = await freshSchema();
  await schema.db.run(`SELECT outbox.enqueue('event', 'hook', '{}'::json)`);
  const sql = sqlOf(schema.db);
  const explaining = { ...sql, all: (text, values) => sql.all(`EXPLAIN ANALYZE ${text}`, values) };

  const read = groupReader(sql, { dedupKey: ["a", "b"] }, 0);
  const rows = { from: sql.by(null, MESSAGES), values: {}, position: "seq" };
  const plan = await runAsync(read(explaining, rows));
  expect(JSON.stringify(plan)).toMatch(/Subquery Scan on wanted[^"]*never executed/);
});
