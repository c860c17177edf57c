/**
 * Reads the settings that every command needs, without the schema. Loading the schema and checking
 * with it takes a tenth of an enqueue. There are no rules here. A file with anything unusual, right
 * or wrong, is left to the schema, and only the schema refuses a file.
 */
import { placeholderOf, STDIN_CONTENTS, type StdinContent } from "../core/command.ts";
import { parseDuration } from "../core/duration.ts";
import { DEFAULT_LIMITS } from "../core/request.ts";
import type { Place } from "./file.ts";
import { databasesOf, policiesOf, type RouteSection } from "./resolve.ts";
import { LOG_FORMATS, LOG_LEVELS, type Settings } from "./settings.ts";
import { isMapping } from "./yaml.ts";

/**
 * Returns the settings, or null if something in the file is not usual.
 * @param file the result of `parsePlain`
 */
export function plainSettings(file: unknown, place: Place): Settings | null {
  if (file === null || !isUsual(file, FILE)) return null;
  const { database, sources, dispatch } = file as UsualFile;
  const routes = Object.entries(dispatch?.routes ?? {}).map(
    ([kind, route]) => [kind, route === null ? null : sectionOf(route)] as const,
  );
  const policies = policiesOf({ ...sectionOf(dispatch ?? {}), routes: new Map(routes) }, place);
  if ("problems" in policies) return null;
  return {
    ...databasesOf(database, Object.entries(sources ?? {}), place),
    dispatch: policies,
    limits: { payloadBytes: DEFAULT_LIMITS.payloadBytes },
  };
}

/**
 * Each word stands for values that are valid for every setting with this word, whatever its limits.
 */
type Word = "database" | "path" | "name" | "command" | "time" | "age" | "count" | "share";
/**
 * A word, a list of choices, or the settings of a section. `*` stands for a name that the user
 * chooses.
 */
type Usual = Word | readonly string[] | { readonly [name: string]: Usual };

const ROUTE = {
  notify_template: "command",
  stdin: STDIN_CONTENTS,
  timeout: "time",
  max_attempts: "count",
  retry_for: "age",
  backoff: { base: "time", max: "time", jitter: "share" },
} as const;

/** The settings that count as usual. A missing one only makes the start slower. */
const FILE: Usual = {
  database: "database",
  sources: { "*": "database" },
  dispatch: {
    ...ROUTE,
    concurrency: "count",
    per_destination: "count",
    pace: "time",
    circuit: { failures: "count", cooldown: "time" },
    routes: { "*": ROUTE },
  },
  run: { interval: "time", shutdown_grace: "time" },
  alerts: { to: "name" },
  retention: { delivered: "age", dead_letter: "age", inbox: "age" },
  limits: {},
  log: { level: LOG_LEVELS, format: LOG_FORMATS },
};

/** The part of a usual file that is used here. */
interface UsualFile {
  readonly database?: string;
  readonly sources?: Readonly<Record<string, string>> | null;
  readonly dispatch?:
    (UsualRoute & { readonly routes?: Readonly<Record<string, UsualRoute | null>> | null }) | null;
}
interface UsualRoute {
  readonly notify_template?: readonly string[];
  readonly stdin?: StdinContent;
  readonly max_attempts?: number;
  readonly retry_for?: string;
  readonly backoff?: {
    readonly base?: string;
    readonly max?: string;
    readonly jitter?: number;
  } | null;
}

function isUsual(value: unknown, usual: Usual): boolean {
  if (typeof usual === "string") return isUsualValue(value, usual);
  if (isChoice(usual)) return typeof value === "string" && usual.includes(value);
  // A section whose lines are all comments is null.
  if (value === null) return true;
  if (!isMapping(value)) return false;
  for (const [name, inner] of Object.entries(value)) {
    const expected = usualUnder(name, usual);
    if (expected === undefined || !isUsual(inner, expected)) return false;
  }
  return true;
}

function isChoice(usual: Usual): usual is readonly string[] {
  return Array.isArray(usual);
}

function usualUnder(name: string, section: Readonly<Record<string, Usual>>): Usual | undefined {
  if (!/^[a-z][\w-]{0,60}$/.test(name)) return undefined;
  if (Object.hasOwn(section, name)) return section[name];
  // No source may be called `default`.
  return name === "default" ? undefined : section["*"];
}

const ADDRESS = /^postgres:\/\/(?:\w+(?::\w+)?@)?[\w.-]+(?::[1-9]\d{3})?\/\w+$/;

function isUsualValue(value: unknown, word: Word): boolean {
  switch (word) {
    case "database":
      return isUsualValue(value, "path") || (typeof value === "string" && ADDRESS.test(value));
    case "path":
      return typeof value === "string" && /^(?:~\/)?[\w./-]*\w$/.test(value);
    case "name":
      return typeof value === "string" && /^[\w@.:/+-]{1,200}$/.test(value);
    case "command":
      return Array.isArray(value) && isUsualValue(value[0], "path") && value.every(isUsualArgument);
    case "time":
      return typeof value === "string" && /^[1-9]\d?[sm]$/.test(value);
    case "age":
      return typeof value === "string" && /^[1-9]\d?[hd]$/.test(value);
    case "count":
      return Number.isInteger(value) && Number(value) > 0 && Number(value) < 1_000;
    case "share":
      return typeof value === "number" && value >= 0 && value <= 1;
    default:
      return word satisfies never;
  }
}

function isUsualArgument(value: unknown): boolean {
  return (
    typeof value === "string" &&
    (!/[{\0\ud800-\udfff]/.test(value) || placeholderOf(value) !== null)
  );
}

function sectionOf({ retry_for: retryFor, backoff, ...rest }: UsualRoute): RouteSection {
  const { base, max, jitter } = backoff ?? {};
  return {
    ...rest,
    retry_for: milliseconds(retryFor),
    backoff: { base: milliseconds(base), max: milliseconds(max), jitter },
  };
}

function milliseconds(text: string | undefined): number | undefined {
  return text === undefined ? undefined : parseDuration(text);
}
