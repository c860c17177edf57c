/**
 * Runs the transactions of a change of many dispatches. The first one finds the candidates. Then
 * each step skips those that do not match, and changes one batch.
 */
import { type Many, type ManyTerms, storedStatus } from "../operations.ts";
import type { Clock } from "../../core/clock.ts";
import type { Status } from "../../core/lifecycle.ts";
import { changeAt, type ChangeTerms, type Progress, stepOf, type Targeted } from "../progress.ts";
import { begin, go, skip } from "./change_batch.ts";
import { type Handle, type Params, statement } from "./sqlite.ts";

interface Seams {
  readonly clock: Clock;
  readonly read: <T>(body: () => T) => Promise<T>;
  readonly write: <T>(body: () => T) => Promise<T>;
}

/** How long a batch may work. With its commit it keeps others from writing for some 50 ms. */
const BATCH_MS = 30;

export function many(db: Handle, asked: ManyTerms, { clock, read, write }: Seams): Many {
  let terms: ChangeTerms | null = null;
  let progress: Progress | null = null;
  const moment = (): { now: number; isLate: () => boolean } => {
    const began = clock.monotonicMs();
    return { now: clock.now(), isLate: () => clock.monotonicMs() - began >= BATCH_MS };
  };
  return {
    async next() {
      const own = (terms ??= changeAt(clock.now(), asked));
      let now = progress ?? (await read(() => begin(db, own, clock.now())));
      if (own.dryRun) now = await read(() => go(db, own, now, moment()));
      else {
        const { progress: after, found } = await read(() => skip(db, own, now, moment()));
        now = found ? await write(() => go(db, own, after, moment())) : after;
      }
      progress = now;
      return stepOf(own, now);
    },
  };
}

/**
 * Returns the `seq` of all rows that may match, in order, from the index that gives the fewest.
 * They are read only once, so the change ends even if new rows keep coming. Each row is checked
 * again before it is changed. A million rows take a quarter of a second, in which others can read
 * and write.
 */
export function candidates(db: Handle, selection: Targeted): number[] {
  const found: number[] = [];
  for (const { sql, params } of lookUps(selection))
    for (const { seq } of statement<{ seq: number }>(db, sql).iterate(params)) found.push(seq);
  return found.toSorted((one, other) => one - other);
}

interface LookUp {
  readonly sql: string;
  readonly params: Params;
}

function lookUps({ status, dedupKey, orderingKey, since, before }: Targeted): readonly LookUp[] {
  if (dedupKey !== undefined && dedupKey.length > 0)
    return [
      {
        sql: `SELECT o.seq
          FROM (SELECT DISTINCT value FROM json_each($keys)) k
          CROSS JOIN main.dispatch_outbox o INDEXED BY dispatch_dedup
          WHERE o.dedup_key = k.value AND o.dedup_key IS NOT NULL`,
        params: { keys: JSON.stringify(dedupKey) },
      },
    ];
  const stored = [...new Set(status.map(storedStatus))];
  const unfinished = stored.filter(isUnfinished);
  const finished = stored.filter((each) => !isUnfinished(each));
  const waiting: readonly LookUp[] =
    unfinished.length > 0 && orderingKey !== undefined && orderingKey.length > 0
      ? [
          {
            sql: `SELECT o.seq
              FROM (SELECT DISTINCT value FROM json_each($keys)) k
              CROSS JOIN main.dispatch_outbox o INDEXED BY dispatch_line
              WHERE o.ordering_key = k.value
                AND o.ordering_key IS NOT NULL
                AND o.status IN ('pending', 'delivering')`,
            params: { keys: JSON.stringify(orderingKey) },
          },
        ]
      : unfinished.map((each) => ({
          sql: `SELECT seq
            FROM main.dispatch_outbox INDEXED BY dispatch_due
            WHERE status IN ('pending', 'delivering') AND status = $status`,
          params: { status: each },
        }));
  const ended = finished.map((each) => ({
    sql: `SELECT seq
      FROM main.dispatch_outbox INDEXED BY dispatch_finished
      WHERE status NOT IN ('pending', 'delivering')
        AND status = $status
        AND updated_at >= $since
        AND updated_at < $before`,
    params: { status: each, since: since ?? -EVER, before: before ?? EVER },
  }));
  return [...waiting, ...ended];
}

/** A time beyond all that a row can have. */
const EVER = 1e16;

function isUnfinished(status: Status): boolean {
  return status === "pending" || status === "delivering";
}
