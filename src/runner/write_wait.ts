/**
 * Measures how long a runner has been waiting to write to a file, from which the store decides on
 * an extra lease (`OUTAGE_AFTER_S`). The wait takes one of three forms:
 *
 * - One pass waits for the lock, or for the application's transaction.
 * - Several passes fail in a row, and the file may be closed and opened again between them.
 * - The whole process stands still. A synchronous transaction of the application does that to its
 *   workers, which then meet no lock, although it has kept all others from renewing their leases.
 */
import type { Clock } from "../core/clock.ts";
import { OUTAGE_AFTER_S } from "../store/delivery.ts";

/** No loop sleeps for longer than this without calling `awake`. */
const LONGEST_SLEEP_MS = 1_000;

export class WriteWait {
  private readonly clock: Clock;
  /** When `awake` was last called. Like the next time, it is on the monotonic clock. */
  private awakeAtMs: number | null = null;
  /** When a failure or a standstill began; null if a transaction has been committed since. */
  private blockedSinceMs: number | null = null;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** When the wait of the current pass began. */
  get sinceMs(): number | undefined {
    return this.blockedSinceMs ?? this.awakeAtMs ?? undefined;
  }

  /** Call this before each pass, and at each heartbeat. */
  awake(): void {
    const nowMs = this.clock.monotonicMs();
    const lateMs = nowMs - (this.awakeAtMs ?? nowMs) - LONGEST_SLEEP_MS;
    if (lateMs > OUTAGE_AFTER_S * 1_000) this.blocked();
    this.awakeAtMs = nowMs;
  }

  /** Notes that nothing could be written since the latest call of `awake`. */
  blocked(): void {
    this.blockedSinceMs ??= this.awakeAtMs;
  }

  committed(): void {
    this.blockedSinceMs = null;
  }
}
