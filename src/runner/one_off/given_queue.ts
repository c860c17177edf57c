/**
 * Decides which messages of one `outbox.deliver` to claim next. The database has the last word on
 * every claim. This queue counts the slots, and avoids asking for what would certainly be refused.
 *
 * A message is waiting, then active from its claim until its outcome is written, and then past. A
 * call waits only for its own attempts, so whatever is still waiting when none is active is left to
 * a worker. The exception is a message that is behind an older attempt of its dedup key: it is
 * asked for again and again, for a few seconds.
 */
import type { Clock } from "../../core/clock.ts";
import { rankOf } from "../../core/priority.ts";
import { OLDER_ATTEMPT, type Refusal } from "../../store/delivery.ts";
import type { Untried } from "../../store/given.ts";
import { Counts } from "./kind_slots.ts";
import { laneKey, type Plan, prioritiesOf, routeOf } from "../plan.ts";

interface Entry {
  readonly message: Untried;
  readonly lane: string;
  /** The message of this call that precedes it on its ordering key. */
  readonly previous: Entry | undefined;
  isPast: boolean;
  /** When it was first found behind an older attempt. Like the next time, on the monotonic clock. */
  behindSinceMs?: number;
  askAgainAtMs?: number;
}

/** These refusals apply to the whole lane, and an attempt that ends there may lift them. */
const OF_LANE: readonly Refusal[] = [
  "destination full",
  "circuit open",
  "rate limited",
  "too soon",
];

export class GivenQueue {
  private readonly plan: Plan;
  private readonly clock: Clock;
  /** By priority and then oldest first, except that refused messages return to the end. */
  private readonly waiting: Set<Entry>;
  /** The messages that are behind an older attempt, until it is time to ask for them again. */
  private readonly behind = new Set<Entry>();
  /** By `seq`. */
  private readonly active = new Map<number, Entry>();
  private readonly byKind: Counts;
  private readonly byLane = new Counts();
  private readonly byPool = new Counts();
  /** Lanes that are not asked for again until an attempt of this call has ended there. */
  private readonly blockedLanes = new Set<string>();
  /** Lanes where an attempt has ended since the latest `take`. */
  private readonly freedLanes = new Set<string>();

  /** @param byKind shared by all calls, because a kind's `concurrency` counts over all of them */
  constructor(messages: readonly Untried[], plan: Plan, byKind: Counts, clock: Clock) {
    this.plan = plan;
    this.clock = clock;
    this.byKind = byKind;

    const lastOfKey = new Map<string | null, Entry>();
    const entries = messages
      .toSorted((one, other) => one.seq - other.seq)
      .map((message) => {
        const { kind, deliver_to: deliverTo, ordering_key: key } = message;
        const lane = laneKey({ kind, deliverTo });
        const entry = { message, lane, previous: lastOfKey.get(key), isPast: false };
        if (key !== null) lastOfKey.set(key, entry);
        return entry;
      });

    const priorities = prioritiesOf(plan);
    const rank = ({ message }: Entry): number => rankOf(priorities, message.kind);
    this.waiting = new Set(entries.toSorted((one, other) => rank(one) - rank(other)));
  }

  /** Returns the messages to claim now, which become active. Each needs an answer before the next call. */
  take(): Untried[] {
    for (const lane of this.freedLanes) this.blockedLanes.delete(lane);
    this.freedLanes.clear();
    for (const entry of this.behind) {
      if (this.clock.monotonicMs() < (entry.askAgainAtMs ?? 0)) break;
      this.behind.delete(entry);
      this.waiting.add(entry);
    }

    const taken = [];
    for (const entry of this.waiting) {
      if (this.active.size >= this.plan.concurrency) break;
      const isNextOfKey = entry.previous?.isPast ?? true;
      if (!isNextOfKey || this.blockedLanes.has(entry.lane) || !this.hasSlot(entry)) continue;

      this.waiting.delete(entry);
      this.active.set(entry.message.seq, entry);
      this.count(entry, 1);
      taken.push(entry.message);
    }
    return taken;
  }

  /** Milliseconds until a message that is behind an older attempt is due; null if there is none. */
  askAgainInMs(): number | null {
    const [next] = this.behind;
    return next ? Math.max(0, (next.askAgainAtMs ?? 0) - this.clock.monotonicMs()) : null;
  }

  /** Returns the kinds of waiting messages that are at their `concurrency`. */
  fullKinds(): Set<string> {
    const kinds = new Set(Array.from(this.waiting, ({ message }) => message.kind));
    return new Set([...kinds].filter((kind) => this.isFull(kind)));
  }

  /** Notes that a message was not claimed. Without a refusal, the database has failed. */
  notClaimed(seq: number, refusal: Refusal | null): void {
    const entry = this.deactivate(seq);
    if (entry === undefined) return;

    if (refusal === "behind an older attempt") return this.waitForOlder(entry);

    const blocksLane = refusal !== null && OF_LANE.includes(refusal);
    if (blocksLane) this.blockedLanes.add(entry.lane);
    if (blocksLane || refusal === null) this.waiting.add(entry);
    // If a message is behind its key, so are the later ones of this call.
    else entry.isPast = refusal !== "behind its key";
  }

  /** Notes that the outcome of a message was written. */
  settled(seq: number): void {
    const entry = this.deactivate(seq);
    if (entry === undefined) return;
    entry.isPast = true;
    this.freedLanes.add(entry.lane);
  }

  /** Gives the slots of the active messages back to the other calls. */
  close(): void {
    for (const seq of this.active.keys()) this.deactivate(seq);
  }

  /** If the wait is over, the message is left to a worker, with the later ones of its ordering key. */
  private waitForOlder(entry: Entry): void {
    const nowMs = this.clock.monotonicMs();
    entry.behindSinceMs ??= nowMs;
    entry.askAgainAtMs = nowMs + OLDER_ATTEMPT.againMs;
    if (nowMs - entry.behindSinceMs < OLDER_ATTEMPT.waitMs) this.behind.add(entry);
  }

  private hasSlot({ message: { kind }, lane }: Entry): boolean {
    const route = routeOf(this.plan, kind);
    const pool = route?.transport.pool;
    return (
      !this.isFull(kind) &&
      this.byLane.of(lane) < (route?.perDestination ?? this.plan.perDestination) &&
      this.byPool.of(pool) < (pool?.slots ?? Infinity)
    );
  }

  private isFull(kind: string): boolean {
    return this.byKind.of(kind) >= (routeOf(this.plan, kind)?.concurrency ?? Infinity);
  }

  private deactivate(seq: number): Entry | undefined {
    const entry = this.active.get(seq);
    this.active.delete(seq);
    if (entry !== undefined) this.count(entry, -1);
    return entry;
  }

  private count({ message: { kind }, lane }: Entry, change: 1 | -1): void {
    this.byKind.add(kind, change);
    this.byLane.add(lane, change);
    this.byPool.add(routeOf(this.plan, kind)?.transport.pool, change);
  }
}
