/** The system's resolver, its settings, and DNS queries to its name servers. */
import type { Resolver } from "node:dns/promises";
import { hostClock } from "../../platform/host.ts";
import { orNull } from "../../platform/system.ts";
import { errorCode } from "./failures.ts";

/** What the system is asked for: 0 is every IP version that the host has, and 4 is IPv4 alone. */
export type Family = 0 | 4;

/**
 * Asks one name server, and rejects unless the name has addresses of this IP version. Only a
 * patient query waits for a late answer. It needs its own resolver, because the DNS library
 * (c-ares) shortens a resolver's timeout after quick answers.
 */
type Query = (name: string, version: 4 | 6, isPatient: boolean) => Promise<unknown>;

export interface NameSystem {
  readonly lookup: (name: string, family: Family) => Promise<readonly string[]>;
  /** How many calls of `lookup` can run at once. */
  readonly threads: () => number;
  /** Whether `lookup` needs no name server for this name. */
  readonly isOnHost: (name: string) => boolean;
  /** The names that `lookup` tries before this one, or after it has failed. */
  readonly searched: (name: string, hasFailed: boolean) => readonly string[];
  /** Returns a `Query` for each name server. Abort the signal when they are no longer needed. */
  readonly openQueries: (signal: AbortSignal) => readonly Query[];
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
  const dns = process.getBuiltinModule("node:dns").promises;
  const addresses = new dns.Resolver().getServers();
  const create = (address: string, timeout: number): Resolver => {
    const resolver = new dns.Resolver({ timeout, tries: 1 });
    // A resolver with several servers reports only the last error. A sole server is left as it
    // is, because `getServers` drops the zone of a link-local address.
    if (addresses.length > 1) orNull(() => resolver.setServers([address]));
    return resolver;
  };
  const servers = addresses.map((it) => ({ hasty: create(it, 500), patient: create(it, 5_000) }));
  return { servers, probes: 0 };
});

export const hostNameSystem: NameSystem = {
  async lookup(name, family) {
    const { promises, ADDRCONFIG } = process.getBuiltinModule("node:dns");
    // ADDRCONFIG skips the queries for an IP version that the host has only on loopback. But it
    // also hides names that point to that loopback address, so the host's own names go without it.
    const hints = isOnHost(name) ? 0 : ADDRCONFIG;
    const found = await promises
      .lookup(name, { all: true, family, hints })
      .catch((error: unknown) => {
        if (family !== 0 || !name.includes(".") || !errorCode(error).includes("ENOTFOUND"))
          throw error;
        return promises.lookup(name, { all: true });
      });
    return found.map(({ address }) => address);
  },
  threads: lookupThreads,
  isOnHost,
  searched(name, hasFailed) {
    const { domains, ndots } = search();
    const isAbsolute = name.endsWith(".") || (name.split(".").length > ndots && !hasFailed);
    return isAbsolute ? [] : domains.map((domain) => `${name}.${domain}`);
  },
  openQueries(signal) {
    const shared = resolvers();
    shared.probes += 1;
    signal.addEventListener("abort", () => {
      shared.probes -= 1;
      if (shared.probes > 0) return;
      for (const { hasty, patient } of shared.servers) {
        hasty.cancel();
        patient.cancel();
      }
    });

    return shared.servers.map(
      ({ hasty, patient }) =>
        async (name, version, isPatient) =>
          (isPatient ? patient : hasty)[`resolve${version}`](name),
    );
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
