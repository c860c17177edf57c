/**
 * Decides whether a runner waits for notifications or polls. Commits that notify cannot share a
 * disk sync, and they notify while any runner is a sleeper (schema/waking.sql).
 *
 * 1. Each claim reports the arrivals of all kinds. It is "crowded" if several messages have been
 *    arriving at once. A lone producer of single messages has nobody to share a sync with.
 * 2. A crowded claim earns credit, and the time between claims uses it up. With full credit, the
 *    runner stops being a sleeper and polls. Without credit, it becomes a sleeper again. A distant
 *    or overloaded runner claims rarely, so a claim earns more if messages kept arriving since the
 *    previous one.
 * 3. A transaction that enqueued meanwhile will commit without notifying. So the polls continue
 *    until these "stragglers" have ended.
 *
 * Each runner decides only for itself, so none waits for a notification that another has turned
 * off. A killed runner decides nothing, and is found by a roll call.
 */
import type { Clock } from "../../core/clock.ts";

/** The fields that a claim adds to its call. */
export interface Waking {
  readonly is_polling: boolean;
  /** Whether the sleepers must show that they are alive. */
  readonly calls_roll: boolean;
  /** The `last_seq` of the previous claim. */
  readonly seen_seq: number | null;
}

/** The result of `outbox.arrivals`, to which the claim adds `span_s`. */
export interface Arrivals {
  /** The latest `seq` that was given to a message, committed or not. */
  readonly last_seq: number;
  /** Whether the message before that one has yet to be committed. */
  readonly overlaps: boolean;
  /** Transactions below this ID had ended before the claim searched for messages. */
  readonly xmin: number;
  /** This ID is above that of the runner's previous claim, and of all that began before it. */
  readonly xmax: number;
  /** The time from the first to the last committed message after `seen_seq`. For one batch, it is 0. */
  readonly span_s?: number | null;
}

/** The wait for a poll grows with the time since the runner last found a message. */
const POLL_MS = { shortest: 10, longest: 60 };
/**
 * The least that a crowded claim earns. With it, a sleeper gains credit only if it is woken more
 * often than it would poll.
 */
const CLAIM_EARNS_MS = POLL_MS.longest;
/** What each message of a steady stream earns, so that credit grows above 50 messages a second. */
const MESSAGE_EARNS_MS = 20;
/** A runner that polls earns this much more, so that a few empty polls do not make it switch back. */
const POLLING_BONUS = 1.5;
const FULL_CREDIT_MS = 300;
/** The wait for stragglers is limited, because any open write on the server looks like one. */
const STRAGGLERS_MS = 5_000;
/** How many messages must arrive in crowded claims between two roll calls. */
const ROLL_CALL_EVERY = 20;

export class Traffic {
  private readonly clock: Pick<Clock, "monotonicMs">;
  /** Whether the runner polls since its latest claim, and whether it did before that claim. */
  private isPolling = false;
  private wasPolling = false;
  private creditMs = 0;
  private lastSeq: number | null = null;
  private arrivedSinceRollCall = 0;
  /** When the latest claim ended, and the latest one that found a message. Monotonic clock. */
  private claimedMs = -Infinity;
  private foundMs = -Infinity;
  /** Until when the runner polls for stragglers; null if there are none. Monotonic clock. */
  private stragglersUntilMs: number | null = null;
  /** The stragglers' transaction IDs are below this one; null until a claim has reported it. */
  private stragglersXmax: number | null = null;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.clock = clock;
  }

  /** Milliseconds until the runner must claim again; null if it can wait for its watcher. */
  pollInMs(): number | null {
    if (!this.isPolling && this.stragglersUntilMs === null) return null;
    const idleMs = this.clock.monotonicMs() - this.foundMs;
    return Math.min(Math.max(POLL_MS.shortest, idleMs), POLL_MS.longest);
  }

  /** @param isNotified false if notifications cannot reach the runner, so that its watcher polls */
  beforeClaim(isNotified: boolean): Waking {
    const nowMs = this.clock.monotonicMs();
    const creditMs = this.creditMs - (nowMs - this.claimedMs);
    this.creditMs = Math.min(Math.max(0, creditMs), FULL_CREDIT_MS);

    this.wasPolling = this.isPolling;
    const hasEnoughCredit = this.wasPolling ? creditMs > 0 : creditMs >= FULL_CREDIT_MS;
    this.isPolling = hasEnoughCredit && isNotified;

    const callsRoll = this.arrivedSinceRollCall >= ROLL_CALL_EVERY;
    if (callsRoll) this.arrivedSinceRollCall = 0;
    return {
      is_polling: this.isPolling || !isNotified,
      calls_roll: callsRoll,
      seen_seq: this.lastSeq,
    };
  }

  /** @param arrivals null if the schema or the role cannot report them, which earns no credit */
  afterClaim(arrivals: Arrivals | null, hasFound: boolean): void {
    const nowMs = this.clock.monotonicMs();
    const hasTimePassed = nowMs > this.claimedMs;
    this.claimedMs = nowMs;
    if (hasFound) this.foundMs = this.claimedMs;
    this.followStragglers(arrivals);
    if (arrivals === null) return;

    const arrived = arrivals.last_seq - (this.lastSeq ?? arrivals.last_seq);
    this.lastSeq = arrivals.last_seq;
    const isCrowded = arrived > 1 || (arrived === 1 && arrivals.overlaps);
    // Under an application's fake timers, credit would never run out, and no poll would come due.
    if (!isCrowded || !hasTimePassed) return;

    this.creditMs += earnedMs(arrived, arrivals) * (this.isPolling ? POLLING_BONUS : 1);
    this.arrivedSinceRollCall += arrived;
  }

  private followStragglers(arrivals: Arrivals | null): void {
    if (this.wasPolling) {
      // Enqueues stay silent until this claim has committed, so only the next one knows them all.
      this.stragglersUntilMs = this.claimedMs + STRAGGLERS_MS;
      this.stragglersXmax = null;
    } else if (this.stragglersUntilMs !== null) {
      this.stragglersXmax ??= arrivals?.xmax ?? Infinity;
      const haveEnded = arrivals !== null && arrivals.xmin >= this.stragglersXmax;
      if (haveEnded || this.claimedMs >= this.stragglersUntilMs) this.stragglersUntilMs = null;
    }
  }
}

/**
 * Messages earn at most twice the time over which they arrived. That lets a stream outweigh the
 * time between two claims, while a batch, which is one commit, earns no more for being large.
 */
function earnedMs(arrived: number, { span_s: spanS }: Arrivals): number {
  const streamMs = Math.min(arrived * MESSAGE_EARNS_MS, 2 * (spanS ?? 0) * 1_000);
  return Math.max(CLAIM_EARNS_MS, streamMs);
}
