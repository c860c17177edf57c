/** The dedup keys of a message that is sent to several destinations. */

/** Separates the user's key from the destination. */
export const SCOPE = "#to=";
/** The first text that sorts after every scope. */
const SCOPE_END = "#to>";

/** Returns the SQL condition that `column` is `key`, alone or scoped. It reads one index range. */
export function matchesDedupKey(column: string, key: string): string {
  return `(${column} >= ${key} AND ${column} < ${key} || '${SCOPE_END}'
    AND (${column} > ${key} AND ${column} <= ${key} || '${SCOPE}') IS FALSE)`;
}

/** Selects an `OwnMessage`. */
export const OWN_MESSAGE = `SELECT id, seq, status, attempt, next_attempt_at, expires_at, ack_token,
  dedup_key, kind, deliver_to`;
