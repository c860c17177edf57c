/**
 * Makes outbox's own SQLite connections wait while the application's connection is in a
 * transaction. Kysely and Knex begin deferred transactions. If another connection commits after
 * such a transaction has read, its next write fails with "database is locked", in spite of any
 * busy timeout.
 */
import { hostClock } from "../platform/host.ts";
import { dataVersion, type Handle } from "../store/sqlite/sqlite.ts";
import { warn } from "./log.ts";

const POLL_MS = 2;
/** A transaction commits within this many promise callbacks after its last statement. */
const LOOKS_AFTER_STATEMENT = 500;

export class WriteGate {
  private readonly db: Handle;
  private readonly sleepers = new Set<AbortController>();
  private looksLeft = 0;
  /**
   * The `data_version` of the transaction that a write last gave up waiting for. Later writes do
   * not wait for the same transaction again.
   */
  private overtaken: number | null = null;

  constructor(db: Handle) {
    this.db = db;
  }

  /**
   * Calls `write` between two transactions of the application.
   * @param isLate gets the time waited so far, and returns whether to stop waiting and write anyway
   */
  async pass<T>(write: () => Promise<T>, isLate: (waitedMs: number) => boolean): Promise<T> {
    const sinceMs = hostClock.monotonicMs();
    while (this.mustWait()) {
      if (isLate(hostClock.monotonicMs() - sinceMs)) this.overtake();
      else if (this.looksLeft > 0) await Promise.resolve((this.looksLeft -= 1));
      else await this.sleep();
    }
    return write();
  }

  /**
   * Notes that the application is using its transaction, which may end soon. A busy application
   * begins the next one before any timer fires, so only promise callbacks can see the gap.
   */
  expectCommit(): void {
    this.looksLeft = LOOKS_AFTER_STATEMENT;
    // The default reason captures a stack trace.
    for (const sleeper of this.sleepers) sleeper.abort("woken");
  }

  private async sleep(): Promise<void> {
    const sleeper = new AbortController();
    this.sleepers.add(sleeper);
    await hostClock.sleep(POLL_MS, sleeper.signal);
    this.sleepers.delete(sleeper);
  }

  private mustWait(): boolean {
    try {
      if (this.db.inTransaction)
        return this.overtaken === null || this.overtaken !== dataVersion(this.db);
    } catch {
      // The application has closed its connection.
    }
    this.overtaken = null;
    return false;
  }

  private overtake(): void {
    this.overtaken = dataVersion(this.db);
    warn(
      "the application's SQLite transaction is taking too long, so outbox has stopped waiting " +
        'for it, and it may fail with "database is locked"; keep transactions short',
    );
  }
}
