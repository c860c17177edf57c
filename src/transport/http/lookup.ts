/**
 * Looks up host names, so that a silent name server delays no other name.
 *
 * Every answer comes from the system's resolver, which alone knows the hosts file, search domains
 * and VPNs. But it cannot be cancelled, and it blocks one of a few threads that the application
 * needs too. So DNS queries, which need no thread, first show whether a name would block it. Such
 * names share one thread.
 */
import type { Resolver } from "node:dns/promises";
import type { Clock } from "../../core/clock.ts";
import { hostClock } from "../../platform/host.ts";
import { errorCode } from "./failures.ts";

/** The limits are in docs/reference/limits.md#delivery. */
const CACHE_MS = 30_000;
const CACHED_NAMES = 10_000;
/** A name counts as silent if its name server takes longer than this, until it does answer. */
const PROMPT_MS = 1_000;
/** A query goes on to the next name server early, so that a silent first one delays no name. */
const QUERY = { timeout: 500, tries: 4 };
/** A resolver reports SERVFAIL for a name whose own servers have left it waiting. */
const UNANSWERED = /ETIMEOUT|ESERVFAIL|ECANCELLED/;

/** An IP version; 0 is both. */
type Family = 0 | 4 | 6;

export interface NameSystem {
  readonly lookup: (name: string, family: Family) => Promise<readonly string[]>;
  readonly newResolver: () => Pick<Resolver, "resolve4" | "resolve6" | "cancel">;
  readonly isInHostsFile: (name: string) => boolean;
  /** How many calls of `lookup` can run at once. */
  readonly threads: number;
}

interface Lookup extends PromiseWithResolvers<readonly string[]> {
  readonly name: string;
  /** How its name server has answered. Unset during the first query. */
  server?: "prompt" | "late" | "silent";
  family: Family;
  /** How many requests wait for it. */
  requests: number;
  /** Ends its queries. */
  readonly dequeued: AbortController;
}

export class NameLookups {
  private readonly system: NameSystem;
  private readonly clock: Clock;
  /** Oldest first. */
  private readonly cache = new Map<string, { addresses: readonly string[]; untilMs: number }>();
  /** A name leaves with its last request, so the queue is no longer than the runner has slots. */
  private readonly queued = new Map<string, Lookup>();
  private readonly running = new Map<string, Lookup>();

  constructor(system: NameSystem, clock: Clock) {
    this.system = system;
    this.clock = clock;
  }

  /** If the signal aborts, the promise may never settle. */
  async resolve(name: string, signal: AbortSignal): Promise<readonly string[]> {
    signal.throwIfAborted();
    const cached = this.cache.get(name);
    if (cached !== undefined && cached.untilMs > this.clock.monotonicMs()) return cached.addresses;
    const lookup = this.running.get(name) ?? this.queued.get(name) ?? this.enqueue(name);
    const leave = (): void => {
      lookup.requests -= 1;
      if (lookup.requests === 0) this.dequeue(lookup);
    };
    lookup.requests += 1;
    signal.addEventListener("abort", leave);
    return lookup.promise.finally(() => signal.removeEventListener("abort", leave));
  }

  private enqueue(name: string): Lookup {
    const dequeued = new AbortController();
    const lookup: Lookup = { name, family: 0, requests: 0, dequeued, ...Promise.withResolvers() };
    this.queued.set(name, lookup);
    // Only a search domain completes a name without a dot, so no customer's server is asked.
    if (!name.includes(".") || this.system.isInHostsFile(name)) this.classify(lookup, "prompt");
    else this.queryWhileQueued(lookup).catch(() => this.classify(lookup, "silent"));
    return lookup;
  }

  private dequeue(lookup: Lookup): void {
    if (this.queued.get(lookup.name) === lookup) this.queued.delete(lookup.name);
    lookup.dequeued.abort();
  }

  /** A query is repeated, because a packet may be lost, and a resolver caches a late answer. */
  private async queryWhileQueued(lookup: Lookup): Promise<void> {
    const { signal } = lookup.dequeued;
    const resolver = this.system.newResolver();
    signal.addEventListener("abort", () => resolver.cancel());
    while (!signal.aborted) {
      const answers: { family: Family; hasAddresses: boolean }[] = [];
      const query = async (family: 4 | 6): Promise<void> => {
        const code = await resolver[`resolve${family}`](lookup.name).then(() => null, errorCode);
        if (!UNANSWERED.test(code ?? "")) answers.push({ family, hasAddresses: code === null });
      };
      const deadline = this.clock.sleep(PROMPT_MS, signal);
      const both = Promise.all([query(4), query(6)]);
      await Promise.race([both, deadline]);
      // Some servers ignore the queries for one IP version.
      const family = answers.length === 2 ? 0 : answers.find((it) => it.hasAddresses)?.family;
      lookup.family = family ?? 0;
      if (family !== undefined) return this.classify(lookup, "prompt");
      this.classify(lookup, lookup.server ?? "silent");
      void both.then(() => {
        const isLate = answers.length === 2 && lookup.server === "silent";
        return isLate && this.classify(lookup, "late");
      });
      await deadline;
    }
  }

  private classify(lookup: Lookup, server: NonNullable<Lookup["server"]>): void {
    lookup.server = server;
    this.startNext();
  }

  private startNext(): void {
    if (this.running.size >= this.system.threads) return;
    const first = (server: Lookup["server"]): Lookup | undefined =>
      [...this.queued.values()].find((each) => each.server === server);
    // Any running lookup may turn out to block, so a silent name never starts beside another.
    const silent = this.running.size === 0 ? first("silent") : undefined;
    const next = first("prompt") ?? first("late") ?? silent;
    if (next === undefined) return;
    this.run(next).then(next.resolve, next.reject);
    this.startNext();
  }

  private async run(lookup: Lookup): Promise<readonly string[]> {
    const { name, family } = lookup;
    this.dequeue(lookup);
    this.running.set(name, lookup);
    try {
      const addresses = await this.system.lookup(name, family);
      this.remember(name, addresses);
      return addresses;
    } finally {
      this.running.delete(name);
      this.startNext();
    }
  }

  private remember(name: string, addresses: readonly string[]): void {
    const nowMs = this.clock.monotonicMs();
    for (const [oldest, { untilMs }] of this.cache) {
      if (untilMs > nowMs && this.cache.size < CACHED_NAMES) break;
      this.cache.delete(oldest);
    }
    this.cache.set(name, { addresses, untilMs: nowMs + CACHE_MS });
  }
}

/** A hosts file that blocks advertisements has many megabytes, so it is not read for each name. */
let hosts = { text: "", untilMs: -Infinity };

function isInHostsFile(name: string): boolean {
  const nowMs = hostClock.monotonicMs();
  if (nowMs >= hosts.untilMs) hosts = { text: readHostsFile(), untilMs: nowMs + CACHE_MS };
  return hosts.text.includes(` ${name} `);
}

/** Returns its words, each between spaces. */
function readHostsFile(): string {
  try {
    const text = process.getBuiltinModule("node:fs").readFileSync("/etc/hosts", "latin1");
    return `${text.toLowerCase().replace(/#.*|[\t\r\n]/g, " ")} `;
  } catch {
    return "";
  }
}

const lookups = new NameLookups(
  {
    async lookup(name, family) {
      const { lookup } = process.getBuiltinModule("node:dns").promises;
      return (await lookup(name, { all: true, family })).map(({ address }) => address);
    },
    newResolver() {
      const { Resolver } = process.getBuiltinModule("node:dns").promises;
      return new Resolver(QUERY);
    },
    isInHostsFile,
    // Node gives lookups half of its pool. Bun has a thread for each core, and at least two.
    threads: Math.max(2, Number(process.env["UV_THREADPOOL_SIZE"]) / 2 || 0),
  },
  hostClock,
);

export function resolveName(name: string, signal: AbortSignal): Promise<readonly string[]> {
  return lookups.resolve(name, signal);
}
