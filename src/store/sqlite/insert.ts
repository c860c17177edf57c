/** Inserts a pending message for `enqueue` and `move`. A trigger adds its first row of history. */
import type { Dispatch } from "../../core/dispatch.ts";
import { invariant } from "../../core/errors.ts";
import { fieldsWith, type FieldWith } from "../../core/fields.ts";
import { type Handle, statement } from "./sqlite.ts";

export type NewRow = {
  readonly [F in FieldWith<"given"> | "updated_at" | "reason_summary" | "actor"]: Exclude<
    Dispatch[F],
    undefined
  >;
} & { readonly dedup_released: number };

const NAMES = [...fieldsWith("given"), "updated_at", "reason_summary", "actor", "dedup_released"];

const INSERT = `INSERT INTO main.dispatch_outbox (${NAMES.join(", ")}, reason_code, source)
  VALUES ($${NAMES.join(", $")}, 'dispatch.pending.enqueued', 'system')
  RETURNING seq`;

/** Returns the new row's `seq`, or null if a trigger of the application ignored the row. */
export function insertMessage(db: Handle, row: NewRow): number | null {
  return statement<{ seq: number }>(db, INSERT).get(row)?.seq ?? null;
}

/** These columns travel as JSON. Numbers are bound, because SQLite may round them in parsing. */
const OWN = "id kind deliver_to ordering_key ack_token reason_summary payload".split(" ");
const SHARED = NAMES.filter((name) => !OWN.includes(name)) as (keyof NewRow)[];

const INSERT_BATCH = `INSERT INTO main.dispatch_outbox
    (${[...OWN, ...SHARED].join(", ")}, reason_code, source)
  SELECT ${OWN.map((_, at) => `value ->> ${at}`).join(", ")}, $${SHARED.join(", $")},
    'dispatch.pending.enqueued', 'system'
  FROM json_each($rows) RETURNING id, seq`;

/** Whether two rows can share an INSERT. A large payload is cheaper to bind than to parse. */
export function fitTogether(one: NewRow, other: NewRow): boolean {
  const isSmall = Math.max(one.payload.length, other.payload.length) < 4_096;
  return isSmall && SHARED.every((name) => one[name] === other[name]);
}

/** Returns the `seq` of each ID. The rows share the cost of the statement's journal. */
export function insertBatch(db: Handle, rows: readonly NewRow[]): Map<string, number> {
  const values = rows.map((row) => OWN.map((name) => row[name as keyof NewRow]));
  const params = { ...rows[0], rows: JSON.stringify(values) };
  const inserted = statement<{ id: string; seq: number }>(db, INSERT_BATCH).all(params);
  invariant(inserted.length === rows.length, "an INSERT that succeeds returns its row");
  return new Map(inserted.map(({ id, seq }) => [id, seq]));
}
