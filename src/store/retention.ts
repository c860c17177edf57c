/** Selects the messages whose retention is over. Both engines share the condition. */
import type { RetentionOptions } from "./delivery.ts";

export const PAST_RETENTION = `status NOT IN ('pending', 'delivering')
  AND status IN ('delivered', 'acked', 'dead_letter', 'expired')
  AND updated_at <= CAST($latest AS float8) AND updated_at <= CAST(CASE
    WHEN status IN ('delivered', 'acked') OR reason_code = 'dispatch.expired.replaced'
    THEN $delivered ELSE $dead END AS float8)`;

export function pastParams(kept: RetentionOptions, now: number): Record<string, number> {
  const before = (keptS: number): number => (keptS === 0 ? -1 : now - keptS);
  const [delivered, dead] = [before(kept.deliveredS), before(kept.deadLetterS)];
  return { delivered, dead, latest: Math.max(delivered, dead) };
}
