/** The statements behind an enqueue to several destinations. They work on every schema revision. */
import type { Answer } from "../../core/dispatch.ts";
import { RUNNER_KEY } from "../../core/stored_text.ts";
import type { EnqueuedClaimed } from "../delivery.ts";
import { KEYED_COLUMNS, type KeyedMessage, type KeyHolder, type OwnMessage } from "../entry.ts";
import { OWN_MESSAGE } from "../fanout.ts";
import type { TakenMessages } from "./claim.ts";
import type { Client } from "./connection/client.ts";
import { holdsKey } from "./dedup.ts";
import type { Queries } from "./queries.ts";
import { hasRevision } from "./version.ts";

const MAY_READ = `SELECT has_table_privilege('outbox.dispatch_outbox', 'SELECT')`;

/** Finds nothing for a role that may only enqueue. */
export async function keyHolders(db: Queries, keys: readonly string[]): Promise<KeyHolder[]> {
  return (await holdersOf<KeyHolder>(db, keys, ["dedup_key", "deliver_to"])) ?? [];
}

export function messagesByKey(
  db: Queries,
  keys: readonly string[],
): Promise<KeyedMessage[] | null> {
  return holdersOf<KeyedMessage>(db, keys, KEYED_COLUMNS);
}

/** Returns null for a role that may only enqueue. */
async function holdersOf<Row>(
  db: Queries,
  keys: readonly string[],
  columns: readonly (keyof Row & string)[],
): Promise<Row[] | null> {
  if (!(await db.value<boolean>(MAY_READ))) return null;
  return db.all<Row>(
    `SELECT ${columns.join(", ")} FROM outbox.dispatch_outbox
     WHERE dedup_key = ANY ($keys::text[]) AND ${await holdsKey(db)}`,
    { keys },
  );
}

export async function ownMessages(db: Queries, keys: readonly string[]): Promise<OwnMessage[]> {
  if (!(await db.value<boolean>(MAY_READ)) || !(await hasRevision(db, "runnerKeys"))) return [];
  const sql = `${OWN_MESSAGE} FROM outbox.dispatch_outbox
    WHERE dedup_key = ANY ($keys::text[]) AND dedup_released = ${RUNNER_KEY}`;
  return db.all(sql, { keys });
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
): Promise<Omit<EnqueuedClaimed, "claim"> & Pick<TakenMessages, "dispatches">> {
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
