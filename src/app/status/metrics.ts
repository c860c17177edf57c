/** Reads the metrics of all sources, and checks them against limits. */
import { formatDuration, shortDuration } from "../../core/duration.ts";
import { OutboxError } from "../../core/errors.ts";
import { count } from "../../core/format.ts";
import { needsAttention } from "../../diagnostics/problems.ts";
import type { OpenOptions } from "../../store/options.ts";
import type { Metrics } from "../../store/view.ts";
import type { Context } from "../context.ts";
import { type Source, sourcesOf } from "../database/databases.ts";
import { openOptions, withStore } from "../database/open.ts";
import { lenientSettings } from "../database/settings.ts";
import { isRunnerActive, metricsIn, type SourceMetrics } from "./source_metrics.ts";
import type { StatusReport } from "./status.ts";

interface Unread {
  readonly source: string;
  readonly error: OutboxError;
}

export interface MetricsReport {
  readonly all: readonly SourceMetrics[];
  /** The sources that could not be read. */
  readonly unread: readonly Unread[];
}

export async function getMetrics(context: Context): Promise<MetricsReport> {
  const sources = sourcesOf(context, (await lenientSettings(context)).settings);
  return readMetrics(sources, context, (source) => ({
    ...openOptions(source, context),
    migrates: "in memory if small",
  }));
}

export async function readMetrics(
  sources: readonly Source[],
  context: Context,
  optionsOf: (source: Source) => OpenOptions,
): Promise<MetricsReport> {
  const metricsOf = async (source: Source): Promise<SourceMetrics | Unread> => {
    try {
      return await withStore(optionsOf(source), context, (store) => metricsIn(store, source));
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

/** Returns the verdict of `status` by source name. */
export function attentionBySource({ common, sources }: StatusReport): ReadonlyMap<string, boolean> {
  return new Map(
    sources.map((each) => [each.source.name, [...common, ...each.problems].some(needsAttention)]),
  );
}

/** Returns whether a runner is active, by the name of each source that could be read. */
export function runnerBySource({ sources }: StatusReport): ReadonlyMap<string, boolean> {
  const active = new Map<string, boolean>();
  for (const { source, content } of sources)
    if (content !== null)
      active.set(source.name, isRunnerActive(content.runners, content.deliverer));
  return active;
}

/** The limits of `--check`. A metric may be equal to its limit. */
export interface MetricThresholds {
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
  { ageMs, dead, pending }: MetricThresholds,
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
