/**
 * `outbox.wait`. Each call adds a waiter, and one loop serves all waiters of a client. The loop has
 * its own connection, and runs only while somebody waits. Polls become rarer as the newest waiter
 * ages.
 *
 * A poll answers only the waiters that were there when it began, so none gets a state from before
 * its call. It has four steps, and each asks for all waiters that need it at once:
 * 1. It rejects a tenant's waits for the messages of others, and passes new progress on.
 * 2. It ends the waits whose messages have finished or are gone. Most polls need only this query.
 * 3. A waiter whose message was replaced moves on along the successors. That step is limited, so a
 *    long chain takes several polls and delays nobody else.
 * 4. It rejects the waiters that have timed out, with the reason why each message is unfinished.
 *    This step comes last, so that none of them misses a message that has finished in time.
 *
 * If the database fails in a way that may pass, the loop connects again. Any other error rejects
 * the waiters.
 */
import type { MessageRef } from "../core/dispatch.ts";
import { parseDuration } from "../core/duration.ts";
import { withBody } from "../core/envelope.ts";
import { shortened } from "../core/format.ts";
import { parseOrText } from "../core/json.ts";
import { sequelFields } from "../core/sequel.ts";
import { hostClock } from "../platform/host.ts";
import { setRealTimer } from "../platform/timers.ts";
import { type Finished, refText, type Replacement } from "../store/awaited.ts";
import type { Store } from "../store/store.ts";
import { onAbort } from "./abort_listeners.ts";
import { bad, type Check, checkOptions, type Id, nameOf, refOf, signal } from "./arguments.ts";
import { type Backend, mayPass, onDemand, type Use } from "./backend.ts";
import { warnOfThrown } from "./log.ts";
import { callback, duration } from "./options.ts";
import type { FinishedMessage, OutboxWaitOptions } from "./result_types.ts";
import { notFound, stillUnfinished, timedOut, unanswered, withHintForRole } from "./wait_errors.ts";

const DEFAULT_TIMEOUT = "30s";
/** The most whole days that a timer can count. */
const LONGEST_TIMEOUT_MS = 24 * 86_400_000;
/** How long a waiter whose time is up waits for its last poll. */
const LAST_POLL_MS = 1_000;
const RECONNECT_MS = 100;
/** How many timeouts one poll explains. More would delay the other waits. */
const TIMEOUTS_AT_ONCE = 250;

/** The pause between two polls. */
const PAUSE = {
  shortestMs: 10,
  longestMs: 250,
  /** Between those limits, it is this share of the newest waiter's age. */
  shareOfAge: 1 / 20,
  /** A poll takes longer with each waiter, and on SQLite it blocks the application meanwhile. */
  msPerWaiter: 0.01,
};

const OPTIONS: Readonly<Record<keyof OutboxWaitOptions, Check>> = {
  timeout: duration(1, LONGEST_TIMEOUT_MS),
  signal,
  on_progress: callback,
};

interface Waiter {
  /** The message that it was given, or the latest successor that is known. */
  ref: MessageRef;
  readonly timeoutMs: number;
  /** If set, it treats the messages of others as nonexistent. */
  readonly tenant: string | null;
  readonly onProgress: OutboxWaitOptions["on_progress"];
  /** The JSON that `onProgress` last got; null before its first call. */
  progress: string | null;
  hasListenerFailed: boolean;
  /** `overdue` once its time is up, and `polled` once a later poll has had an answer. */
  stage: "waiting" | "overdue" | "polled";
  /** Both also remove the waiter. A second call does nothing. */
  readonly resolve: (message: FinishedMessage) => void;
  readonly reject: (error: unknown) => void;
}

export class Waits {
  private readonly use: Use<Store>;
  private readonly waiters = new Set<Waiter>();
  private isPolling = false;
  /** When the newest waiter came, on the monotonic clock. */
  private newestMs = 0;
  /** Aborts if the next poll should come early. */
  private hurry = new AbortController();

  constructor(backend: Backend) {
    // With the long timeouts of `admin`, a dead connection would outlast a whole wait.
    this.use = onDemand(() => backend.open("worker"), backend.idleMs);
  }

  /** @param tenant null stands for any */
  async wait(
    message: unknown,
    options: OutboxWaitOptions,
    tenant: string | null,
  ): Promise<FinishedMessage> {
    const id = idOf(message);
    checkOptions("wait() options", options, OPTIONS);
    options.signal?.throwIfAborted();
    const ref = refOf(id);
    if (ref === null) throw notFound(shortened(String(id)));

    const finished = this.add(ref, tenant, options);
    if (!this.isPolling) void this.pollUntilIdle();
    return finished;
  }

  private add(
    ref: MessageRef,
    tenant: string | null,
    { timeout = DEFAULT_TIMEOUT, signal: abort, on_progress: onProgress }: OutboxWaitOptions,
  ): Promise<FinishedMessage> {
    const { promise, resolve, reject } = Promise.withResolvers<FinishedMessage>();
    const leaving =
      <T>(settle: (value: T) => void) =>
      (value: T): void => {
        cancelTimer();
        stopListening?.();
        this.waiters.delete(waiter);
        if (this.waiters.size === 0) this.pollSoon();
        settle(value);
      };
    const waiter: Waiter = {
      ref,
      timeoutMs: parseDuration(timeout),
      tenant,
      onProgress,
      progress: null,
      hasListenerFailed: false,
      stage: "waiting",
      resolve: leaving(resolve),
      reject: leaving(reject),
    };

    const stopListening = abort && onAbort(abort, () => waiter.reject(abort.reason));
    const giveUp = (): void =>
      waiter.reject(waiter.stage === "polled" ? timedOut(waiter) : unanswered(waiter));
    let cancelTimer = setRealTimer(() => {
      waiter.stage = "overdue";
      cancelTimer = setRealTimer(giveUp, LAST_POLL_MS);
      this.pollSoon();
    }, waiter.timeoutMs);

    this.waiters.add(waiter);
    this.newestMs = hostClock.monotonicMs();
    this.pollSoon();
    return promise;
  }

  private pollSoon(): void {
    // The default reason captures a stack trace.
    this.hurry.abort("woken");
  }

  /** Never rejects. */
  private async pollUntilIdle(): Promise<void> {
    this.isPolling = true;
    while (this.waiters.size > 0) {
      try {
        await this.use(async (store) => {
          while (this.waiters.size > 0) {
            await this.poll(store);
            await this.pause();
          }
        });
      } catch (error) {
        this.failed(error);
        if (this.waiters.size > 0) await sleep(RECONNECT_MS);
      }
    }
    this.isPolling = false;
  }

  private async poll(store: Store): Promise<void> {
    this.hurry = new AbortController();
    const all = [...this.waiters];
    const overdue = all.filter(({ stage }) => stage !== "waiting");
    const left = (some: readonly Waiter[]): Waiter[] => some.filter((it) => this.waiters.has(it));

    const glancing = all.filter(({ tenant, onProgress }) => tenant !== null || onProgress);
    if (glancing.length > 0) await this.glance(store, glancing);

    const asking = left(all);
    const replaced = this.answer(asking, await store.finished(asking.map(({ ref }) => ref)));
    for (const waiter of overdue) waiter.stage = "polled";

    if (replaced.size > 0) {
      await moveOn(store, replaced);
      this.pollSoon();
    }

    // The tenant of a successor has not been checked yet, so nothing may be said about it.
    const explainable = left(overdue).filter((it) => it.tenant === null || !replaced.has(it));
    if (explainable.length > 0)
      await explainTimeouts(store, explainable.slice(0, TIMEOUTS_AT_ONCE));
    if (left(overdue).length > 0) this.pollSoon();
  }

  private async glance(store: Store, waiters: readonly Waiter[]): Promise<void> {
    const found = await store.glances(waiters.map(({ ref }) => ref));
    for (const waiter of waiters) {
      const message = found.get(refText(waiter.ref));
      const isOfOthers = waiter.tenant !== null && message?.tenant !== waiter.tenant;
      if (message === undefined || isOfOthers) waiter.reject(notFound(refText(waiter.ref)));
      else this.passOn(waiter, message.progress);
    }
  }

  /** Ends the waits whose messages have finished or are gone. Returns those that were replaced. */
  private answer(
    waiters: readonly Waiter[],
    found: ReadonlyMap<string, Finished | null>,
  ): ReadonlyMap<Waiter, Replacement> {
    const replaced = new Map<Waiter, Replacement>();
    for (const waiter of waiters) {
      const message = found.get(refText(waiter.ref));
      if (message === null) waiter.reject(notFound(refText(waiter.ref)));
      if (message == null) continue;

      const { row, sequel } = message;
      if (sequel.replaced_by === null) {
        this.passOn(waiter, sequel.progress?.value ?? null);
        waiter.resolve({ ...withBody(row), ...sequelFields(sequel) });
      } else replaced.set(waiter, { seq: row.seq, id: row.id, replaced_by: sequel.replaced_by });
    }
    return replaced;
  }

  /** Calls `on_progress` if the value is new. A listener that fails causes one warning. */
  private passOn(waiter: Waiter, progress: string | null): void {
    const { onProgress } = waiter;
    const isNew = progress !== null && progress !== waiter.progress;
    if (onProgress === undefined || !isNew || !this.waiters.has(waiter)) return;

    waiter.progress = progress;
    Promise.try(onProgress, parseOrText(progress)).catch(async (thrown: unknown) => {
      if (waiter.hasListenerFailed) return;
      waiter.hasListenerFailed = true;
      await warnOfThrown(thrown);
    });
  }

  private failed(error: unknown): void {
    if (!mayPass(error)) {
      const lasting = withHintForRole(error);
      for (const waiter of this.waiters) waiter.reject(lasting);
      return;
    }
    for (const waiter of this.waiters)
      if (waiter.stage !== "waiting") waiter.reject(unanswered(waiter, error));
  }

  /** `pollSoon` ends a pause early, but not within its shortest length. */
  private async pause(): Promise<void> {
    if (this.waiters.size === 0) return;
    const shortestMs = Math.max(PAUSE.shortestMs, this.waiters.size * PAUSE.msPerWaiter);
    const ageMs = hostClock.monotonicMs() - this.newestMs;
    const usualMs = Math.min(ageMs * PAUSE.shareOfAge, PAUSE.longestMs);

    await sleep(shortestMs);
    if (usualMs > shortestMs) await sleep(usualMs - shortestMs, this.hurry.signal);
  }
}

/** Unlike the sleep of the clock, this also ends under the fake timers of `bun test`. */
function sleep(ms: number, wake?: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const cancelTimer = setRealTimer(resolve, ms);
  // A signal ends only one sleep, so its listener need not be removed.
  if (wake !== undefined) onAbort(wake, resolve);
  return promise.finally(cancelTimer);
}

/** Moves each waiter to the end of its message's chain, as far as one query shows it. */
async function moveOn(store: Store, replaced: ReadonlyMap<Waiter, Replacement>): Promise<void> {
  const known = [...replaced.values()];
  const knownIds = new Set(known.map(({ id }) => id));
  const ends = known.map(({ replaced_by }) => replaced_by).filter((id) => !knownIds.has(id));
  const links = [...known, ...(await store.replacements(ends))];

  // A successor is newer than the message that it replaces, so its own end is already known.
  const latest = new Map<string, string>();
  for (const { id, replaced_by } of links.toSorted((a, b) => b.seq - a.seq))
    latest.set(id, latest.get(replaced_by) ?? replaced_by);

  for (const [waiter, { id, replaced_by }] of replaced)
    waiter.ref = { id: latest.get(id) ?? replaced_by };
}

/** A waiter whose message has finished meanwhile stays for the next poll. */
async function explainTimeouts(store: Store, waiters: readonly Waiter[]): Promise<void> {
  const found = await store.unfinished(waiters.map(({ ref }) => ref));
  // A role that may read only the tables cannot find the blockers.
  const blocking = await store.blocking([...found.values()]).catch(() => null);
  for (const waiter of waiters) {
    const message = found.get(refText(waiter.ref));
    if (message !== undefined)
      waiter.reject(stillUnfinished(waiter, message, blocking?.get(message.seq)));
  }
}

function idOf(message: unknown): Id {
  if (typeof message === "string" || typeof message === "number") return message;
  const { id } = Object(message) as { readonly id?: unknown };
  if (typeof id === "string") return id;
  throw bad(
    `wait() takes an ID or the result of enqueue(), not ${nameOf(message)}`,
    Array.isArray(message)
      ? "call wait() for each message, as in Promise.all(answers.map((each) => outbox.wait(each)))"
      : "await the enqueue, commit, and pass its result as the first argument",
  );
}
