/** Finds late messages and enqueues their fallback copies. See schema/fallbacks.sql. */
import type { Dispatch } from "../../core/dispatch.ts";
import { originalOf } from "../../core/fallback.ts";
import type { StoreDeps } from "../entry.ts";
import {
  type Copied,
  type FallBackOptions,
  type FellBack,
  type ForFallbacks,
  type Late,
  type LateOptions,
  lateParams,
  type LatePlace,
  type LateRow,
  lateSql,
  leftCopiesSql,
  splitLate,
} from "../fallbacks.ts";
import type { Found, Link } from "../view.ts";
import { keyOf } from "./circuits.ts";
import { endReplaced } from "./dedup.ts";
import { enqueueOwn } from "./enqueue.ts";
import { byRef } from "./read.ts";
import { type Handle, statement } from "./sqlite.ts";
import type { Transactions } from "./transactions.ts";

export function forFallbacks(
  db: Handle,
  deps: StoreDeps,
  { read, write }: Transactions,
): ForFallbacks {
  return {
    lateMessages: (options) => read(() => lateMessages(db, options, deps.clock.now())),
    fallBack: (options) => write(() => fallBack(db, options, deps)),
    leftCopies: (since) => read(() => statement<Copied>(db, leftCopiesSql("main")).all({ since })),
  };
}

function lateMessages(db: Handle, options: LateOptions, now: number): Late {
  const sql = lateSql({
    schema: "main",
    number: (name) => `$${name}`,
    isIn: (value, name) => `${value} IN (SELECT value FROM json_each($${name}))`,
    join: `CROSS JOIN main.dispatch_outbox o ON o.seq = f.seq`,
    sentAt: "f.sent_at",
    isCircuit: `c.deliver_to = ${keyOf("o.kind", "o.deliver_to")}`,
    isMoving: `o.seq IN (SELECT seq FROM main.dispatch_moving)`,
  });
  const params = lateParams(options, now);
  const { toCopy, ended, cut } = splitLate(statement<LateRow>(db, sql.rows).all(params));
  const next = statement<{ at: number | null }>(
    db,
    `SELECT min(late_at) AS at FROM main.dispatch_fallbacks WHERE late_at IS NOT NULL`,
  ).get({})?.at;
  return {
    messages: toCopy.flatMap((seq) => byRef(db, { seq }) ?? []),
    ended,
    last: cut ?? statement<LatePlace>(db, sql.last).get(params),
    nextInS: next == null ? null : Math.max(0, next - now),
  };
}

function fallBack(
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

export function fallbackLinks(db: Handle, row: Dispatch): Pick<Found, "copy" | "original"> {
  const sql = `SELECT copy_id FROM main.dispatch_fallbacks WHERE seq = $seq`;
  const copy = statement<{ copy_id: string | null }>(db, sql).get({ seq: row.seq })?.copy_id;
  const original = originalOf(row);
  const linkTo = (id: string): Link => ({ id, seq: byRef(db, { id })?.seq ?? null });
  return {
    ...(copy != null && { copy: linkTo(copy) }),
    ...(original !== null && { original: linkTo(original) }),
  };
}
