/** Loads the settings. The slower `yaml` package is loaded only for unusual or invalid files. */
import { OutboxError } from "../core/errors.ts";
import { builtInSource, openSource, type SettingsFile } from "./file.ts";
import { interpret } from "./interpret.ts";
import type { SettingsLookup, SettingsReadResult } from "./settings.ts";
import { isMapping, parsePlain } from "./yaml.ts";

/** Does not throw for a bad file: `wrong` has the error, and the caller decides if it matters. */
export async function readSettings(choice: SettingsLookup): Promise<SettingsReadResult> {
  try {
    return await readSource(openSource(choice), choice.skipsSchedules);
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    const defaults = await readSource(builtInSource(choice.env));
    return { ...defaults, wrong: error, knowsDatabase: false, knowsSources: false };
  }
}

/** Like `readSettings`, for a text that has been read already. */
export async function readSource(
  source: SettingsFile,
  skipsSchedules = false,
): Promise<SettingsReadResult> {
  const { file, origin, text, place } = source;
  const value = text === null ? {} : parsePlain(text);
  const needed = skipsSchedules && isMapping(value) ? { ...value, schedules: null } : value;
  const result = needed === null ? null : interpret(needed, place);
  const valid = { wrong: null, knowsDatabase: true, knowsSources: true };
  if (result !== null && "settings" in result) return { ...result, ...valid, file, origin, text };
  return (await import("./mistakes.ts")).skippingSchedules(source);
}
