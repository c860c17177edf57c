/**
 * The queries of `outbox.wait`. Each serves all waits of a client at once. Both engines understand
 * this SQL.
 */
import type { Dispatch, MessageRef } from "../core/dispatch.ts";
import type { Sequel } from "../core/sequel.ts";
import type { Explainable, Situation } from "../diagnostics/explain_context.ts";
import { behindOlder } from "./blockers.ts";
import { EXPLAINABLE } from "./columns.ts";
import { progressOf } from "./progress.ts";
import { type SequelColumns, splitSequel, SUCCESSOR, WITH_SEQUEL } from "./results.ts";
import { ownedAlert } from "./selection.ts";
import type { Sql, Work } from "./sql.ts";

/** A message that has reached a final status. */
export interface Finished {
  readonly row: Dispatch;
  readonly sequel: Sequel;
}

/** What a wait may need to know of a message before it has finished. */
export interface Glance {
  /** The tenant that may see it. Null for an alert, which is hidden from its tenant. */
  readonly tenant: string | null;
  /** JSON text. Null also for a replaced message, because its successor counts. */
  readonly progress: string | null;
}

/** A message that has ended as replaced. */
export interface Replacement {
  readonly seq: number;
  readonly id: string;
  readonly replaced_by: string;
}

export type Unfinished = Omit<Explainable, keyof Situation>;

/** What keeps a message from being claimed, apart from its due time. */
export interface Blocking extends Situation {
  /** Whether the attempt of an older message with its dedup key is still running. */
  readonly isBehindOlder: boolean;
  /** When they were read, by the clock of the database. */
  readonly now: number;
}

/** How many replacements one query reads. That takes a few milliseconds. */
const REPLACEMENTS_AT_ONCE = 1_000;

/** The ID or the number of a message as text. An ID is longer than any number. */
export function refText(ref: MessageRef): string {
  return "id" in ref ? ref.id : String(ref.seq);
}

/**
 * Returns, by `refText`, those of the messages that have finished, and null for those that do not
 * exist. While all of them are unfinished, it is one statement, which returns no row.
 */
export function* finished(
  db: Sql,
  refs: readonly MessageRef[],
): Work<ReadonlyMap<string, Finished | null>> {
  const hasEnded = `o.status NOT IN ('pending', 'delivering')`;
  const rows = yield* lookUp<Dispatch & SequelColumns>(db, refs, WITH_SEQUEL, hasEnded);
  const progress = yield* progressOf(db, seqsOf(rows));
  return new Map(
    rows.map(([asked, row]) => [asked, row && splitSequel(row, progress.get(row.seq))]),
  );
}

export function* glances(db: Sql, refs: readonly MessageRef[]): Work<ReadonlyMap<string, Glance>> {
  type Row = Pick<Glance, "tenant"> & { readonly seq: number; readonly successor: string | null };
  const columns = `seq, id, ${SUCCESSOR} AS successor,
    CASE WHEN NOT ${ownedAlert(db)} THEN tenant_id END AS tenant`;
  const rows = yield* lookUp<Row>(db, refs, columns);
  const stored = yield* progressOf(db, seqsOf(rows));

  const found = new Map<string, Glance>();
  for (const [asked, row] of rows) {
    if (row === null) continue;
    const progress = row.successor === null ? stored.get(row.seq)?.value : undefined;
    found.set(asked, { tenant: row.tenant, progress: progress ?? null });
  }
  return found;
}

/** The subqueries make every step a search of the index, whatever the planner expects. */
export function replacements(db: Sql, ids: readonly string[]): Work<Replacement[]> {
  const field = (column: string, id: string): string =>
    `(SELECT ${column} FROM ${db.schema}.dispatch_outbox WHERE id = ${id})`;
  return db.all<Replacement>(
    `WITH RECURSIVE chain (id, successor) AS (
       SELECT value, ${field(SUCCESSOR, "asked.value")} FROM (${db.textsIn("ids")}) asked
       UNION
       SELECT successor, ${field(SUCCESSOR, "chain.successor")} FROM chain
       WHERE successor IS NOT NULL)
     SELECT ${field("seq", "chain.id")} AS seq, id, successor AS replaced_by FROM chain
     WHERE successor IS NOT NULL LIMIT ${REPLACEMENTS_AT_ONCE}`,
    { ids },
  );
}

export function* unfinished(
  db: Sql,
  refs: readonly MessageRef[],
): Work<ReadonlyMap<string, Unfinished>> {
  const found = new Map<string, Unfinished>();
  for (const [asked, row] of yield* lookUp<Unfinished>(db, refs, `id, ${EXPLAINABLE}`))
    if (row?.status === "pending" || row?.status === "delivering") found.set(asked, row);
  return found;
}

export function* blocking(
  db: Sql,
  messages: readonly Unfinished[],
): Work<ReadonlyMap<number, Blocking>> {
  const rows = yield* db.situated([...messages]);
  const behind = new Set((yield* behindOlder(db, rows)).map(({ seq }) => seq));
  const now = yield* db.now();
  return new Map(rows.map((row) => [row.seq, { ...row, isBehindOlder: behind.has(row.seq), now }]));
}

/** The `refText` of a message, and its row. That is null if the message does not exist. */
type LookedUp<Row> = readonly [asked: string, row: Row | null];

/**
 * Reads messages by their IDs and numbers, in one statement.
 * @param columns must include `seq` and `id`
 * @param isWanted leaves out the existing messages `o` that do not meet this condition
 */
function* lookUp<Row extends { readonly seq: number }>(
  db: Sql,
  refs: readonly MessageRef[],
  columns: string,
  isWanted = "TRUE",
): Work<LookedUp<Row>[]> {
  // Keeping the missing messages also keeps SQLite from turning the join around, which would read
  // the whole backlog for each message.
  const among = (list: string, isMatch: string): string => `
    SELECT asked.value AS asked, o.* FROM (${db.textsIn(list)}) asked
      LEFT JOIN (SELECT ${columns} FROM ${db.schema}.dispatch_outbox) o ON ${isMatch}
    WHERE o.seq IS NULL OR ${isWanted}`;
  const byId = among("ids", "o.id = asked.value");
  const bySeq = among("seqs", "o.seq = CAST(asked.value AS bigint)");

  const ids = new Set(refs.filter((ref) => "id" in ref).map(refText));
  const seqs = new Set(refs.filter((ref) => "seq" in ref).map(refText));
  const rows = yield* db.all<{ readonly asked: string; readonly seq: number | null }>(
    `${byId} UNION ALL ${bySeq}`,
    { ids: [...ids], seqs: [...seqs] },
  );
  return rows.map(({ asked, ...row }) => [asked, row.seq === null ? null : (row as Row)]);
}

function seqsOf(rows: readonly LookedUp<{ readonly seq: number }>[]): number[] {
  return rows.flatMap(([, row]) => row?.seq ?? []);
}
