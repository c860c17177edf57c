/** Decides whether a runner is healthy, from its own state and without a query. */
import type { Clock } from "../../core/clock.ts";
import type { SourceState } from "../../runner/deps.ts";

export interface Health {
  readonly healthy: boolean;
  readonly loop: "starting" | "running" | "stalled";
  /** Errors are left to the log, because they may quote a message. */
  readonly sources: readonly { readonly source: string; readonly reachable: boolean }[];
}

/** The loop reports about once a second. */
const STALLED_MS = 30_000;
/** Short locks and reconnections are normal. */
const BUSY_MS = 5_000;
/**
 * A server is unreachable after this long without a reply. The runner itself reports an outage only
 * after several calls in a row have each waited this long.
 */
export const SILENT_MS = 10_000;

export class HealthMonitor {
  private readonly clock: Pick<Clock, "monotonicMs">;
  private heartbeatMs: number | null = null;
  private sources: readonly SourceState[] = [];

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.clock = clock;
  }

  heartbeat(sources: readonly SourceState[]): void {
    this.heartbeatMs = this.clock.monotonicMs();
    this.sources = sources;
  }

  /** Whether the loop has yet to start, or a database has neither answered nor failed so far. */
  get isStarting(): boolean {
    const isUntried = ({ outage }: SourceState): boolean =>
      !outage.hasAnswered && outage.current === null;
    return this.heartbeatMs === null || this.sources.some(isUntried);
  }

  check(): Health {
    if (this.heartbeatMs === null) return { healthy: false, loop: "starting", sources: [] };

    const nowMs = this.clock.monotonicMs();
    const loop = nowMs - this.heartbeatMs < STALLED_MS ? "running" : "stalled";
    const sources = this.sources.map(({ name, outage: { hasAnswered, current }, unansweredMs }) => {
      const isBrief = current?.error.kind === "busy" && nowMs - current.sinceMs < BUSY_MS;
      const isDown = (current !== null && !isBrief) || unansweredMs >= SILENT_MS;
      return { source: name, reachable: hasAnswered && !isDown };
    });

    const healthy = loop === "running" && sources.every(({ reachable }) => reachable);
    return { healthy, loop, sources };
  }
}
