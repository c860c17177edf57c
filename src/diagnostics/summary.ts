/** Shows many problems of one sort as one, so that `status` stays short at any scale. Pure. */
import { count as counted } from "../core/format.ts";
import type { Fix } from "./fixes.ts";
import { inOrder, MANY_FAILURES, needsAttention, type Problem, waiting } from "./problems.ts";
import { type Breakdown, breakdownOf, subjectsIn, sumOf } from "./shares.ts";

/** Up to so many problems of one sort are shown one by one. */
export const MOST_APART = 3;

const OFTEN = `${MANY_FAILURES} or more attempts`;

/** For each sort: the noun that is counted, and its sentence. `#` becomes "5 destinations". */
const WORDS = {
  circuit: ["destination", "circuit breaker is open for #"],
  "failing often": ["destination", `${OFTEN} failed for #`],
  failing: ["destination", "the last attempt failed for #"],
  retrying: ["destination", "retrying # after failed attempts"],
  unacknowledged: ["destination", "not acknowledged by #"],
  ended: ["destination", "out of time or attempts for #"],
  "rate limited": ["destination", "rate limited for #"],
  held: ["hold", "#"],
  key: ["ordering key", "behind earlier messages of #"],
  slots: ["queue", "no free slot for #"],
  other: ["similar reason", "#"],
  expired: ["destination", "expired for #"],
  dead: ["destination", "dead-lettered for #"],
  "older dead": ["destination", "dead-lettered earlier for #"],
  task: ["background task", "# are failing"],
} as const;

export type ProblemSort = keyof typeof WORDS;

export function isByDestination(sort: ProblemSort): boolean {
  return WORDS[sort][0] === "destination";
}

/** Problems with the same key are of one sort. Null if a problem is always shown on its own. */
export function sortKey(problem: Problem): string | null {
  const { sort, cause } = problem;
  if (sort === undefined) return null;
  return `${sort} ${sort === "other" ? cause?.is : ""} ${needsAttention(problem)}`;
}

/** Gives each problem of one database the fixes for all problems of its sort. */
export function withFixesForAll(
  problems: readonly Problem[],
  fixesFor: (alike: readonly Problem[]) => readonly Fix[],
): Problem[] {
  const fixes = new Map(
    Array.from(Map.groupBy(problems, sortKey), ([key, alike]) => [key, fixesFor(alike)]),
  );
  return problems.map((each) => {
    const fixesForAll = fixes.get(sortKey(each)) ?? [];
    return { ...each, fixesForAll, fixes: each.isRest ? fixesForAll : each.fixes };
  });
}

/** Returns the problems as people see them, the most important first. */
export function summarized(problems: readonly Problem[], openCircuits: number): readonly Problem[] {
  const sorts = Map.groupBy(inOrder(problems), (each) => sortKey(each) ?? each);
  const shown = [...sorts.values()].flatMap((alike) => {
    // A sample may miss destinations, so the summary gives the real number of open circuits.
    if (openCircuits > MOST_APART && alike.some((it) => it.sort === "circuit" && it.isSampled))
      return summaryOf(alike, `${openCircuits} circuit breakers are open`);
    return alike.length > MOST_APART || alike.some((it) => it.isRest) ? summaryOf(alike) : alike;
  });
  return inOrder(shown);
}

/** A cache: a screen is redrawn until it fits, and a problem may have thousands of shares. */
const breakdowns = new WeakMap<object, Breakdown>();

/**
 * Returns the largest shares of a problem, or examples if it was sampled. Returns null if they
 * would add nothing to the problem's sentence and error.
 */
export function breakdownIn({ shares = [], members, sort, isSampled }: Problem): Breakdown | null {
  const breakdown = breakdowns.get(shares) ?? breakdownOf(shares, MOST_APART, sort !== "circuit");
  breakdowns.set(shares, breakdown);
  if (breakdown.largest.length <= 1 && members === undefined) return null;
  if (!isSampled) return breakdown;
  const examples = breakdown.largest.map((share) => ({ ...share, count: 0 }));
  return { largest: examples, more: "These are examples, not necessarily the largest." };
}

function summaryOf(alike: readonly Problem[], reason?: string): Problem[] {
  const members = alike.filter(({ isRest }) => !isRest);
  const fixes = new Map(alike.flatMap((it) => it.fixesForAll ?? []).map((it) => [it.command, it]));
  // The entry for unlisted problems has no errors to show. It goes last, so that the breakdown
  // prefers the share of a listed problem if both have the same size.
  const all = [...members, ...alike.filter(({ isRest }) => isRest)];
  return combined(all, "", reason).map((one) => ({ ...one, fixes: [...fixes.values()], members }));
}

/** Returns the entry for those problems of one sort that are not listed one by one. */
export function restOf(alike: readonly Problem[]): Problem[] {
  return combined(alike, "more ").map((rest) => ({ ...rest, isRest: true }));
}

function combined(alike: readonly Problem[], more = "", reason?: string): Problem[] {
  const [first] = alike;
  if (first?.sort === undefined) return [];
  const count = sumOf(alike);
  const shares = alike.flatMap((each) => each.shares ?? []);
  const isLowerBound = alike.some((each) => each.isLowerBound === true);

  const [noun, sentence] = WORDS[first.sort];
  const number = `${isLowerBound ? "at least " : ""}${counted(subjectsIn(shares), more + noun)}`;
  const whyForSeveral = reason ?? sentence.replace("#", number);
  const lost = `${isLowerBound ? "At least " : ""}${counted(count, "message")} ${whyForSeveral}`;
  const idle = first.sort === "held" ? `New messages will wait: ${whyForSeveral}` : whyForSeveral;
  const kept = count === 0 ? idle : `${waiting(count, isLowerBound)}: ${whyForSeveral}`;
  const why = first.weight === "lost" ? lost : kept;

  const flaw = alike.find((each) => each.flaw !== undefined)?.flaw;
  const cause = first.cause && { ...first.cause, whyForSeveral };
  const sums = { count, shares, isLowerBound, isSampled: alike.some((it) => it.isSampled), flaw };
  return [
    { ...first, ...sums, why, cause, first: null, errorOrNote: null, whatNext: "", fixes: [] },
  ];
}
