/** Keeps statements quick whatever the statistics of the server say. */
import type { Client } from "./connection/client.ts";
import type { Queries } from "./queries.ts";

/** Returns the client's `read`, with indexes preferred. */
export function indexedRead(client: Client): Client["read"] {
  return (body) =>
    client.read(async (db) => {
      await preferIndexes(db);
      return body(db);
    });
}

/**
 * Makes the planner use indexes and hashes until the transaction ends. Its statistics may be from a
 * time when the tables were empty, and compiling a statement takes longer than running any of ours.
 */
export async function preferIndexes(db: Queries): Promise<void> {
  await db.run(
    `SELECT set_config('jit', 'off', true), set_config('enable_seqscan', 'off', true),
       set_config('enable_sort', 'off', true), set_config('work_mem', '32MB', true),
       set_config('plan_cache_mode', 'force_custom_plan', true),
       set_config('max_parallel_workers_per_gather', '0', true)`,
  );
}
