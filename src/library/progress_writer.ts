/**
 * Writes the progress of a worker's attempts, or of all calls of one client's `deliver`. It keeps
 * only the latest value of each attempt, and writes it in whichever of two ways comes first:
 *
 * - A timer writes all values in one commit, and then pauses.
 * - The transaction that writes the attempt's outcome takes its value along.
 *
 * The runner knows nothing of this: `attach` wraps its store. The timer uses the same connection,
 * but waits for no lock, and its errors never reach the runner. A value that it could not write
 * stays for the next try, or for the outcome.
 */
import type { Dispatch } from "../core/dispatch.ts";
import { isConnectionUrl } from "../core/text.ts";
import { hostClock } from "../platform/host.ts";
import { setRealTimer } from "../platform/timers.ts";
import type { SettleAndClaimOptions, SettledAndClaimed } from "../store/delivery.ts";
import type { ProgressReport } from "../store/progress.ts";
import type { Store } from "../store/store.ts";
import { type Backend, mayPass } from "./backend.ts";

/** The pause after each write, so that there are at most four in a second. */
const PAUSE_MS = 250;
/** A try on a locked file costs almost nothing, and SQLite keeps no queue of those who wait. */
const LOCKED_FILE_PAUSE_MS = 15;

interface Value {
  readonly claim: Pick<Dispatch, "seq" | "lock_token">;
  readonly json: string;
  /** When it was reported, on the monotonic clock. */
  readonly atMs: number;
  readonly source: { notStored(cause: unknown): void };
}

export class ProgressWriter {
  private readonly backend: Backend;
  /** By lock token. */
  private readonly unwritten = new Map<string | null, Value>();
  /** The store that the runner has open; null while it has none. */
  private store: Store | null = null;
  private isWriting = false;
  /** When the pause ends, on the monotonic clock. */
  private pausedUntilMs = -Infinity;
  private cancelTimer: (() => void) | null = null;

  constructor(backend: Backend) {
    this.backend = backend;
  }

  add(value: Value): void {
    this.unwritten.set(value.claim.lock_token, value);
    this.updateTimer();
  }

  /** Writes through this store until it is closed. Returns the store for the runner to use. */
  attach(store: Store): Store {
    this.store = store;
    this.updateTimer();
    return {
      ...store,
      settleAndClaim: (options) =>
        this.unwritten.size === 0 ? store.settleAndClaim(options) : this.settle(store, options),
      close: () => {
        if (this.store === store) this.store = null;
        this.updateTimer();
        return store.close();
      },
    };
  }

  private async settle(store: Store, options: SettleAndClaimOptions): Promise<SettledAndClaimed> {
    const lastValues = options.settle.map(({ claim }) => this.unwritten.get(claim.lock_token));
    const reports = lastValues.filter((value) => value !== undefined).map(reportOf);
    const progress = reports.length === 0 ? undefined : reports;
    const answer = await store.settleAndClaim({ ...options, progress });

    for (const [index, value] of lastValues.entries()) {
      const isSentAgain = answer.settled[index]?.result === "locked";
      if (value === undefined || isSentAgain) continue;
      this.unwritten.delete(value.claim.lock_token);
      if (answer.progressError !== undefined) value.source.notStored(answer.progressError);
    }
    this.updateTimer();
    return answer;
  }

  /** A timer runs only while there is something to write, so it keeps no process alive. */
  private updateTimer(): void {
    const { store } = this;
    if (store === null || this.unwritten.size === 0) {
      this.cancelTimer?.();
      this.cancelTimer = null;
    } else if (this.cancelTimer === null && !this.isWriting) {
      // Fake timers can set the clock back.
      const leftMs = Math.min(this.pausedUntilMs - hostClock.monotonicMs(), PAUSE_MS);
      this.cancelTimer = setRealTimer(() => void this.onTimer(), Math.max(1, leftMs));
    }
  }

  private async onTimer(): Promise<void> {
    this.cancelTimer = null;
    this.isWriting = true;
    const isBlocked = this.store === null || (await this.write(this.store)) === "blocked";
    this.isWriting = false;

    const isLockedFile = isBlocked && !isConnectionUrl(this.backend.path);
    this.pausedUntilMs = hostClock.monotonicMs() + (isLockedFile ? LOCKED_FILE_PAUSE_MS : PAUSE_MS);
    this.updateTimer();
  }

  /** Never rejects. */
  private async write(store: Store): Promise<"done" | "blocked"> {
    // Any other write would wait for that transaction, and in the end make it fail.
    if (this.backend.isInTransaction()) return "blocked";

    const values = [...this.unwritten.values()];
    let skipped: ReadonlySet<string | null>;
    try {
      skipped = new Set(await store.storeProgress(values.map(reportOf)));
    } catch (error) {
      if (mayPass(error) || store !== this.store) return "blocked";
      for (const { source } of values) source.notStored(error);
      return "done";
    }

    for (const value of values) {
      const token = value.claim.lock_token;
      if (this.unwritten.get(token) === value && !skipped.has(token)) this.unwritten.delete(token);
    }
    return "done";
  }
}

function reportOf({ claim, json, atMs }: Value): ProgressReport {
  const age_s = Math.max(0, hostClock.monotonicMs() - atMs) / 1_000;
  return { seq: claim.seq, token: claim.lock_token ?? "", value: json, age_s };
}
