/** Searches the text of a broken settings file for what is needed to enqueue a message anyway. */
import { attemptsFor, MAX_ATTEMPTS_LIMIT } from "../core/backoff.ts";
import { isDuration, parseDuration } from "../core/duration.ts";
import { nearest } from "../core/text.ts";
import { builtInSource, openSource, type SettingsFile } from "./file.ts";
import { SettingsFileError } from "./file_error.ts";
import { examine, SettingsError } from "./mistakes.ts";
import { mayMean } from "./recovery.ts";
import {
  backoffOf,
  type SettingsLookup,
  type SettingsReadResult,
  type RoutePolicy,
} from "./settings.ts";

/** A word where a key can stand, with or without its colon, and the value behind it. */
const ENTRY =
  /(?:^[^\w\n]*|[{,] *["']?(?=[\w.-]+["']? *:))(?:\w+\.)*([\w-]+)(?=["' :=\t]*([^\n,}"']*))/gm;
const DATABASE = /^(?:postgres(?:ql)?:|\S+\.(?:db|sqlite3?) *$)/i;

/** Stands in for a `retry_for` that cannot be read. */
const UNKNOWN_RETRY = "30d";

/** Returns null if the file is missing, empty or unsafe. */
export function salvage(
  choice: SettingsLookup,
  reading: SettingsReadResult,
): (SettingsReadResult & { readonly namesDatabase: boolean }) | null {
  const { wrong } = reading;
  const undecoded = wrong instanceof SettingsFileError ? wrong.mistake : undefined;
  if (undecoded === undefined && !(wrong instanceof SettingsError)) return null;

  const source: SettingsFile = undecoded
    ? { ...builtInSource(choice.env), ...undecoded }
    : openSource(choice);
  const text = (source.text ?? "").replaceAll("\0", "").replace(/\r\n?/g, "\n");
  const readable = text.replace(/(?:^| )#.*\ufffd.*/gm, "");
  const isSpoilt = undecoded && /\ufffd|[^\P{Cc}\t\n]/u.test(readable);
  const { settings, kept } = examine(isSpoilt ? "" : readable, source.place);

  const entries = [...text.replace(/(?:^|\s)#.*/gm, "").matchAll(ENTRY)];
  // `data` and `source` resemble `database` and `sources`, but are common keys in a body.
  const namesDatabase = entries.some(
    ([all, key = "", value = ""]) =>
      DATABASE.test(value) || (mayMean([key]) !== null && !/\W(?:data|source)$/.test(all)),
  );

  const limitsIn = (all: Iterable<RegExpExecArray>): string[] =>
    [...all].flatMap(([, key = "", value = ""]) =>
      nearest(key, ["retry_for"]) ? value.trim() : [],
    );
  const written = limitsIn(entries);
  const isLost = written.length > limitsIn(JSON.stringify(kept ?? {}).matchAll(ENTRY)).length;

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

  const usable = {
    ...reading.settings,
    defaults: settings.defaults,
    limits: settings.limits,
    dispatch,
  };
  return { ...reading, file: source.file, settings: usable, namesDatabase };
}

function attemptsIn(time: string, { backoff }: RoutePolicy): number {
  try {
    return attemptsFor(parseDuration(isDuration(time) ? time : UNKNOWN_RETRY), backoffOf(backoff));
  } catch {
    return MAX_ATTEMPTS_LIMIT; // no number of attempts lasts that long
  }
}
