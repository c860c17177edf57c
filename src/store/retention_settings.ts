/**
 * Remembers the retention periods that were set above their defaults, so that a runner without the
 * setting keeps those messages too (docs/internals/decisions.md#retention).
 */
import type { RetentionOptions } from "./delivery.ts";
import { beginNotice, endNotice, notices } from "./notices.ts";
import type { Sql, Work } from "./sql.ts";

export type RetentionPeriod = keyof RetentionOptions;

/** The name of each period in the settings and in the options of a worker. */
export const RETENTION_NAMES = {
  deliveredS: "delivered",
  deadLetterS: "dead_letter",
  inboxS: "inbox",
} as const;
export const RETENTION_PERIODS = Object.keys(RETENTION_NAMES) as readonly RetentionPeriod[];

export interface RetentionSetting {
  readonly period: RetentionPeriod;
  /** 0 is for ever. */
  readonly keptS: number;
}

const TOPIC = "retention ";
/** Every release forgets a notice a week after its `told_at`. This time is in the year 5138. */
const NEVER_FORGOTTEN = 1e11;

/** Each value has its own notice, so runners that start together cannot overwrite each other. */
function topicOf({ period, keptS }: RetentionSetting): string {
  return `${TOPIC}${RETENTION_NAMES[period]} ${keptS}`;
}

export function* retentionSettings(db: Sql): Work<readonly RetentionSetting[]> {
  return [...(yield* notices(db, TOPIC))].flatMap(([topic, text]) =>
    RETENTION_PERIODS.map((period) => ({ period, keptS: Number(text) })).filter(
      (setting) => topicOf(setting) === topic,
    ),
  );
}

export function* changeRetentionSettings(
  db: Sql,
  added: readonly RetentionSetting[],
  removed: readonly RetentionSetting[],
): Work<void> {
  for (const each of removed) yield* endNotice(db, topicOf(each));
  for (const each of added)
    yield* beginNotice(db, topicOf(each), String(each.keptS), NEVER_FORGOTTEN);
}
