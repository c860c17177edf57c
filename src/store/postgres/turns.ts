/**
 * Lets destinations take turns. A runner has its turns in memory, and stores them now and then, so
 * that the next runner of the same kinds continues them. It stores a message's `seq` in place of
 * its destination, so that it cannot write back a destination that was purged meanwhile.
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

/** Begins the `search` of these rows. Those of runners before 0.7.0 hold destinations. */
const BY_SEQ = "seq ";

interface Start {
  readonly seq: number;
  readonly at: number;
}
type RankedStart = Start & { readonly rank: number; readonly to_key: string };
/** The search of a priority continues after its latest start that `is_position`. */
type StoredStart = RankedStart & { readonly is_position: boolean };

export class Turns {
  /** Where the next claim begins to look, as `outbox.claim_level` describes it. */
  walkedTo: string;
  /** For each priority, the latest claims by `to_key`, oldest first. */
  readonly starts: readonly Map<string, number>[];
  /** The same for attempts that have ended. A claim that was given back has not used its turn. */
  private readonly served: readonly Map<string, Start>[];
  private readonly running = new WeakMap<Dispatch, RankedStart>();
  private readonly search: string;
  private latest: number;
  private outcomes = 0;
  private stored = 0;

  /** @param stored oldest first */
  constructor(search = "", stored: readonly StoredStart[] = []) {
    const levels = PRIORITIES.map((_, rank) => stored.filter((start) => start.rank === rank));
    const positions = levels.map((starts) => starts.findLast((it) => it.is_position)?.to_key ?? "");
    this.search = search;
    this.walkedTo = positions.some(Boolean) ? positions.join("\x1f") : "";
    this.starts = levels.map((starts) => new Map(starts.map((it) => [it.to_key, it.at])));
    this.served = levels.map((starts) => new Map(starts.map((it) => [it.to_key, it])));
    this.latest = stored.at(-1)?.at ?? 0;
  }

  static async load(db: Queries, kinds: string): Promise<Turns> {
    const search = BY_SEQ + sha256(kinds);
    const sql = `SELECT s.*, o.to_key FROM outbox.dispatch_turns t,
        json_to_recordset(t.starts::json) s (seq bigint, at float8, rank integer, is_position boolean),
        LATERAL (SELECT to_key FROM outbox.dispatch_outbox WHERE seq = s.seq LIMIT 1) o
      WHERE search = $search ORDER BY s.at`;
    return new Turns(search, (await hasRevision(db, "turns")) ? await db.all(sql, { search }) : []);
  }

  noteStarts(taken: readonly Dispatch[], { priorities }: ClaimLimits): void {
    for (const claim of taken.filter(({ status }) => status === "delivering")) {
      // The starts of one claim have the same time, but must keep their order.
      this.latest = Math.max(claim.updated_at, this.latest) + 1e-6;
      const rank = rankOf(priorities, claim.kind);
      const to_key = shortKey(claim.deliver_to);
      remember(this.starts[rank], to_key, this.latest);
      this.running.set(claim, { rank, to_key, seq: claim.seq, at: this.latest });
    }
  }

  async noteOutcomes(db: Queries, settle: readonly Settlement[], isEnding: boolean): Promise<void> {
    for (const { claim, outcome } of settle) {
      const found = this.running.get(claim);
      if (found === undefined || outcome.kind === "released") continue;
      remember(this.served[found.rank], found.to_key, found);
      this.outcomes += 1;
    }
    if (this.outcomes - this.stored <= (isEnding ? 0 : Math.min(this.stored, STORE_EVERY))) return;
    this.stored = this.outcomes;
    if (!(await hasRevision(db, "turns"))) return;
    const positions = this.walkedTo.split("\x1f");
    const starts = this.served.flatMap((level, rank) =>
      Array.from(level.values(), ({ seq, at }) => ({
        seq,
        at,
        rank,
        is_position: Boolean(positions[rank]),
      })),
    );
    await db.run(
      `INSERT INTO outbox.dispatch_turns VALUES ($search, outbox.clock(), '', $starts)
       ON CONFLICT (search) DO UPDATE SET at = excluded.at, starts = $starts`,
      { search: this.search, starts: jsonOf(starts) },
    );
  }
}

/** Deletes the rows of older runners, and of `outbox.review_lanes`, that name these destinations. */
export async function forgetTurns(db: Queries, destinations: readonly string[]): Promise<void> {
  if (!(await hasRevision(db, "turns"))) return;
  await db.run(
    `DELETE FROM outbox.dispatch_turns WHERE search = ANY (ARRAY(
       SELECT search FROM outbox.dispatch_turns
       WHERE search NOT LIKE '${BY_SEQ}%' AND (walked_to = ANY ($keys::text[])
         OR jsonb_path_query_array(starts::jsonb, '$[*][*][0]') ?| $keys::text[])
       FOR UPDATE SKIP LOCKED))`,
    { keys: destinations.map(shortKey) },
  );
}

function remember<T>(starts: Map<string, T> | undefined, key: string, start: T): void {
  starts?.delete(key);
  starts?.set(key, start);
  if (starts && starts.size > STARTS_KEPT) starts.delete(starts.keys().next().value ?? key);
}

/** Returns what `outbox.short_key` does. */
function shortKey(whole: string): string {
  if (Buffer.byteLength(whole) <= 256) return whole;
  return Array.from(whole).slice(0, 256).join("") + sha256(whole);
}
