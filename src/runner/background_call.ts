/**
 * Runs work that needs a database server. The runner waits briefly, and then lets the work continue
 * in the background: a server that does not respond takes seconds to fail, and other databases and
 * signals cannot wait so long.
 */
import type { Clock } from "../core/clock.ts";

/** How long the runner waits. A server in the same network answers within a few milliseconds. */
export const MOMENT_MS = 100;

export class BackgroundCall {
  /** The work that goes on although nobody waits for it; null if there is none. */
  late: Promise<unknown> | null = null;

  private readonly clock: Clock;
  private readonly onLateEnd: () => void;

  constructor(clock: Clock, onLateEnd: () => void) {
    this.clock = clock;
    this.onLateEnd = onLateEnd;
  }

  /**
   * Returns the result of the work, or null if it takes longer than `waitMs`. While earlier work is
   * still late, returns null without starting the new work.
   */
  async run<T>(work: () => Promise<T>, waitMs = MOMENT_MS): Promise<T | null> {
    if (this.late !== null) return null;
    if (waitMs === Infinity) return work();

    const ended = new AbortController();
    const result = work();
    const end = (): void => ended.abort("ended"); // the default reason has a costly stack trace
    result.then(end, end);
    await this.clock.sleep(waitMs, ended.signal);
    if (ended.signal.aborted) return result;

    this.late = result.finally(() => {
      this.late = null;
      this.onLateEnd();
    });
    return null;
  }
}
