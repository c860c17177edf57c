/**
 * Says how long a runner should rest between its write transactions, so that others can write too.
 *
 * SQLite has no queue for its write lock, and does not tell the holder that somebody is waiting. A
 * waiting connection tries again after sleeps that grow from 1 to 100 ms, and gets the lock only if
 * it happens to be free then. So a runner has to leave gaps:
 *
 * - After each transaction, it owes a rest as long as it held the lock. Any time without the lock
 *   pays off that debt.
 * - Several runners would fill each other's gaps. So a runner that often finds the lock taken owes
 *   a multiple of that time, until the lock is mostly free again.
 * - It rests at once if another connection has committed lately, or if a rest costs it nothing.
 * - Otherwise it keeps writing, but not for a whole second. The debt stops growing just above
 *   SQLite's longest sleep, so that one such rest lets in any connection that is waiting. Its
 *   commit then brings the short rests back.
 */
import type { Clock } from "../../core/clock.ts";
import { dataVersion, type Handle, inWriteTransaction } from "./sqlite.ts";

/** Just above SQLite's longest sleep. The multiple applies to this limit too. */
const LONGEST_REST_MS = 105;
/** A runner that was idle may hold the lock this long without a rest, so a message never waits. */
const CREDIT_MS = 20;
/** How long a debt may stay unpaid. A waiting connection then gets the lock within a second. */
const LONGEST_DELAY_MS = 850;
/** How long the file counts as shared after a commit of another connection. */
const SHARED_MS = 2_000;

/**
 * The multiple rises with each transaction that had to wait, and falls with each other one. It is
 * steady if one in six has to wait.
 */
const MULTIPLE = { rise: 1, fall: 1 / 5, most: 8 };
/** SQLite's shortest sleep. A transaction that takes this long to begin has waited for the lock. */
const SHORTEST_WAIT_MS = 1;

/** Belongs to one connection. Its times are on the monotonic clock. */
export class Rest {
  private readonly clock: Clock;
  /** When the latest transaction ended. */
  private endedMs = -Infinity;
  /** The rest that was owed then. Negative if there was credit left. */
  private owedMs = 0;
  /** When the latest transaction began that found no debt. */
  private owingSinceMs = 0;
  private multiple = 1;
  /** Whether a try has found the lock taken since the latest transaction. */
  private hasWaited = false;
  private sharedUntilMs = -Infinity;
  /** The `data_version` of the latest transaction; null before the first. */
  private version: number | null = null;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Like `inWriteTransaction`, and notes how long the lock was held. */
  readonly transaction: typeof inWriteTransaction = (db, body) => {
    const askedMs = this.clock.monotonicMs();
    let lockedMs: number | undefined;
    try {
      return inWriteTransaction(db, () => {
        lockedMs = this.clock.monotonicMs();
        this.noteOtherWriters(db, lockedMs);
        return body();
      });
    } finally {
      this.hasWaited ||= lockedMs === undefined || lockedMs - askedMs >= SHORTEST_WAIT_MS;
      if (lockedMs !== undefined) this.noteHeld(lockedMs);
    }
  };

  /** @see ForRunners.restMs */
  leftMs(isFree: boolean): number {
    const isShared = this.endedMs < this.sharedUntilMs;
    const isOverdue = this.endedMs - this.owingSinceMs >= LONGEST_DELAY_MS;
    if (!isShared && !isFree && !isOverdue) return 0;
    return Math.max(0, Math.round(this.owedAtMs(this.clock.monotonicMs())));
  }

  private noteOtherWriters(db: Handle, nowMs: number): void {
    const version = dataVersion(db);
    if (this.version !== null && version !== this.version) this.sharedUntilMs = nowMs + SHARED_MS;
    this.version = version;
  }

  private noteHeld(lockedMs: number): void {
    const step = this.hasWaited ? MULTIPLE.rise : -MULTIPLE.fall;
    const most = lockedMs < this.sharedUntilMs ? MULTIPLE.most : 1;
    this.multiple = Math.max(1, Math.min(this.multiple + step, most));
    this.hasWaited = false;

    const owedBeforeMs = this.owedAtMs(lockedMs);
    if (owedBeforeMs <= 0) this.owingSinceMs = lockedMs;
    this.endedMs = this.clock.monotonicMs();
    const addedMs = this.multiple * (this.endedMs - lockedMs);
    this.owedMs = Math.min(owedBeforeMs + addedMs, this.multiple * LONGEST_REST_MS);
  }

  private owedAtMs(atMs: number): number {
    // The fake timers of `bun test` set the clock back and stop it, so a rest would never end.
    if (atMs < this.endedMs) return 0;
    return Math.max(-CREDIT_MS, this.owedMs - (atMs - this.endedMs));
  }
}
