/**
 * The queries of `outbox.wait`. Each serves all waits of a client at once. Both engines understand
 * this SQL.
 */
import type { Dispatch, MessageRef } from "../core/dispatch.ts";
import type { Sequel } from "../core/sequel.ts";
import type { Explainable } from "../diagnostics/explain_context.ts";
import { behindOlder, rowsOf } from "./blockers.ts";
import { PROGRESS, splitSequel, SUCCESSOR, WITH_SEQUEL } from "./results.ts";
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

export interface Unfinished extends Explainable {
  /** Whether the attempt of an older message with its dedup key is still running. */
  readonly isBehindOlder: boolean;
  /** When it was read, by the clock of the database. */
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
 * exist. It is one statement, which returns no row while all of them are unfinished.
 */
export function* finished(
  db: Sql,
  refs: readonly MessageRef[],
): Work<ReadonlyMap<string, Finished | null>> {
  const rows = yield* lookUp<(Dispatch & Sequel) | { readonly id: null }>(db, refs, {
    read: WITH_SEQUEL,
    select: `o.*, ${PROGRESS}`,
    rest: `${db.joinProgress} WHERE o.seq IS NULL OR o.status NOT IN ('pending', 'delivering')`,
  });
  return new Map(
    rows.map(({ asked, ...row }) => [asked, row.id === null ? null : splitSequel(row)]),
  );
}

export function* glances(db: Sql, refs: readonly MessageRef[]): Work<ReadonlyMap<string, Glance>> {
  const rows = yield* lookUp<Glance & { readonly seq: number | null }>(db, refs, {
    read: `seq, id, ${SUCCESSOR} AS successor,
      CASE WHEN NOT ${ownedAlert(db)} THEN tenant_id END AS tenant`,
    select: `o.seq, o.tenant, CASE WHEN o.successor IS NULL THEN p.value END AS progress`,
    rest: db.joinProgress,
  });
  return new Map(rows.filter(({ seq }) => seq !== null).map((row) => [row.asked, row]));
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
  const found = yield* lookUp<{ readonly seq: number | null }>(db, refs, {
    read: "seq, id",
    select: "o.seq",
    rest: "",
  });
  const existing = yield* rowsOf(db, [...new Set(found.flatMap(({ seq }) => seq ?? []))]);
  const rows = existing.filter(({ status }) => status === "pending" || status === "delivering");
  const behind = new Set((yield* behindOlder(db, rows)).map(({ seq }) => seq));
  const now = yield* db.now();

  const bySeq = new Map<number | null, Unfinished>(
    rows.map((row) => [row.seq, { ...row, isBehindOlder: behind.has(row.seq), now }]),
  );
  const byRef = new Map<string, Unfinished>();
  for (const { asked, seq } of found) {
    const message = bySeq.get(seq);
    if (message !== undefined) byRef.set(asked, message);
  }
  return byRef;
}

/** The parts of a query in which `o` is a message, with nulls if it does not exist. */
interface Lookup {
  /** The columns of `o`, among them `seq` and `id`. */
  readonly read: string;
  readonly select: string;
  /**
   * Further joins and a condition, which must keep the rows of nulls. Otherwise SQLite may turn the
   * join around, and read the whole backlog for each message.
   */
  readonly rest: string;
}

/** Queries messages by their IDs and numbers in one statement. `asked` is the `refText` of each. */
function lookUp<Row>(
  db: Sql,
  refs: readonly MessageRef[],
  { read, select, rest }: Lookup,
): Work<(Row & { readonly asked: string })[]> {
  const among = (list: string, isMatch: string): string => `
    SELECT asked.value AS asked, ${select} FROM (${db.textsIn(list)}) asked
      LEFT JOIN (SELECT ${read} FROM ${db.schema}.dispatch_outbox) o ON ${isMatch} ${rest}`;
  const byId = among("ids", "o.id = asked.value");
  const bySeq = among("seqs", "o.seq = CAST(asked.value AS bigint)");

  const ids = new Set(refs.filter((ref) => "id" in ref).map(refText));
  const seqs = new Set(refs.filter((ref) => "seq" in ref).map(refText));
  return db.all(`${byId} UNION ALL ${bySeq}`, { ids: [...ids], seqs: [...seqs] });
}
