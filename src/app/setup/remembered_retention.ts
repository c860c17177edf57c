/** Finds the retention periods that a database remembers, and that the settings do not show. */
import { formatDuration } from "../../core/duration.ts";
import { OutboxError } from "../../core/errors.ts";
import type { Settings } from "../../settings/settings.ts";
import { RETENTION_NAMES, RETENTION_PERIODS } from "../../store/retention_settings.ts";
import type { Context } from "../context.ts";
import { type Source, sourcesToLookAt } from "../database/databases.ts";
import { noteOptions, withStore } from "../database/open.ts";

/** Returns a line for each source in which a default is not in force, or which cannot be read. */
export async function rememberedRetention(context: Context, settings: Settings): Promise<string[]> {
  const { explicitRetention = [] } = settings;
  const defaults = RETENTION_PERIODS.filter(
    (it) => !explicitRetention.includes(RETENTION_NAMES[it]),
  );
  if (defaults.length === 0) return [];

  const linesOf = async (source: Source): Promise<string[]> => {
    try {
      const options = noteOptions(source, context);
      const stored = await withStore(options, context, (store) => store.retentionSettings());

      // Only periods above the default are stored.
      const longer = defaults.flatMap((period) => {
        const keptS = stored.filter((it) => it.period === period).map((it) => it.keptS);
        if (keptS.length === 0) return [];
        const longest = keptS.includes(0) ? "forever" : formatDuration(Math.max(...keptS) * 1_000);
        return `retention.${RETENTION_NAMES[period]} is ${longest}`;
      });

      const remembers = `source ${source.name} remembers a longer retention than the default`;
      return longer.length === 0 ? [] : [`${remembers}: ${longer.join(", ")}`];
    } catch (error) {
      if (!(error instanceof OutboxError)) throw error;
      // A missing database remembers nothing.
      if (error.kind === "no") return [];
      return [`source ${source.name} is unavailable, and may remember a longer retention`];
    }
  };

  return (await Promise.all(sourcesToLookAt(context, settings).map(linesOf))).flat();
}
