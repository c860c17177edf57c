/**
 * Keeps outcomes that a database refuses although it accepts others. The cause may be a row that
 * somebody changed by hand, or a trigger of the program that owns the file. Each outcome is tried
 * again in its own transaction, so that it blocks no other.
 */
import type { OutboxError } from "../../core/errors.ts";
import type { Clock } from "../../core/clock.ts";
import type { Settlement } from "../../store/delivery.ts";

const FIRST_WAIT_MS = 1_000;
const LONGEST_WAIT_MS = 60_000;

interface Refused {
  readonly settlement: Settlement;
  readonly error: OutboxError;
  /** When the database refused it first, on the monotonic clock. */
  readonly sinceMs: number;
  readonly waitMs: number;
  readonly retryAtMs: number;
}

export class RefusedOutcomes {
  private readonly clock: Clock;
  /** Outcomes that wait for their next try, in the order of their latest refusals. */
  private waiting: readonly Refused[] = [];
  /** The latest refusal of each outcome, also while it is being tried again. */
  private readonly latest = new WeakMap<Settlement, Refused>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get settlements(): readonly Settlement[] {
    return this.waiting.map(({ settlement }) => settlement);
  }

  /**
   * How many slots the refused outcomes occupy. This stops a runner from sending ever more messages
   * whose outcomes it cannot record.
   */
  get slots(): number {
    return this.waiting.length;
  }

  /** The first refused outcome that waits; null if there is none. */
  get first(): { readonly error: OutboxError; readonly sinceMs: number } | null {
    return this.waiting[0] ?? null;
  }

  /** Returns why one of these outcomes was refused, also while it is being tried again. */
  lastingErrorOf(settlements: readonly Settlement[]): OutboxError | null {
    const errors = settlements.flatMap((settlement) => this.latest.get(settlement)?.error ?? []);
    return errors[0] ?? null;
  }

  /** Keeps a refused outcome and doubles its wait. Returns whether this is its first refusal. */
  add(settlement: Settlement, error: OutboxError): boolean {
    const nowMs = this.clock.monotonicMs();
    const before = this.latest.get(settlement);
    const waitMs =
      before === undefined ? FIRST_WAIT_MS : Math.min(2 * before.waitMs, LONGEST_WAIT_MS);
    const sinceMs = before?.sinceMs ?? nowMs;
    const refused = { settlement, error, sinceMs, waitMs, retryAtMs: nowMs + waitMs };
    this.latest.set(settlement, refused);
    this.waiting = [...this.waiting, refused];
    return before === undefined;
  }

  /** Removes and returns the outcomes whose wait is over. */
  takeDue(): readonly Settlement[] {
    const nowMs = this.clock.monotonicMs();
    const due = this.waiting.filter(({ retryAtMs }) => retryAtMs <= nowMs);
    this.waiting = this.waiting.filter(({ retryAtMs }) => retryAtMs > nowMs);
    return due.map(({ settlement }) => settlement);
  }

  /** Milliseconds until the next try; Infinity when nothing waits. */
  retryInMs(): number {
    const nowMs = this.clock.monotonicMs();
    return Math.max(0, Math.min(...this.waiting.map(({ retryAtMs }) => retryAtMs)) - nowMs);
  }
}
