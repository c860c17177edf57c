/**
 * Keeps the outcomes whose messages another transaction has locked, such as one that replaces them.
 * A pass does not wait for such a row, because it holds others that this transaction may want next.
 *
 * The outcome joins a later pass, after a wait that doubles. That pass also renews its lease, in
 * case the row is still locked. It occupies no slot, because other rows may be writable.
 */
import type { Clock } from "../../core/clock.ts";
import { OutboxError } from "../../core/errors.ts";
import type { Settlement } from "../../store/delivery.ts";

const FIRST_WAIT_MS = 10;
const LONGEST_WAIT_MS = 1_000;
/** Shorter locks are the normal work of an application. */
const WORTH_REPORTING_MS = 30_000;

interface Locked {
  readonly settlement: Settlement;
  /** When it first met the lock. Like `retryAtMs`, it is on the monotonic clock. */
  readonly sinceMs: number;
  readonly waitMs: number;
  readonly retryAtMs: number;
  readonly isReported: boolean;
}

export class LockedOutcomes {
  private readonly clock: Clock;
  private readonly database: string;
  /** Outcomes that wait for their next try. */
  private waiting: readonly Locked[] = [];
  /** The latest try of each outcome, also while it is being tried again. */
  private readonly latest = new WeakMap<Settlement, Locked>();

  constructor(clock: Clock, database: string) {
    this.clock = clock;
    this.database = database;
  }

  get settlements(): readonly Settlement[] {
    return this.waiting.map(({ settlement }) => settlement);
  }

  get error(): OutboxError {
    return new OutboxError(
      "busy",
      `an open transaction has locked a message in database ${this.database}`,
      "find the transaction in pg_stat_activity and end it",
    );
  }

  /** The lock that has lasted longest; null if no outcome waits. */
  get first(): { readonly error: OutboxError; readonly sinceMs: number } | null {
    if (this.waiting.length === 0) return null;
    return { error: this.error, sinceMs: Math.min(...this.waiting.map(({ sinceMs }) => sinceMs)) };
  }

  /** Whether this outcome has met a lock, also while it is being tried again. */
  has(settlement: Settlement): boolean {
    return this.latest.has(settlement);
  }

  /** Keeps an outcome for a later pass. Returns true once, when its lock is worth reporting. */
  add(settlement: Settlement, leaseS: number): boolean {
    const nowMs = this.clock.monotonicMs();
    const before = this.latest.get(settlement);
    const sinceMs = before?.sinceMs ?? nowMs;
    const isReported = nowMs - sinceMs >= WORTH_REPORTING_MS;

    const longestMs = Math.min(LONGEST_WAIT_MS, (leaseS * 1_000) / 3);
    const waitMs = before === undefined ? FIRST_WAIT_MS : Math.min(2 * before.waitMs, longestMs);
    const locked = { settlement, sinceMs, waitMs, retryAtMs: nowMs + waitMs, isReported };
    this.latest.set(settlement, locked);
    this.waiting = [...this.waiting, locked];
    return isReported && before?.isReported !== true;
  }

  /** Removes and returns the outcomes whose wait is over. */
  takeDue(): readonly Settlement[] {
    const nowMs = this.clock.monotonicMs();
    const due = this.waiting.filter(({ retryAtMs }) => retryAtMs <= nowMs);
    this.waiting = this.waiting.filter(({ retryAtMs }) => retryAtMs > nowMs);
    return due.map(({ settlement }) => settlement);
  }

  /** Milliseconds until the next try; Infinity when nothing waits. */
  retryInMs(): number {
    const nowMs = this.clock.monotonicMs();
    return Math.max(0, Math.min(...this.waiting.map(({ retryAtMs }) => retryAtMs)) - nowMs);
  }
}
