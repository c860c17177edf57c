/** Searches the text of a broken settings file for what is needed to enqueue a message anyway. */
import { attemptsFor, MAX_ATTEMPTS_LIMIT } from "../core/backoff.ts";
import { isDuration, parseDuration } from "../core/duration.ts";
import { nearest } from "../core/text.ts";
import { type Entry, entriesIn, routeNamesIn } from "./entries.ts";
import { openSource, placeOfFile } from "./file.ts";
import { SettingsFileError } from "./file_error.ts";
import { type LastValid, stillValid } from "./last_valid.ts";
import { examine, SettingsError } from "./mistakes.ts";
import { routesWithoutTransport } from "./named_routes.ts";
import {
  backoffOf,
  type SettingsLookup,
  type SettingsReadResult,
  type RoutePolicy,
} from "./settings.ts";

/** Stands in for a `retry_for` that cannot be read. */
const UNKNOWN_RETRY = "30d";

/**
 * Returns the reading unchanged if the file is missing, empty or unsafe.
 * @param recall returns what is remembered of a file from when it was last valid
 */
export function salvage(
  choice: SettingsLookup,
  reading: SettingsReadResult,
  recall: (file: string) => LastValid | null,
): SettingsReadResult {
  const { wrong } = reading;
  const undecoded = wrong instanceof SettingsFileError ? wrong.mistake : undefined;
  if (undecoded === undefined && !(wrong instanceof SettingsError)) return reading;

  const source = undecoded ?? openSource(choice);
  const file = source.file ?? "";
  const place = placeOfFile(file, choice.env);
  const text = (source.text ?? "").replaceAll("\0", "").replace(/\r\n?/g, "\n");
  const readable = text.replace(/(?:^| )#.*\ufffd.*/gm, "");
  const isSpoilt = undecoded && /\ufffd|[^\P{Cc}\t\n]/u.test(readable);
  const { settings, kept } = examine(isSpoilt ? "" : readable, place);

  const entries = entriesIn(text);
  const limitsIn = (all: readonly Entry[]): string[] =>
    all.flatMap(({ key, value }) => (nearest(key, ["retry_for"]) ? value : []));
  const written = limitsIn(entries);
  const isLost = written.length > limitsIn(entriesIn(JSON.stringify(kept ?? {}))).length;

  const { default: usual, routes } = settings.dispatch;
  // It is unknown which route lost its `retry_for`. So each route without its own limit gets the
  // longest `retry_for` in the text.
  const raised = (policy: RoutePolicy): RoutePolicy => {
    if (!isLost || policy.max_attempts !== usual.max_attempts) return policy;
    const wanted = written.map((time) => attemptsIn(time, policy));
    return {
      ...policy,
      max_attempts: Math.max(policy.max_attempts, ...wanted),
      retryLimit: "time",
    };
  };
  const dispatch = {
    ...settings.dispatch,
    default: raised(usual),
    routes: new Map([...routes].map(([kind, policy]) => [kind, policy && raised(policy)])),
  };

  const last = recall(file);
  const { defaults, limits } = settings;
  const salvaged = {
    ...reading,
    file,
    hiddenRoutes: [
      ...(last?.namedRoutes ?? []),
      ...routesWithoutTransport(settings, routeNamesIn(text)),
    ],
    settings: { ...reading.settings, defaults, limits, dispatch },
  };

  const valid = last && stillValid(last, entries);
  return valid === null ? salvaged : filledIn(salvaged, examine(JSON.stringify(valid), place));
}

/** Adds the databases and defaults that the broken file no longer supplies. Its own ones win. */
function filledIn(
  broken: SettingsReadResult,
  valid: Pick<SettingsReadResult, "settings" | "knowsDatabase">,
): SettingsReadResult {
  const [own, last] = [broken.settings, valid.settings];
  const { database, databaseIsDefault } = broken.knowsDatabase ? own : last;
  const settings = {
    ...own,
    database,
    databaseIsDefault,
    sources: new Map([...last.sources, ...own.sources, ["default", database]]),
    passwords: new Map([...(last.passwords ?? []), ...(own.passwords ?? [])]),
    defaults: {
      kind: own.defaults.kind ?? last.defaults.kind,
      to: own.defaults.to ?? last.defaults.to,
    },
  };
  return { ...broken, settings, knowsDatabase: broken.knowsDatabase || valid.knowsDatabase };
}

function attemptsIn(time: string, { backoff }: RoutePolicy): number {
  try {
    return attemptsFor(parseDuration(isDuration(time) ? time : UNKNOWN_RETRY), backoffOf(backoff));
  } catch {
    return MAX_ATTEMPTS_LIMIT; // no number of attempts lasts that long
  }
}
