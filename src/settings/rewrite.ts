/**
 * Writes a value in the form that a setting accepts, for hints. A value that can stay is written
 * as `...`, because it may be a secret.
 */
import * as v from "valibot";
import { formatDuration, gapOfRate } from "../core/duration.ts";
import { placeholderOf } from "../core/template.ts";
import { escapeControls } from "../core/text.ts";
import { commandMistakes } from "./placeholders.ts";
import { childrenOf, metadataOf } from "./reference.ts";
import { isMapping } from "./yaml.ts";

export const KEPT = "...";

/** The wrong key, without separators, and the unit at its end: `timeoutms` and `ms`. */
interface From {
  readonly word?: string;
  readonly unit?: string | undefined;
  /** The weekday field to use if a time of day is converted to a cron expression. */
  readonly days?: string | undefined;
}

/**
 * The settings that a value may be meant for if it is written in place of their section. For
 * example, `log: debug` means `log: { level: debug }`.
 */
const MAIN = new Set(
  "url http notify_template base failures cron every level format delivered payload to kind".split(
    " ",
  ),
);

const HEADERS: ReadonlyMap<string, string> = new Map([
  ["token", '{ Authorization: "Bearer ..." }'],
  ["bearer", '{ Authorization: "Bearer ..." }'],
  ["auth", "{ Authorization: ... }"],
  ["authorization", "{ Authorization: ... }"],
  ["contenttype", "{ Content-Type: ... }"],
  ["useragent", "{ User-Agent: ... }"],
]);

const URL_LIKE = /^\s*(?:https?:\/\/|\$\{\w+\}\S*$)/;

/** Returns the value as YAML for this setting, `KEPT` if it fits, or null if it cannot be meant. */
export function rewritten(
  name: string,
  schema: v.GenericSchema,
  value: unknown,
  from: From,
): string | null {
  const children = childrenOf(schema);
  if (children.size > 0 && isMapping(value)) return asMapping(name, children.get("*"), value);
  if (name === "headers") return HEADERS.get(from.word ?? "") ?? null;
  if (children.size > 0) return inSection(children, value, from);

  if (name === "notify_template" && typeof value === "string")
    return URL_LIKE.test(value) ? null : commandList(value, schema);
  if (typeof value === "number" && name === "max_attempts" && /retr(?:y|ies)/.test(from.word ?? ""))
    return v.is(schema, value + 1) ? `${value + 1} (retries plus the first attempt)` : null;

  if (v.is(schema, value)) return KEPT;
  const text = converted(name, value, from);
  if (text !== null && v.is(schema, text)) return name === "cron" ? `"${text}"` : text;
  return v.is(schema, [value]) ? `[${KEPT}]` : null;
}

/** @param entry the schema of each entry, if the user chooses the names */
function asMapping(name: string, entry: v.GenericSchema | undefined, value: object): string | null {
  const keys = entry === undefined ? new Map() : childrenOf(entry);
  if (keys.size === 0 || Object.values(value).every((each) => isMapping(each ?? {}))) return KEPT;
  return Object.keys(value).some((key) => keys.has(key))
    ? `{ ${nested(["*"], KEPT, name)} }`
    : null;
}

/** Adds the unit to a number, and converts a rate in words or a time of day. */
function converted(name: string, value: unknown, from: From): string | null {
  const { word = "", unit, days = "*" } = from;
  if (typeof value === "string") {
    const [, hour, minute] = /^(\d\d?):(\d\d)$/.exec(value) ?? [];
    if (name === "cron" && hour !== undefined)
      return `${Number(minute)} ${Number(hour)} * * ${days}`;
    const gapMs = name === "pace" ? gapOfRate(value)?.ms : undefined;
    return gapMs === undefined ? null : formatDuration(Math.ceil(gapMs));
  }

  if (typeof value !== "number") return null;
  if (name === "pace" && word === "perminute") return `${value}/m`;
  if (name === "pace" && unit === undefined) return `${value}/s`;
  return `${value}${/^(?:ms|mil)/.test(unit ?? "") ? "ms" : (unit?.[0] ?? "s")}`;
}

/** Returns the weekday field of cron for `weekday`, `weekend` or the name of a day. */
export function daysOf(value: unknown): string | undefined {
  const text = typeof value === "string" ? value.toLowerCase() : "";
  if (/^(?:week|work) ?days?$/.test(text)) return "mon-fri";
  if (/^weekends?$/.test(text)) return "sat,sun";
  return /^(mon|tue|wed|thu|fri|sat|sun)(?:[a-z]{0,3}days?)?$/.exec(text)?.[1];
}

function inSection(
  children: ReadonlyMap<string, v.GenericSchema>,
  value: unknown,
  from: From,
): string | null {
  const text = typeof value === "string" ? value : "";
  for (const [name, child] of children) {
    if (!MAIN.has(name) || (name === "http" && !URL_LIKE.test(text))) continue;
    // A single word is not enough evidence that a command is meant.
    if (name === "notify_template" && !Array.isArray(value) && !/[ /]/.test(text)) continue;
    const inner = rewritten(name, child, value, from);
    const needed = name === "cron" || name === "every" ? ", kind: KIND" : "";
    if (inner !== null) return `{ ${name}: ${inner}${needed} }`;
  }
  return null;
}

/** Writes a shell command line as the equivalent YAML list of arguments. */
function commandList(line: string, schema: v.GenericSchema): string {
  const anyCommand = "[PROGRAM, ARGUMENT, ...]";
  const shown = line.trim().replace(/\b[a-z]{2,12}:\/\/[^\s"']+/g, "URL");
  if (shown.length > 200 || /token|secret|passw|bearer|key|auth| -u |[\w-]{24}/i.test(shown))
    return anyCommand;

  const word = /(?:[^\s"']|"[^"]*"|'[^']*')+/g;
  const unquoted = (text: string): string => text.replace(/"([^"]*)"|'([^']*)'/g, "$1$2");
  const bare = shown.replace(/"([^"]*)"|'[^']*'/g, (_, inner = "") =>
    /[$`\\]/.test(inner) ? "$" : "",
  );
  let list = (shown.match(word) ?? []).map(unquoted);
  if (/[|&;<>$`*?(\\\n"']|^\w+=| ~/.test(bare)) {
    // A placeholder becomes an argument of the script, so that a message cannot add commands.
    const values: string[] = [];
    const script = shown.replace(word, (each) =>
      placeholderOf(unquoted(each)) === null ? each : `"$${values.push(unquoted(each))}"`,
    );
    list = ["sh", "-c", script, ...(values.length === 0 ? [] : ["sh", ...values])];
  }

  if (!v.is(schema, list) || commandMistakes(list, []).length > 0) return anyCommand;
  return escapeControls(`[${list.map(asYaml).join(", ")}]`);
}

function asYaml(text: string): string {
  const isPlain = /^(?:-{0,2}[a-z]|~?\.{0,2}\/|--$)[\w./=-]*$/i.test(text);
  if (isPlain && !/^(?:true|false|null)$/i.test(text)) return text;
  return text.includes('"') && !/['\n]/.test(text) ? `'${text}'` : JSON.stringify(text);
}

/** Examples for settings that have no example in the schema, and no default worth showing. */
const EXAMPLES: Readonly<Record<string, string>> = {
  pace: "5/s",
  max_attempts: "5",
  cron: '"0 9 * * *"',
  headers: "{ Authorization: { file: token.txt } }",
  backoff: "{ base: 30s, max: 30m }",
};

export function exampleOf(name: string, schema: v.GenericSchema): string | undefined {
  const byDefault: unknown = v.getDefault(schema);
  const isShown = typeof byDefault === "string" || typeof byDefault === "number";
  const example = EXAMPLES[name] ?? metadataOf(schema).example ?? (isShown ? byDefault : undefined);
  return example === undefined ? undefined : `${example} (an example)`;
}

const NAMES: Readonly<Record<string, string>> = { routes: "KIND", to: "DESTINATION" };

/**
 * Writes a setting inside new sections, with the keys that these require.
 * @example nested(["http", "sign"], "...") === "http: { url: URL, sign: ... }"
 */
export function nested(keys: readonly string[], value: string, above = ""): string {
  const [key = "", next, ...rest] = keys;
  const name = key === "*" ? (NAMES[above] ?? "NAME") : key;
  if (next === undefined) return `${name}: ${value}`;
  const isSchedule = above === "schedules" && (next === "cron" || next === "every");
  const before = key === "http" && next !== "url" && next !== "to" ? "url: URL, " : "";
  const after = isSchedule ? ", kind: KIND" : "";
  return `${name}: { ${before}${nested([next, ...rest], value, key)}${after} }`;
}
