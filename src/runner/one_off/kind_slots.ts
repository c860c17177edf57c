/**
 * The slots of each kind, which all calls of `outbox.deliver` on one outbox share. A message takes
 * a slot before its claim, which may then be refused. So a call that finds a kind full waits for
 * the answers to such claims, although it never waits for the attempts of other calls.
 */

/** Counts the active messages by kind, lane or pool. */
export class Counts {
  private readonly counts = new Map<unknown, number>();

  of(key: unknown): number {
    return this.counts.get(key) ?? 0;
  }

  add(key: unknown, change: 1 | -1): void {
    const count = this.of(key) + change;
    if (count === 0) this.counts.delete(key);
    else this.counts.set(key, count);
  }
}

export class KindSlots {
  readonly active: Counts = new Counts();
  /** The kinds of each claim that has no answer yet, oldest first. */
  private readonly claims = new Map<Promise<void>, readonly string[]>();

  /** Notes a claim until it has ended. By then it must have given back the slots that it refused. */
  noteClaim(claim: Promise<void>, kinds: readonly string[]): Promise<void> {
    const ended: Promise<void> = claim.catch(() => {}).then(() => void this.claims.delete(ended));
    this.claims.set(ended, kinds);
    return claim;
  }

  /** Resolves when the oldest claim of one of these kinds has ended; null if none is under way. */
  nextAnswer(kinds: ReadonlySet<string>): Promise<void> | null {
    for (const [ended, claimed] of kinds.size > 0 ? this.claims : [])
      if (claimed.some((kind) => kinds.has(kind))) return ended;
    return null;
  }
}
