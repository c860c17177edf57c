/**
 * Decides whether the holders of claims are owed an extra lease. If this runner's contact with the
 * server was interrupted, they may have been cut off as well. So the server gives them one more
 * lease from the moment when this runner is back (../schema/outages.sql).
 *
 * An interruption need not cause an error, and so is not what the runner's `Outage` tracks. A call
 * may only hang, and a client replaces a broken connection by itself. A claim may also be on its
 * way when the interruption begins, and arrive after it. So each claim says by when it should
 * arrive, and the first one after a known interruption gives a time that has passed. The arrival of
 * a late claim is the end of an interruption.
 */
import type { Clock } from "../../../core/clock.ts";
import { OUTAGE_AFTER_S } from "../../delivery.ts";

/** A time that every claim misses. */
const AT_ONCE = 0;

/** The part of `outbox.claim_terms` about outages. Times are epoch seconds on the server. */
export interface OutageOptions {
  /** When the latest outage ended; null if there was none. */
  readonly back_at: number | null;
  /** A claim that comes later ends an outage. Null if the server's time is not known yet. */
  readonly expected_by: number | null;
}

export class Contact {
  private readonly clock: Clock;
  /** Whether there has been an interruption that no claim has told the server of. */
  private owesExtraLease = false;
  private backAt: number | null = null;
  /** The server's time minus the monotonic clock, in seconds; null before the first claim. */
  private offsetS: number | null = null;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  interrupted(): void {
    this.owesExtraLease = true;
  }

  /** Runs a call to the server, and notes an interruption if it takes long. */
  async timing<T>(call: () => Promise<T>): Promise<T> {
    const beganS = this.monotonicS;
    try {
      return await call();
    } finally {
      if (this.monotonicS - beganS > OUTAGE_AFTER_S) this.interrupted();
    }
  }

  /** Sends a claim with these options, and learns from its answer. */
  async claiming<Reply extends { readonly claimed_at: number }>(
    send: (options: OutageOptions) => Promise<Reply>,
  ): Promise<Reply> {
    const onTime = this.offsetS === null ? null : this.monotonicS + this.offsetS + OUTAGE_AFTER_S;
    const expectedBy = this.owesExtraLease ? AT_ONCE : onTime;

    // This comes first, because the call may itself be interrupted.
    this.owesExtraLease = false;
    try {
      const reply = await send({ back_at: this.backAt, expected_by: expectedBy });
      if (reply.claimed_at > (expectedBy ?? Infinity)) this.backAt = reply.claimed_at;
      this.offsetS = reply.claimed_at - this.monotonicS;
      return reply;
    } catch (error) {
      this.owesExtraLease ||= expectedBy === AT_ONCE;
      throw error;
    }
  }

  private get monotonicS(): number {
    return this.clock.monotonicMs() / 1_000;
  }
}
