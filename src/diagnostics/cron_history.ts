/**
 * Works out when cron started `run --once` on time. A database keeps only the latest starts, so
 * each run passes on in its report what the earlier starts showed. Pure.
 */

/** Epoch seconds. */
interface Period {
  readonly from: number;
  readonly until: number;
}

/** This is JSON, so its keys must stay. A punctual run changes nothing, and so writes nothing. */
export interface CronHistory {
  /** From this start until the latest one, every outage is listed. */
  readonly since: number;
  /** Each reaches from a start to the next one, which came late. The oldest is first. */
  readonly outages: readonly Period[];
}

const MOST_OUTAGES = 100;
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
  const [first = 0, latest = 0] = [starts[0], starts.at(-1)];
  const limitS = gapS + Math.max(LEAST_SLACK_S, gapS / 2);
  // The latest starts are judged again each time, because it takes a few to learn an interval.
  const recent = starts
    .map((until, index) => ({ from: starts[index - 1] ?? until, until }))
    .filter(({ from, until }) => until - from > limitS);
  const older = earlier?.outages.filter(({ until }) => until <= first) ?? [];
  // An outage lies in the future if the clock was set back since.
  const outages = [...older, ...recent].filter(({ until }) => until <= latest);
  const forgotten = outages.at(-MOST_OUTAGES - 1);
  return {
    since: forgotten?.until ?? Math.min(earlier?.since ?? first, ...starts),
    outages: outages.slice(-MOST_OUTAGES),
  };
}

/** Returns the periods between the outages. The last one ends with the latest start. */
export function punctualPeriods({ since, outages }: CronHistory, latest: number): Period[] {
  const beginnings = [since, ...outages.map(({ until }) => until)];
  return beginnings.map((from, index) => ({ from, until: outages[index]?.from ?? latest }));
}
