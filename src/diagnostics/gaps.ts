/** Finds out whether a database has been without a runner, as while its machine was off. Pure. */
import { isLate } from "./cron_history.ts";
import { CRON_TICK_S, type KnownRunner, type Runners } from "./deliverer.ts";

/**
 * Whether every known runner is late: cron with its next start, and a `run` with its next sign of
 * life. The first runner of a database follows no gap, because nothing shows that there was one.
 * @param now epoch seconds
 */
export function followsGap({ running, ended, once }: Runners, now: number): boolean {
  const expected = [
    ...running.map((runner) => ({ from: lastSignOf(runner), everyS: CRON_TICK_S })),
    ...(ended === null ? [] : [{ from: ended.ended_at, everyS: CRON_TICK_S }]),
    ...(once === null
      ? []
      : [{ from: lastSignOf(once.latest), everyS: once.gap_s ?? CRON_TICK_S }]),
  ];
  const isOverdue = ({ from, everyS }: (typeof expected)[number]): boolean =>
    isLate({ from, until: now }, everyS);
  return expected.length > 0 && expected.every(isOverdue);
}

function lastSignOf({ since, seen, report }: KnownRunner): number {
  return Math.max(since, seen?.at ?? 0, report?.at ?? 0);
}
