/** Enqueues fallback copies. See schema/fallbacks.sql. */
import type { StoreDeps } from "../entry.ts";
import type { FallBackOptions, FellBack } from "../fallbacks.ts";
import { endReplaced } from "./dedup.ts";
import { enqueueOwn } from "./enqueue.ts";
import { type Handle, statement } from "./sqlite.ts";

export function fallBack(
  db: Handle,
  { copies, ended, dueBy }: FallBackOptions,
  deps: StoreDeps,
): FellBack {
  const hasEnded = `seq IN (SELECT value FROM json_each($ended)) AND late_at IS NOT NULL
    AND (SELECT status FROM main.dispatch_outbox WHERE seq = f.seq) NOT IN ('pending', 'delivering')`;
  let changed = 0;
  for (const sql of [
    `DELETE FROM main.dispatch_fallbacks AS f WHERE ${hasEnded} AND earlier_copy_id IS NULL`,
    `UPDATE main.dispatch_fallbacks AS f SET late_at = 1e15 WHERE ${hasEnded}`,
  ])
    changed += statement(db, sql).run({ ended: JSON.stringify(ended) }).changes;

  const made = copies.flatMap(({ of: { seq, updated_at }, request }) => {
    const { changes } = statement(
      db,
      `UPDATE main.dispatch_fallbacks SET late_at = NULL
       WHERE seq = $seq AND late_at IS NOT NULL
         AND (SELECT updated_at FROM main.dispatch_outbox WHERE seq = $seq) = $updated_at`,
    ).run({ seq, updated_at });
    changed += changes;
    if (changes === 0 || request === null) return [];

    const copy = enqueueOwn(db, request, deps, dueBy);
    const link = `UPDATE main.dispatch_fallbacks SET copy_id = $id WHERE seq = $seq
      RETURNING (SELECT o.seq FROM main.dispatch_outbox o WHERE id = earlier_copy_id) AS stale`;
    const stale = statement<{ stale: number | null }>(db, link).get({ seq, id: copy.id })?.stale;
    if (stale != null) endReplaced(db, stale, copy.id, deps.clock.now());
    return [{ of: seq, seq: copy.seq, id: copy.id }];
  });
  return { made, changed };
}
