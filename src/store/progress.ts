/** Decides about each dispatch of a change by filter, and keeps the counts. */
import { invariant } from "../core/errors.ts";
import {
  againstCancel,
  againstPurge,
  againstRetry,
  type Operable,
  type RetryTerms,
} from "./objections.ts";
import {
  type Change,
  CHANGEABLE,
  countRefused,
  type ManyTerms,
  type Objection,
  type Step,
  storedStatus,
  type Tally,
  WITHDRAWN,
} from "./operations.ts";
import type { Selection } from "./view.ts";

export interface ChangeTerms extends Omit<ManyTerms, "change"> {
  readonly change: Change;
}

/**
 * How far a change has come. Nothing modifies it, so a failed transaction cannot leave it wrong.
 */
export interface Progress extends Tally {
  /** The `seq` of each dispatch that may match, in order. */
  readonly candidates: readonly number[];
  /** How many candidates were examined so far. */
  readonly seen: number;
  readonly startedAt: number;
  readonly auditId: number | null;
}

/** Turns the durations of a change into times. */
export function changeAt(now: number, { change, ...terms }: ManyTerms): ChangeTerms {
  if (change.verb !== "retry") return { ...terms, change };
  const { expiresInS, ...rest } = change;
  const expiresAt = expiresInS === null ? null : now + expiresInS;
  return { ...terms, change: { ...rest, dueAt: null, expiresAt } };
}

/** A selection that names its statuses. */
export type Targeted = Selection & { readonly status: NonNullable<Selection["status"]> };

/** Applies the defaults of a verb. A retry skips withdrawn messages unless the filter names them. */
export function targeted({ change, selection }: ChangeTerms): Targeted {
  const { allowed, byDefault } = CHANGEABLE[change.verb];
  const named = selection.status ?? [];
  invariant(
    named.every((each) => allowed.includes(storedStatus(each))),
    `${change.verb} is told only of statuses that it can change`,
  );
  const asked = new Set([...named, ...(selection.reason ?? [])]);
  const exceptReason = change.verb === "retry" ? WITHDRAWN.filter((word) => !asked.has(word)) : [];
  return { ...selection, status: named.length > 0 ? named : byDefault, exceptReason };
}

export function noProgress(candidates: readonly number[], startedAt: number): Progress {
  const refused = { wrong_status: 0, live: 0, past_expiry: 0, expires_first: 0, moving: 0 };
  return { candidates, seen: 0, changed: 0, statuses: {}, refused, startedAt, auditId: null };
}

/** Returns the terms for the next dispatch that changes. */
export function nextTerms(
  { change, actor }: ChangeTerms,
  { changed, startedAt }: Progress,
  now: number,
): RetryTerms {
  const by = { now, actor, force: change.force === true };
  if (change.verb !== "retry") return by;
  const isSpread = change.gapS > 0 || change.dueAt !== null;
  const due = isSpread ? { dueAt: (change.dueAt ?? startedAt) + changed * change.gapS } : {};
  return { ...by, ...due, expiresAt: change.expiresAt };
}

export function against(
  change: Change,
  row: Operable,
  terms: RetryTerms,
  isMoving: boolean,
): Objection | null {
  switch (change.verb) {
    case "retry":
      return againstRetry(row, terms);
    case "cancel":
      return againstCancel(row, terms, isMoving);
    case "purge":
      return againstPurge(row, terms, isMoving);
    default:
      return change satisfies never;
  }
}

/** Counts a dispatch as refused, or without an objection as changed. */
export function counted(
  progress: Progress,
  { status }: Operable,
  objection: Objection | null,
): Progress {
  const { changed, statuses, refused } = progress;
  if (objection !== null)
    return { ...progress, refused: { ...refused, [objection]: refused[objection] + 1 } };
  const ofStatus = (statuses[status] ?? 0) + 1;
  return { ...progress, changed: changed + 1, statuses: { ...statuses, [status]: ofStatus } };
}

/** Whether a batch has to write the audit row. A change that only refuses has none. */
export function needsAudit(before: Progress, after: Progress): boolean {
  return (
    after.changed > before.changed ||
    (before.auditId !== null && countRefused(after.refused) > countRefused(before.refused))
  );
}

export function stepOf({ change }: ChangeTerms, progress: Progress): Step {
  const { changed, statuses, refused, seen, candidates } = progress;
  const done = seen >= candidates.length;
  return { changed, statuses, refused, done, lastDueAt: lastDueAt(change, progress) };
}

/** Returns when the last retried dispatch is due, epoch seconds; null if none was retried. */
function lastDueAt(change: Change, { changed, startedAt }: Progress): number | null {
  return change.verb === "retry" && changed > 0
    ? (change.dueAt ?? startedAt) + (changed - 1) * change.gapS
    : null;
}
