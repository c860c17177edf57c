/** The system's resolver, its settings, and DNS queries to its name servers. */
import { hostClock } from "../../platform/host.ts";

/** What the system is asked for: 0 is every IP version that the host has, and 4 is IPv4 alone. */
export type Family = 0 | 4;

/**
 * Rejects unless the name has such addresses. A patient query waits for a late answer, and any
 * other soon goes on to the next name server. c-ares cannot do both at once.
 */
type Query = (name: string, version: 4 | 6, isPatient: boolean) => Promise<unknown>;

export interface NameSystem {
  readonly lookup: (name: string, family: Family) => Promise<readonly string[]>;
  /** How many calls of `lookup` can run at once. */
  readonly threads: () => number;
  /** Whether `lookup` needs no name server for this name. */
  readonly isOnHost: (name: string) => boolean;
  /** The names that `lookup` tries before this one. */
  readonly searchedFirst: (name: string) => readonly string[];
  /** The signal says when the queries are no longer needed. */
  readonly openQueries: (signal: AbortSignal) => Query;
}

const REREAD_MS = 30_000;

/** A hosts file that blocks advertisements has many megabytes, so it is not read for each name. */
const wordsOfHosts = renewed(() => `${readLowerCase("/etc/hosts").replace(/#.*|[\t\r\n]/g, " ")} `);

const search = renewed(() => searchIn(readLowerCase("/etc/resolv.conf"), process.env));

/**
 * All probes share these, because in some builds of Node a resolver holds a descriptor until it is
 * collected. A resolver reads its settings only once.
 */
const resolvers = renewed(() => {
  const { Resolver } = process.getBuiltinModule("node:dns").promises;
  const hasty = new Resolver({ timeout: 500, tries: 1 });
  return { hasty, patient: new Resolver({ timeout: 5_000, tries: 1 }), probes: 0 };
});

export const hostNameSystem: NameSystem = {
  async lookup(name, family) {
    const { promises, ADDRCONFIG } = process.getBuiltinModule("node:dns");
    // The hint spares the queries for an IP version that the host lacks, but would hide its ::1.
    const hints = isOnHost(name) ? 0 : ADDRCONFIG;
    const found = await promises.lookup(name, { all: true, family, hints });
    return found.map(({ address }) => address);
  },
  threads: lookupThreads,
  isOnHost,
  searchedFirst(name) {
    const { domains, ndots } = search();
    const isAbsolute = name.endsWith(".") || name.split(".").length > ndots;
    return isAbsolute ? [] : domains.map((domain) => `${name}.${domain}`);
  },
  openQueries(signal) {
    const shared = resolvers();
    const { hasty, patient } = shared;
    shared.probes += 1;
    signal.addEventListener("abort", () => {
      shared.probes -= 1;
      if (shared.probes === 0) for (const resolver of [hasty, patient]) resolver.cancel();
    });
    return async (name, version, isPatient) =>
      (isPatient ? patient : hasty)[`resolve${version}`](name);
  },
};

/** A runtime sizes its pool once, so a later change of these variables does not count. */
const { UV_THREADPOOL_SIZE: POOL_SIZE, GOMAXPROCS } = process.env;

/** Node gives lookups half of its pool. Bun gives them all, by default a thread for each core. */
function lookupThreads(): number {
  if (!("bun" in process.versions)) return Math.ceil((Number(POOL_SIZE) || 4) / 2);
  const cores = process.getBuiltinModule("node:os").availableParallelism();
  return Number(POOL_SIZE) || Number(GOMAXPROCS) || cores;
}

function isOnHost(name: string): boolean {
  return /(?:^|\.)localhost\.?$/.test(name) || wordsOfHosts().includes(` ${name} `);
}

/** Reads the search domains as in resolv.conf(5), where the last value wins. */
export function searchIn(
  text: string,
  env: Readonly<Record<string, string | undefined>>,
): { readonly domains: readonly string[]; readonly ndots: number } {
  const all = `${text}\noptions ${env["RES_OPTIONS"] ?? ""}`;
  const last = (pattern: RegExp): string | undefined => [...all.matchAll(pattern)].at(-1)?.[1];
  const domains = env["LOCALDOMAIN"] ?? last(/^(?:search|domain)[ \t](.*)/gm) ?? "";
  const ndots = Number(last(/^options.*[ \t]ndots:(\d+)/gm) ?? 1);
  return { domains: domains.match(/[^\s.]\S*/g) ?? [], ndots };
}

function readLowerCase(path: string): string {
  try {
    return process.getBuiltinModule("node:fs").readFileSync(path, "latin1").toLowerCase();
  } catch {
    return "";
  }
}

/** Makes a value when it is needed, and keeps it for REREAD_MS. */
function renewed<T>(make: () => T): () => T {
  let kept: { readonly value: T; readonly untilMs: number } | undefined;
  return () => {
    const nowMs = hostClock.monotonicMs();
    if (kept === undefined || nowMs >= kept.untilMs)
      kept = { value: make(), untilMs: nowMs + REREAD_MS };
    return kept.value;
  };
}
