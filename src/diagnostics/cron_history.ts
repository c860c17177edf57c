/**
 * Works out when cron started `run --once` on time. A database keeps only the latest starts, so
 * each run passes on in its report what the earlier starts showed. Pure.
 */

/** Epoch seconds. */
interface Period {
  readonly from: number;
  readonly until: number;
}

/** The time from one start to the next, if that next start came late. */
interface Outage extends Period {
  /**
   * Set if the outage interrupted a steady interval of `gap_s` seconds. `nth` is its number in a
   * series of outages. Such an outage is never judged again.
   */
  readonly broke?: { readonly gap_s: number; readonly nth: number };
}

/**
 * When cron was late. It is stored as JSON, so keys must not be renamed. It lists only outages, so
 * a punctual run leaves it unchanged, which saves a write.
 */
export interface CronHistory {
  /** From this start until the latest one, every outage is listed. */
  readonly since: number;
  /** The oldest is first. */
  readonly outages: readonly Outage[];
}

const MOST_OUTAGES = 100;
/** An interval is steady once cron has kept it so many times. */
export const STEADY_GAPS = 10;
/** After so many outages with no steady time between them, the interval is learned anew. */
const LONGEST_SERIES = 7;
/** A systemd timer may fire a minute late. */
const LEAST_SLACK_S = 60;

/**
 * @param starts the latest starts in the order of their runs; at least one
 * @param gapS the usual time between two starts
 * @param earlier what the previous run knew
 */
export function cronHistory(
  starts: readonly number[],
  gapS: number,
  earlier?: CronHistory,
): CronHistory {
  const first = starts[0] ?? 0;
  const latest = starts.at(-1) ?? 0;
  const kept = earlier?.outages.filter(({ until, broke }) => broke || until <= first) ?? [];
  // `kept` has the outages that are final: those that broke a steady interval or precede `starts`.
  // The other gaps are judged again at each run, because it takes a few to learn the interval.
  const recent = gapsBetween(starts).filter(
    (gap) => isLate(gap, gapS) && !kept.some(({ until }) => until === gap.until),
  );

  // An outage lies in the future if the clock was set back since.
  const outages = [...kept, ...recent]
    .filter(({ until }) => until <= latest)
    .toSorted((one, other) => one.until - other.until);

  const forgotten = outages.at(-MOST_OUTAGES - 1);
  return {
    since: forgotten?.until ?? Math.min(earlier?.since ?? first, ...starts),
    outages: outages.slice(-MOST_OUTAGES),
  };
}

/**
 * Records the new gaps that interrupt a steady interval as outages, before they can be mistaken for
 * a new, longer interval.
 * @param gapS the usual time between two starts when the history was written
 */
export function withInterruptions(
  history: CronHistory,
  starts: readonly number[],
  gapS: number,
): CronHistory {
  const outages = [...history.outages];
  for (const gap of gapsBetween(starts)) {
    const last = outages.at(-1);
    const punctualSince = last?.until ?? history.since;
    const series = last?.broke && last.broke.nth < LONGEST_SERIES ? last.broke : null;
    const gap_s = Math.min(gapS, series?.gap_s ?? gapS);
    if (gap.until <= punctualSince || !isLate(gap, gap_s)) continue;

    // A late start after a steady period begins a series of outages, and any other continues the
    // current series. Without a series, the outage gets no `broke`, so it can be judged again.
    const isSteady = Math.round((gap.from - punctualSince) / gap_s) >= STEADY_GAPS;
    const nth = isSteady ? 1 : series && series.nth + 1;
    outages.push(nth === null ? gap : { ...gap, broke: { gap_s, nth } });
  }
  return { ...history, outages };
}

/** Leaves out the gaps that end in the future, because the clock was set back since. */
function gapsBetween(starts: readonly number[]): Period[] {
  return starts
    .map((until, index) => ({ from: starts[index - 1] ?? until, until }))
    .filter(({ until }) => until <= (starts.at(-1) ?? until));
}

/** Whether this time between two starts is longer than an interval of `gapS` seconds explains. */
export function isLate({ from, until }: Period, gapS: number): boolean {
  // Timers are set in whole minutes, and their jitter can make the usual gap seem shorter.
  const setS = Math.max(gapS, Math.round(gapS / 60) * 60);
  return until - from > setS + Math.max(LEAST_SLACK_S, setS / 2);
}

/** Returns the periods between the outages. The last one ends with the latest start. */
export function punctualPeriods({ since, outages }: CronHistory, latest: number): Period[] {
  const beginnings = [since, ...outages.map(({ until }) => until)];
  return beginnings.map((from, index) => ({ from, until: outages[index]?.from ?? latest }));
}
