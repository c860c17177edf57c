/** Finds out with DNS queries whether the system could look up a name without blocking a thread. */
import type { Clock } from "../../core/clock.ts";
import { errorCode } from "./failures.ts";
import type { Family, NameSystem } from "./name_system.ts";

/** A query is repeated, because a packet may be lost, and a resolver caches a late answer. */
const REPEAT_MS = 500;
/** A server counts as one that ignores IPv6 if that answer is so much later than the other. */
const IGNORED_MS = 2_000;
/** A resolver reports SERVFAIL for a name whose own servers have left it waiting. */
const UNANSWERED = /ETIMEOUT|ESERVFAIL|ECANCELLED/;
/** Only a search domain or the local network knows these, so no customer's server is asked. */
const LOCAL = /^[^.]*$|\.local\.?$/;

interface ProbeOptions {
  readonly system: NameSystem;
  readonly clock: Clock;
  /** Ends the queries. */
  readonly signal: AbortSignal;
  /** Gets each way of asking the system that would not block. */
  readonly onAnswer: (family: Family) => void;
}

export async function probe(name: string, options: ProbeOptions): Promise<void> {
  const { system, clock, signal, onAnswer } = options;
  if (signal.aborted) return;
  if (LOCAL.test(name) || system.isOnHost(name)) return onAnswer(0);
  const send = system.openQueries(signal);
  const replies = new Map<string, { hasAddresses: boolean; atMs: number }>();
  const candidates = [name];

  /** The system stops at the first search domain that has the name, and tries the name itself last. */
  const report = (candidate: string): void => {
    const [ipv4, ipv6] = [replies.get(`${candidate} 4`), replies.get(`${candidate} 6`)];
    if (ipv4 && ipv6 && (candidate === name || ipv4.hasAddresses || ipv6.hasAddresses)) onAnswer(0);
    else if (ipv4?.hasAddresses && clock.monotonicMs() - ipv4.atMs >= IGNORED_MS) onAnswer(4);
  };

  const query = async (candidate: string, version: 4 | 6, isPatient: boolean): Promise<void> => {
    const key = `${candidate} ${version}`;
    if (replies.has(key)) return;
    const code = await send(candidate, version, isPatient).then(() => null, errorCode);
    if (UNANSWERED.test(code ?? "") || replies.has(key)) return;
    replies.set(key, { hasAddresses: code === null, atMs: clock.monotonicMs() });
    report(candidate);
  };

  for (let round = 0; !signal.aborted; round++) {
    if (round === 1 && replies.size < 2) candidates.push(...system.searchedFirst(name));
    for (const candidate of candidates) {
      report(candidate);
      for (const version of [4, 6] as const) void query(candidate, version, round % 2 === 1);
    }
    await clock.sleep(REPEAT_MS, signal);
  }
}
