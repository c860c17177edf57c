/** Writes audit rows. Each write also wakes the runners. */
import type { AuditEntry } from "../audit.ts";
import type { ChangeContext } from "../operations.ts";
import { jsonOf, type Queries } from "./queries.ts";

/** Returns the id of the first new row; null without entries. */
export async function record(
  db: Queries,
  entries: readonly AuditEntry[],
  { now, actor }: ChangeContext,
): Promise<number | null> {
  const first = await db.get<{ id: number }>(
    `INSERT INTO outbox.admin_events (created_at, action, target_id, details, actor)
     SELECT $now::float8, action, target, details, $actor
     FROM json_to_recordset($entries::json) AS (action text, target text, details json)
     RETURNING id`,
    { now, actor, entries: jsonOf(entries) },
  );
  return first?.id ?? null;
}

/** Replaces the details of a row. */
export async function amend(db: Queries, id: number, { details }: AuditEntry): Promise<void> {
  const sql = `UPDATE outbox.admin_events SET details = $details WHERE id = $id::bigint`;
  await db.run(sql, { id, details: jsonOf(details) });
}

/** Whether the row exists and has the details of this entry. */
export function isRecorded(
  db: Queries,
  id: number | null,
  { details }: AuditEntry,
): Promise<boolean> {
  return db.value(
    `SELECT EXISTS (SELECT FROM outbox.admin_events WHERE id = $id::bigint AND details = $details)`,
    { id, details: jsonOf(details) },
  );
}
