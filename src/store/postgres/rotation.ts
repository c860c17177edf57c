/** The turns of destinations within one priority, as one runner sees them. */

/**
 * How many destinations have their latest start remembered. `outbox.walk_lanes` orders up to half
 * as many by those starts. More destinations than that take their turns by name.
 */
const STARTS_KEPT = 32;
/** After this many starts, a search by name skips the destinations that are new in this round. */
const SKIP_EVERY = 64;

export interface DestinationStart {
  readonly seq: number;
  readonly to_key: string;
  readonly at: number;
  /** The start before this one at its destination. */
  readonly previous?: number | undefined;
  /** Whether the search that made this claim went by name. */
  readonly isByName?: boolean;
}

/** One pass of the search through all names. */
interface Round {
  readonly beganAt: number;
  startsUntilSkip: number;
  skipped: number;
}

/**
 * A start as it is stored for the next runner. That runner's search continues after the latest
 * start with `is_position`, or at that start if its claim was given back.
 */
export interface StoredStart extends DestinationStart {
  readonly is_position: boolean;
  readonly is_given_back: boolean | null;
  readonly round: Round | null;
}

export class Rotation {
  /** This priority's part of the cursor `walked_to`, explained at the top of schema/choose.sql. */
  position = "";
  /** The time of the latest claim by `to_key`, oldest first. */
  readonly starts: Map<string, number> = new Map();
  /** The first claim that was given back at each destination since its latest claim. */
  readonly givenBack: Map<string, DestinationStart> = new Map();
  /** The latest start at each destination whose attempt has ended. */
  private readonly served = new Map<string, DestinationStart>();
  private round: Round | null = null;
  /** The latest rewind: the search went back to the start `to`, from the start at time `from`. */
  private rewound: { readonly to: DestinationStart; readonly from: number } | null = null;
  private latest = 0;

  /** @param stored oldest first */
  constructor(stored: readonly StoredStart[]) {
    for (const start of stored) {
      const { to_key, at, is_given_back } = start;
      (is_given_back ? this.givenBack : this.served).set(to_key, start);
      if (!is_given_back) this.starts.set(to_key, at);
      this.latest = at;
      if (!start.is_position) continue;
      this.position = is_given_back ? justBefore(to_key) : to_key;
      this.round = start.round;
    }
  }

  toStored(): Omit<StoredStart, "to_key">[] {
    const next = this.rewound?.from === this.latest ? this.rewound.to : undefined;
    const givenBack = new Set([...this.givenBack.values(), ...(next ? [next] : [])]);
    const leadsThere = (start: DestinationStart): boolean =>
      start === next || (!givenBack.has(start) && start.at < (next?.at ?? Infinity));

    return [...this.served.values(), ...givenBack].map((start) => ({
      seq: start.seq,
      at: start.at,
      is_given_back: givenBack.has(start),
      is_position: this.position !== "" && leadsThere(start),
      round: this.round,
    }));
  }

  /** Records how far the search has come. A round begins when it wraps to an earlier name. */
  moveTo(position: string, now: number): void {
    if (position === "") this.round = null;
    else if (this.round === null || position < this.position) this.beginRound(now);
    this.position = position;
  }

  /** When the round began, if it is time to skip the destinations that have come since. */
  get skipsSince(): number | null {
    return this.round !== null && this.round.startsUntilSkip <= 0 ? this.round.beganAt : null;
  }

  /** @param nextKey the destination after the skipped ones; null if they were the last */
  skip(count: number, nextKey: string | null, now: number): void {
    if (this.round === null) return;
    this.round.skipped += count;
    this.round.startsUntilSkip = SKIP_EVERY;
    if (nextKey === null) this.beginRound(now);
    this.position = justBefore(nextKey ?? "");
  }

  noteStart(seq: number, to_key: string, now: number): DestinationStart {
    // The starts of one claim have the same time, but must keep their order.
    this.latest = Math.max(now, this.latest) + 1e-6;
    const previous = this.starts.get(to_key);
    const start = { seq, to_key, at: this.latest, previous, isByName: this.position !== "" };
    remember(this.starts, to_key, start.at);
    this.givenBack.delete(to_key);
    if (this.round !== null) this.round.startsUntilSkip -= 1;
    return start;
  }

  noteEnd(start: DestinationStart): void {
    remember(this.served, start.to_key, start);
  }

  /**
   * Gives a destination its turn back after a claim that never started. If there are several such
   * claims, the search goes back to the earliest.
   */
  giveBack(start: DestinationStart): void {
    const { to_key, at, previous = 0 } = start;
    if (at <= (this.starts.get(to_key) ?? 0)) {
      this.starts.set(to_key, previous);
      remember(this.givenBack, to_key, start);
    }

    // While a prefetch holds their messages, many destinations can look like few.
    const goesByName = this.position !== "" || start.isByName === true;
    const { rewound } = this;
    if (!goesByName || (rewound && rewound.to.at <= at && at <= rewound.from)) return;
    this.rewound = { to: start, from: this.latest };
    this.position = justBefore(to_key);
  }

  /**
   * Delays the next skip by as many starts as the last round skipped, so that no destination is
   * skipped twice. A destination whose message keeps being replaced always looks new.
   */
  private beginRound(now: number): void {
    const startsUntilSkip = SKIP_EVERY + (this.round?.skipped ?? 0);
    this.round = { beganAt: now, startsUntilSkip, skipped: 0 };
  }
}

/** Returns a position from which this destination is the next, whatever names are added. */
function justBefore(key: string): string {
  const characters = Array.from(key);
  const last = characters.pop()?.codePointAt(0) ?? 0;
  // Names contain neither control characters nor surrogates.
  if (last > 0x20)
    characters.push(String.fromCodePoint(last === 0xe000 ? 0xd7ff : last - 1, 0x10ffff));
  return `${characters.join("")}\x02`;
}

function remember<T>(starts: Map<string, T>, key: string, start: T): void {
  starts.delete(key);
  starts.set(key, start);
  if (starts.size > STARTS_KEPT) starts.delete(starts.keys().next().value ?? key);
}
