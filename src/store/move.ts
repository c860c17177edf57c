/**
 * Moves dispatches to another database. Each dispatch arrives exactly once, even if a process is
 * killed on the way. The old database first sets dispatches aside, so that its runners do not send
 * them. Then the new database decides about each one, and keeps that decision. Finally the old
 * database deletes the dispatches that the new one has. A killed process may leave dispatches set
 * aside; the next move to the same database begins with them.
 */
import type { Dispatch } from "../core/dispatch.ts";
import type { Store } from "./store.ts";
import type { Selection } from "./view.ts";

/** Why a dispatch stays where it is. */
export type StaysBecause =
  /** It has ended. */
  | "wrong_status"
  /** Its command is running, or the command of another dispatch with the same ordering key. */
  | "live"
  /** It was sent, and waits for its acknowledgement. */
  | "sent"
  /** An earlier dispatch with the same ordering key stays. */
  | "behind"
  /** It is already on its way to a third database. */
  | "moving"
  /** The other database has this dispatch already, or another one with the same dedup key. */
  | "taken"
  /** A trigger or constraint in the other database does not let it in. */
  | "refused";

/** A dispatch that is set aside. */
export interface Moving {
  readonly token: string;
  readonly row: Dispatch;
  /** Whether an earlier dispatch with the same ordering key stays in the old database. */
  readonly isBehind: boolean;
  /** Whether it is due by the clock of the old database. The other clock may differ. */
  readonly isDue: boolean;
}

/**
 * What the other database decided about one dispatch. For the same token it always decides the
 * same.
 */
export interface Decided {
  readonly seq: number;
  readonly token: string;
  /** `ended`: the dispatch was not pending. The others are explained at `StaysBecause`. */
  readonly verdict: "entered" | "ended" | "taken" | "refused" | "behind";
  /** Whether the other database was told that the dispatch is acknowledged. */
  readonly isAcked: boolean;
}

/** The two databases of a move, each as the other one knows it (`routeBetween`). */
export interface Route {
  readonly from: string;
  readonly into: string;
  /** The name of the other database, for messages. */
  readonly name: string;
}

export interface MoveTerms {
  readonly route: Route;
  /**
   * The dispatches to move: a list of `seq`, or a filter. Null moves only those that are set aside
   * already.
   */
  readonly which: readonly number[] | Selection | null;
  readonly actor: string;
  readonly dryRun: boolean;
}

/** What a move has done so far. */
export interface Moved {
  readonly moved: number;
  /** Why dispatches stay, by `seq`. */
  readonly refused: ReadonlyMap<number, StaysBecause>;
  readonly done: boolean;
}

/**
 * How many dispatches one transaction sets aside. It sets aside more if one ordering key has more.
 */
const BATCH = 256;

/** A move in progress. Call `next` until it returns `done`. */
export class Move {
  private readonly from: Store;
  private readonly into: Store;
  private readonly terms: MoveTerms;
  /** The batches that are still to be set aside; null until they have been read. */
  private batches: (readonly number[])[] | null = null;
  /**
   * The dispatches that are set aside and not yet moved; null means that they must be read again.
   */
  private page: readonly Moving[] | null = null;
  /** The decisions of the other database about `page`; null until it has decided. */
  private decided: readonly Decided[] | null = null;
  private readonly refused = new Map<number, StaysBecause>();
  private moved = 0;

  constructor(from: Store, into: Store, terms: MoveTerms) {
    this.from = from;
    this.into = into;
    this.terms = terms;
  }

  /**
   * Does the next step. If it throws, that step changed nothing, and `next` can be called again.
   */
  async next(): Promise<Moved> {
    const isDone = this.terms.dryRun ? await this.pretend() : await this.step();
    return { moved: this.moved, refused: this.refused, done: isDone };
  }

  /** Whether nothing is set aside at the moment, so that the caller can stop here. */
  get isBetween(): boolean {
    return this.terms.dryRun || this.page?.length === 0;
  }

  private async step(): Promise<boolean> {
    const { route, actor } = this.terms;
    if (this.page === null) {
      this.page = await this.from.setAsideFor(route);
      return false;
    }
    if (this.page.length > 0 && this.decided === null) {
      this.decided = await this.into.takeIn(this.page, { ...this.terms, dryRun: false });
      return false;
    }
    if (this.decided !== null) {
      for (const { seq, verdict } of await this.from.letGo(this.decided, { route, actor })) {
        if (verdict === "entered") this.moved += 1;
        else this.refused.set(seq, verdict === "ended" ? "wrong_status" : verdict);
      }
      this.page = null;
      this.decided = null;
      return false;
    }
    const [batch, ...others] = (this.batches ??= await this.plan());
    if (batch === undefined) return true;
    const { refused } = await this.from.setAside(batch, this.terms);
    for (const [seq, why] of refused) this.refused.set(seq, why);
    this.batches = others;
    this.page = null;
    return false;
  }

  /** Does for a dry run what `step` does for a move. Changes nothing. */
  private async pretend(): Promise<boolean> {
    const [batch, ...others] = (this.batches ??= await this.plan());
    if (batch === undefined) return true;
    const { refused, moving } = await this.from.setAside(batch, this.terms);
    for (const [seq, why] of refused) this.refused.set(seq, why);
    for (const { seq, verdict } of await this.into.takeIn(moving, this.terms)) {
      if (verdict === "entered") this.moved += 1;
      else this.refused.set(seq, verdict === "ended" ? "wrong_status" : verdict);
    }
    this.batches = others;
    return false;
  }

  private async plan(): Promise<(readonly number[])[]> {
    const { which } = this.terms;
    return which === null ? [] : batchesOf(await this.from.movable(which));
  }
}

/**
 * Splits dispatches into batches. All dispatches with the same ordering key go into one batch. If
 * the first of them left earlier than the others, a runner would send the others from here at once.
 */
export function batchesOf(
  all: readonly { readonly seq: number; readonly ordering_key: string | null }[],
): (readonly number[])[] {
  const keys = Map.groupBy(all, ({ seq, ordering_key }) => ordering_key ?? seq);
  const batches: number[][] = [];
  for (const mates of keys.values()) {
    const last = batches.at(-1);
    const seqs = mates.map(({ seq }) => seq);
    if (last !== undefined && last.length + seqs.length <= BATCH) last.push(...seqs);
    else batches.push(seqs);
  }
  return batches.map((batch) => batch.toSorted((one, other) => one - other));
}
