/** Keeps the tables small: deletes what is old enough, and aggregates moves into the metrics. */
import type { RetentionOptions, Swept } from "../delivery.ts";
import type { Queries } from "./queries.ts";

/** A runner aggregates after this many messages. Each has made about three moves. */
export const AGGREGATE_EVERY = 1_000;

export class Retention {
  private readonly db: Queries;
  /** The audit row of the current sweep; null while it has deleted nothing. */
  private auditId: number | null = null;
  /** How many messages this store has taken since it last aggregated. */
  private taken = 0;

  constructor(db: Queries) {
    this.db = db;
  }

  /** @see ForRunners.sweep */
  async sweep(kept: RetentionOptions, isAlive: (holder: string) => boolean): Promise<Swept> {
    // This comes first, so that an error in it loses no count.
    const hasMoreMoves = await this.aggregate();
    const holders = kept.inboxS === 0 ? [] : await this.oldHolders(kept.inboxS);
    const { auditId, ...batch } = await this.db.value<Swept & { auditId: number | null }>(
      `SELECT json_build_object(
         'auditId', audit_id, 'removed', removed, 'deadLetters', dead_letters, 'more', more)
       FROM outbox.sweep($kept::jsonb, $unseen::text[], $auditId::bigint)`,
      {
        kept: JSON.stringify(kept),
        unseen: holders.filter((holder) => !isAlive(holder)),
        auditId: this.auditId,
      },
    );
    const more = batch.more || hasMoreMoves;
    this.auditId = more ? auditId : null;
    return { ...batch, more };
  }

  noteTaken(dispatches: number): void {
    this.taken += dispatches;
  }

  /**
   * Aggregates between sweeps. A failure must not keep outcomes back; the next sweep reports it.
   */
  async aggregateIfDue(): Promise<void> {
    if (this.taken >= AGGREGATE_EVERY) await this.aggregate().catch(() => undefined);
  }

  /** Returns whether more moves wait. Then the next batch is due at once. */
  private async aggregate(): Promise<boolean> {
    this.taken = 0;
    const hasMore = await this.db.value<boolean>(`SELECT outbox.count_moves()`);
    if (hasMore) this.taken = AGGREGATE_EVERY;
    return hasMore;
  }

  /** The processes that began an entry of an inbox at least so long ago, and never finished it. */
  private oldHolders(ageS: number): Promise<string[]> {
    return this.db.value(
      `SELECT coalesce(json_agg(DISTINCT holder), '[]') FROM outbox.dispatch_inbox
       WHERE holder IS NOT NULL AND begun_at <= (SELECT outbox.clock() - $ageS::float8)`,
      { ageS },
    );
  }
}
