/** The retention queries of both engines: which messages to delete, and what to record first. */
import type { RetentionOptions } from "./delivery.ts";
import type { Sql, Work } from "./sql.ts";

/**
 * Whether a message must outlive its retention period, because its dedup window has not ended. One
 * that has lost its key makes no request a duplicate, so it need not.
 */
export const IS_IN_WINDOW = `(dedup_released = 0 AND dedup_until > CAST($now AS float8)) IS TRUE`;

export const PAST_RETENTION: string = `status NOT IN ('pending', 'delivering')
  AND status IN ('delivered', 'acked', 'dead_letter', 'expired')
  AND updated_at <= CAST($latest AS float8) AND updated_at <= CAST(CASE
    WHEN status IN ('delivered', 'acked') OR reason_code = 'dispatch.expired.replaced'
    THEN $delivered ELSE $dead END AS float8)
  AND NOT ${IS_IN_WINDOW}`;

export function pastParams(kept: RetentionOptions, now: number): Record<string, number> {
  const before = (keptS: number): number => (keptS === 0 ? -1 : now - keptS);
  const delivered = before(kept.deliveredS);
  const dead = before(kept.deadLetterS);
  return { now, delivered, dead, latest: Math.max(delivered, dead) };
}

/** The topic of the notice that lists the losses that have been made up for. */
export const MADE_UP_TOPIC = "made up";

/**
 * Whether messages have been lost, and the `MADE_UP_TOPIC` notice is missing or older than
 * `withinS`. If no message has ended since it was written, the notice stays valid for a day, so
 * that an idle runner seldom writes.
 */
export function* isMadeUpStale(db: Sql, withinS: number): Work<boolean> {
  const found = yield* db.get(
    `SELECT 1 AS one WHERE NOT EXISTS (
       SELECT 1 FROM ${db.schema}.dispatch_told WHERE ${db.topic} = '${MADE_UP_TOPIC}'
         AND (abs(${db.clock} - told_at) < CAST($within AS float8)
           OR ${db.clock} - told_at BETWEEN 0 AND 86400 AND NOT EXISTS (
             SELECT 1 FROM ${db.by("dispatch_finished")} WHERE status NOT IN ('pending', 'delivering')
               AND status IN ('delivered', 'acked', 'dead_letter', 'expired') AND updated_at >= told_at)))
     AND coalesce(
       (SELECT max(reason_code) FROM ${db.by("dispatch_dead")} WHERE status = 'dead_letter'),
       (SELECT max(reason_code) FROM ${db.by("dispatch_expired")}
        WHERE status = 'expired' AND reason_code = 'dispatch.expired.deadline')) IS NOT NULL`,
    { within: withinS },
  );
  return found !== null;
}
