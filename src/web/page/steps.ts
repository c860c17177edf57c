/** The changes that the page proposes. The server decides what each of them would do. */
import { narrowedTo } from "../../core/filters.ts";
import type { Preview, Verb } from "../change_shapes.ts";
import type { ListRow, ShownFix, Messages, ShownProblem } from "../shapes.ts";
import type { RowSelection } from "./messages/selection.ts";
import { type FilterParameters, isSearch, onlyValue, pendingFilterOf, statusOf } from "./url.ts";

export interface OperatorStep {
  readonly label: string;
  readonly verb: Verb;
  readonly params: FilterParameters;
  /** Called once the change is done, unless it had to leave out a message. */
  readonly onComplete?: () => void;
}

const HOLD_SCOPES = ["to", "kind", "ordering-key"];
const OWNERS = ["tenant-id", "user-id"];

export function retryFailing(filter: FilterParameters): OperatorStep {
  return { label: "Retry failing", verb: "retry", params: narrowedTo("failing", filter) };
}

/** Returns a button for each fix that the page can apply. */
export function stepsOfFixes(fixes: readonly ShownFix[]): readonly OperatorStep[] {
  return fixes.flatMap(({ label, verb, terms, ids = [], only = "hold" }) => {
    if (verb === null) return [];
    const params = Object.entries(verb === "resume" ? { ...terms, only } : terms);
    return { label, verb, params: [...ids.map((id) => ["id", id] as const), ...params] };
  });
}

/** Returns the buttons above a list. Each acts on the whole filter, not on the rows that show. */
export function stepsFor(
  filter: FilterParameters,
  { hasFailing = false, isHeld = false, counts = {} }: Partial<Messages> = {},
): readonly OperatorStep[] {
  if (pendingFilterOf(filter) === "failing")
    return [retryFailing(filter), { label: "Cancel", verb: "cancel", params: filter }];
  const steps = stepsByStatus(filter, counts).map((step) =>
    isHeld && step.verb === "hold" ? { ...step, label: "Change hold" } : step,
  );
  return [...(hasFailing ? [retryFailing(filter)] : []), ...steps];
}

function stepsByStatus(
  filter: FilterParameters,
  counts: Messages["counts"],
): readonly OperatorStep[] {
  const status = statusOf(filter);
  if (status === "pending")
    return [
      { label: "Retry now", verb: "retry", params: filter },
      ...holdOf(filter),
      { label: "Cancel", verb: "cancel", params: filter },
    ];

  const onFilter = (steps: readonly OperatorStep[]): OperatorStep[] =>
    steps.map(({ label, verb, params }) => ({ label, verb, params: [...filter, ...params] }));
  // Cancelled and replaced messages are stored as expired, but may have time left.
  const withdrawn = filter.find(
    ([name, value]) => name === "reason" && ["cancelled", "replaced"].includes(value),
  );
  const shown = status === "expired" ? (withdrawn?.[1] ?? status) : status;
  const steps = ROW_STEPS.filter(({ statuses }) => statuses.includes(shown));
  if (steps.length > 0) return onFilter(steps);

  const holds = filter.some(([name]) => HOLD_SCOPES.includes(name)) ? holdOf(filter) : [];
  if (filter.some(([name]) => name === "status")) return holds;
  if (!isSearch(filter)) return [...holds, ...erasureOf(filter)];
  const mayHave = (each: string) => counts[each]?.isMore === true || (counts[each]?.count ?? 0) > 0;
  return onFilter(MIXED_STEPS.filter(({ statuses }) => statuses.some(mayHave)));
}

/**
 * Returns the purge across all statuses, if the filter names a destination, tenant or user. As in
 * the CLI, it deletes waiting messages only if tenants or users are the only filters.
 */
function erasureOf(filter: FilterParameters): readonly OperatorStep[] {
  const names = filter.map(([name]) => name);
  if (!names.some((name) => name === "to" || OWNERS.includes(name))) return [];
  const label = namesOnlyOwners(filter) ? "Purge all" : "Purge finished";
  return [{ label, verb: "purge", params: filter }];
}

function namesOnlyOwners(filter: FilterParameters): boolean {
  return filter.every(([name]) => name === "source" || OWNERS.includes(name));
}

/** Returns the buttons above an empty list. A tenant or user may still have stored schedules. */
export function stepsWithoutMatches(filter: FilterParameters): readonly OperatorStep[] {
  return namesOnlyOwners(filter) ? erasureOf(filter) : [];
}

/** A step with the statuses that it applies to. */
type StatusStep = OperatorStep & { readonly statuses: readonly string[] };

/**
 * The buttons above a search across all statuses. No change applies to every status, so each label
 * names the messages that it acts on.
 */
const MIXED_STEPS: readonly StatusStep[] = [
  {
    label: "Retry dead letters",
    verb: "retry",
    params: [["status", "dead_letter"]],
    statuses: ["dead_letter"],
  },
  {
    label: "Cancel pending",
    verb: "cancel",
    params: [["status", "pending"]],
    statuses: ["pending"],
  },
  {
    label: "Purge finished",
    verb: "purge",
    params: [],
    statuses: ["delivered", "acked", "dead_letter", "expired"],
  },
];

const ROW_STEPS: readonly StatusStep[] = [
  { label: "Retry", verb: "retry", params: [], statuses: ["pending", "dead_letter", "cancelled"] },
  {
    label: "Retry with 1-day expiry",
    verb: "retry",
    params: [["expires-in", "1d"]],
    statuses: ["expired"],
  },
  { label: "Cancel", verb: "cancel", params: [], statuses: ["pending"] },
  {
    label: "Purge",
    verb: "purge",
    params: [],
    statuses: ["pending", "delivered", "acked", "dead_letter", "expired", "cancelled", "replaced"],
  },
];

/**
 * Returns the buttons for selected rows. Each names the rows that it applies to by ID, and unchecks
 * them once all are changed.
 */
export function stepsForRows(
  rows: readonly ListRow[],
  selection: RowSelection,
): readonly OperatorStep[] {
  // An attempt may have failed by the time of the click, so the buttons stay as they are meanwhile.
  const statusOfRow = ({ status }: ListRow): string =>
    status === "delivering" ? "pending" : status;
  const retriable = rows.filter(
    ({ ref, alertState }) => alertState === null || selection.isCheckedByHand(ref),
  );

  return ROW_STEPS.flatMap(({ label, verb, params, statuses }) => {
    const candidates = verb === "retry" ? retriable : rows;
    const own = candidates.filter((row) => statuses.includes(statusOfRow(row)));
    if (own.length === 0) return [];
    return {
      label: `${label} (${own.length})`,
      verb,
      params: [...own.map(({ ref }) => ["id", ref] as const), ...params],
      onComplete: () => selection.uncheck(own),
    };
  });
}

/** Returns the Hold button, or none if the filter has a condition that a hold cannot express. */
function holdOf(filter: FilterParameters): readonly OperatorStep[] {
  const params = filter.filter(([name]) => name !== "status");
  const scope = params.filter(([name]) => name !== "source");
  if (!scope.every(([name]) => HOLD_SCOPES.includes(name) && onlyValue(scope, name) !== ""))
    return [];
  return [
    { label: "Hold", verb: "hold", params: scope.length > 0 ? params : [...params, ["all", ""]] },
  ];
}

/**
 * Uses the label that names its message, unless the fix acts on message `ref` itself. A fix may act
 * on an earlier message that blocks this one, and "Cancel it" would then mislead.
 */
export function labelOn(
  ref: string | null,
  { label, namedLabel, terms: params }: Pick<ShownFix, "label" | "namedLabel" | "terms">,
): string {
  return params["id"] === ref ? label : namedLabel;
}

/** Returns the named fixes of a problem, or of the message with this ID. The main one is first. */
export function fixesOn(
  ref: string | null,
  { remedies, resume }: Pick<ShownProblem, "remedies" | "resume">,
): readonly ShownFix[] {
  const isFailing = ({ terms }: ShownFix): number => Number("failing" in terms);
  // The fix that ends a pause also resets the circuit breaker, and has to come first.
  const fixes =
    resume === null || remedies.some(({ command }) => command === resume.command)
      ? remedies
      : [...remedies.toSorted((a, b) => isFailing(b) - isFailing(a)), resume];
  return fixes.map((each) => ({ ...each, label: labelOn(ref, each) }));
}

/** To purge several messages, the user must type their count, which proves that it was read. */
export function needsNumber({ isFinal, count }: Pick<Preview, "isFinal" | "count">): boolean {
  return isFinal && count > 1;
}

/** Accepts the number with or without thousands separators. */
export function isNumberOf(typed: string, count: number): boolean {
  return typed.replaceAll(/[\s,]/g, "") === String(count);
}
