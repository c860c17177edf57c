/** Draws the metrics as strips over one time axis. The pointer or the arrow keys choose a time. */
import { useState } from "preact/hooks";
import type { ShownMetrics } from "../../shapes.ts";
import { urlOf } from "../url.ts";
import { go, hasModifier, Link } from "../navigation.tsx";
import { formatCount, minuteOf, weekdayOf } from "../words.ts";
import { countAt, gapsOf, heightsOf, type Series, ticksOf } from "./scale.ts";

const LABELS: Readonly<Record<Series, string>> = {
  waiting: "Pending",
  delivered: "Delivered",
  failed: "Failed attempts",
  died: "Dead-lettered",
  expired: "Expired",
};

const KEY_STEPS: Readonly<Record<string, number>> = {
  ArrowLeft: -1,
  ArrowRight: 1,
  PageDown: -8,
  PageUp: 8,
  Home: -Infinity,
  End: Infinity,
};

export function Chart({ metrics }: { metrics: ShownMetrics }) {
  const [chosen, setChosen] = useState<number | null>(null);
  const shown = (series: Series) =>
    chosen === null ? metrics.totals[series] : countAt(metrics, series, chosen);
  const hint =
    "Move across the chart for counts. Select a time to list the messages last updated then.";

  return (
    <div class="chart">
      <ul class="totals">
        {seriesOf(metrics).map((series) => {
          const total = (
            <>
              {LABELS[series]} <Total count={shown(series)} />
            </>
          );
          return (
            <li key={series}>
              {metrics.linked.includes(series) ? (
                <Link to={urlOf(metrics.looks[series])}>{total}</Link>
              ) : (
                <span>{total}</span>
              )}
            </li>
          );
        })}
      </ul>
      <Plot metrics={metrics} chosen={chosen} onChoose={setChosen} />
      <p class="caption note">
        <span>{chosen === null ? hint : periodOf(metrics, chosen)}</span>
        {metrics.buckets.includes(null, metrics.firstBucket) && <span class="legend">No data</span>}
      </p>
    </div>
  );
}

function Total({ count }: { count: number | null }) {
  return count ? <b>{formatCount(count)}</b> : <span class="soft">{count ?? "–"}</span>;
}

interface PlotProps {
  readonly metrics: ShownMetrics;
  /** The index of a bucket. */
  readonly chosen: number | null;
  readonly onChoose: (index: number | null) => void;
}

function Plot({ metrics, chosen, onChoose }: PlotProps) {
  const { buckets, from, stepS } = metrics;
  const last = buckets.length - 1;
  const within = (index: number) => Math.min(last, Math.max(0, index));
  const indexUnder = (event: MouseEvent) => {
    const { left, width } = (event.currentTarget as Element).getBoundingClientRect();
    return within(Math.floor(((event.clientX - left) / width) * buckets.length));
  };

  const open = (index: number) => {
    const since = Math.round(from + index * stepS);
    go(urlOf({ since: String(since), before: String(since + stepS) }));
  };
  const press = (event: KeyboardEvent) => {
    if (event.key === "Enter") open(chosen ?? last);
    if (event.key === "Escape") onChoose(null);
    const step = KEY_STEPS[event.key];
    if (step === undefined || hasModifier(event)) return;
    event.preventDefault();
    onChoose(within((chosen ?? buckets.length) + step));
  };

  return (
    <div
      class="plot"
      role="slider"
      tabIndex={0}
      aria-label="Activity timeline"
      aria-valuemin={0}
      aria-valuemax={last}
      aria-valuenow={chosen ?? last}
      aria-valuetext={spoken(metrics, chosen ?? last)}
      onKeyDown={press}
      onPointerMove={(event) => onChoose(indexUnder(event))}
      onPointerLeave={() => onChoose(null)}
      onBlur={() => onChoose(null)}
      onClick={(event) => open(indexUnder(event))}
    >
      {seriesOf(metrics).map((series) => (
        <Strip key={series} metrics={metrics} series={series} chosen={chosen} />
      ))}
      <Axis {...metrics} />
    </div>
  );
}

/** Keeps the highest bar off the strip above it. */
const HEADROOM = 12;

function Strip({ metrics, series, chosen }: Omit<PlotProps, "onChoose"> & { series: Series }) {
  const { buckets, firstBucket } = metrics;
  const column = { y: -HEADROOM, height: 100 + HEADROOM };
  // Pending messages are a level rather than events, so their bars join to form an area.
  const inset = series === "waiting" ? 0 : 0.1;
  const bars = heightsOf(metrics, series).map((height, index) =>
    height === 0 ? "" : `M${index + inset} 100v${-height}H${index + 1 - inset}V100Z`,
  );

  return (
    <svg
      class={`strip ${series}`}
      viewBox={`0 ${-HEADROOM} ${buckets.length} ${column.height}`}
      preserveAspectRatio="none"
      aria-hidden="true"
    >
      {gapsOf(buckets, firstBucket).map(({ start, length }) => (
        <rect key={start} class="gap" x={start} width={length} {...column} />
      ))}
      {chosen !== null && <rect class="cursor" x={chosen} width={1} {...column} />}
      <path d={bars.join("")} />
    </svg>
  );
}

function Axis({ range, from, stepS, buckets }: ShownMetrics) {
  const spanS = buckets.length * stepS;
  const write = range === "week" ? weekdayOf : minuteOf;
  // A label at the very end would reach beyond the chart.
  const ticks = ticksOf(range, { from, to: from + spanS * 0.98 });

  return (
    <svg class="axis" aria-hidden="true">
      {ticks.map((tick) => {
        const x = `${((tick - from) / spanS) * 100}%`;
        return (
          <g key={tick}>
            <line x1={x} x2={x} y2={5} />
            <text x={x} y={18}>
              {write(tick)}
            </text>
          </g>
        );
      })}
    </svg>
  );
}

/** Returns the series to draw. `expired` is left out at zero, as it is in most outboxes. */
function seriesOf({ totals }: ShownMetrics): readonly Series[] {
  return (Object.keys(LABELS) as Series[]).filter(
    (each) => each !== "expired" || totals.expired > 0,
  );
}

function periodOf({ range, from, stepS }: ShownMetrics, index: number): string {
  const start = from + index * stepS;
  const day = range === "hour" ? "" : `${weekdayOf(start)}, `;
  return `${day}${minuteOf(start)} to ${minuteOf(start + stepS)}`;
}

function spoken(metrics: ShownMetrics, index: number): string {
  const bucket = metrics.buckets[index];
  const waiting = countAt(metrics, "waiting", index);
  const counts = bucket
    ? seriesOf(metrics).map((each) => `${LABELS[each].toLowerCase()} ${bucket[each] ?? "unknown"}`)
    : [waiting === null ? "no data" : `pending ${waiting}, no other data`];
  return `${periodOf(metrics, index)}: ${counts.join(", ")}`;
}
