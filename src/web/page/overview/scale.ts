/** The geometry of the chart. A bucket is 1 wide, and a strip is 100 high. */
import type { Bucket, ShownMetrics, Range } from "../../shapes.ts";

export type Series = keyof Bucket;

/** The scale reaches at least this count, or a single message would fill its strip. */
const LOWEST_TOP = 10;
const LOWEST_MARK = 8;

type Drawn = Pick<ShownMetrics, "buckets" | "backlog">;

/** Returns the value of a strip at one time; null if it is unknown. */
export function countAt({ buckets, backlog }: Drawn, series: Series, index: number): number | null {
  return buckets[index]?.[series] ?? (series === "waiting" ? backlog[index] : null) ?? null;
}

/**
 * Returns the height of each bucket in a strip. All strips have one scale, or three failures would
 * look like a disaster. Only a backlog that exceeds it gets its own, so it cannot flatten the rest.
 */
export function heightsOf(metrics: Drawn, series: Series): readonly number[] {
  const values = metrics.buckets.map((_, index) => countAt(metrics, series, index) ?? 0);
  const moves = metrics.buckets.flatMap((bucket) =>
    bucket === null ? [] : [bucket.delivered, bucket.failed, bucket.died, bucket.expired],
  );
  const top = Math.max(LOWEST_TOP, ...moves, ...values);
  return values.map((value) => (value === 0 ? 0 : Math.max(LOWEST_MARK, (value * 100) / top)));
}

/** With fewer buckets, a bar would be wider than it is high. */
const FEWEST_BUCKETS = 12;

/** Leaves out the time before the outbox was first used, so a short history fills the chart. */
export function cropped(metrics: ShownMetrics): ShownMetrics {
  const { from, stepS, buckets, backlog, firstBucket } = metrics;
  const start = Math.min(firstBucket, buckets.length - FEWEST_BUCKETS);
  return {
    ...metrics,
    from: from + start * stepS,
    buckets: buckets.slice(start),
    backlog: backlog.slice(start),
    firstBucket: firstBucket - start,
  };
}

export interface Gap {
  readonly start: number;
  readonly length: number;
}

/** Returns each run of buckets in which nothing was recorded, since the outbox was first used. */
export function gapsOf(buckets: ShownMetrics["buckets"], firstBucket: number): readonly Gap[] {
  return buckets.flatMap((bucket, start) => {
    if (bucket !== null || start < firstBucket) return [];
    if (start > firstBucket && buckets[start - 1] === null) return [];
    const length = buckets.slice(start).findIndex((later) => later !== null);
    return [{ start, length: length === -1 ? buckets.length - start : length }];
  });
}

/** An axis uses the shortest distance that gives it no more than `MOST_TICKS`. */
const TICK_MINUTES: Readonly<Record<Range, readonly number[]>> = {
  hour: [5, 10],
  day: [30, 60, 180],
  week: [1_440],
};
const MOST_TICKS = 9;
/** The step in the search for ticks. Every time zone differs from UTC by a multiple of it. */
const PROBE_S = 300;

/** Returns round times in the browser's time zone, even across a daylight saving change. */
export function ticksOf(
  range: Range,
  { from, to }: { from: number; to: number },
  minuteOfDay = localMinuteOfDay,
): readonly number[] {
  const minutes = TICK_MINUTES[range].find((each) => to - from <= each * 60 * MOST_TICKS) ?? 1_440;
  const ticks: number[] = [];
  for (let at = Math.ceil(from / PROBE_S) * PROBE_S; at < to; at += PROBE_S)
    if (minuteOfDay(at) % minutes === 0) ticks.push(at);
  return ticks;
}

function localMinuteOfDay(at: number): number {
  const date = new Date(at * 1_000);
  return date.getHours() * 60 + date.getMinutes();
}
