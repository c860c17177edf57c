/** What both databases of a move decide, whatever their engines. */
import type { Dispatch } from "../core/dispatch.ts";
import type { AuditEntry } from "./audit.ts";
import type { Decided, Moving, Route, StaysBecause } from "./move.ts";
import { isLive, type Operable } from "./objections.ts";
import type { Selection } from "./view.ts";

export type Verdict = Decided["verdict"];

/** A dispatch that is asked to move. */
export interface Candidate extends Operable, Pick<Dispatch, "ordering_key"> {
  /** The database for which it is set aside; null if it is not set aside. */
  readonly moving_to: string | null;
  /** 1 if it was sent and needs an acknowledgement. */
  readonly is_sent: number;
  /** 1 if a dispatch of its ordering key is live. */
  readonly is_key_live: number;
}

/**
 * Decides which dispatches are set aside now, and why others stay.
 * @param candidates in their order, with all dispatches of an ordering key that are to move
 * @param isBehind whether an earlier dispatch of its key stays. Those up to `after` do not.
 */
export function sortOut(
  candidates: readonly Candidate[],
  { into }: Route,
  now: number,
  isBehind: (row: Candidate, after: number) => boolean,
): { readonly leaving: readonly Candidate[]; readonly refused: ReadonlyMap<number, StaysBecause> } {
  const leaving: Candidate[] = [];
  const refused = new Map<number, StaysBecause>();
  /** By ordering key: the last dispatch that moves. */
  const gone = new Map<string, number>();
  const staying = new Set<string>();
  for (const row of candidates) {
    const { seq, ordering_key: key } = row;
    const isSetAside = row.moving_to === into;
    const waits = (): boolean =>
      key !== null && (staying.has(key) || isBehind(row, gone.get(key) ?? 0));
    const why = isSetAside ? null : (againstMove(row, now) ?? (waits() ? "behind" : null));
    if (why !== null) {
      refused.set(seq, why);
      if (key !== null && why !== "wrong_status") staying.add(key);
      continue;
    }
    if (key !== null) gone.set(key, seq);
    if (!isSetAside) leaving.push(row);
  }
  return { leaving, refused };
}

function againstMove(row: Candidate, now: number): StaysBecause | null {
  if (row.moving_to !== null) return "moving";
  if (row.status !== "pending" && row.status !== "delivering") return "wrong_status";
  if (isLive(row, now)) return "live";
  if (row.is_sent === 1) return "sent";
  return row.is_key_live === 1 ? "live" : null;
}

/** The most that one transaction hands over: dispatches, and bytes of their envelopes. */
export const AT_ONCE = { rows: 256, bytes: 4_194_304 };

/** Returns the first dispatches that fit into one transaction, and at least one. */
export function fitting(
  found: readonly { readonly seq: number; readonly bytes: number }[],
): number[] {
  let bytes = 0;
  const full = found.findIndex((each) => (bytes += each.bytes) > AT_ONCE.bytes);
  const most = full === -1 ? found.length : Math.max(1, full);
  return found.slice(0, most).map(({ seq }) => seq);
}

/**
 * Decides about arriving dispatches in their order. None overtakes one of its key that stays.
 * @param earlier the recorded verdicts, by token. They never change.
 * @param admit decides about a dispatch that has no verdict yet and whose turn it is
 */
export function decideInTurn(
  moving: readonly Moving[],
  earlier: ReadonlyMap<string, Verdict>,
  admit: (each: Moving) => Verdict,
): (Decided & Moving)[] {
  const staying = new Set<string>();
  return moving.map((each) => {
    const { seq, status, ordering_key: key } = each.row;
    const isBehind = each.isBehind || (key !== null && staying.has(key));
    const verdict = earlier.get(each.token) ?? (isBehind ? "behind" : admit(each));
    if (key !== null && verdict !== "entered" && verdict !== "ended") staying.add(key);
    return { ...each, seq, verdict, isAcked: status === "acked" };
  });
}

/** What the new database has already: the arriving dispatch, or another one with its dedup key. */
export type Twin = Operable & Pick<Candidate, "moving_to">;

/** A twin is in the way, unless it was set aside for the database that now sends it back. */
export function verdictOn(row: Dispatch, twin: Twin | null, { from }: Route): Verdict {
  if (twin === null) return "entered";
  const isBack = twin.id === row.id && twin.moving_to === from && twin.status === "pending";
  return isBack ? "entered" : "taken";
}

/** Returns when a dispatch is due in the new database, whose time is `now`. */
export function dueOnArrival({ row, isDue }: Moving, now: number): number {
  // Before the first attempt, the due time is the one that was asked for, and it stays. Later it
  // only follows from a failure, so the dispatch is due now.
  return row.attempt === 0 && !isDue ? row.next_attempt_at : Math.min(row.next_attempt_at, now);
}

/** The audit entry in the new database. It is also the record of the verdict. */
export function arrivalEntry(
  { row, seq, token, verdict }: Decided & Moving,
  { from }: Route,
): AuditEntry {
  return { action: "dispatch.move", target: row.id, details: { from, seq, token, verdict } };
}

/** The audit entry in the old database. */
export function departureEntry(
  { id, seq }: Pick<Dispatch, "id" | "seq">,
  { into }: Route,
): AuditEntry {
  return { action: "dispatch.move", target: id, details: { into, seq } };
}

export function isList(which: readonly number[] | Selection): which is readonly number[] {
  return Array.isArray(which);
}
