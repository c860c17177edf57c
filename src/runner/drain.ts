/** Which messages a run that drains sends: those that were due at its start, each once. */
import type { Clock } from "../core/clock.ts";
import type { Store } from "../store/store.ts";

export class Drain {
  /** When the run began, on the clock of the database; null until the database has answered. */
  dueBy: number | null = null;
  /** `seq` of messages that this run has sent and that are due again. The next run sends them. */
  readonly settled = new Set<number>();

  private readonly clock: Clock;
  /** When the run began, on the monotonic clock. */
  private readonly sinceMs: number;
  /**
   * When `dispatch.pace` allows the next start, on the monotonic clock; null if it delays nothing.
   */
  private paceEndsAtMs: number | null = null;

  constructor(clock: Clock, sinceMs: number) {
    this.clock = clock;
    this.sinceMs = sinceMs;
  }

  /** The way to a server makes this a little later, never earlier: nothing due is left out. */
  async dueByOf(store: Store): Promise<number> {
    const goneS = (this.clock.monotonicMs() - this.sinceMs) / 1_000;
    return (this.dueBy ??= (await store.now()) - goneS);
  }

  /** Notes in how many milliseconds the pace allows the next start; null if it delays nothing. */
  waitForPace(ms: number | null): void {
    this.paceEndsAtMs = ms === null ? null : this.clock.monotonicMs() + ms;
  }

  /** Milliseconds until the pace allows the next start; null if it delays nothing. */
  get paceInMs(): number | null {
    return this.paceEndsAtMs === null
      ? null
      : Math.max(1, this.paceEndsAtMs - this.clock.monotonicMs());
  }
}
