/**
 * Writes metrics in the text format of Prometheus (0.0.4), which its node_exporter reads from a
 * file. Control characters in labels are escaped, because one broken line makes the whole page
 * unreadable.
 */
import { EDGES, shortReason } from "../../core/lifecycle.ts";
import { escapeControls } from "../../core/text.ts";
import type { Lag } from "../../store/view.ts";
import type { SourceMetrics } from "./source_metrics.ts";

/** A value with its labels. In a histogram, a suffix such as `_sum` follows the metric's name. */
type Sample = readonly [suffix: string, labels: Readonly<Record<string, string>>, value: number];

interface Heading {
  readonly name: string;
  readonly type: "gauge" | "counter" | "histogram";
  /** One sentence. */
  readonly help: string;
}

interface Metric extends Heading {
  readonly samples: (metrics: SourceMetrics) => readonly Sample[];
}

const SOURCE_UP: Heading = {
  name: "outbox_source_up",
  type: "gauge",
  help: "Whether the database could be read (1) or not (0).",
};

const NEEDS_ATTENTION: Heading = {
  name: "outbox_needs_attention",
  type: "gauge",
  help: "1 if outbox status reports a problem that needs attention, else 0.",
};

const RUNNER_ACTIVE: Heading = {
  name: "outbox_runner_active",
  type: "gauge",
  help: "1 if a runner or worker is running, or if cron starts one on time, else 0.",
};

const DEAD_LETTER_REASONS: readonly string[] = [
  ...new Set(
    EDGES.filter(({ to }) => to === "dead_letter").map(({ reason }) => shortReason(reason)),
  ),
];

const METRICS: readonly Metric[] = [
  {
    name: "outbox_dispatches",
    type: "gauge",
    help: "Number of messages in the database, by status.",
    samples: ({ metrics }) =>
      Object.entries(metrics.status).map(([status, count]) => ["", { status }, count]),
  },
  {
    name: "outbox_oldest_due_seconds",
    type: "gauge",
    help: "Seconds that the oldest due message has been due, or 0 if none is due.",
    samples: ({ metrics }) => [["", {}, metrics.oldest_due_age]],
  },
  {
    name: "outbox_dispatch_lag_seconds",
    type: "histogram",
    help: "Seconds between a message becoming due and the start of its attempt.",
    samples: ({ metrics }) => histogram(metrics.lag, {}),
  },
  {
    name: "outbox_delivery_lag_seconds",
    type: "histogram",
    help:
      "Seconds between a message becoming due and the start of its attempt, by kind. " +
      "Kinds over the limit of 100 share an empty kind label.",
    samples: ({ lagByKind }) => lagByKind.flatMap(([kind, lag]) => histogram(lag, { kind })),
  },
  {
    name: "outbox_attempts_total",
    type: "counter",
    help:
      "Completed delivery attempts, by kind and result. " +
      "Kinds over the limit of 100 share an empty kind label.",
    samples: ({ metrics }) =>
      metrics.attempts.map(({ kind, result, count }) => ["", { kind, result }, count]),
  },
  {
    name: "outbox_dead_letters_total",
    type: "counter",
    help:
      "Dead-lettered messages, by kind and reason. " +
      "Kinds over the limit of 100 share an empty kind label.",
    samples: deadLetters,
  },
  {
    name: "outbox_failing_series",
    type: "gauge",
    help: "Number of schedules and jobs whose messages replace each other and keep failing.",
    samples: ({ failingSeries }) => (failingSeries === null ? [] : [["", {}, failingSeries]]),
  },
  {
    name: "outbox_circuit_open",
    type: "gauge",
    help:
      "Open circuit breakers, by destination (scheme and host for URLs). " +
      "Limited to those open the longest.",
    samples: ({ circuits }) =>
      circuits.map(({ deliver_to: to, destinations }) => ["", { to }, destinations]),
  },
  {
    name: "outbox_circuits_open",
    type: "gauge",
    help: "Number of open circuit breakers.",
    samples: ({ metrics }) => [["", {}, metrics.open_circuits]],
  },
  {
    name: "outbox_destinations_paused",
    type: "gauge",
    help: "Number of destinations in a rate limit pause.",
    samples: ({ metrics: { paused_destinations: paused } }) =>
      paused === undefined ? [] : [["", {}, paused]],
  },
  {
    name: "outbox_holds",
    type: "gauge",
    help: "Number of active holds.",
    samples: ({ metrics }) => [["", {}, metrics.holds]],
  },
];

/**
 * Returns the page for these sources. Each metric appears once, with the values of all sources. A
 * metric without values is left out.
 * @param unread sources that could not be read
 * @param verdicts whether each source needs attention
 * @param runners whether each source has an active runner
 */
export function prometheus(
  sources: readonly SourceMetrics[],
  unread: readonly Pick<SourceMetrics, "source">[] = [],
  verdicts: ReadonlyMap<string, boolean> = new Map(),
  runners: ReadonlyMap<string, boolean> = new Map(),
): string {
  const up: readonly Sample[] = [
    ...sources.map(({ source }) => ["", { source }, 1] as const),
    ...unread.map(({ source }) => ["", { source }, 0] as const),
  ];
  const samplesOf = ({ samples }: Metric): readonly Sample[] =>
    sources.flatMap((each) =>
      samples(each).map(
        ([suffix, labels, value]) => [suffix, { source: each.source, ...labels }, value] as const,
      ),
    );

  return [
    section(SOURCE_UP, up),
    section(NEEDS_ATTENTION, flags(verdicts)),
    section(RUNNER_ACTIVE, flags(runners)),
    ...METRICS.map((metric) => section(metric, samplesOf(metric))),
  ].join("");
}

function flags(bySource: ReadonlyMap<string, boolean>): readonly Sample[] {
  return [...bySource].map(([source, isSet]) => ["", { source }, Number(isSet)]);
}

/**
 * Every known kind starts at 0 for each reason, because `increase()` misses the first value of a
 * series. `section` adds up the samples that have the same labels.
 */
function deadLetters({ metrics, declaredKinds = [] }: SourceMetrics): readonly Sample[] {
  const kinds = new Set([...metrics.attempts.map(({ kind }) => kind), ...declaredKinds]);
  const zeros = [...kinds].flatMap((kind) =>
    DEAD_LETTER_REASONS.map((reason) => ({ kind, reason, count: 0 })),
  );
  const counters = [...zeros, ...metrics.dead_letters_total];
  return counters.map(({ kind, reason, count }) => ["", { kind, reason }, count]);
}

function histogram(lag: Lag, labels: Sample[1]): readonly Sample[] {
  return [
    ...lag.buckets.map(({ le, count }): Sample => ["_bucket", { ...labels, le: `${le}` }, count]),
    ["_bucket", { ...labels, le: "+Inf" }, lag.count],
    ["_sum", labels, lag.sum],
    ["_count", labels, lag.count],
  ];
}

function section({ name, type, help }: Heading, samples: readonly Sample[]): string {
  const lines = new Map<string, number>();
  for (const [suffix, labels, value] of samples) {
    const line = `${name}${suffix}{${labelText(labels)}}`;
    // Two different names may become the same when they are escaped. A page may not have the same
    // labels twice, so their values are added.
    lines.set(line, (lines.get(line) ?? 0) + value);
  }

  if (lines.size === 0) return "";
  return (
    `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n` +
    [...lines].map(([line, value]) => `${line} ${value}\n`).join("")
  );
}

function labelText(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([label, value]) => `${label}="${value.split("\n").map(escaped).join("\\n")}"`)
    .join(",");
}

/** Replaces control characters by visible ones, and escapes `\` and `"` as the format demands. */
function escaped(value: string): string {
  return escapeControls(value).replaceAll("\\", "\\\\").replaceAll('"', '\\"');
}
