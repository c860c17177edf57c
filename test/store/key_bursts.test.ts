/** Six producers repeat two keys with `keep_while_unfinished`, while two workers deliver them. */
import type { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { join } from "node:path";
import type pg from "pg";
import type { AsyncTransaction, OutboxClient } from "../../src/index.ts";
import { burst, GENERATIONS, KEYS } from "../fixtures/key_bursts.ts";
import { application } from "../fixtures/library.ts";

const PRODUCERS = [0, 1, 2, 3, 4, 5];
const SERIALIZATION_FAILURE = "40001";

/** Runs two workers until the producers have ended. Every third attempt fails, and is retried. */
async function besideWorkers(outbox: OutboxClient, produce: () => Promise<unknown>): Promise<void> {
  const running = new Set<unknown>();
  let overlaps = 0;
  let attempts = 0;
  const sync = async ({ body }: { body: Record<string, unknown> }): Promise<void> => {
    if (running.has(body.key)) overlaps += 1;
    running.add(body.key);
    await Bun.sleep(5);
    running.delete(body.key);
    attempts += 1;
    if (attempts % 3 === 0) throw new Error("try again");
  };

  const workers = [0, 1].map(() => outbox.work({ sync }, { on_event() {} }));
  try {
    await produce();
  } finally {
    await Promise.all(workers.map((worker) => worker.stop()));
  }
  expect(overlaps).toBe(0);
}

const KINDS = { sync: { backoff: { base: "10ms", max: "10ms" } } } as const;

/** Selects each message that was enqueued before an earlier one of its key had ended. */
function overlapsIn(schema: string): string {
  return `WITH lives AS (
      SELECT o.seq, o.dedup_key, min(t.id) AS began,
        min(CASE WHEN t.status NOT IN ('pending', 'delivering') THEN t.id END) AS ended
      FROM ${schema}.dispatch_outbox o JOIN ${schema}.status_transitions t ON t.entity_id = o.id
      GROUP BY o.seq, o.dedup_key)
    SELECT newer.seq FROM lives newer JOIN lives older USING (dedup_key)
    WHERE older.seq < newer.seq AND (older.ended IS NULL OR older.ended > newer.began)`;
}

/** Retries a serialization failure, as an application does. A deadlock fails the test. */
function transactionsOn(client: pg.PoolClient, isolation: string) {
  return async <T>(call: (tx: AsyncTransaction) => Promise<T>): Promise<T> => {
    for (;;) {
      try {
        await client.query(`BEGIN ISOLATION LEVEL ${isolation}`);
        const result = await call(client);
        await client.query("COMMIT");
        return result;
      } catch (error) {
        await client.query("ROLLBACK");
        const mayFail = isolation !== "READ COMMITTED";
        if (!mayFail || (error as pg.DatabaseError).code !== SERIALIZATION_FAILURE) throw error;
      }
    }
  };
}

test.each(["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"])(
  "a key never has two unfinished messages under %s",
  async (isolation) => {
    await using app = await application("postgres");
    await using pool = app.pool({ max: PRODUCERS.length });
    const outbox = app.outbox(KINDS) as OutboxClient;
    const produce = async (): Promise<void> => {
      const client = await pool.connect();
      await burst(outbox, transactionsOn(client, isolation)).finally(() => client.release());
    };

    await besideWorkers(outbox, () => Promise.all(PRODUCERS.map(produce)));
    expect((await pool.query(overlapsIn(app.schema ?? ""))).rows).toEqual([]);
    expect((await outbox.list()).length).toBeGreaterThanOrEqual(KEYS.length * GENERATIONS);
  },
);

test("SQLite never gives a key two unfinished messages, in the library or the view", async () => {
  await using app = await application("sqlite");
  const db = app.db as unknown as Database;
  const produce = async (producer: number): Promise<void> => {
    const program = join(import.meta.dir, "../fixtures/key_bursts.ts");
    const client = producer % 2 === 0 ? "sync" : "async";
    await using child = Bun.spawn([process.execPath, program, db.filename, client]);
    expect(await child.exited).toBe(0);
  };

  const outbox = app.outbox(KINDS) as OutboxClient;
  await besideWorkers(outbox, () => Promise.all(PRODUCERS.map(produce)));
  expect(db.query(overlapsIn("main")).all()).toEqual([]);
  expect((await outbox.list()).length).toBeGreaterThanOrEqual(KEYS.length * GENERATIONS);
});
