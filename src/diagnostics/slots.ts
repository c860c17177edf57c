/** Says who holds the slots for which due messages have been waiting. Pure. */
import { count } from "../core/format.ts";
import { commandIn } from "../core/ref.ts";
import { lasting, type View } from "./causes.ts";
import { inShell } from "./fixes.ts";
import { type ExplainableGroup, type Problem, problem, shareIn, waiting } from "./problems.ts";
import { breakdownOf, shareOf } from "./shares.ts";
import type { Explainable, ExplainContext } from "./explain_context.ts";
import { causeOf, claimableS, isOverdue, OVERDUE_S } from "./waiting_cause.ts";

/** The causes of a due message that would start now if a slot were free. */
const READY = new Set(["due", "priority", "failing", "unacknowledged"]);

/**
 * Returns one problem for the kinds without a handler, and one for those of each worker.
 * @param elsewhere what the runners of this database are sending from other databases
 */
export function slotProblems(
  groups: readonly ExplainableGroup[],
  elsewhere: readonly Explainable[],
  around: ExplainContext,
): Problem[] {
  const claims = (around.claimed ?? []).filter(
    (it) => around.standingOf(it.holder ?? "") !== "gone",
  );
  const kept = groups
    .filter(({ first }) => isOverdue(first, around.now) && claimableS(first, around) >= OVERDUE_S)
    .filter(({ first }) => READY.has(causeOf(first, around).is))
    .toSorted((one, other) => one.first.next_attempt_at - other.first.next_attempt_at);

  // A drain of the library does not register as a worker, so the kind identifies it instead.
  const workerOf = ({ kind }: Explainable): string | undefined =>
    around.workers?.has(kind) ? (around.workers.get(kind)?.evidence?.holder ?? kind) : undefined;
  return [...Map.groupBy(kept, ({ first }) => workerOf(first))].flatMap(([worker, alike]) => {
    const destinations = new Set(alike.map(({ first }) => first.deliver_to));
    const here = claims.filter(
      (it) => workerOf(it) === worker || it.holder === worker || destinations.has(it.deliver_to),
    );
    const rivals = worker === undefined ? [...here, ...elsewhere] : here;
    return rivals.length === 0 ? [] : slotProblem(alike, rivals, around);
  });
}

function slotProblem(
  groups: readonly ExplainableGroup[],
  claims: readonly Explainable[],
  view: View,
): Problem {
  const first = groups[0]?.first ?? null;
  const due = groups.reduce((sum, each) => sum + (each.due ?? each.count), 0);
  const isSampled = groups.some((each) => each.isLowerBound);
  const isLowerBound = isSampled || groups.some((each) => each.unread);

  const longest = lasting(Math.min(...claims.map(({ updated_at }) => updated_at)), view);
  // The running attempts may come from any source, so the text and the command name none.
  const anywhere = { ...view, naming: { ...view.naming, source: null } };
  const behind = `behind ${count(claims.length, "running attempt")} ${destinationsOf(claims, anywhere)}`;
  const why = `${waiting(due, isLowerBound)} for a slot ${behind}, the longest for ${longest}`;

  const fixes = [inShell("List running", commandIn("ls --status delivering", anywhere.naming))];
  const input = { weight: "kept", tone: "waits", sort: "slots", count: due, isLowerBound } as const;
  const found = problem({ ...input, why, fixes, first, isSampled });
  return { ...found, shares: [shareIn({ ...found, why: behind })], fixesForAll: fixes };
}

/** @example "(5 to nas, 2 to erp, and 1 more with 1 message)" */
function destinationsOf(claims: readonly Explainable[], view: View): string {
  const shares = claims.map(({ deliver_to }) =>
    shareOf({ deliver_to, last_error: null, count: 1 }, view),
  );
  const { largest, more } = breakdownOf(shares, 2);
  const parts = [...largest.map((each) => `${each.count} ${each.name}`), ...(more ? [more] : [])];
  return parts.length === 1 ? (largest[0]?.name ?? "") : `(${parts.join(", ")})`;
}
