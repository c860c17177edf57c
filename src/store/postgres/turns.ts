/**
 * Lets destinations take turns. A runner has its turns in memory, and stores them now and then, so
 * that the next runner of the same kinds continues them.
 */
import type { Dispatch } from "../../core/dispatch.ts";
import { PRIORITIES, rankOf } from "../../core/priority.ts";
import { sha256 } from "../../platform/hash.ts";
import type { ClaimLimits, Settlement } from "../delivery.ts";
import { jsonOf, type Queries } from "./queries.ts";
import { hasRevision } from "./version.ts";

/** Twice the number of destinations among which `outbox.walk_lanes` goes by their last starts. */
const STARTS_KEPT = 32;
/** A runner may be killed, so it also stores after its first outcomes, and after each so many. */
const STORE_EVERY = 256;

type Start = readonly [toKey: string, at: number];
type Stored = { readonly walked_to: string; readonly starts: string };

export class Turns {
  /** Where the next claim begins to look, as `outbox.claim_level` describes it. */
  walkedTo: string;
  /** For each priority, the latest claims by `to_key`, oldest first. */
  readonly starts: readonly Map<string, number>[];
  /** The same for attempts that have ended. A claim that was given back has not used its turn. */
  private readonly served: readonly Map<string, number>[];
  private readonly running = new WeakMap<Dispatch, readonly [rank: number, Start]>();
  private readonly search: string;
  private latest: number;
  private outcomes = 0;
  private stored = 0;

  constructor(search = "", stored: Stored | null = null) {
    const starts = JSON.parse(stored?.starts ?? "[]") as Start[][];
    this.search = search;
    this.walkedTo = stored?.walked_to ?? "";
    this.starts = PRIORITIES.map((_, rank) => new Map(starts[rank]));
    this.served = structuredClone(this.starts);
    this.latest = Math.max(0, ...starts.flat().map(([, at]) => at));
  }

  static async load(db: Queries, kinds: string): Promise<Turns> {
    const search = sha256(kinds);
    const sql = `SELECT walked_to, starts FROM outbox.dispatch_turns WHERE search = $search`;
    return new Turns(
      search,
      (await hasRevision(db, "turns")) ? await db.get(sql, { search }) : null,
    );
  }

  noteStarts(taken: readonly Dispatch[], { priorities }: ClaimLimits): void {
    for (const claim of taken.filter(({ status }) => status === "delivering")) {
      // The starts of one claim have the same time, but must keep their order.
      this.latest = Math.max(claim.updated_at, this.latest) + 1e-6;
      const rank = rankOf(priorities, claim.kind);
      const start = [shortKey(claim.deliver_to), this.latest] as const;
      remember(this.starts[rank], start);
      this.running.set(claim, [rank, start]);
    }
  }

  async noteOutcomes(db: Queries, settle: readonly Settlement[], isEnding: boolean): Promise<void> {
    for (const { claim, outcome } of settle) {
      const found = this.running.get(claim);
      if (found === undefined || outcome.kind === "released") continue;
      remember(this.served[found[0]], found[1]);
      this.outcomes += 1;
    }
    if (this.outcomes - this.stored <= (isEnding ? 0 : Math.min(this.stored, STORE_EVERY))) return;
    this.stored = this.outcomes;
    if (!(await hasRevision(db, "turns"))) return;
    const starts = this.served.map((each) => [...each].toSorted((a, b) => a[1] - b[1]));
    const positions = this.walkedTo
      .split("\x1f")
      .map((at, rank) => at && starts[rank]?.at(-1)?.[0]);
    await db.run(
      `INSERT INTO outbox.dispatch_turns VALUES ($search, outbox.clock(), $walkedTo, $starts)
       ON CONFLICT (search) DO UPDATE SET at = excluded.at, walked_to = $walkedTo, starts = $starts`,
      { search: this.search, walkedTo: positions.join("\x1f"), starts: jsonOf(starts) },
    );
  }
}

function remember(starts: Map<string, number> | undefined, [key, at]: Start): void {
  starts?.delete(key);
  starts?.set(key, at);
  if (starts && starts.size > STARTS_KEPT) starts.delete(starts.keys().next().value ?? key);
}

/** Returns what `outbox.short_key` does. */
function shortKey(whole: string): string {
  if (Buffer.byteLength(whole) <= 256) return whole;
  return Array.from(whole).slice(0, 256).join("") + sha256(whole);
}
