/**
 * Remembers which notices people got, for all runners together. So a cron job that starts each
 * minute does not mail each minute. A problem is logged when it begins or changes, once an
 * hour while it lasts, and when it ends.
 */
import { NOTICE_AGAIN_S } from "./delivery.ts";
import type { Sql, Work } from "./sql.ts";

/**
 * Notes that a problem exists, and returns whether to log it now.
 * @param topic identifies the problem: `source /srv/shop.db`
 */
export function* beginNotice(
  db: Sql,
  topic: string,
  text: string,
  toldAt?: number,
): Work<"report" | "quiet"> {
  const [column, value] =
    db.topic === "topic" ? ["", ""] : [`${db.topic},`, `${db.keyOf("$topic")},`];

  // abs(): after the clock was set back, `told_at` may lie in the future. Then it is logged again.
  const changed = yield* db.run(
    `INSERT INTO ${db.schema}.dispatch_told AS told (${column} topic, text, since, told_at)
     VALUES (${value} $topic, $text, ${db.clock}, ${toldAt ?? db.clock})
     ON CONFLICT (${db.topic}) DO UPDATE SET text = excluded.text, told_at = excluded.told_at
     WHERE told.text <> excluded.text OR abs(excluded.told_at - told.told_at) >= ${NOTICE_AGAIN_S}`,
    { topic, text },
  );
  return changed === 1 ? "report" : "quiet";
}

/** Notes that a problem is over. Returns whether it had begun, so that its end is reported once. */
export function* endNotice(db: Sql, topic: string): Work<boolean> {
  const sql = `DELETE FROM ${db.schema}.dispatch_told WHERE ${db.topic} = ${db.keyOf("$topic")}`;
  return (yield* db.run(sql, { topic })) === 1;
}

/** Returns the texts of current notices, by topic. */
export function* notices(db: Sql, prefix: string): Work<ReadonlyMap<string, string>> {
  const rows = yield* db.all<{ topic: string; text: string }>(
    `SELECT topic, text FROM ${db.schema}.dispatch_told
     WHERE substr(topic, 1, length($prefix)) = $prefix ORDER BY topic`,
    { prefix },
  );
  return new Map(rows.map(({ topic, text }) => [topic, text]));
}
