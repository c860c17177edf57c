/** Keeps a private state file for each settings file, with what `enqueue` needs after a typo. */
import * as v from "valibot";
import { parseOrText } from "../../core/json.ts";
import { checksum, sha256 } from "../../platform/hash.ts";
import { orNull } from "../../platform/system.ts";
import { homeOf, stateDirectory } from "../../settings/file.ts";
import { type LastValid, lastValidOf } from "../../settings/last_valid.ts";
import { readSettings } from "../../settings/load.ts";
import type { Loaded } from "../../settings/settings.ts";
import { readTrusted } from "../../settings/trust.ts";
import type { Context } from "../context.ts";
import { writeStateFile } from "./files.ts";

/** Raise it with each new field, so that the next run rewrites the file. */
const FORMAT = 2;

/** Does nothing if the settings are invalid. */
export async function rememberSettings(context: Context): Promise<void> {
  const reading = await readSettings({ ...context, skipsSchedules: true });
  if (reading.wrong === null) remember(context, reading);
}

/**
 * Every run of cron calls this, so unchanged settings cost only one small read. A failure is not
 * reported, because many services have no writable home, and work well without one.
 */
export function remember(context: Context, { file, text, settings }: Loaded): void {
  if (file === null || text === null) return;
  const path = pathFor(file, context);
  const version = `${FORMAT}.${checksum(text)}`;
  if (read(path, context).startsWith(`{"version":"${version}"`)) return;
  orNull(() => writeStateFile(path, { version, ...lastValidOf(text, settings) }, context));
}

export function recall(context: Context, file: string): LastValid | null {
  const schema = v.object({
    defaults: v.record(v.string(), v.string()),
    namedRoutes: v.optional(v.array(v.string()), []),
    database: v.nullable(v.string()),
    sources: v.record(v.string(), v.string()),
    lookalikes: v.array(v.string()),
  });
  const result = v.safeParse(schema, parseOrText(read(pathFor(file, context), context)));
  return result.success ? result.output : null;
}

/** The file decides where messages go, so it must be as safe from other users as the settings. */
function read(path: string, { uid }: Context): string {
  return orNull(() => readTrusted(path, uid).text) ?? "";
}

function pathFor(file: string, { env }: Context): string {
  const name = sha256(file).slice(0, 16);
  return `${stateDirectory(homeOf(env), env)}/last-valid-defaults/${name}.json`;
}
