/**
 * All is well only if nothing is lost, nothing is late, a runner is ready, and no problem needs
 * attention. Each condition is checked on its own facts, whatever explains its failure. Pure.
 */
import { refOf } from "../core/ref.ts";
import { editSettings, lasting, noRunner, noWorker, printCronLine } from "./causes.ts";
import type { Deliverer } from "./deliverer.ts";
import { needsAttention, type Problem, problem, problemOf, showMessage } from "./problems.ts";
import {
  type ExplainContext,
  causeOf,
  delivererFor,
  type Explainable,
  hasClaim,
  type Need,
} from "./waiting_cause.ts";

/** The headlines for what is not well but needs no attention, the most important first. */
const HEADLINES = {
  lost: "Some messages were lost.",
  failing: "Some attempts are failing.",
  delayed: "Some messages are delayed.",
  "rate limited": "Some messages are rate limited.",
  delegated: "Some messages need another runner.",
  late: "Some messages are late.",
  held: "Some messages are on hold.",
  unready: "No runner is ready.",
  unserved: "Some schedules have no runner.",
  unchecked: "Some messages may be lost.",
} satisfies Record<NonNullable<Problem["flaw"]>, string>;

/** Returns the headline while no problem needs attention. */
export function verdictOn(problems: readonly Problem[]): string {
  const flaws = new Set<string | undefined>(problems.map(({ flaw }) => flaw));
  return Object.entries(HEADLINES).find(([flaw]) => flaws.has(flaw))?.[1] ?? "All is well.";
}

export type LateMessage = Explainable & { readonly first_due_at: number };

/** How many late messages are read. */
export const MOST_LATE = 100;

/**
 * Names the late messages that no other problem accounts for.
 * @param late the oldest first
 */
export function lateProblems(
  late: readonly LateMessage[],
  others: readonly Problem[],
  around: ExplainContext,
): Problem[] {
  const isUnwell = (it: Problem | null): boolean =>
    it !== null && (needsAttention(it) || it.flaw !== undefined);
  const isReported = (row: Explainable): boolean =>
    [row, around.firsts.get(row.waits_for ?? 0)].some(
      (first) => first !== undefined && isUnwell(problemOf({ count: 1, first }, around)),
    );
  const [first, ...rest] = others.some(isUnwell) ? late.filter((row) => !isReported(row)) : late;
  if (first === undefined) return [];
  const { seq, kind, deliver_to: to } = first;
  const cause = causeOf(first, around);
  const more = `and ${late.length < MOST_LATE ? "" : "at least "}${rest.length} more are`;
  const which = `Message ${refOf(seq, around.naming)} (${kind} to ${around.shown(to)})`;
  const why = `${which} ${rest.length === 0 ? "is" : more} late: ${cause.why}`;
  const then = `It was first due ${lasting(first.first_due_at, around)} ago. ${cause.then}`.trim();
  const fixes = [...cause.fixes, showMessage(first, around)];
  return [problem({ weight: "kept", tone: "waits", flaw: "late", why, then, fixes, first })];
}

/**
 * Returns the first reason why the runner for one of these is not ready. The fault of an active
 * runner counts even if nothing needs that runner now.
 * @param isForeign whether a runner has settings that `status` cannot check for itself
 */
export function unreadyProblems(
  needs: readonly Need[],
  active: readonly Deliverer[],
  isForeign: (runner: Deliverer) => boolean,
  around: ExplainContext,
): Problem[] {
  const calm = { weight: "kept", tone: "waits", flaw: "unready" } as const;
  const faultProblem = (runner: Deliverer): Problem[] => {
    const { faults = [], file = null } = runner.evidence?.report ?? {};
    const needed = faults.find(({ route }) =>
      needs.some((it) => it.kind === (route ?? it.kind) && delivererFor(it, around) === runner),
    );
    const fault = needed ?? faults.find(({ is_unrouted }) => !is_unrouted);
    if (fault === undefined) return [];
    const route = fault.route === null ? "" : ` kind ${fault.route}`;
    const why = `The runner cannot deliver${route}: ${fault.error}`;
    const settings = file === null ? "found no settings file" : `read the settings ${file}`;
    const then = `It ${settings}. This ends when it runs without the fault.`;
    const tone = needed !== undefined && isForeign(runner) ? "blocked" : "waits";
    const fix = runner.is === "cron" && isForeign(runner) ? printCronLine : editSettings;
    return [problem({ ...calm, tone, why, then, fixes: [fix(around)] })];
  };
  for (const need of needs) {
    const runner = delivererFor(need, around);
    const isHandled = around.workers?.has(need.kind) === true;
    // A drain of the library does not register itself, but its claims are signs of life.
    if (isHandled && hasClaim(need, around)) continue;
    if (runner.evidence?.isFresh !== true) {
      const { then, fixes } = isHandled ? noWorker(need.kind) : noRunner("", around);
      const why = `No runner for kind ${need.kind} has shown a recent sign of life`;
      return [problem({ ...calm, why, then, fixes })];
    }
    const faulty = faultProblem(runner);
    if (faulty.length > 0) return faulty;
  }
  return active.flatMap(faultProblem).slice(0, 1);
}
