/** Writes audit rows. */
import { invariant } from "../../core/errors.ts";
import type { AuditEntry } from "../audit.ts";
import type { ChangeContext } from "../operations.ts";
import { type Handle, statement } from "./sqlite.ts";

/** Returns the id of the new row. */
export function record(
  db: Handle,
  { action, target, details }: AuditEntry,
  { now, actor }: ChangeContext,
): number {
  const row = statement<{ id: number }>(
    db,
    `INSERT INTO main.admin_events (created_at, action, target_id, details, actor)
     VALUES ($now, $action, $target, $details, $actor)
     RETURNING id`,
  ).get({ now, action, target, details: JSON.stringify(details), actor });
  invariant(row !== null, "an INSERT that succeeds returns its row");
  return row.id;
}

/** Replaces the details of a row. */
export function amend(db: Handle, id: number, { details }: AuditEntry): void {
  const sql = `UPDATE main.admin_events SET details = $details WHERE id = $id`;
  statement(db, sql).run({ id, details: JSON.stringify(details) });
}
