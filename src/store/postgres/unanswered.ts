/**
 * Remembers the claims whose answers never arrived. Such a call may have committed, and its
 * messages would then lose an attempt that never started.
 *
 * 1. A failed call records its token prefix here, under its holder. The record is kept by URL and
 *    outside the store, because a store is closed after an error.
 * 2. The holder's next claim brings those prefixes. The server releases their messages, and only
 *    then are they forgotten. The server releases no claim of another holder in that call.
 * 3. Another worker of this process may reach the server first. After a long outage it would find
 *    the leases over, and could dead-letter the messages. So it first releases them in the holder's
 *    name. It does not forget them, because it may have overtaken the failed call.
 */
import { jsonOf, type Queries } from "./queries.ts";

/** How many calls of one holder are remembered. Claims of further ones last until their leases end. */
const MOST_CALLS = 64;

const BY_URL = new Map<string, UnansweredClaims>();

/** Returns the record that all runners, drains and calls of `outbox.deliver` in a process share. */
export function unansweredAt(url: string): UnansweredClaims {
  const claims = BY_URL.get(url) ?? new UnansweredClaims();
  BY_URL.set(url, claims);
  return claims;
}

export class UnansweredClaims {
  /** Token prefixes by holder. A list is replaced whenever it changes. */
  private readonly prefixes = new Map<string, readonly string[]>();
  /** The holders with a prefix that nobody has released yet. */
  private readonly unreleased = new Set<string>();

  of(holder: string): readonly string[] {
    return this.prefixes.get(holder) ?? [];
  }

  add(holder: string, tokenPrefix: string): void {
    if (this.of(holder).length >= MOST_CALLS) return;
    this.prefixes.set(holder, [...this.of(holder), tokenPrefix]);
    this.unreleased.add(holder);
  }

  /** @param released the prefixes that an answered claim of this holder has brought */
  forget(holder: string, released: readonly string[]): void {
    if (released.length === 0) return;

    const left = this.of(holder).filter((each) => !released.includes(each));
    this.prefixes.set(holder, left);
    if (left.length > 0) return;
    this.prefixes.delete(holder);
    this.unreleased.delete(holder);
  }

  /** Releases the claims of all holders except this one. */
  async releaseOthers(db: Queries, own: string): Promise<void> {
    for (const holder of this.unreleased) {
      if (holder === own) continue;
      const prefixes = this.of(holder);
      await release(db, holder, prefixes);
      if (this.of(holder) === prefixes) this.unreleased.delete(holder);
    }
  }
}

/** Uses one statement, so that no round trip lies within the claim lock. */
async function release(db: Queries, holder: string, prefixes: readonly string[]): Promise<void> {
  await db.run(
    `SELECT outbox.release_unanswered(
       outbox.begin_claim(jsonb_populate_record(NULL::outbox.claim_terms, $terms::jsonb)),
       $prefixes::jsonb)::text
     FROM set_config('enable_seqscan', 'off', true)`,
    { terms: jsonOf({ holder }), prefixes: jsonOf(prefixes) },
  );
}
