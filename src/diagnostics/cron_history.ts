/**
 * Works out when cron started `run --once` on time. A database keeps only the latest starts, so
 * each run passes on in its report what the earlier starts showed. Pure.
 */
import { CRON_TICK_S } from "./deliverer.ts";

/** Epoch seconds. */
interface Period {
  readonly from: number;
  readonly until: number;
}

/** It reaches from a start to the next one, which came late. */
interface Outage extends Period {
  /** It interrupted a steady interval, so later runs do not judge it again. */
  readonly is_final?: true;
}

/** This is JSON, so its keys must stay. A punctual run changes nothing, and so writes nothing. */
export interface CronHistory {
  /** From this start until the latest one, every outage is listed. */
  readonly since: number;
  /** The oldest is first. */
  readonly outages: readonly Outage[];
  /** An interval that most gaps have had. It holds while any of the latest gaps still has it. */
  readonly steady_s?: number;
}

const MOST_OUTAGES = 100;
/** Most of the eight gaps that a database keeps. */
const STEADY_GAPS = 5;
/** A systemd timer may fire a minute late. */
const LEAST_SLACK_S = 60;

/**
 * @param starts the latest starts in the order of their runs; at least one
 * @param usualS the usual time between two starts, which counts while no interval is steady
 * @param earlier what the previous run knew
 */
export function cronHistory(
  starts: readonly number[],
  usualS: number,
  earlier?: CronHistory,
): CronHistory {
  const [first = 0, latest = 0] = [starts[0], starts.at(-1)];
  const steady_s = steadyGapS(gapsBetween(starts), earlier?.steady_s);
  const gapS = Math.max(CRON_TICK_S, steady_s ?? usualS);
  const limitS = gapS + Math.max(LEAST_SLACK_S, gapS / 2);
  // An outage lies in the future if the clock was set back since.
  const isPast = ({ until }: Period): boolean => until <= latest;
  const kept = (earlier?.outages ?? [])
    .filter(isPast)
    .filter(({ until, is_final }) => is_final || until <= first);
  // The other starts are judged again each time, because it takes a few to learn an interval.
  const recent = starts
    .map((until, index) => ({ from: starts[index - 1] ?? until, until }))
    .filter(isPast)
    .filter(({ from, until }) => until - from > limitS && !kept.some((it) => it.until === until))
    .map((gap): Outage => (steady_s === undefined ? gap : { ...gap, is_final: true }));
  const outages = [...kept, ...recent].toSorted((one, other) => one.until - other.until);
  const forgotten = outages.at(-MOST_OUTAGES - 1);
  return {
    since: forgotten?.until ?? Math.min(earlier?.since ?? first, ...starts),
    outages: outages.slice(-MOST_OUTAGES),
    ...(steady_s !== undefined && { steady_s }),
  };
}

/** Returns the periods between the outages. The last one ends with the latest start. */
export function punctualPeriods({ since, outages }: CronHistory, latest: number): Period[] {
  const beginnings = [since, ...outages.map(({ until }) => until)];
  return beginnings.map((from, index) => ({ from, until: outages[index]?.from ?? latest }));
}

/**
 * The median of the gaps between starts that agree with another. Runs by hand seldom do, but they
 * crowd out the starts of cron. So a proven interval yields to a shorter one only if all gaps
 * agree.
 */
export function usualGapS(starts: readonly number[], provenS: number | null): number | null {
  const all = gapsBetween(starts);
  const gaps = all
    .filter((gap) => gap >= CRON_TICK_S / 2)
    .filter((gap, _, long) => long.filter((other) => agree(gap, other)).length > 1)
    .toSorted((one, other) => one - other);
  const median = gaps[(gaps.length - 1) >> 1];
  if (median === undefined) return provenS;
  const gapS = Math.max(CRON_TICK_S, median);
  const isShorter = provenS !== null && gapS < provenS && !agree(gapS, provenS);
  return isShorter && !all.every((gap) => agree(gapS, gap)) ? provenS : gapS;
}

function steadyGapS(gaps: readonly number[], earlierS?: number): number | undefined {
  const countOf = (gapS: number): number => gaps.filter((gap) => agree(gapS, gap)).length;
  if (earlierS !== undefined && countOf(earlierS) > 0) return earlierS;
  const median = gaps.toSorted((one, other) => one - other)[gaps.length >> 1] ?? 0;
  return median >= CRON_TICK_S / 2 && countOf(median) >= STEADY_GAPS ? median : undefined;
}

function gapsBetween(starts: readonly number[]): number[] {
  return starts.slice(1).map((start, index) => Math.abs(start - (starts[index] ?? start)));
}

function agree(oneS: number, otherS: number): boolean {
  return Math.abs(oneS - otherS) <= Math.min(oneS / 4, LEAST_SLACK_S + oneS / 100);
}
