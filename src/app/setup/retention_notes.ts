/**
 * Finds the retention periods that are in force in a database, and that the settings do not show:
 * those that it remembers, and those that library workers take from the latest `outbox run`.
 */
import { formatDuration } from "../../core/duration.ts";
import { OutboxError } from "../../core/errors.ts";
import { isLonger, periodsInForce, retentionOf } from "../../runner/tasks/retention_settings.ts";
import type { Settings } from "../../settings/settings.ts";
import type { RetentionOptions } from "../../store/delivery.ts";
import { RETENTION_NAMES, RETENTION_PERIODS } from "../../store/retention_settings.ts";
import type { Store } from "../../store/store.ts";
import type { Context } from "../context.ts";
import { type Source, sourcesToLookAt } from "../database/databases.ts";
import { noteOptions, withStore } from "../database/open.ts";

/** Returns lines for each source in which other periods apply, or which cannot be read. */
export async function retentionNotes(context: Context, settings: Settings): Promise<string[]> {
  const linesOf = async (source: Source): Promise<string[]> => {
    try {
      const options = { ...noteOptions(source, context), migrates: "only in memory" } as const;
      return await withStore(options, context, (store) => notesOf(store, source.name, settings));
    } catch (error) {
      if (!(error instanceof OutboxError)) throw error;
      // A missing database remembers nothing.
      if (error.kind === "no") return [];
      return [`source ${source.name} is unavailable, and other retention periods may apply there`];
    }
  };

  return (await Promise.all(sourcesToLookAt(context, settings).map(linesOf))).flat();
}

async function notesOf(store: Store, source: string, settings: Settings): Promise<string[]> {
  const shown = retentionOf((name) =>
    settings.explicitRetention?.includes(name) ? settings.retention[name] / 1_000 : undefined,
  );
  const stored = await store.retentionSettings();
  const own = periodsInForce(shown, stored);

  const notes: string[] = [];
  const longer = differences(own, shown.retention);
  if (longer !== "")
    notes.push(`source ${source} remembers a longer retention than the default: ${longer}`);

  const hasWorkers = await store.hasReservations();
  if (!hasWorkers) return notes;

  const workers = `in source ${source}, workers without the retention option`;
  const recorded = await store.runnerRetention();
  if (recorded === "unknown")
    return [...notes, `${workers} delete nothing, because a runner has not recorded its periods`];

  const base = recorded === "no runner" ? retentionOf(() => undefined) : { retention: recorded };
  const followed = periodsInForce(base, stored);
  const others = differences(followed, own);
  if (others === "") return notes;

  // A run can always lengthen the workers' periods, but it may not be able to shorten them.
  const deletesSooner = RETENTION_PERIODS.some((period) => isLonger(own[period], followed[period]));
  const fix = deletesSooner
    ? "; to keep messages longer, start `outbox run` with these settings"
    : "";
  return [...notes, `${workers} follow other periods: ${others}${fix}`];
}

/** @example "retention.delivered is 90d, retention.inbox is forever" */
function differences(actual: RetentionOptions, expected: RetentionOptions): string {
  return RETENTION_PERIODS.filter((period) => actual[period] !== expected[period])
    .map((period) => {
      const length = actual[period] === 0 ? "forever" : formatDuration(actual[period] * 1_000);
      return `retention.${RETENTION_NAMES[period]} is ${length}`;
    })
    .join(", ");
}
