/**
 * Retries, cancels or purges all dispatches that match a filter, oldest first, in short
 * transactions. One audit row holds the filter and the counts. Each transaction that changes
 * something updates it, so that it is right even after a crash.
 */
import type { Dispatch } from "../../core/dispatch.ts";
import { manyEntry } from "../audit.ts";
import type { Operable } from "../objections.ts";
import {
  against,
  type ChangeTerms,
  counted,
  needsAudit,
  nextTerms,
  noProgress,
  type Progress,
  targeted,
} from "../progress.ts";
import { amend, record } from "./audit.ts";
import { end, forgetDestinations, isMoving, putBack, removeDispatch } from "./change.ts";
import { candidates } from "./change_many.ts";
import { whereOf } from "./read.ts";
import { type Handle, statement } from "./sqlite.ts";

interface Moment {
  /** Epoch seconds. */
  readonly now: number;
  /** Whether the time for this transaction is over. */
  readonly isLate: () => boolean;
}

/** How many candidates one statement reads. */
const PAGE = 64;

/** Finds the candidates. Only reads. */
export function begin(db: Handle, terms: ChangeTerms, now: number): Progress {
  return noProgress(candidates(db, targeted(terms)), now);
}

/**
 * Skips candidates that do not match, until one matches or the time is over. Only reads, so that no
 * writer has to wait.
 * @returns the new progress, and whether a match follows
 */
export function skip(
  db: Handle,
  terms: ChangeTerms,
  progress: Progress,
  { isLate }: Moment,
): { progress: Progress; found: boolean } {
  for (let { seen } = progress; ; seen += PAGE) {
    const page = progress.candidates.slice(seen, seen + PAGE);
    const found = matching(db, terms, page).length > 0;
    if (found || page.length === 0 || isLate())
      return { progress: { ...progress, seen: found ? seen : seen + page.length }, found };
  }
}

/** Changes one batch in the caller's transaction. A dry run only counts what would change. */
export function go(
  db: Handle,
  terms: ChangeTerms,
  progress: Progress,
  { now, isLate }: Moment,
): Progress {
  const { change, dryRun, actor } = terms;
  let next = progress;
  let { seen } = progress;
  /** The destinations of the deleted dispatches. */
  const gone = new Set<string>();
  // Each batch takes at least one row. Otherwise a slow machine would never finish.
  while (seen < progress.candidates.length && (seen === progress.seen || !isLate())) {
    const page = progress.candidates.slice(seen, seen + PAGE);
    let looked = page.length;
    for (const { place, deliver_to: to, ...row } of matching(db, terms, page)) {
      if (isLate() && seen + place > progress.seen) {
        looked = place;
        break;
      }
      const own = nextTerms(terms, next, now);
      const objection = against(change, row, own, isMoving(db, row));
      next = counted(next, row, objection);
      if (objection !== null) continue;
      if (dryRun) terms.onWouldChange?.(to);
      else if (change.verb === "retry") putBack(db, row, own, "keep the error");
      else if (change.verb === "cancel") end(db, row, own);
      else {
        removeDispatch(db, row);
        gone.add(to);
      }
    }
    seen += looked;
  }
  if (gone.size > 0) forgetDestinations(db, [...gone]);
  if (dryRun || !needsAudit(progress, next)) return { ...next, seen };
  const entry = manyEntry(terms, next, now);
  if (next.auditId !== null) amend(db, next.auditId, entry);
  return { ...next, seen, auditId: next.auditId ?? record(db, entry, { now, actor }) };
}

/** Does the whole change in the caller's transaction. */
export function changeAll(db: Handle, terms: ChangeTerms, now: number): Progress {
  return go(db, terms, begin(db, terms, now), { now, isLate: () => false });
}

type Candidate = Operable & Pick<Dispatch, "deliver_to"> & { readonly place: number };

/** Returns the candidates of a page that match. `place` is the index in the page. */
function matching(db: Handle, terms: ChangeTerms, page: readonly number[]): Candidate[] {
  const { where, params } = whereOf(targeted(terms));
  return statement<Candidate>(
    db,
    `SELECT page.key AS place, o.deliver_to, o.seq, o.id, o.status, o.attempt, o.next_attempt_at,
       o.expires_at
     FROM json_each($page) page
     CROSS JOIN main.dispatch_outbox o ON o.seq = page.value
     WHERE ${where}
     ORDER BY page.key`,
  ).all({ ...params, page: JSON.stringify(page) });
}
