/** Recognizes the overdue alert of a job in SQL. */
import { JOB_KEY, OVERDUE_KEY_END } from "../core/stored_text.ts";

const HASH_LENGTH = 16;

/** SQL: whether this dedup key is that of a job's overdue alert. It is null for a null key. */
export function isOverdueAlertSql(key: string): string {
  const afterHash = `ltrim(substr(${key}, ${JOB_KEY.length + 1}), '0123456789abcdef')`;
  return `(length(${key}) = ${JOB_KEY.length + HASH_LENGTH + OVERDUE_KEY_END.length}
    AND substr(${key}, 1, ${JOB_KEY.length}) = '${JOB_KEY}' AND ${afterHash} = '${OVERDUE_KEY_END}')`;
}
