/**
 * Owns each outcome from the end of its attempt until the database has written it. If the source
 * closes first, it reports what is still here as lost. An outcome is in one of four states:
 *
 * - `ready`: the next pass takes it. It also waits here during an outage.
 * - `writing`: a pass has taken it. If the database does not answer, it is `ready` again. Sending
 *   it twice is safe, because only a matching lock token is written.
 * - `locked`: another transaction has locked its message, such as one that replaces it. A pass does
 *   not wait for such a row, because it holds others that this transaction may want next. The
 *   outcome joins a later pass. Claims go on as before, because other rows may be writable.
 * - `refused`: the database rejects it although it accepts others. The cause may be a row that
 *   somebody changed by hand, or a trigger of the program that owns the database. It is tried again
 *   in its own transaction, so that it blocks no other. Each later claim has one slot less for
 *   it, which stops a runner from sending ever more messages whose outcomes it cannot record.
 *
 * A locked or refused outcome is called deferred. It goes back to `writing` after a wait that
 * doubles with each try.
 */
import type { Clock } from "../../core/clock.ts";
import { invariant, type OutboxError } from "../../core/errors.ts";
import type { Settlement } from "../../store/delivery.ts";

export type Deferred = "locked" | "refused";

const WAITS: Readonly<Record<Deferred, Waits>> = {
  // Shorter locks are the normal work of an application, and are not reported.
  locked: { firstMs: 10, longestMs: 1_000, reportAfterMs: 30_000 },
  refused: { firstMs: 1_000, longestMs: 60_000, reportAfterMs: 0 },
};

interface Waits {
  readonly firstMs: number;
  readonly longestMs: number;
  readonly reportAfterMs: number;
}

/** The locks or the refusals that one outcome has met. */
export interface Setback {
  /** The latest error. */
  readonly error: OutboxError;
  /** When it met the first one, on the monotonic clock. */
  readonly sinceMs: number;
  /** The wait after the latest one. */
  readonly waitMs: number;
  readonly isReported: boolean;
}

interface Entry {
  state: "ready" | "writing" | Deferred;
  /** When a deferred outcome is tried again, on the monotonic clock. */
  retryAtMs: number;
  /** These outlast the state of the same name, so that the next wait can double. */
  locked: Setback | null;
  refused: Setback | null;
}

export class Outcomes {
  private readonly clock: Clock;
  /** In the order in which the attempts ended. */
  private readonly entries = new Map<Settlement, Entry>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** How many outcomes are unwritten, in any state. */
  get count(): number {
    return this.entries.size;
  }

  get unwritten(): Iterable<Settlement> {
    return this.entries.keys();
  }

  get hasReady(): boolean {
    for (const { state } of this.entries.values()) if (state === "ready") return true;
    return false;
  }

  get deferred(): readonly Settlement[] {
    return this.where(isDeferred);
  }

  /** How many slots the next claim leaves unused, one for each refused outcome. */
  get occupiedSlots(): number {
    return this.where(({ state }) => state === "refused").length;
  }

  /** Why outcomes are deferred: the oldest refusal, or else the oldest lock. Null if none is. */
  get blocker(): Setback | null {
    return this.oldest("refused") ?? this.oldest("locked");
  }

  /** Why an unwritten outcome was refused, also while it is being tried again. */
  get refusal(): OutboxError | null {
    for (const { refused } of this.entries.values()) if (refused !== null) return refused.error;
    return null;
  }

  /** Whether this outcome has met a lock, also while it is being tried again. */
  hasMetLock(settlement: Settlement): boolean {
    return this.entryOf(settlement).locked !== null;
  }

  /** Milliseconds until the next try of a deferred outcome; Infinity if there is none. */
  retryInMs(): number {
    let atMs = Infinity;
    for (const entry of this.entries.values())
      if (isDeferred(entry)) atMs = Math.min(atMs, entry.retryAtMs);
    return Math.max(0, atMs - this.clock.monotonicMs());
  }

  /** Takes the outcome of a claim that has just ended. It is then `ready`. */
  add(settlement: Settlement): void {
    this.entries.set(settlement, { state: "ready", retryAtMs: 0, locked: null, refused: null });
  }

  /** Returns the outcomes of this state whose wait, if any, is over. They are then `writing`. */
  take(state: "ready" | Deferred): readonly Settlement[] {
    const nowMs = this.clock.monotonicMs();
    const taken = [];
    for (const [settlement, entry] of this.entries) {
      if (entry.state !== state || entry.retryAtMs > nowMs) continue;
      entry.state = "writing";
      taken.push(settlement);
    }
    return taken;
  }

  /** Makes outcomes `ready` again after a transaction that got no answer. */
  putBack(settlements: readonly Settlement[]): void {
    for (const settlement of settlements) this.entryOf(settlement).state = "ready";
  }

  /** Keeps an outcome for a later try. Returns true once, when the cause is worth reporting. */
  defer(settlement: Settlement, state: Deferred, error: OutboxError): boolean {
    const { firstMs, longestMs, reportAfterMs } = WAITS[state];
    const nowMs = this.clock.monotonicMs();
    const entry = this.entryOf(settlement);
    const before = entry[state];

    const sinceMs = before?.sinceMs ?? nowMs;
    const waitMs = before === null ? firstMs : Math.min(2 * before.waitMs, longestMs);
    const isReported = nowMs - sinceMs >= reportAfterMs;
    entry.state = state;
    entry.retryAtMs = nowMs + waitMs;
    entry[state] = { error, sinceMs, waitMs, isReported };
    return isReported && before?.isReported !== true;
  }

  /** Drops an outcome that the database has answered, whether or not it still counted. */
  written(settlement: Settlement): void {
    this.entries.delete(settlement);
  }

  private oldest(state: Deferred): Setback | null {
    const entries = [...this.entries.values()].filter((entry) => entry.state === state);
    const setbacks = entries.flatMap((entry) => entry[state] ?? []);
    return setbacks.toSorted((one, other) => one.sinceMs - other.sinceMs)[0] ?? null;
  }

  private where(matches: (entry: Entry) => boolean): readonly Settlement[] {
    const found = [];
    for (const [settlement, entry] of this.entries) if (matches(entry)) found.push(settlement);
    return found;
  }

  private entryOf(settlement: Settlement): Entry {
    const entry = this.entries.get(settlement);
    invariant(entry !== undefined, "an outcome is kept until it is written");
    return entry;
  }
}

function isDeferred({ state }: Entry): boolean {
  return state === "locked" || state === "refused";
}
