/** What a database knows of the runners' routes, and how a change reaches existing messages. */
import { COPY_KEY_LENGTH, FALLBACK_OF } from "../core/stored_text.ts";

export interface ForRoutes {
  /** Returns null if the database lacks the migration for routes. */
  routes(): Promise<readonly (StoredRoute & { readonly isApplied: boolean })[] | null>;
  /** Changes routes, and resets the circuits that no longer guard anything. */
  setRoutes(change: RouteChange): Promise<void>;
  /** Applies changed fallbacks to a batch of existing messages. Returns whether there are more. */
  applyRoutes(): Promise<boolean>;
}

/** A row of `dispatch_routes`. The empty kind stands for all kinds without a row. */
export interface StoredRoute {
  readonly kind: string;
  readonly hasCircuit: boolean;
  readonly fallbackAfterS: number | null;
}

export interface RouteChange {
  readonly put: readonly StoredRoute[];
  readonly remove: readonly string[];
  /** Whether `applyRoutes` has to follow. */
  readonly changesFallbacks: boolean;
}

const APPLIED_AT_ONCE = 5_000;

/**
 * The SQL of `applyRoutes`. `batch` selects the range of `seq` that is next, and no row if all is
 * done. The `steps` take that range as `$from` and `$to`. They add no message that has ended, and
 * one that was tried before counts as first due at its first attempt.
 */
export function applySql(schema: string): {
  readonly batch: string;
  readonly steps: readonly string[];
} {
  const afterS = `CASE WHEN (substr(coalesce(o.dedup_key, ''), 1, ${FALLBACK_OF.length}) <> '${FALLBACK_OF}'
        OR length(o.dedup_key) <> ${COPY_KEY_LENGTH})
      AND o.kind NOT IN (SELECT kind FROM ${schema}.dispatch_handler_kinds)
    THEN (SELECT r.fallback_after_s FROM ${schema}.dispatch_routes r WHERE r.kind IN (o.kind, '')
      ORDER BY r.kind DESC LIMIT 1) END`;
  const after = `(SELECT ${afterS} FROM ${schema}.dispatch_outbox o WHERE o.seq = f.seq)`;
  const [from, to] = ["CAST($from AS bigint)", "CAST($to AS bigint)"];
  const inBatch = `seq > ${from} AND seq <= coalesce(${to}, ${Number.MAX_SAFE_INTEGER})`;
  const isUnfinished = `(status = 'pending' OR status = 'delivering') IS TRUE`;
  const batch = `SELECT applied_to AS "from", (
      SELECT seq FROM ${schema}.dispatch_outbox WHERE seq > applied_to AND ${isUnfinished}
      ORDER BY seq LIMIT 1 OFFSET ${APPLIED_AT_ONCE}) AS "to"
    FROM ${schema}.dispatch_routes WHERE applied_to IS NOT NULL`;
  const steps = [
    `DELETE FROM ${schema}.dispatch_fallbacks AS f
     WHERE ${inBatch} AND copy_id IS NULL AND ${after} IS NULL`,
    `UPDATE ${schema}.dispatch_fallbacks AS f SET late_at = due_at + ${after}
     WHERE ${inBatch} AND late_at + 0 > 0 AND late_at <> due_at + ${after}`,
    `INSERT INTO ${schema}.dispatch_fallbacks (seq, due_at, late_at)
     SELECT seq, due_at, due_at + after_s FROM (
       SELECT seq, ${afterS} AS after_s, CASE WHEN o.source <> 'scheduler' THEN next_attempt_at
         ELSE coalesce((SELECT min(t.created_at) FROM ${schema}.status_transitions t
           WHERE t.entity_id = o.id AND t.status = 'delivering'), created_at) END AS due_at
       FROM ${schema}.dispatch_outbox o WHERE ${inBatch} AND ${isUnfinished}) o
     WHERE after_s IS NOT NULL ON CONFLICT (seq) DO NOTHING`,
    `UPDATE ${schema}.dispatch_routes SET applied_to = ${to} WHERE applied_to = ${from}`,
  ];
  return { batch, steps };
}

export type Batch = { readonly from: number; readonly to: number | null };

/** Makes `applyRoutes` start from the beginning. */
export function restartSql(schema: string): string {
  return `INSERT INTO ${schema}.dispatch_routes (kind, has_circuit, applied_to) VALUES ('', FALSE, 0)
    ON CONFLICT (kind) DO UPDATE SET applied_to = 0`;
}
