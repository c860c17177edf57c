/** Inserts a pending message for `enqueue` and `move`. A trigger adds its first row of history. */
import type { Dispatch } from "../../core/dispatch.ts";
import { fieldsWith, type FieldWith } from "../../core/fields.ts";
import { type Handle, statement } from "./sqlite.ts";

type NewRow = {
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
