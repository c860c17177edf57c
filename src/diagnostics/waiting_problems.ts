/**
 * Turns the groups of waiting messages into one problem for each reason. Pure.
 *
 * A problem's `sort` is its category, such as "held". Its `shares` break its messages down, mostly
 * by destination, and `errorOrNote` is the last error or the note of a hold. Unread groups were
 * counted but not loaded. They become an entry such as "5 more destinations", which has `isRest`
 * set.
 */
import { commandIn } from "../core/ref.ts";
import { type Cause, followsFailure, type View, whenText } from "./causes.ts";
import { byFilter, type Fix, inShell } from "./fixes.ts";
import { expiresInPause } from "./pauses.ts";
import {
  type ExplainableGroup,
  MANY_FAILURES,
  type Problem,
  problemOf,
  shareIn,
  waiting,
} from "./problems.ts";
import { type FailingMessages, retryFailing } from "./retries.ts";
import { type FailuresOfKind, type Share, shareOf, sumOf, type UnreadGroup } from "./shares.ts";
import { isByDestination, restOf, type ProblemSort, withFixesForAll } from "./summary.ts";
import type { ExplainContext } from "./explain_context.ts";

/** A problem with the failed messages that it counts. */
type Found = Problem & { readonly failures?: readonly FailuresOfKind[] };

/**
 * @param others further problems that share their sort with these, such as holds without messages
 * @param all every group of the database, if only some are to be reported
 */
export function waitingProblems(
  groups: readonly ExplainableGroup[],
  explainContext: ExplainContext,
  {
    others = [],
    all = groups,
  }: { others?: readonly Problem[]; all?: readonly ExplainableGroup[] } = {},
): readonly Problem[] {
  const failing = failingIn(all);
  const each = groups.flatMap((group) => problemsOf(group, explainContext));
  // `whyForSeveral` is the reason in words.
  // An `isRest` entry is its own key, so it is never merged.
  const byName = Map.groupBy(each, (it) => (it.isRest ? it : it.cause?.whyForSeveral));
  const found = Array.from(byName.values(), (alike) =>
    mergeProblems(alike, failing, explainContext),
  );

  // The problem of an ordering key already describes its failing first message, so drop a problem
  // that is only about that message.
  const heads = new Set(found.map(({ first }) => first?.waits_for));
  const isReported = ({ cause, count, first }: Problem): boolean =>
    cause !== null &&
    followsFailure(cause) &&
    count === 1 &&
    first !== null &&
    heads.has(first.seq);
  return withFixesForAll([...found.filter((it) => !isReported(it)), ...others], (alike) =>
    fixesForAll(alike, failing, explainContext),
  );
}

/** Collects the failed messages that a retry can reach. `seqs` is null for running ones. */
function failingIn(groups: readonly ExplainableGroup[]): FailingMessages {
  const all: FailuresOfKind[] = [];
  for (const group of groups)
    for (const { failures = [] } of [group, ...(group.unread ?? [])])
      for (const each of failures) if (each.seqs !== null) all.push(each);
  const byDestination = Map.groupBy(all, ({ deliver_to }) => deliver_to);
  return { count: sumOf(all), byDestination, isSampled: groups.some((it) => it.isLowerBound) };
}

/** Returns the problem of a group, and one for the unread groups of its sort. */
function problemsOf(group: ExplainableGroup, explainContext: ExplainContext): Found[] {
  const own = problemOf(group, explainContext);
  if (own?.cause == null) return [];

  const { first, failures = [], unread = [], isLowerBound = false } = group;
  const sort = sortOf(own.cause, first.attempt);
  const found = { ...own, sort, isLowerBound, isSampled: isLowerBound };
  // Unread groups of the sort "other" may be waiting for different reasons, so they get no entry of
  // their own. They only mark this problem's count as a lower bound.
  if (sort === "other") return [{ ...found, isLowerBound: isLowerBound || unread.length > 0 }];

  const whole = shareIn(own);
  const isByError = ["failing", "running"].includes(own.cause.is);
  const sharesOf = (it: Omit<UnreadGroup, "held_by">, errorOrNote: string | null): Share[] => {
    if (!isByDestination(sort)) return [{ ...whole, count: it.count, errorOrNote }];
    const one = { deliver_to: it.deliver_to, count: it.count, last_error: errorOrNote };
    const parts = isByError && it.failures.length > 0 ? it.failures : [one];
    return parts.map((part) => shareOf(part, explainContext));
  };

  // A summary of many pauses shows only their shares, so each share names its end.
  const until =
    own.cause.is === "paused" ? ` until ${whenText(first.paused_until ?? 0, explainContext)}` : "";
  const shares = sharesOf(
    { ...group, deliver_to: first.deliver_to, failures },
    own.errorOrNote,
  ).map((share) => ({ ...share, name: share.name + until }));
  const read = { ...found, shares, failures };
  if (unread.length === 0) return [read];

  const rest = {
    ...read,
    count: sumOf(unread),
    shares: unread.flatMap((it) => sharesOf(it, null)),
  };
  const failed = unread.flatMap((it) => it.failures);
  return [read, ...restOf([rest]).map((it) => ({ ...it, failures: failed }))];
}

function sortOf({ is, tone }: Cause, attempt: number): ProblemSort {
  if (is === "failing") return attempt >= MANY_FAILURES ? "failing often" : is;
  if (is === "due") return tone === "waits" ? "rate limited" : "other";
  if (is === "paused") return "rate limited";
  if (is === "destination") return "circuit";
  if (is === "running") return "retrying";
  return is === "unacknowledged" || is === "ended" || is === "held" || is === "key" ? is : "other";
}

/** Joins problems with the same reason, using the words and fixes of the one that is due first. */
function mergeProblems(alike: readonly Found[], failing: FailingMessages, view: View): Found {
  const dueAt = ({ first }: Problem): number => first?.next_attempt_at ?? Infinity;
  const firstDue = alike.reduce((one, other) => (dueAt(one) < dueAt(other) ? one : other));
  const { cause, sort } = firstDue;
  if (firstDue.isRest || cause === null) return firstDue;

  const count = sumOf(alike);
  const isLowerBound = alike.some((each) => each.isLowerBound);
  const errorOrNote = alike.find((each) => each.errorOrNote !== null)?.errorOrNote ?? null;
  const failures = alike.flatMap((each) => each.failures ?? []);
  const shares = alike.flatMap((each) => each.shares ?? []);
  // With `isAnywhere`, the reason names no destination. Add it if all messages have the same one.
  const addsDestination =
    cause.isAnywhere === true && shares.every(({ to }) => to === shares[0]?.to);
  const whyForSeveral =
    cause.whyForSeveral + (addsDestination ? ` for ${view.shown(shares[0]?.to ?? "")}` : "");

  // Rebuild a `retry --failing` fix, so that it covers the messages of all the merged problems.
  const fixes = firstDue.fixes.flatMap((fix) => {
    const { failing: failingFlag, ...scope } = fix.params;
    if (failingFlag === undefined) return fix;
    if (!hasPending(alike)) return [];
    return retryFailing(failures, { scope, isBehindCircuit: sort === "circuit" }, failing, view);
  });

  const why = `${waiting(count, isLowerBound)}: ${whyForSeveral}`;
  const all = {
    ...firstDue,
    count,
    isLowerBound,
    errorOrNote,
    why,
    fixes,
    cause: { ...cause, whyForSeveral },
  };
  const isDivided = sort !== undefined && isByDestination(sort);
  const merged = { ...all, failures, shares: isDivided ? shares : [shareIn(all)] };
  return cause.is === "paused" ? asOnePause(merged, alike, failing, view) : merged;
}

/** A pause delays both due and failed messages, so the first of them cannot speak for all. */
function asOnePause(
  merged: Found,
  alike: readonly Found[],
  failing: FailingMessages,
  view: View,
): Found {
  // One refusal explains them all, so they are not broken down by their own errors.
  const shares = (merged.shares ?? []).map((share) => ({
    ...share,
    errorOrNote: merged.errorOrNote,
  }));
  // Waiting for the end of the pause would lose a message that expires first, so that has to show.
  const { whatNext } = alike.find(({ first }) => first !== null && expiresInPause(first)) ?? merged;
  return { ...merged, shares, whatNext, fixes: fixesOfPause(alike, failing, view) };
}

/**
 * Returns the fixes for all messages behind one pause. Ending the pause sends those that are due.
 * The others keep their backoff, and need a retry after it.
 */
function fixesOfPause(alike: readonly Found[], failing: FailingMessages, view: View): Fix[] {
  const all = alike.flatMap(({ fixes }) => fixes);
  const resume = all.filter(({ purpose }) => purpose === "pause").slice(0, 1);
  const retryOne = all.find(({ verb }) => verb === "retry");
  if (retryOne === undefined) return resume;

  const failures = alike.flatMap((each) => each.failures ?? []);
  if (resume.length > 0 && sumOf(failures) <= 1) return [...resume, retryOne];
  const scope = resume[0]?.params ?? {};
  return [...resume, ...retryFailing(failures, { scope, isBehindCircuit: true }, failing, view)];
}

/** Whether `--failing` could select a message: it skips running and interrupted ones. */
function hasPending(alike: readonly Found[]): boolean {
  return alike.some(
    (it) => it.first?.status === "pending" || it.failures?.some(({ seqs }) => seqs),
  );
}

/** Returns the fixes that apply to all problems of one sort, or else a command to list messages. */
function fixesForAll(
  alike: readonly Found[],
  failing: FailingMessages,
  view: View,
): readonly Fix[] {
  const { sort, first, fixes = [] } = alike[0] ?? {};
  if (sort === "held")
    return [
      byFilter("End every hold", "resume", { all: "", force: "" }, view.naming, "End all holds"),
    ];

  const own = alike.flatMap(({ failures = [] }) => failures);
  const isBehindCircuit = sort === "circuit" || (sort === "rate limited" && own.length > 0);
  if (isBehindCircuit || sort === "failing" || sort === "failing often") {
    const retry = retryFailing(own, { scope: {}, isBehindCircuit }, failing, view);
    if (retry.length > 0 && hasPending(alike)) return retry;
  }

  const listed = alike.filter(({ isRest }) => !isRest);
  const shared = fixes.filter(({ command }) =>
    listed.every((each) => each.fixes.some((fix) => fix.command === command)),
  );
  const list = commandIn(`ls --status ${first?.status ?? "pending"}`, view.naming);
  // No command ends all pauses, so they are ended one by one.
  const resume = listed.flatMap((each) => each.fixes).find(({ purpose }) => purpose === "pause");
  const label = "End one pause";
  const firstStep = resume === undefined ? [] : [{ ...resume, label, namedLabel: label }];
  return shared.length > 0 ? shared : [...firstStep, inShell("List", list)];
}
