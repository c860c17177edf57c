/** Reads the metrics of one open database. The library uses this too, so it loads no settings. */
import { shownDestination } from "../../core/destination.ts";
import type { Deliverer, Runners } from "../../diagnostics/deliverer.ts";
import { standingOf } from "../../platform/host.ts";
import { histogramOf, type LagCounter } from "../../store/lag.ts";
import type { Store } from "../../store/store.ts";
import type { Circuit, Metrics, Lag } from "../../store/view.ts";

export interface SourceMetrics {
  readonly source: string;
  readonly path: string;
  readonly metrics: Metrics;
  readonly lagByKind: readonly (readonly [kind: string, lag: Lag])[];
  /** The circuits that have been open longest. `metrics.open_circuits` counts all of them. */
  readonly circuits: readonly ShownCircuit[];
  /** How many series have failed for too long; null if this role cannot tell. */
  readonly failingSeries: number | null;
  /** The kinds that the program has declared, which the database may not have seen yet. */
  readonly declaredKinds?: readonly string[];
}

/** The open circuits of all destinations with the same shown text. */
export interface ShownCircuit extends Omit<Circuit, "kind"> {
  /** How many destinations these are. Each other metric is the worst of them. */
  readonly destinations: number;
}

/** Merges circuits by the scheme and host of a URL: metrics are more public than messages. */
export function byShownName(circuits: readonly Circuit[]): readonly ShownCircuit[] {
  const byName = Map.groupBy(circuits, ({ deliver_to }) => shownDestination(deliver_to));
  return [...byName].map(([deliver_to, alike]) => ({
    deliver_to,
    failures: Math.max(...alike.map(({ failures }) => failures)),
    failing_since: Math.min(...alike.map(({ failing_since }) => failing_since)),
    failed_at: Math.max(...alike.map(({ failed_at }) => failed_at)),
    opened_at: Math.min(...alike.map(({ opened_at }) => opened_at)),
    open_until: Math.min(...alike.map(({ open_until }) => open_until)),
    destinations: new Set(alike.map((each) => each.deliver_to)).size,
  }));
}

/** Prometheus gives up after ten seconds by default, and would then miss all other metrics. */
export const SCRAPE_TIMEOUT_MS = 3_000;

/** How many circuits of each source are read at most. */
const MOST_CIRCUITS = 100;

export async function metricsIn(
  store: Store,
  { name, path }: { readonly name: string; readonly path: string },
): Promise<SourceMetrics> {
  const metrics = await store.metrics();
  return {
    source: name,
    path,
    metrics,
    lagByKind: byKind(await store.lagCounters()),
    circuits: metrics.open_circuits === 0 ? [] : byShownName(await store.circuits(MOST_CIRCUITS)),
    failingSeries: (await store.failingSeries(0))?.count ?? null,
  };
}

function byKind(counters: readonly LagCounter[]): SourceMetrics["lagByKind"] {
  const groups = Map.groupBy(counters, ({ kind }) => kind);
  return Array.from(groups, ([kind, group]) => [kind, histogramOf(group)]);
}

export function isRunnerActive({ once }: Runners, deliverer: Deliverer): boolean {
  // A slow `run --once` is still sending, although the next one is overdue.
  const isSending =
    once !== null && standingOf(once.latest.holder, once.latest.report?.boot) === "alive";
  return deliverer.is !== "none" || isSending;
}
