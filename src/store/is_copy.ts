/** Recognizes a fallback copy in SQL, as `originalOf` in ../core/fallback.ts does in code. */
import { COPY_KEY_LENGTH, FALLBACK_OF } from "../core/stored_text.ts";

/** SQL for both engines: whether a dedup key is that of a copy; null if there is no key. */
export function isCopySql(key: string): string {
  const hasPrefix = `substr(${key}, 1, ${FALLBACK_OF.length}) = '${FALLBACK_OF}'`;
  return `(${hasPrefix} AND length(${key}) = ${COPY_KEY_LENGTH})`;
}

/** SQL for the part of the index of dedup keys that has all copies, whose IDs are hexadecimal. */
export const AMONG_COPY_KEYS: string = `dedup_key BETWEEN '${FALLBACK_OF}0' AND '${FALLBACK_OF}g'`;

/** Expands each `{{isCopySql(KEY)}}` in a file of a schema. */
export function withIsCopy(definitions: string): string {
  return definitions.replace(/\{\{isCopySql\(([\w.]+)\)\}\}/g, (_, key: string) => isCopySql(key));
}
