/** Checks that alerts tell of each death, and of nothing else. */
import type { Entry, Row } from "./journal.ts";
import type { Process } from "./process.ts";
import type { State } from "./state.ts";

const KIND = "dead_letter";
const HOUR_S = 3_600;
/** If the disk was full this recently, an outcome may have been written without its alert. */
const PROBLEM_MS = 2_000;

/** Says what is wrong with the alerts of one transaction; null if nothing is. */
export function wrongAlerts(
  { clock, rows, rules: { alertsTo } }: State,
  entries: readonly Entry[],
  by: Process,
): string | null {
  const moved = entries.flatMap((each) => (each.what === "row" ? [each] : []));
  const entered = moved.flatMap(({ was, is }) => (was === null && is?.kind === KIND ? [is] : []));
  const dead = moved.flatMap(({ was, is }) => {
    const isDeadLetter = was?.status !== KIND && is?.status === KIND && is.kind !== KIND;
    return isDeadLetter && alertsTo !== null && by.house !== "worker" ? [is] : [];
  });
  if (entered.length > dead.length)
    return `${dead.length} messages died, and ${entered.length} were entered that tell of it`;
  const keys = entered.map(({ dedup_key }) => dedup_key ?? "");
  if (!keys.every((key) => /^dead_letter:\d+(:more)?$/.test(key)))
    return `one has the dedup key "${keys.join()}"`;
  const isExcused = alertsTo === "nobody" || clock.monotonicMs() - by.faultAtMs() < PROBLEM_MS;
  if (isExcused || dead.length === 0) return null;
  return dead.every((row) => isReported(row, [...rows.values()]))
    ? null
    : "no alert reports a dead letter";
}

function isReported({ updated_at: diedAt }: Row, rows: readonly Row[]): boolean {
  const hours = [diedAt, diedAt + 1].map((at) => Math.floor(at / HOUR_S) * HOUR_S);
  return rows.some(({ dedup_key }) => hours.some((hour) => dedup_key === `${KIND}:${hour}`));
}
