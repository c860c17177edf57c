/** The holds and open circuit breakers that concern a list, each with the fix that ends it. */
import { currentHolds } from "../../app/operator/holds.ts";
import type { Inspector } from "../../app/status/surroundings.ts";
import { holdOwnerOf } from "../../core/hold_owner.ts";
import { capitalized } from "../../core/text.ts";
import { heldBy, lasting } from "../../diagnostics/causes.ts";
import { byFilter } from "../../diagnostics/fixes.ts";
import type { Explainable } from "../../diagnostics/explain_context.ts";
import { problem } from "../../diagnostics/problems.ts";
import { hasScope } from "../../store/holds.ts";
import type { Hold, Selection } from "../../store/view.ts";
import type { Messages } from "../shapes.ts";
import { resumeFix, scopeOf, shownFix, shownProblem } from "./problems.ts";
import type { ViewedSource } from "./reader.ts";

/**
 * @param rows a page of the list. If the list selects a destination, every hold on these rows is
 *   included, whatever its scope.
 */
export async function blockersOf(
  source: ViewedSource,
  { selection, rows }: { readonly selection: Selection; readonly rows: readonly Explainable[] },
  inspector: Inspector,
): Promise<Pick<Messages, "blockers" | "isHeld">> {
  const { store, naming, mayChange } = source;
  const { to = [] } = selection;
  const view = { ...inspector.view, naming, now: await store.now() };

  const listed = new Set(to.length === 0 ? [] : rows.map(({ held_by }) => held_by));
  const holds = (await currentHolds(store)).filter(
    (hold) => hold.moving_to === null && (listed.has(hold.id) || concerns(hold, selection)),
  );
  const held = holds.map((hold) => {
    const { why, errorOrNote, whatNext, fixes } = heldBy(hold, view);
    const input = { why: capitalized(why), errorOrNote, whatNext, fixes };
    return shownProblem(problem({ ...input, weight: "kept", tone: "waits" }), scopeOf(source));
  });

  const circuits = to.length === 0 ? [] : await store.circuits();
  const destinations = circuits.length === 0 ? [] : (await store.blockers(rows)).destinations;
  const open = [...new Set(to)].flatMap((name) => {
    const circuit = circuits.find(({ deliver_to }) => deliver_to === name);
    if (circuit === undefined) return [];
    const why = `Circuit breaker is open for ${name}`;
    const whatNext = `Failing for ${lasting(circuit.failing_since, view)}.`;
    const errorOrNote =
      destinations.find(({ deliver_to }) => deliver_to === name)?.last_error ?? null;
    const shown = shownProblem(problem({ weight: "messages", why, errorOrNote, whatNext }));
    const retry = byFilter("Retry failing", "retry", { failing: "", to: name }, source.naming);
    return { ...shown, remedies: [shownFix(retry, scopeOf(source)), resumeFix(name, source)] };
  });

  const prefix = source.isOneOfSeveral === true ? `${source.name}: ` : "";
  return {
    blockers: [...open, ...held].map(({ why, remedies, ...rest }) => ({
      ...rest,
      why: prefix + why,
      remedies: mayChange ? remedies : remedies.map((fix) => ({ ...fix, verb: null, terms: {} })),
    })),
    isHeld: holds.some(
      (hold) => holdOwnerOf(hold.actor) === "operator" && hasScopeOf(hold, selection),
    ),
  };
}

function hasScopeOf(hold: Hold, { to = [], kind = [], orderingKey = [] }: Selection): boolean {
  if ([to, kind, orderingKey].some((values) => values.length > 1)) return false;
  const scope = { deliverTo: to[0] ?? null, kind: kind[0] ?? null };
  return hasScope(hold, { ...scope, orderingKey: orderingKey[0] ?? null });
}

/** Whether a hold applies to all messages, or names something that the list selects. */
function concerns(hold: Hold, selection: Selection): boolean {
  const parts = partsOf(hold, selection);
  const shared = parts.filter(({ wanted }) => wanted.length > 0);
  if (shared.length === 0) return parts.length === 0;
  return shared.every(({ value, wanted }) => wanted.includes(value));
}

/** Pairs each value in the scope of a hold with the values that a list selects. */
function partsOf(
  hold: Hold,
  { to = [], kind = [], orderingKey = [] }: Selection,
): readonly { readonly value: string; readonly wanted: readonly string[] }[] {
  return [
    { value: hold.deliver_to, wanted: to },
    { value: hold.kind, wanted: kind },
    { value: hold.ordering_key, wanted: orderingKey },
  ].flatMap(({ value, wanted }) => (value === null ? [] : { value, wanted }));
}
