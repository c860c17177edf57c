/**
 * Calls the application's `on_event`, and counts the calls that are still running. A worker never
 * waits for a call while it works, but does so before it ends, because the application may close
 * its database or exit next.
 */
import { formatDuration } from "../core/duration.ts";
import { count } from "../core/format.ts";
import { areTimersFaked, setRealTimer } from "../platform/timers.ts";
import type { WorkerEvent, WorkOptions } from "./api.ts";
import { warn, warningsPrinted, warnOfThrown } from "./log.ts";

/**
 * How long to wait for running calls. Under fake timers, a call may be waiting for one of them, and
 * the wait must end well before the time limit of the test.
 */
const LONGEST_WAIT_MS = { usually: 5_000, underFakeTimers: 1_000 };

/** Calls that are awaited together. Only their number is kept, so a hung call retains nothing. */
interface Calls {
  running: number;
  onLastEnd?: () => void;
}

export class Listener {
  /** Whether a wait has run out before its calls had ended. */
  hasTimedOut = false;

  private readonly onEvent: WorkOptions["on_event"];
  /** The calls since the last wait that ran out. */
  private calls: Calls = { running: 0 };

  constructor(onEvent: WorkOptions["on_event"]) {
    this.onEvent = onEvent;
  }

  get isSet(): boolean {
    return this.onEvent !== undefined;
  }

  /** A listener that throws or rejects does not disturb the worker. */
  call(event: WorkerEvent): void {
    const { onEvent, calls } = this;
    if (onEvent === undefined) return;

    calls.running += 1;
    const ended = (): void => {
      calls.running -= 1;
      if (calls.running === 0) calls.onLastEnd?.();
    };
    void (async () => onEvent(event))().then(ended, (thrown) => warnOfThrown(thrown).then(ended));
  }

  /** Waits for the running calls. It warns of those that take too long, and forgets them. */
  async waitForCalls(): Promise<void> {
    const { calls } = this;
    if (calls.running === 0) return;

    const waitMs = areTimersFaked() ? LONGEST_WAIT_MS.underFakeTimers : LONGEST_WAIT_MS.usually;
    await new Promise<void>((resolve) => {
      const cancelTimer = setRealTimer(resolve, waitMs);
      calls.onLastEnd = () => {
        cancelTimer();
        resolve();
      };
    });
    if (calls.running === 0) return;

    this.hasTimedOut = true;
    this.calls = { running: 0 };
    warn(
      `outbox has stopped waiting for ${count(calls.running, "call")} of on_event after ` +
        `${formatDuration(waitMs)}; a listener should end sooner, and should not await ` +
        "worker.stop() or worker.done",
    );
    await warningsPrinted();
  }
}
