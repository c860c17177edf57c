/** Cancels the messages of a dedup key. One INSERT does all the writing, so it is atomic. */
import { NO_SUCCESSOR } from "../../core/stored_text.ts";
import type { CancelledByKey } from "../operations.ts";
import { type Handle, statement } from "./sqlite.ts";

type Query = (sql: string, values: string[]) => Promise<{ readonly rows: object[] }>;

/**
 * The messages that a replacement would end: the one that holds the key, and those that lost the
 * key when their dedup window was over. If the holder has ended, its unfinished fallback copy
 * stands in for it.
 */
const OF_KEY = `(
  SELECT seq FROM main.dispatch_outbox INDEXED BY dispatch_dedup
  WHERE dedup_key = $key AND dedup_released = 0 AND status IN ('pending', 'delivering')
  UNION ALL
  SELECT seq FROM main.dispatch_outbox INDEXED BY dispatch_released
  WHERE dedup_key = $key AND dedup_released <> 0 AND status IN ('pending', 'delivering')
    AND dedup_released = seq AND replaced_by IS NULL
  UNION ALL
  SELECT c.seq FROM main.dispatch_outbox o INDEXED BY dispatch_dedup
    LEFT JOIN main.dispatch_fallbacks f USING (seq)
    CROSS JOIN main.dispatch_outbox c ON c.id = coalesce(f.copy_id, o.outdated_copy_id)
  WHERE o.dedup_key = $key AND o.dedup_released = 0 AND o.status NOT IN ('pending', 'delivering')
    AND c.status || '' IN ('pending', 'delivering') AND c.replaced_by IS NULL)`;

const MOVING = `(SELECT seq FROM main.dispatch_moving)`;
const CANCEL = `INSERT INTO main.dispatch_replace (seq, replaced_by, at)
  SELECT seq, '${NO_SUCCESSOR}', CAST($now AS REAL) FROM ${OF_KEY} WHERE seq NOT IN ${MOVING}
  RETURNING 'cancelled'`;
const REFUSED = `SELECT 'moving' FROM ${OF_KEY} WHERE seq IN ${MOVING}`;

export function cancelKey(db: Handle, key: string, now: number): CancelledByKey {
  const changed = statement(db, CANCEL).all({ key, now }).length;
  return { changed, refused: statement(db, REFUSED).all({ key }).length };
}

/** Like `cancelKey`, over an asynchronous client. `?` is the only placeholder that all accept. */
export async function cancelKeyThrough(
  query: Query,
  key: string,
  now: number,
): Promise<CancelledByKey> {
  const count = async (sql: string, values: string[]): Promise<number> =>
    (await query(sql.replaceAll(/\$\w+/g, "?"), values)).rows.length;
  const changed = await count(CANCEL, [String(now), key, key, key]);
  return { changed, refused: await count(REFUSED, [key, key, key]) };
}
