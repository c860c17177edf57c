/** The progress of handlers. Each engine writes it, and both understand the SQL that reads it. */
import type { StoredProgress } from "../core/sequel.ts";
import type { Sql, Work } from "./sql.ts";

/** The latest value of one attempt. It is stored only while the lock token matches. */
export interface ProgressReport {
  readonly seq: number;
  readonly token: string;
  /** JSON text. */
  readonly value: string;
  /** How long ago the handler reported it. Its time is stored by the clock of the database. */
  readonly age_s: number;
}

/**
 * Returns by `seq` the progress of those messages that have any. A role that sees only some rows or
 * columns of the messages may not read the table, and gets none.
 */
export function* progressOf(
  db: Sql,
  seqs: readonly number[],
): Work<ReadonlyMap<number, StoredProgress>> {
  const mayRead = `SELECT 1 AS one WHERE ${db.mayRead("dispatch_progress", "value")}`;
  if (seqs.length === 0 || (yield* db.get(mayRead)) === null) return new Map();

  const rows = yield* db.all<StoredProgress & { readonly seq: number }>(
    `SELECT seq, value, at FROM ${db.schema}.dispatch_progress WHERE ${db.inSeqs}`,
    { seqs },
  );
  return new Map(rows.map(({ seq, ...progress }) => [seq, progress]));
}
