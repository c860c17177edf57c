/** Reads the metrics of all sources, and checks them against limits. */
import { shownDestination } from "../../core/destination.ts";
import { formatDuration, shortDuration } from "../../core/duration.ts";
import { OutboxError } from "../../core/errors.ts";
import { count } from "../../core/format.ts";
import { needsAttention } from "../../diagnostics/problems.ts";
import { standingOf } from "../../platform/host.ts";
import { histogramOf, type LagCounter } from "../../store/lag.ts";
import type { OpenOptions } from "../../store/options.ts";
import type { Circuit, Metrics, Lag } from "../../store/view.ts";
import type { Context } from "../context.ts";
import { type Source, sourcesOf } from "../database/databases.ts";
import { openOptions, withStore } from "../database/open.ts";
import { lenientSettings } from "../database/settings.ts";
import type { StatusReport } from "./status.ts";

export interface SourceMetrics {
  readonly source: string;
  readonly path: string;
  readonly metrics: Metrics;
  readonly lagByKind: readonly (readonly [kind: string, lag: Lag])[];
  /** The circuits that have been open longest. `metrics.open_circuits` counts all of them. */
  readonly circuits: readonly ShownCircuit[];
}

/** The open circuits of all destinations with the same shown text. */
export interface ShownCircuit extends Omit<Circuit, "kind"> {
  /** How many destinations these are. Each other metric is the worst of them. */
  readonly destinations: number;
}

/** Metrics are more public than messages. So they show only the scheme and host of an address. */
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

interface Unread {
  readonly source: string;
  readonly error: OutboxError;
}

/** How many circuits of each source are read at most. */
const MOST_CIRCUITS = 100;

export interface MetricsReport {
  readonly all: readonly SourceMetrics[];
  /** The sources that could not be read. */
  readonly unread: readonly Unread[];
}

export async function getMetrics(context: Context): Promise<MetricsReport> {
  const sources = sourcesOf(context, (await lenientSettings(context)).settings);
  return readMetrics(sources, context, (source) => openOptions(source, context));
}

export async function readMetrics(
  sources: readonly Source[],
  context: Context,
  optionsOf: (source: Source) => OpenOptions,
): Promise<MetricsReport> {
  const metricsOf = async (source: Source): Promise<SourceMetrics | Unread> => {
    try {
      return await withStore(optionsOf(source), context, async (store) => ({
        source: source.name,
        path: source.path,
        metrics: await store.metrics(),
        lagByKind: byKind(await store.lagCounters()),
        circuits: byShownName(await store.circuits(MOST_CIRCUITS)),
      }));
    } catch (error) {
      if (!(error instanceof OutboxError)) throw error;
      return { source: source.name, error };
    }
  };
  const read = await Promise.all(sources.map(metricsOf));
  return {
    all: read.filter((each) => "metrics" in each),
    unread: read.filter((each) => "error" in each),
  };
}

function byKind(counters: readonly LagCounter[]): SourceMetrics["lagByKind"] {
  const groups = Map.groupBy(counters, ({ kind }) => kind);
  return Array.from(groups, ([kind, group]) => [kind, histogramOf(group)]);
}

/** Returns the verdict of `status` by source name. */
export function attentionBySource({ common, sources }: StatusReport): ReadonlyMap<string, boolean> {
  return new Map(
    sources.map((each) => [each.source.name, [...common, ...each.problems].some(needsAttention)]),
  );
}

/** Returns whether a runner is active, by the name of each source that could be read. */
export function runnerBySource({ sources }: StatusReport): ReadonlyMap<string, boolean> {
  const active = new Map<string, boolean>();
  for (const { source, content } of sources) {
    if (content === null) continue;
    const { once } = content.runners;
    // A slow `run --once` is still sending, although the next one is overdue.
    const isSending = once !== null && standingOf(once.latest.holder) === "alive";
    active.set(source.name, content.deliverer.is !== "none" || isSending);
  }
  return active;
}

/** The limits of `--check`. A metric may be equal to its limit. */
export interface Limits {
  /** How long a message may have been due. */
  readonly ageMs?: number | undefined;
  /** Dead letters. */
  readonly dead?: number | undefined;
  /** Messages that have not ended. */
  readonly pending?: number | undefined;
}

/** Returns a sentence for each limit that is exceeded. */
export function exceededLimits(
  { depth, oldest_due_age: ageS, status }: Metrics,
  { ageMs, dead, pending }: Limits,
): readonly string[] {
  const lines: string[] = [];
  if (ageMs !== undefined && ageS * 1_000 > ageMs)
    lines.push(
      `the oldest due message has been waiting for ${shortDuration(ageS * 1_000)} ` +
        `(limit: ${formatDuration(ageMs)})`,
    );
  if (dead !== undefined && status.dead_letter > dead)
    lines.push(`${count(status.dead_letter, "dead letter")} (limit: ${dead})`);
  if (pending !== undefined && depth > pending)
    lines.push(`${count(depth, "unfinished message")} (limit: ${pending})`);
  return lines;
}
