/** Says who holds the slots for which due messages have been waiting, and which limit helps. Pure. */
import { count } from "../core/format.ts";
import { commandIn } from "../core/ref.ts";
import { editSettings, lasting, type View } from "./causes.ts";
import { inShell } from "./fixes.ts";
import { type Group, type Problem, problem, shareIn, waiting } from "./problems.ts";
import { breakdownOf, shareOf } from "./shares.ts";
import {
  causeOf,
  claimableS,
  delivererFor,
  type Explainable,
  type ExplainContext,
  isOverdue,
  OVERDUE_S,
} from "./waiting_cause.ts";

interface Limit {
  /** As its runner's user writes it: a setting, or an option of the library. */
  readonly name: string;
  /** Undefined if the runner has not reported it. */
  readonly most: number | undefined;
  /** The running attempts that count against it. */
  readonly claims: readonly Explainable[];
}

/** The causes of a due message that only a free slot keeps from starting. */
const READY = new Set(["due", "priority", "failing", "unacknowledged"]);

/**
 * Returns one piece of advice for each limit.
 * @param elsewhere what the runners of this database are sending from other databases
 */
export function slotProblems(
  groups: readonly Group[],
  elsewhere: readonly Explainable[],
  around: ExplainContext,
): Problem[] {
  const claims = (around.claimed ?? []).filter(
    (it) => around.standingOf(it.holder ?? "") !== "gone",
  );
  if (claims.length + elsewhere.length === 0) return [];
  const kept = groups
    .filter(({ first }) => isOverdue(first, around.now) && claimableS(first, around) >= OVERDUE_S)
    .filter(({ first }) => READY.has(causeOf(first, around).is))
    .toSorted((one, other) => one.first.next_attempt_at - other.first.next_attempt_at)
    .map((group) => ({ group, limits: fullest(limitsOn(group.first, claims, elsewhere, around)) }))
    .filter(({ limits }) => limits.length > 0);
  const byLimit = Map.groupBy(kept, ({ limits }) => limits.map(({ name }) => name).join());
  return [...byLimit.values()].flatMap((alike) =>
    alike.slice(0, 1).map(({ limits }) =>
      adviceOn(
        limits,
        alike.map(({ group }) => group),
        around,
      ),
    ),
  );
}

/** Returns the limits that apply to a message, the widest last. */
function limitsOn(
  row: Explainable,
  claims: readonly Explainable[],
  elsewhere: readonly Explainable[],
  around: ExplainContext,
): Limit[] {
  const { kind } = row;
  const { kinds = [kind], report } = delivererFor(row, around).evidence ?? {};
  const { concurrency, per_destination, kinds: limited = [], pool } = report?.limits ?? {};
  const isHandled = (it: Explainable): boolean => around.workers?.has(it.kind) === true;
  const rivals = isHandled(row)
    ? claims.filter((it) => kinds.includes(it.kind))
    : [...claims.filter((it) => !isHandled(it)), ...elsewhere];
  const names = namesFor(isHandled(row));
  // A kind with limits of its own is counted apart.
  const limitOf = (it: Explainable) => limited.find((each) => each.kind === it.kind);
  const own = limitOf(row);
  const alike = claims.filter((it) => limitOf(it) === own);
  const there = alike.filter(({ deliver_to }) => deliver_to === row.deliver_to);
  const pooled = pool?.kinds.includes(kind)
    ? rivals.filter((it) => pool.kinds.includes(it.kind))
    : [];
  // A kind's `concurrency` is also the default of its `per_destination`.
  const ofKind = (isPerDestination: boolean): string => {
    const key = isPerDestination ? "per_destination" : "concurrency";
    return isHandled(row) ? `the ${key} option of kind ${kind}` : `dispatch.routes.${kind}.${key}`;
  };
  return [
    {
      name: own ? ofKind(own.per_destination !== own.concurrency) : names.perDestination,
      most: own?.per_destination ?? per_destination,
      claims: there,
    },
    ...(own?.concurrency
      ? [{ name: ofKind(false), most: own.concurrency, claims: ofBusiest(alike) }]
      : []),
    { name: names.concurrency, most: pool?.most, claims: ofBusiest(pooled) },
    { name: names.concurrency, most: concurrency, claims: ofBusiest(rivals) },
  ].filter(({ claims: counted }) => counted.length > 0);
}

function namesFor(isHandled: boolean): Record<"concurrency" | "perDestination", string> {
  const name = (key: string): string =>
    isHandled ? `the worker's ${key} option` : `dispatch.${key}`;
  return { concurrency: name("concurrency"), perDestination: name("per_destination") };
}

/** Returns the claims of the runner that has the most. */
function ofBusiest(claims: readonly Explainable[]): readonly Explainable[] {
  const all = [...Map.groupBy(claims, ({ holder }) => holder).values()];
  return all.reduce((most, each) => (each.length > most.length ? each : most), []);
}

/** Between two claims no limit may be quite reached. One that is not known may be reached. */
function fullest(limits: readonly Limit[]): Limit[] {
  const use = ({ claims, most }: Limit): number => Math.min(1, claims.length / (most ?? 1));
  const full = limits.filter((each) => use(each) === Math.max(...limits.map(use)));
  return [...new Map(full.map((each) => [each.name, each])).values()];
}

function adviceOn(
  limits: readonly Limit[],
  groups: readonly Group[],
  around: ExplainContext,
): Problem {
  const { claims = [] } = limits.at(-1) ?? {};
  const first = groups[0]?.first ?? null;
  const due = groups.reduce((sum, each) => sum + (each.due ?? each.count), 0);
  const isLowerBound = groups.some((each) => each.isLowerBound || each.unread);
  const longest = lasting(Math.min(...claims.map(({ updated_at }) => updated_at)), around);
  const holders = `${count(claims.length, "running attempt")} ${destinationsOf(claims, around)}`;
  const why = `${waiting(due, isLowerBound)} for a slot behind ${holders}, the longest for ${longest}`;
  const named = limits.map(({ name, most }) =>
    most === undefined ? name : `${name} (now ${most})`,
  );
  const raise = named.join(limits.some(({ most }) => most === undefined) ? " or " : " and ");
  const isHandled = around.workers?.has(first?.kind ?? "") === true;
  const names = namesFor(isHandled);
  const isHogged =
    limits.every(({ name }) => name === names.concurrency) &&
    claims.length > 1 &&
    claims.every(({ deliver_to }) => deliver_to === claims[0]?.deliver_to);
  const lower = isHogged
    ? ` To keep slots free for other destinations, lower ${names.perDestination}.`
    : "";
  const list = inShell("List running", commandIn("ls --status delivering", around.naming));
  const fixes = isHandled ? [list] : [editSettings(around), list];
  const then = `To send more at once, raise ${raise}.${lower}`;
  const input = { weight: "kept", tone: "waits", sort: "slots", count: due, isLowerBound } as const;
  const advice = problem({ ...input, why, then, fixes, first });
  return { ...advice, shares: [shareIn({ ...advice, why: `under ${raise}` })], fixesForAll: fixes };
}

/** @example "(5 to nas, 2 to erp, and 1 more with 1 message)" */
function destinationsOf(claims: readonly Explainable[], view: View): string {
  const here = { ...view, naming: { ...view.naming, source: null } };
  const shares = claims.map(({ deliver_to }) =>
    shareOf({ deliver_to, last_error: null, count: 1 }, here),
  );
  const { largest, more } = breakdownOf(shares, 2);
  const parts = [...largest.map((each) => `${each.count} ${each.name}`), ...(more ? [more] : [])];
  return parts.length === 1 ? (largest[0]?.name ?? "") : `(${parts.join(", ")})`;
}
