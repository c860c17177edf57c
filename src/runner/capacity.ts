/**
 * Decides how many more attempts a runner may start, over all of its databases. Normally, the
 * limits are the `concurrency` of the runner, that of each route, and the slots of each pool.
 *
 * A shortage begins when the machine refuses an attempt for lack of processes, memory or file
 * descriptors. A refusal never costs the message an attempt.
 * - The limit drops to the number of running attempts, and a second later the runner tries one
 *   more. Each further refusal doubles that wait, up to `longestWaitMs`.
 * - Each extra attempt that does start raises the limit, and lets the next one start at once.
 * - The shortage ends when the limit is back at `concurrency`, or when attempts run again and none
 *   has been refused for twice `longestWaitMs`.
 */
import { OutboxError } from "../core/errors.ts";
import type { Dispatch, Outcome } from "../core/dispatch.ts";
import type { Clock } from "../core/clock.ts";
import type { Pool } from "../transport/transport.ts";
import { type RoutedAttempt, LongAttempts } from "./long_attempts.ts";
import type { Notices } from "./notices.ts";
import type { Route } from "./plan.ts";

const FIRST_WAIT_MS = 1_000;
/** How long a runner that drains waits for room while the machine refuses every attempt. */
const TIMEOUT_MS = 30_000;
/** The topic of the notice that reports a shortage. */
const MACHINE = "machine";

export interface CapacityDeps {
  readonly clock: Clock;
  readonly notices: Notices;
  /** Returns the number of running attempts. */
  readonly running: () => number;
  /** Returns the longest wait before the runner tries one more attempt. */
  readonly longestWaitMs: () => number;
}

/** The start of an attempt. */
export interface AttemptStart extends RoutedAttempt {
  /** The round that started the attempt. A refusal arrives before the next round begins. */
  readonly round: number;
  /** How many attempts ran after the start, this one included. */
  readonly running: number;
}

interface Shortage {
  /** The machine has had room for this many attempts. */
  readonly limit: number;
  /** Why the machine refused the latest attempt. */
  readonly error: string;
  /** The round that tried to start that attempt. */
  readonly round: number;
  /** When the machine refused it, on the monotonic clock. */
  readonly refusedAtMs: number;
  /** Whether an attempt of a later round has run. */
  readonly hasRunSince: boolean;
  /** When the current series of refusals began. No attempt has run since. */
  readonly stuckSinceMs: number;
  /** The wait after the latest refusal. The next refusal doubles it. */
  readonly waitMs: number;
  readonly retryAtMs: number;
}

export class Capacity {
  readonly long: LongAttempts = new LongAttempts();

  private readonly deps: CapacityDeps;
  /** Null while the machine refuses nothing. */
  private shortage: Shortage | null = null;
  private hasRun = false;
  private round = 0;
  /** The running attempts of each pool. */
  private readonly pooled = new Map<Pool, number>();
  /** The running attempts of each route that has its own `concurrency`. */
  private readonly limited = new Map<Route, number>();
  /** Routes that had to give a claim back for lack of room. See `claimRoomIn`. */
  private readonly overclaimed = new Set<Route>();

  constructor(deps: CapacityDeps) {
    this.deps = deps;
  }

  /** How many more attempts may start now. */
  slots(concurrency: number): number {
    const running = this.deps.running();
    const free = Math.max(0, concurrency - running);
    if (this.shortage === null) return free;
    const { limit, retryAtMs } = this.shortage;
    const another = this.nowMs() >= retryAtMs ? 1 : 0;
    return Math.min(free, Math.max(0, limit - running) + another);
  }

  /** Whether one more attempt would be more than the settings allow. */
  isFull(concurrency: number): boolean {
    return this.deps.running() >= concurrency;
  }

  get hasPooledAttempts(): boolean {
    return [...this.pooled.values()].some((running) => running > 0);
  }

  /** How many more attempts this route and its transport can take. */
  roomIn(route: Route | null): number {
    if (route?.concurrency === undefined) return this.poolRoom(route);
    return Math.min(this.poolRoom(route), route.concurrency - (this.limited.get(route) ?? 0));
  }

  /**
   * The limit that this route puts on the size of a claim. Small claims slow all kinds down, so the
   * route's `concurrency` is ignored until a claim has exceeded it. That can happen only if the
   * kind has several destinations, because the store enforces the limit for each destination.
   */
  claimRoomIn(route: Route | null): number {
    const hasOverclaimed = route !== null && this.overclaimed.has(route);
    return hasOverclaimed ? this.roomIn(route) : this.poolRoom(route);
  }

  /** Whether a claimed message of this route can start. A refusal may shrink later claims. */
  admits(route: Route | null): boolean {
    if (this.roomIn(route) > 0) return true;
    if (route?.concurrency !== undefined) this.overclaimed.add(route);
    return false;
  }

  /** Notes the start of an attempt. Call it when `running` includes the attempt. */
  started(route: Route | null, { kind, deliver_to: deliverTo }: Dispatch): AttemptStart {
    this.count(route, 1);
    const start = { round: this.round, running: this.deps.running(), route, kind, deliverTo };
    this.long.started(start);
    return start;
  }

  /** Notes the outcome of an attempt. Call it when `running` no longer includes the attempt. */
  ended(start: AttemptStart, outcome: Outcome): void {
    this.count(start.route, -1);
    this.long.ended(start);
    if (outcome.kind === "ok" && [...this.limited.keys()].some((it) => this.roomIn(it) <= 0))
      this.long.streamed(start);

    if (outcome.kind === "released" && outcome.exhausted) return this.refuse(start, outcome.error);
    // Only an attempt that ran has a report, and so shows that the machine had room.
    if (!("report" in outcome) || outcome.report === null) return;

    this.hasRun = true;
    if (this.shortage === null || start.round <= this.shortage.round) return;
    this.shortage = { ...this.shortage, hasRunSince: true };
    this.growTo(start.running);
  }

  /**
   * Begins a round. Raises the limit if more attempts run, and checks whether the shortage is over.
   */
  beginRound(concurrency: number): void {
    this.round += 1;
    this.growTo(this.deps.running());

    if (this.shortage === null) return;
    const { limit, hasRunSince, refusedAtMs } = this.shortage;
    const isQuiet = this.nowMs() - refusedAtMs >= 2 * this.deps.longestWaitMs();
    if (limit >= concurrency || (hasRunSince && isQuiet)) this.recover();
  }

  /**
   * Returns the milliseconds until the runner tries one more attempt. Returns Infinity if there is
   * no shortage, or if that try was already due when the last round began, at `sinceMs`.
   */
  retryInMs(sinceMs: number): number {
    const retryAtMs = this.shortage?.retryAtMs ?? 0;
    return retryAtMs > sinceMs ? Math.max(0, retryAtMs - this.nowMs()) : Infinity;
  }

  /** The error when the machine has no room for any attempt; null otherwise. */
  get problem(): OutboxError | null {
    if (this.shortage === null || this.deps.running() > 0 || this.slots(1) > 0) return null;
    return new OutboxError(
      "busy",
      `out of system resources: ${this.shortage.error}`,
      "lower dispatch.concurrency or raise the system limits, then try again",
    );
  }

  /** Whether a runner that wants to end should wait for room first. */
  get isWorthWaiting(): boolean {
    const stuckMs = this.nowMs() - (this.shortage?.stuckSinceMs ?? 0);
    return this.problem !== null && stuckMs < TIMEOUT_MS;
  }

  /**
   * Called when the runner ends. If it has run attempts and has no shortage, ends the notice of a
   * shortage that another runner, such as an earlier run under cron, has reported.
   */
  finish(): void {
    if (this.hasRun && this.shortage === null) this.recover();
  }

  private poolRoom(route: Route | null): number {
    const pool = route?.transport.pool;
    return pool === undefined ? Infinity : Math.max(0, pool.slots - (this.pooled.get(pool) ?? 0));
  }

  private count(route: Route | null, change: 1 | -1): void {
    const pool = route?.transport.pool;
    if (pool !== undefined) this.pooled.set(pool, (this.pooled.get(pool) ?? 0) + change);
    if (route?.concurrency !== undefined)
      this.limited.set(route, (this.limited.get(route) ?? 0) + change);
  }

  private refuse(start: AttemptStart, error: string): void {
    const before = this.shortage;
    const nowMs = this.nowMs();
    // Attempts that are refused in the same round double the wait only once.
    const isRetry = before !== null && start.round > before.round;
    const nextWaitMs = (before?.waitMs ?? FIRST_WAIT_MS) * (isRetry ? 2 : 1);
    const waitMs = Math.min(nextWaitMs, this.deps.longestWaitMs());

    this.shortage = {
      limit: this.deps.running(),
      error,
      round: start.round,
      refusedAtMs: nowMs,
      hasRunSince: false,
      stuckSinceMs: before === null || before.hasRunSince ? nowMs : before.stuckSinceMs,
      waitMs,
      retryAtMs: nowMs + waitMs,
    };
    this.deps.notices.begin(MACHINE, { kind: "exhausted", error }, error);
  }

  /**
   * Raises the limit to the number of attempts that ran at once. One more may then start at once.
   */
  private growTo(running: number): void {
    if (this.shortage === null || running <= this.shortage.limit) return;
    const nowMs = this.nowMs();
    this.shortage = { ...this.shortage, limit: running, waitMs: FIRST_WAIT_MS, retryAtMs: nowMs };
  }

  private recover(): void {
    this.shortage = null;
    this.deps.notices.end(MACHINE, { kind: "exhausted over" });
  }

  private nowMs(): number {
    return this.deps.clock.monotonicMs();
  }
}
