/**
 * Schedules the lookups of host names, so that a silent name server delays no other name. Every
 * address comes from the system's resolver, which alone knows the hosts file, search domains and
 * VPNs. But its lookups cannot be cancelled, and each blocks one of a few threads that the
 * application needs too. So `resolve` first tries the cache, and requests for the same name share
 * one lookup. All threads but one take names in the order of arrival. A name that is waiting or
 * slow is also probed, with DNS queries that need no thread. The last thread is reserved for names
 * whose probe says that they will not block, the fastest first. A probe only decides when and how
 * the system is asked, and never supplies an address.
 */
import type { Clock } from "../../core/clock.ts";
import { hostClock } from "../../platform/host.ts";
import { type Family, hostNameSystem, type NameSystem } from "./name_system.ts";
import { probe } from "./probe.ts";

/** The limits of the cache are documented in docs/reference/limits.md#delivery. */
const CACHE_MS = 30_000;
const CACHED_NAMES = 10_000;
/** After a failed request, the cached answer is used if a new lookup takes longer than this. */
const RECHECK_MS = 1_000;
/** A lookup that has a thread is probed only if it takes longer than this. */
const USUAL_MS = 250;

interface Lookup extends PromiseWithResolvers<readonly string[]> {
  readonly name: string;
  /**
   * The families that the system has been asked for: 0 is every IP version, and 4 is IPv4 alone.
   */
  readonly asked: Set<Family>;
  /** The family that the probe found safe to ask for, and after how many whole seconds. */
  answered?: { readonly family: Family; readonly afterS: number };
  /** How many requests wait for it. */
  requests: number;
  /** Ends its probe. */
  readonly ended: AbortController;
}

interface Answer {
  readonly addresses: readonly string[];
  readonly untilMs: number;
  isDoubted: boolean;
}

export class NameLookups {
  private readonly system: NameSystem;
  private readonly clock: Clock;
  /** Oldest first. */
  private readonly cache = new Map<string, Answer>();
  /**
   * The lookups that are waiting or running, oldest first. A waiting lookup is removed when its
   * last request aborts, so the runner's slots limit their number.
   */
  private readonly unfinished = new Map<string, Lookup>();
  private readonly busyThreads = { ordinary: 0, reserved: 0 };

  constructor(system: NameSystem, clock: Clock) {
    this.system = system;
    this.clock = clock;
  }

  /** If the signal aborts, the promise may never settle. */
  async resolve(name: string, signal: AbortSignal): Promise<readonly string[]> {
    signal.throwIfAborted();
    const cached = this.cached(name);
    if (cached === undefined) return this.join(name, signal);
    if (!cached.isDoubted) return cached.addresses;

    // A request to these addresses has failed. The receiver's outage may affect its name server
    // too, so the old addresses are used if the new lookup is slow or fails.
    const waiting = new AbortController();
    const found = await Promise.race([
      this.join(name, waiting.signal).catch(() => {}),
      this.clock.sleep(RECHECK_MS, waiting.signal),
    ]);
    waiting.abort("ended");
    cached.isDoubted = false;
    return found ?? cached.addresses;
  }

  /** Whether `resolve` would return an answer without a lookup. */
  isCached(name: string): boolean {
    return this.cached(name)?.isDoubted === false;
  }

  /** Makes the next request look the name up again. */
  doubt(name: string): void {
    const cached = this.cache.get(name);
    if (cached !== undefined) cached.isDoubted = true;
  }

  private join(name: string, signal: AbortSignal): Promise<readonly string[]> {
    const lookup = this.unfinished.get(name) ?? this.begin(name);
    const leave = (): void => {
      lookup.requests -= 1;
      if (lookup.requests === 0 && !lookup.asked.has(0)) this.end(lookup);
    };
    lookup.requests += 1;
    signal.addEventListener("abort", leave);
    return lookup.promise.finally(() => signal.removeEventListener("abort", leave));
  }

  private cached(name: string): Answer | undefined {
    const answer = this.cache.get(name);
    return answer && answer.untilMs > this.clock.monotonicMs() ? answer : undefined;
  }

  private begin(name: string): Lookup {
    const { system, clock } = this;
    const asked = new Set<Family>();
    const ended = new AbortController();
    const lookup: Lookup = { name, asked, ended, requests: 0, ...Promise.withResolvers() };
    this.unfinished.set(name, lookup);
    this.startNext();

    const startMs = clock.monotonicMs();
    const onAnswer = (family: Family): void => {
      if (lookup.answered?.family === 0 && !asked.has(0)) return;
      lookup.answered = { family, afterS: Math.floor((clock.monotonicMs() - startMs) / 1_000) };
      this.startNext();
    };
    clock
      .sleep(asked.has(0) ? USUAL_MS : 0, ended.signal)
      .then(() => probe(name, { system, clock, signal: ended.signal, onAnswer }))
      .catch(() => {}); // without a probe, the name waits for an ordinary thread
    return lookup;
  }

  private end(lookup: Lookup): void {
    if (this.unfinished.get(lookup.name) === lookup) this.unfinished.delete(lookup.name);
    lookup.ended.abort("ended");
  }

  private startNext(): void {
    const ordinary = Math.max(1, this.system.threads() - 1);
    let fastest: Lookup | undefined;
    for (const lookup of this.unfinished.values()) {
      const { asked, answered } = lookup;
      if (this.busyThreads.ordinary < ordinary && !asked.has(0))
        void this.ask(lookup, 0, "ordinary");
      if (answered === undefined || asked.has(answered.family)) continue;
      if (answered.afterS < (fastest?.answered?.afterS ?? Infinity)) fastest = lookup;
    }

    if (this.busyThreads.reserved === 0 && fastest?.answered !== undefined)
      void this.ask(fastest, fastest.answered.family, "reserved");
  }

  private async ask(
    lookup: Lookup,
    family: Family,
    thread: "ordinary" | "reserved",
  ): Promise<void> {
    lookup.asked.add(family);
    this.busyThreads[thread] += 1;

    try {
      const addresses = await this.system.lookup(lookup.name, family);
      if (family === 0 || !lookup.ended.signal.aborted) this.remember(lookup.name, addresses);
      lookup.resolve(addresses);
      this.end(lookup);
    } catch (error) {
      // Asking for IPv4 alone was only the probe's shortcut. If that fails, the requests keep
      // waiting for the lookup of every IP version.
      if (family !== 0) return;
      lookup.reject(error);
      this.end(lookup);
    } finally {
      this.busyThreads[thread] -= 1;
      this.startNext();
    }
  }

  private remember(name: string, addresses: readonly string[]): void {
    const nowMs = this.clock.monotonicMs();
    this.cache.delete(name);
    for (const [oldest, { untilMs }] of this.cache) {
      if (untilMs > nowMs && this.cache.size < CACHED_NAMES) break;
      this.cache.delete(oldest);
    }
    this.cache.set(name, { addresses, untilMs: nowMs + CACHE_MS, isDoubted: false });
  }
}

export const hostLookups: NameLookups = new NameLookups(hostNameSystem, hostClock);

export function resolveName(name: string, signal: AbortSignal): Promise<readonly string[]> {
  return hostLookups.resolve(name, signal);
}
