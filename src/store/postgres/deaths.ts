/** Counts dead letters: all of them, and those that no person has seen yet. */
import type { DeadLetters, Deaths } from "../view.ts";
import type { Queries } from "./queries.ts";

/** Only dispatch_dead has this order. With `=`, the planner may walk past all other reasons. */
export function deadLetters(db: Queries): Promise<DeadLetters[]> {
  return db.all(
    `SELECT split_part(t.reason, '.', 3) AS reason, t.n AS count,
       coalesce((
         SELECT updated_at FROM outbox.dispatch_outbox
         WHERE status = 'dead_letter' AND reason_code <= t.reason
         ORDER BY reason_code DESC, updated_at DESC LIMIT 1), 0) AS newest
     FROM outbox.dispatch_totals t WHERE t.name = 'dead' AND t.n > 0
     ORDER BY t.n DESC, t.reason`,
  );
}

/** Takes one reason at a time, because grouping by one text is quicker than by two. */
export function newDeaths(db: Queries, withinS: number): Promise<Deaths[]> {
  return db.all(
    `SELECT split_part(code, '.', 3) AS reason, deliver_to, count, expired, seq, died_at
     FROM (
       SELECT reason AS code FROM outbox.dispatch_totals WHERE name = 'dead' AND n > 0) reasons
     CROSS JOIN LATERAL (
       SELECT to_key, count(*) AS count, max(updated_at) AS died_at,
         count(*) FILTER (WHERE expires_at <= (SELECT outbox.clock())) AS expired
       FROM outbox.dispatch_outbox
       WHERE status = 'dead_letter' AND reason_code = code AND updated_at > (
         SELECT greatest(now - $withinS::float8, outbox.seen_until(now)) FROM outbox.clock() now)
       GROUP BY to_key) alike
     CROSS JOIN LATERAL (
       SELECT seq, deliver_to FROM outbox.dispatch_outbox
       WHERE status = 'dead_letter' AND reason_code = code AND updated_at = died_at
         AND to_key = alike.to_key
       ORDER BY seq + 0 DESC LIMIT 1) last
     ORDER BY count DESC, died_at DESC, code, deliver_to`,
    { withinS },
  );
}

export function deathsSeenAt(db: Queries): Promise<number | null> {
  return db.value(`SELECT outbox.seen_until(outbox.clock())`);
}

export async function seeDeaths(db: Queries): Promise<void> {
  await db.run(`UPDATE outbox.dispatch_seen SET seen_until = outbox.clock()`);
}
