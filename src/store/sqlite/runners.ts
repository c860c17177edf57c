/**
 * Records which runners deliver from a database. A `run` is listed from its first commit until it
 * ends. Of the runs with --once, only the latest are listed. The usual time between them tells when
 * the next one is late, so a dead cron does not look like an idle one.
 */
import type { Registration } from "../delivery.ts";
import { STARTS } from "../runners.ts";
import { WEEK_S } from "../samples.ts";
import { type Handle, statement } from "./sqlite.ts";

/**
 * How many continuous runners stay listed. A limit is needed because we cannot see whether those of
 * other hosts and containers have died.
 */
const RUNNERS = 64;

/**
 * Records a runner, in the transaction of its first claim. If nothing changes, nothing is written.
 * @param options `claimed`: whether anything was due; `now`: epoch seconds
 */
export function register(
  db: Handle,
  { once, version, path, gone, priorities: ranks, retention: periods }: Registration,
  options: { readonly holder: string; readonly claimed: boolean; readonly now: number },
): void {
  const { holder, now } = options;
  const priorities = ranks ? JSON.stringify(ranks) : null;
  const retention = periods ? JSON.stringify(periods) : null;
  const run = { holder, now, version, path, priorities, retention };
  if (once) return noteOnce(db, { ...run, claimed: options.claimed ? 1 : 0 });

  const { changes } = statement(
    db,
    `INSERT INTO main.dispatch_runners (holder, once, since, version, path, priorities, retention)
     VALUES ($holder, 0, $now, $version, $path, $priorities, $retention)
     ON CONFLICT (holder) DO UPDATE
     SET since = iif(ended_at IS NULL, since, $now), ended_at = NULL, priorities = $priorities,
         retention = $retention
       WHERE ended_at IS NOT NULL OR priorities IS NOT $priorities OR retention IS NOT $retention`,
  ).run(run);
  if (changes === 0) return;

  statement(
    db,
    `DELETE FROM main.dispatch_runners
     WHERE once = 0
       AND (
         holder IN (SELECT value FROM json_each($gone))
         OR id NOT IN (
           SELECT id FROM main.dispatch_runners WHERE once = 0
           ORDER BY ended_at IS NULL DESC, id DESC LIMIT ${RUNNERS}))`,
  ).run({ gone: JSON.stringify(gone) });
}

function noteOnce(
  db: Handle,
  run: {
    readonly holder: string;
    readonly now: number;
    readonly version: string;
    readonly path: string;
    readonly priorities: string | null;
    readonly retention: string | null;
    readonly claimed: 0 | 1;
  },
): void {
  const { changes } = statement(
    db,
    `INSERT INTO main.dispatch_runners (holder, once, since, claimed, version, path, priorities, retention)
     VALUES ($holder, 1, $now, $claimed, $version, $path, $priorities, $retention)
     ON CONFLICT (holder) DO UPDATE SET claimed = 1 WHERE excluded.claimed > claimed`,
  ).run({ ...run });
  if (changes === 0) return;

  statement(
    db,
    `DELETE FROM main.dispatch_runners
     WHERE once = 1
       AND id NOT IN (
         SELECT id FROM main.dispatch_runners WHERE once = 1 ORDER BY id DESC LIMIT ${STARTS})
       AND id <> coalesce((SELECT max(id) FROM main.dispatch_runners WHERE claimed = 1), 0)`,
  ).run({});
}

/**
 * Records the end of a `run`. Ended runs are kept for a week, to show when no runner was active.
 */
export function leave(db: Handle, holder: string, now: number): void {
  const { changes } = statement(
    db,
    `UPDATE main.dispatch_runners SET ended_at = $now WHERE holder = $holder AND once = 0`,
  ).run({ holder, now });
  if (changes === 0) return;
  statement(
    db,
    `DELETE FROM main.dispatch_runners
     WHERE holder <> $holder AND (ended_at < $now - ${WEEK_S} OR ended_at >= $now)`,
  ).run({ holder, now });
}
