/**
 * Keeps a private copy of a runner's last valid settings while they ask for `runner_error`. It is
 * used for one thing: the alert that the present settings are invalid.
 */
import { parseOrText } from "../../core/json.ts";
import { sha256 } from "../../platform/hash.ts";
import { nodeFs, orNull } from "../../platform/system.ts";
import {
  homeOf,
  namedFile,
  openSource,
  placeOfFile,
  stateDirectory,
  userFile,
} from "../../settings/file.ts";
import { readSource } from "../../settings/load.ts";
import type { AlertSettings } from "../../settings/lost_variables.ts";
import { type Loaded, runnerAlertsTo } from "../../settings/settings.ts";
import { readTrusted } from "../../settings/trust.ts";
import type { Context } from "../context.ts";
import { writeStateFile } from "../state/files.ts";

interface Copy {
  /** The original with all links followed. Its relative paths start in that directory. */
  readonly file: string;
  readonly text: string;
}

/** Returns the path by which a runner names its settings, whether the file exists or not. */
export function settingsPath(context: Context): string {
  return namedFile(context)?.path ?? userFile(context.env);
}

/**
 * Writes or removes the copy. An unchanged one is left alone, and none is synced.
 * @throws OutboxError if it cannot be written
 */
export function keepCopy(context: Context, { file, text, settings }: Loaded): void {
  const path = copyPath(context);
  if (file === null || text === null || runnerAlertsTo(settings) === undefined) {
    if (nodeFs().existsSync(path)) orNull(() => nodeFs().unlinkSync(path));
    return;
  }

  const kept = readCopy(path, context);
  if (kept?.file === file && kept.text === text) return;
  const hint = "invalid settings will raise no alert, or one that follows older settings";
  writeStateFile(path, { file, text } satisfies Copy, context, hint);
}

/**
 * Returns the settings for the alert about invalid ones: the present file if it only lacks the
 * variable of a database, and else the copy. Null if neither can be used.
 */
export async function settingsForAlert(context: Context): Promise<AlertSettings | null> {
  const { despiteLostVariables } = await import("../../settings/lost_variables.ts");
  const present = orNull(() => despiteLostVariables(openSource(context)));
  if (present !== null) return present;

  const copy = readCopy(copyPath(context), context);
  if (copy === null) return null;

  const origin = namedFile(context)?.origin ?? "user";
  const source = { ...copy, origin, place: placeOfFile(copy.file, context.env) } as const;
  const { wrong, ...loaded } = await readSource(source, true);
  return wrong === null ? { ...loaded, lostVariables: [] } : despiteLostVariables(source);
}

/** The copy names commands, so it must be as safe from other users as the original. */
function readCopy(path: string, { uid }: Context): Copy | null {
  const content = orNull(() => readTrusted(path, uid).text) ?? "";
  const { file, text } = Object(parseOrText(content)) as Record<string, unknown>;
  return typeof file === "string" && typeof text === "string" ? { file, text } : null;
}

function copyPath(context: Context): string {
  const { env } = context;
  const name = sha256(settingsPath(context)).slice(0, 16);
  return `${stateDirectory(homeOf(env), env)}/last-valid-settings/${name}.json`;
}
