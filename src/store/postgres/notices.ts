/** Remembers which notices people got, for the runners of all hosts together. */
import { NOTICE_AGAIN_S } from "../delivery.ts";
import type { Queries } from "./queries.ts";

export async function beginNotice(
  db: Queries,
  topic: string,
  text: string,
): Promise<"report" | "quiet"> {
  const changed = await db.run(
    `INSERT INTO outbox.dispatch_told AS told (topic_key, topic, text, since, told_at)
     VALUES (outbox.short_key($topic), $topic, $text, outbox.clock(), outbox.clock())
     ON CONFLICT (topic_key) DO UPDATE SET text = excluded.text, told_at = excluded.told_at
     WHERE told.text <> excluded.text OR abs(excluded.told_at - told.told_at) >= $again::float8`,
    { topic, text, again: NOTICE_AGAIN_S },
  );
  return changed === 1 ? "report" : "quiet";
}

export async function endNotice(db: Queries, topic: string): Promise<boolean> {
  const sql = `DELETE FROM outbox.dispatch_told WHERE topic_key = outbox.short_key($topic)`;
  return (await db.run(sql, { topic })) === 1;
}

export async function notices(db: Queries, prefix: string): Promise<ReadonlyMap<string, string>> {
  const rows = await db.all<{ topic: string; text: string }>(
    `SELECT topic, text FROM outbox.dispatch_told WHERE starts_with(topic, $prefix) ORDER BY topic`,
    { prefix },
  );
  return new Map(rows.map(({ topic, text }) => [topic, text]));
}

export async function noticeTopics(db: Queries, prefix: string): Promise<readonly string[]> {
  return [...(await notices(db, prefix)).keys()];
}
