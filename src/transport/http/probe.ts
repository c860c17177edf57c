/** Finds out with DNS queries whether the system could look up a name without blocking a thread. */
import type { Clock } from "../../core/clock.ts";
import { errorCode } from "./failures.ts";
import type { Family, NameSystem } from "./name_system.ts";

/** A query is repeated, because a packet may be lost, and a resolver caches a late answer. */
const REPEAT_MS = 500;
/** A server is taken to ignore IPv6 queries once its IPv4 answer has been alone for this long. */
const IGNORED_MS = 2_000;
/**
 * Names such as `db` and `printer.local`. Only a search domain or the local network knows them, so
 * no customer's name server is asked.
 */
const LOCAL = /^[^.]*(?:\.local\.?)?$/;

/**
 * If name servers disagree, the reply that comes first in this list counts. `failed` (SERVFAIL)
 * means that the name's own servers left the resolver waiting, so it may be slow the next time too.
 */
const REPLIES = ["addresses", "none", "silent", "failed", "refused"] as const;
type Reply = (typeof REPLIES)[number];

interface ProbeOptions {
  readonly system: NameSystem;
  readonly clock: Clock;
  /** Ends the queries. */
  readonly signal: AbortSignal;
  /** Called with each family that the system could look up without blocking. */
  readonly onAnswer: (family: Family) => void;
}

export async function probe(name: string, options: ProbeOptions): Promise<void> {
  const { system, clock, signal, onAnswer } = options;
  const isLocal = (): boolean => LOCAL.test(name) || system.isOnHost(name);
  if (!signal.aborted && isLocal()) {
    onAnswer(0);
    await clock.sleep(REPEAT_MS, signal);
  }
  if (signal.aborted || system.isOnHost(name)) return;

  const servers = system.openQueries(signal);
  const replies = new Map<string, { byServer: Reply[]; atMs: number }>();

  const replyTo = (candidate: string, version: 4 | 6): Reply =>
    REPLIES.find((it) => replies.get(`${candidate} ${version}`)?.byServer.includes(it)) ?? "silent";
  const isSettled = (candidate: string, version: 4 | 6): boolean =>
    !["silent", "failed"].includes(replyTo(candidate, version));
  const isNameSettled = (): boolean => isSettled(name, 4) && isSettled(name, 6);

  /**
   * Calls `onAnswer` if the replies so far allow a lookup. One candidate with addresses is enough,
   * because the system stops at the first search domain that has the name.
   */
  const report = (candidate: string): void => {
    const both = [replyTo(candidate, 4), replyTo(candidate, 6)];
    const isFound = both.includes("addresses") && !both.includes("silent");
    const sinceIpv4Ms = clock.monotonicMs() - (replies.get(`${candidate} 4`)?.atMs ?? 0);
    const ignoresIpv6 = both[0] === "addresses" && sinceIpv4Ms >= IGNORED_MS;
    if (isFound || isNameSettled()) onAnswer(0);
    else if (ignoresIpv6) onAnswer(4);
  };

  /** Like the system, asks further servers only if the first has not helped. */
  const query = (candidate: string, version: 4 | 6, round: number): void => {
    const key = `${candidate} ${version}`;
    const record = (server: number, reply: Reply): void => {
      if (isSettled(candidate, version)) return;
      const before = replies.get(key)?.byServer ?? servers.map((): Reply => "silent");
      replies.set(key, { byServer: before.with(server, reply), atMs: clock.monotonicMs() });
      report(candidate);
    };

    if (isSettled(candidate, version)) return;
    const serversToAsk = servers.slice(0, round === 0 ? 1 : undefined);
    for (const [server, send] of serversToAsk.entries())
      send(candidate, version, round % 2 === 1).then(
        () => record(server, "addresses"),
        (error: unknown) => record(server, replyOf(errorCode(error))),
      );
  };

  for (let round = 0; !signal.aborted; round++) {
    const triesSearchDomains = round > 0 && !isNameSettled();
    const searched = triesSearchDomains ? system.searched(name, replyTo(name, 4) === "failed") : [];
    for (const candidate of [name, ...searched]) {
      report(candidate);
      for (const version of [4, 6] as const) query(candidate, version, round);
    }
    await clock.sleep(REPEAT_MS, signal);
  }
}

function replyOf(code: string): Reply {
  if (/ENOTFOUND|ENODATA/.test(code)) return "none";
  if (/ETIMEOUT|ECANCELLED/.test(code)) return "silent";
  return code.includes("ESERVFAIL") ? "failed" : "refused";
}
