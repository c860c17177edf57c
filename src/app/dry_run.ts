/** Predicts what a drain would do now, assuming that every attempt that can start succeeds. */
import { type Dispatch, type Outcome, plainReport } from "../core/dispatch.ts";
import type { DryRun, DryRunTerms } from "../store/dry_run.ts";
import type { Settlement } from "../store/delivery.ts";
import { lacksRoute, NO_ROUTE, type Plan, policyOf, routeName } from "../runner/plan.ts";
import { leasesOf } from "../runner/leases.ts";
import { OutboxError } from "../core/errors.ts";
import type { Event } from "../runner/events.ts";
import type { Loaded } from "../settings/settings.ts";
import type { Context } from "./context.ts";
import type { Source } from "./databases.ts";
import { readOnlyOptions, withStore } from "./open.ts";
import { runnerPlan } from "./plan.ts";

export type DryRunResult =
  | Extract<Event, { kind: "fault" | "outage" }>
  | (DryRun & { readonly kind: "prediction"; readonly source: Source });

/** Yields the problems that a drain would report, and a prediction for each readable database. */
export async function* dryRun(
  context: Context,
  loaded: Loaded,
  sources: readonly Source[],
  allowNetworkFs: boolean,
): AsyncGenerator<DryRunResult> {
  const plan = runnerPlan(loaded, context);
  const { terms, faults } = dryRunOf(plan);
  for (const { route, error } of faults) yield { kind: "fault", route, error };
  const unrouted = new Set<string>();
  for (const source of sources) {
    try {
      const options = readOnlyOptions(source, context, allowNetworkFs);
      const found = await withStore(options, context, (store) => store.dryRun(terms));
      for (const left of found.left)
        if (left.why === "no route" && lacksRoute(plan, left.kind)) unrouted.add(left.kind);
      yield { ...found, kind: "prediction", source };
    } catch (error) {
      if (!(error instanceof OutboxError)) throw error;
      yield { kind: "outage", source: source.name, error };
    }
  }
  for (const route of unrouted) yield { kind: "fault", route, error: NO_ROUTE };
}

const SUCCESS: Outcome = { kind: "ok", report: plainReport(0) };

/**
 * @returns the terms for the store, and the faults of routes whose messages wait. The default route
 *   has the name null.
 */
export function dryRunOf(plan: Plan): {
  readonly terms: DryRunTerms;
  readonly faults: readonly { readonly route: string | null; readonly error: string }[];
} {
  const found = [[null, plan.fallback] as const, ...plan.routes].flatMap(([route, how]) => {
    const error = how?.transport.check() ?? null;
    return error === null ? [] : [{ route, error, waits: how?.policy.onConfigError === "wait" }];
  });
  const errors = new Map(found.map(({ route, error }) => [route, error]));
  const faults = found.filter(({ waits }) => waits);
  const outcomeOf = (kind: string): Outcome => {
    if (lacksRoute(plan, kind)) return { kind: "unresolvable", error: NO_ROUTE };
    const error = errors.get(routeName(plan, kind));
    return error === undefined ? SUCCESS : { kind: "fault", error };
  };
  const settlementOf = (claim: Dispatch): Settlement => ({
    claim,
    outcome: outcomeOf(claim.kind),
    policy: policyOf(plan, claim.kind),
  });
  const { circuit, perDestination } = plan;
  const leases = leasesOf(plan, (name) => faults.some(({ route }) => route === name));
  const kindsDiffer =
    errors.size > 0 || plan.fallback === null || [...plan.routes.values()].includes(null);
  return { terms: { ...leases, kindsDiffer, circuit, perDestination, settlementOf }, faults };
}
