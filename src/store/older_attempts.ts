/**
 * A message that is replaced or cancelled while it is claimed is withdrawn: its attempt may finish,
 * but is never repeated. That attempt could overwrite newer data, so no other message of its dedup
 * key is claimed while its lease lasts. `withdrawn_keys` in postgres/schema/lanes.sql has the same
 * rule.
 */
import type { Dialect } from "./dialect.ts";

/** Selects the `seq` and the `dedup_key` of the withdrawn messages that keep others waiting. */
export function olderAttempts({ by }: Pick<Dialect, "by">, now: string): string {
  return `SELECT seq, dedup_key FROM ${by("dispatch_withdrawn")}
    WHERE status = 'delivering' AND replaced_by IS NOT NULL AND next_attempt_at > ${now}
      AND dedup_key IS NOT NULL`;
}

/** SQL: whether a message with this dedup key has to wait for an older attempt. */
export function hasOlderAttempt(dialect: Pick<Dialect, "by">, key: string, now: string): string {
  return `(${key} IS NOT NULL
    AND ${key} IN (SELECT older.dedup_key FROM (${olderAttempts(dialect, now)}) older))`;
}
