/** Builds the Prometheus page of a runner. */
import { withAgents } from "../agents/status.ts";
import { needsAttention } from "../diagnostics/problems.ts";
import type { Context } from "../app/context.ts";
import type { Source } from "../app/database/databases.ts";
import { attentionBySource, readMetrics, runnerBySource } from "../app/status/metrics.ts";
import { readOnlyOptions, withStore } from "../app/database/open.ts";
import { prometheus } from "../app/status/prometheus.ts";
import { SCRAPE_TIMEOUT_MS } from "../app/status/source_metrics.ts";
import { getStatus } from "../app/status/status.ts";
import type { OpenOptions } from "../store/options.ts";

export interface ScrapeOptions {
  /** The runner's databases, which it keeps when the settings file becomes invalid. */
  readonly sources: readonly Source[];
}

export async function scrape(context: Context, { sources }: ScrapeOptions): Promise<string> {
  const optionsOf = (source: Source): OpenOptions => ({
    ...readOnlyOptions(source, context),
    limits: { connectMs: SCRAPE_TIMEOUT_MS },
    lockTimeoutMs: SCRAPE_TIMEOUT_MS,
  });

  const [{ all, unread }, status] = await Promise.all([
    readMetrics(sources, context, optionsOf),
    getStatus(context, {
      read: (source, work) => withStore(optionsOf(source), context, work),
    }).then((queue) => withAgents(queue, context)),
  ]);

  const known = attentionBySource(status);
  const verdicts = sources.map(
    ({ name }) => [name, known.get(name) ?? status.common.some(needsAttention)] as const,
  );
  return prometheus(all, unread, new Map(verdicts), runnerBySource(status));
}
