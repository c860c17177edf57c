/** Combines the metrics of all sources on one time axis, for the chart. */
import type { DatabaseState } from "../../app/status/source_status.ts";
import { sumOf, totalsOf } from "../../app/status/status.ts";
import { punctualPeriods } from "../../diagnostics/cron_history.ts";
import { COARSE_S, MINUTE_S, samplesOf } from "../../store/samples.ts";
import type { Arrivals, Shift } from "../../store/search/search.ts";
import type { Bucket, ShownMetrics, Range } from "../shapes.ts";

/** A total includes the whole sample, of length `sampleS`, in which its range begins. */
export const RANGES = {
  hour: { spanS: 3_600, stepS: 60, sampleS: MINUTE_S },
  day: { spanS: 86_400, stepS: 900, sampleS: MINUTE_S },
  week: { spanS: 604_800, stepS: 7_200, sampleS: COARSE_S },
} as const;

export interface Timed extends DatabaseState {
  /** By how many seconds the clock of its database is ahead. */
  readonly aheadS: number;
  readonly shifts: readonly Shift[];
  /** When the waiting messages were enqueued. Null if they are too many to read. */
  readonly arrivals: readonly Arrivals[] | null;
  readonly linked: ShownMetrics["linked"];
}

type Axis = Pick<ShownMetrics, "range" | "from" | "stepS"> & { readonly length: number };

export function totalsIn(read: readonly DatabaseState[], range: Range): ShownMetrics["totals"] {
  return { waiting: totalsOf(read).waiting, ...sumOf(read.map(({ happened }) => happened[range])) };
}

export function looksIn(range: Range, now: number): ShownMetrics["looks"] {
  const { spanS, sampleS } = RANGES[range];
  const since = String(Math.floor((now - spanS) / sampleS) * sampleS);
  return {
    waiting: { status: "pending" },
    delivered: { reason: "transport_ok", since },
    failed: { reason: "retry_backoff", since },
    died: { status: "dead_letter", since },
    expired: { status: "expired", reason: "deadline", since },
  };
}

export function metricsOf(read: readonly Timed[], range: Range, now: number): ShownMetrics {
  const { spanS, stepS } = RANGES[range];
  const from = Math.floor((now - spanS) / stepS) * stepS;
  // The first and the last bucket lie only partly in the range.
  const length = spanS / stepS + 1;
  const axis = { range, from, stepS, length };

  const strips = read.map((content) => bucketsOf(content, axis));
  const buckets = Array.from({ length }, (_, at) =>
    added(strips.flatMap((strip) => strip[at] ?? [])),
  );

  const lastRecorded = buckets.findLastIndex((bucket) => bucket !== null);
  const totals = totalsIn(read, range);
  const isKnown = read.every((it) => it.arrivals !== null || it.deliverer.is !== "none");
  const backlog = buckets.map((_, at) =>
    at > lastRecorded && (isKnown || at === length - 1)
      ? Math.max(0, totals.waiting - arrivedAfter(at, read, axis))
      : null,
  );

  const isOlder = read.some((content) => {
    const starts = attendedPeriods(content).map((period) => period.from);
    return Math.min(content.series[0]?.at ?? Infinity, ...starts) - content.aheadS < from;
  });
  const first = buckets.findIndex((bucket, at) => bucket !== null || (backlog[at] ?? 0) > 0);

  return {
    range,
    from,
    stepS,
    buckets,
    backlog,
    totals,
    looks: looksIn(range, now),
    linked: (read[0]?.linked ?? []).filter(
      (name) => totals[name] > 0 && read.every(({ linked }) => linked.includes(name)),
    ),
    firstBucket: isOlder || !isKnown ? 0 : Math.max(0, first),
  };
}

/** Counts the waiting messages that were enqueued after a bucket. */
function arrivedAfter(place: number, read: readonly Timed[], { from, stepS }: Axis): number {
  const end = from + (place + 1) * stepS;
  return read
    .flatMap(({ arrivals, aheadS }) => arrivals?.filter(({ at }) => at - aheadS >= end) ?? [])
    .reduce((sum, { count }) => sum + count, 0);
}

/** Returns when a runner is known to have been active, or cron to have started one on time. */
function attendedPeriods({ shifts, runners: { once }, deliverer, now }: Timed): readonly Shift[] {
  return [
    ...shifts,
    ...(once?.history ? punctualPeriods(once.history, once.latest.since) : []),
    ...(deliverer.is === "none" ? [] : [{ from: deliverer.since, until: now }]),
  ];
}

function bucketsOf(content: Timed, axis: Axis): (Bucket | null)[] {
  const { range, from, stepS, length } = axis;
  const placeOf = (epochS: number): number => Math.floor((epochS - content.aheadS - from) / stepS);
  // `samplesOf` decides which samples beyond the ends count, as it does for `status`.
  const samples = Map.groupBy(content.series, ({ at }) =>
    Math.max(0, Math.min(placeOf(at), length - 1)),
  );

  const { now, totals } = content;
  const shifts = attendedPeriods(content);
  // The next sample caps this count, because a retried message has not waited since its arrival.
  const stillWaiting = (place: number): number =>
    Math.min(
      content.arrivals === null ? 0 : totals.waiting - arrivedAfter(place, [content], axis),
      content.series.find(({ at }) => placeOf(at) > place)?.waiting ?? Infinity,
    );

  // An idle runner records no sample, so the last count of waiting messages is carried forward
  // until a gap, or until more messages arrive.
  let waiting: number | null = null;
  return Array.from({ length }, (_, at) => {
    const own = samples.get(at) ?? [];
    const happened = samplesOf(own, now)[range];
    const hasRun =
      Object.values(happened).some((count) => count !== 0) ||
      shifts.some((shift) => placeOf(shift.from) <= at && at <= placeOf(shift.until));

    const least = stillWaiting(at);
    if (least > (waiting ?? 0)) waiting = least;
    waiting = hasRun ? (own.at(-1)?.waiting ?? waiting) : null;
    return hasRun ? { ...happened, waiting: at === length - 1 ? totals.waiting : waiting } : null;
  });
}

function added(buckets: readonly Bucket[]): Bucket | null {
  if (buckets.length === 0) return null;
  const known = buckets.flatMap(({ waiting }) => waiting ?? []);
  const waiting = known.length === 0 ? null : known.reduce((sum, count) => sum + count);
  return { ...sumOf(buckets), waiting };
}
