/** Waits until a database changes. The file system reports the changes. */
import type { Clock } from "../core/clock.ts";
import { OutboxError } from "../core/errors.ts";
import { type Watcher, watchDatabase } from "../store/watcher.ts";

/** The longest wait. The file system may miss a change, and messages come due without one. */
const HEARTBEAT_MS = 1_000;

export class Changes {
  private readonly clock: Clock;
  private readonly watchers: ReadonlyMap<string, Watcher>;
  /** Ends the current sleep. If there is none, the next one ends at once. */
  private sleeper = new AbortController();

  /**
   * @param paths open databases
   * @param stop ends every wait
   */
  constructor(paths: readonly string[], clock: Clock, stop: AbortSignal) {
    this.clock = clock;
    const wake = (): void => this.sleeper.abort();
    this.watchers = new Map(paths.map((path) => [path, watchDatabase(path, wake)]));
    stop.addEventListener("abort", wake);
  }

  /**
   * Resolves when a database may have changed since the last call, at the latest after a second.
   * @throws OutboxError `io` when another file has taken the place of a database
   */
  async next(atMostMs = HEARTBEAT_MS): Promise<void> {
    await this.clock.sleep(Math.min(atMostMs, HEARTBEAT_MS), this.sleeper.signal);
    this.sleeper = new AbortController();
    for (const [path, watcher] of this.watchers)
      if (watcher.check() !== "same")
        throw new OutboxError(
          "io",
          `database ${path} was removed or replaced`,
          "the same command looks at what is there now",
        );
  }

  close(): void {
    for (const watcher of this.watchers.values()) watcher.close();
  }
}
