/** Reads waiting messages by kind, at a cost that does not grow with the size of a backlog. */
import { type Handle, statement } from "./sqlite.ts";

export const READY_BY_KIND = `FROM main.dispatch_outbox o INDEXED BY dispatch_ready_kind
  WHERE o.status IN ('pending', 'delivering') AND o.ready = 1`;

/** The kinds that have ready messages, then null. Each kind costs one index search. */
export const KINDS: string = `WITH RECURSIVE kinds (kind) AS (
  SELECT min(o.kind) ${READY_BY_KIND}
  UNION ALL
  SELECT (SELECT min(o.kind) ${READY_BY_KIND} AND o.kind > kinds.kind)
  FROM kinds WHERE kind IS NOT NULL)`;

/** The most kinds that `dueKinds` returns: a person reads them. */
const MAX_REPORTED_KINDS = 10;

/**
 * The kinds of messages that are due and may go, without those of `except`. Destinations whose
 * circuit keeps them waiting are left out, because no kind is to blame for that.
 */
export function dueKinds(db: Handle, except: readonly string[], dueBy: number): string[] {
  // The unary plus keeps SQLite from a skip-scan over all kinds.
  return statement<{ kind: string }>(
    db,
    `${KINDS}
     SELECT kind FROM kinds
     WHERE CASE WHEN kind NOT IN (SELECT value FROM json_each($except)) THEN EXISTS (
       SELECT 1 ${READY_BY_KIND} AND o.kind = kinds.kind AND +o.next_attempt_at <= $due_by
         AND (SELECT d.wake_at FROM main.dispatch_destinations d
           WHERE d.deliver_to = o.deliver_to) <= $due_by) END
     LIMIT ${MAX_REPORTED_KINDS}`,
  )
    .all({ due_by: dueBy, except: JSON.stringify(except) })
    .map(({ kind }) => kind);
}
