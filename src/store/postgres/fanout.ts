/** The statements behind an enqueue to several destinations. They work on every schema revision. */
import type { Answer } from "../../core/dispatch.ts";
import type { EnqueuedClaimed } from "../delivery.ts";
import type { KeyHolder } from "../entry.ts";
import type { Taken } from "./claim.ts";
import type { Client } from "./connection/client.ts";
import { holdsKey } from "./dedup.ts";
import type { Queries } from "./queries.ts";

/** Finds nothing for a role that may only enqueue. */
export async function keyHolders(db: Queries, keys: readonly string[]): Promise<KeyHolder[]> {
  const mayRead = `SELECT has_table_privilege('outbox.dispatch_outbox', 'SELECT')`;
  if (!(await db.value<boolean>(mayRead))) return [];
  return db.all(
    `SELECT dedup_key, deliver_to FROM outbox.dispatch_outbox
     WHERE dedup_key = ANY ($keys::text[]) AND ${await holdsKey(db)}`,
    { keys },
  );
}

const OPTIONS = `jsonb_populate_record(NULL::outbox.claim_terms, $options::jsonb)`;

/**
 * The claim of `outbox.enqueue_claimed`, for a message that is already stored.
 * @param given an `outbox.claim_terms` as JSON
 */
export function claimStored(
  client: Client,
  answer: Answer,
  given: string,
): Promise<Omit<EnqueuedClaimed, "claim"> & Pick<Taken, "dispatches">> {
  return client.write(async (db) => {
    const begin = `SELECT to_json(outbox.begin_claim(${OPTIONS}))::text`;
    const options = await db.value<string>(begin, { options: given });
    await db.run(`SELECT outbox.end_holds(t.now), outbox.apply_terms(t) FROM ${OPTIONS} t`, {
      options,
    });
    const params = { options, seq: answer.seq };
    const row = await db.get<Pick<EnqueuedClaimed, "refusal">>(
      `SELECT outbox.obstacle(${OPTIONS}, o) AS refusal FROM outbox.dispatch_outbox o
       WHERE seq = $seq::bigint AND status = 'pending' AND attempt = 0 FOR UPDATE SKIP LOCKED`,
      params,
    );
    const refusal = row === null ? "taken" : row.refusal;
    if (refusal === null)
      await db.run(`SELECT outbox.claim(${OPTIONS}, ARRAY[$seq::bigint])`, params);
    return { answer, refusal, dispatches: null };
  });
}
