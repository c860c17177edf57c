/**
 * Finds the setting that a wrong key stands for, and words the hint. A hint says everything that
 * has to change, so that following it gives a valid file.
 */
import type * as v from "valibot";
import { PRIORITY_HINT } from "../core/priority.ts";
import { isConnectionUrl, nearest } from "../core/text.ts";
import { childrenOf } from "./reference.ts";
import { daysOf, exampleOf, KEPT, nested, rewritten } from "./rewrite.ts";
import { FILE } from "./schema.ts";
import type { Path } from "./settings.ts";
import { SYNONYMS, VAGUE } from "./synonyms.ts";
import { excerpt, settingName } from "./validators.ts";
import { isMapping } from "./yaml.ts";

export interface SettingGuess {
  readonly hint: string;
  /** The name of the setting, if the key only has to be renamed or moved. */
  readonly meant?: string;
}

interface Setting {
  /** The keys from the top of the file. `*` stands for a name that the user chooses. */
  readonly pattern: readonly string[];
  readonly schema: v.GenericSchema;
}

/** A setting, with the path that it would have in the user's file. */
interface Candidate extends Setting {
  readonly path: Path;
}

function settingsBelow({ pattern, schema }: Setting): Setting[] {
  return [...childrenOf(schema)].flatMap(([name, child]) => {
    const setting = { pattern: [...pattern, name], schema: child };
    return [setting, ...settingsBelow(setting)];
  });
}

/** Makes `maxAttempts`, `max-attempts` and `MAX_ATTEMPTS` equal. */
function plain(key: string): string {
  return key.toLowerCase().replace(/[^a-z\d]/g, "");
}

interface Vocabulary {
  readonly setting: Setting;
  readonly words: ReadonlySet<string>;
}

let built: readonly Vocabulary[] | undefined;

/** Every setting with the words that may stand for it, such as `log_level` for `log.level`. */
const vocabulary = (): readonly Vocabulary[] =>
  (built ??= settingsBelow({ pattern: [], schema: FILE })
    .filter(({ pattern }) => pattern.at(-1) !== "*")
    .map((setting) => {
      const { pattern } = setting;
      const name = `.${pattern.join(".").replace(".http.to.*.", ".http.")}`;
      const synonyms = Object.entries(SYNONYMS)
        .filter(([end]) => name.endsWith(`.${end}`))
        .flatMap(([, words]) => words.split(" "));
      const words = [pattern.at(-1) ?? "", pattern.slice(-2).join(""), ...synonyms].map(plain);
      return { setting, words: new Set(words.flatMap((word) => [word, `${word}s`])) };
    }));

function settingAt(path: Path): Candidate | undefined {
  let found: Setting = { pattern: [], schema: FILE };
  for (const key of path) {
    const children = childrenOf(found.schema);
    const name = children.has("*") ? "*" : String(key);
    const schema = children.get(name);
    if (schema === undefined) return undefined;
    found = { pattern: [...found.pattern, name], schema };
  }
  return { ...found, path };
}

function valueAt(file: unknown, path: Path): unknown {
  let value = file;
  for (const key of path)
    value = isMapping(value) && Object.hasOwn(value, key) ? value[key] : undefined;
  return value;
}

/** Returns the settings that a word may stand for in a section, the nearest first. */
function settingsFor(word: string, section: Candidate, file: unknown): Candidate[] {
  const found = vocabulary()
    .filter(({ words }) => words.has(word))
    .flatMap(({ setting }) => {
      // The way from the section to the setting leads `up` to a shared ancestor, and then `down`.
      const parent = setting.pattern.slice(0, -1);
      const differs = parent.findIndex((name, at) => name !== section.pattern[at]);
      const shared = differs === -1 ? parent.length : differs;
      const up = section.pattern.length - shared;
      const down = parent.length - shared;
      const path = [...section.path.slice(0, shared), ...setting.pattern.slice(shared)];

      // A setting below a new user-chosen name is suggested only if the key clearly belongs to a
      // schedule.
      if (parent.includes("*", shared) && !["cron", "every", "timezone", "tz"].includes(word))
        return [];
      const isBeside = down === 0 || (down === 1 && isMapping(valueAt(file, path.slice(0, -1))));
      if (VAGUE.has(word) && !(up === 0 && isBeside)) return [];

      const isSynonym = plain(setting.pattern.at(-1) ?? "") !== word;
      return [{ ...setting, path, distance: up * 100 + down * 10 + Number(isSynonym) }];
    });
  return found.toSorted((a, b) => a.distance - b.distance);
}

const UNIT_SUFFIX = /(?:in)?(ms|millis|milliseconds|secs?|seconds|mins|minutes|hours|days)$/;

function candidatesFor(
  key: string,
  value: unknown,
  section: Candidate,
  file: unknown,
): Candidate[] {
  const word = plain(key);
  const within = (...keys: string[]): Candidate[] =>
    [settingAt([...section.path, ...keys]) ?? []].flat();
  const named = (each: string | null): Candidate[] =>
    each === null ? [] : settingsFor(each, section, file);
  const isOwn = ({ pattern }: Setting): boolean =>
    pattern.slice(0, -1).join() === section.pattern.join();

  const exact = [word, word.replace(UNIT_SUFFIX, "")].flatMap(named);
  const typo = nearest(key, childrenOf(section.schema).keys());
  const ownWords = vocabulary().flatMap(({ setting, words }) => (isOwn(setting) ? [...words] : []));
  const text = typeof value === "string" ? value : "";

  // The most likely candidates come first.
  return [
    ...(key.includes(".") ? within(...key.split(".")) : []),
    ...(isConnectionUrl(text) && !exact.some(isOwn) ? named("database") : []),
    ...exact.filter(isOwn),
    ...(typo === null ? [] : within(typo)),
    ...exact.filter((each) => !isOwn(each)),
    ...(word.length > 5 ? named(nearest(word, ownWords)) : []),
    ...(/^https?:\/\//.test(text) ? named("url") : []),
  ];
}

const BY_KIND = "give its messages their own kind, and use routes: { KIND: { pace: 5/s } }";
const DESTINATIONS = `destinations are not declared; dispatch.pace limits each one, and to treat one differently, ${BY_KIND} under dispatch`;

/**
 * Returns the hint for an unknown key.
 * @param file the value of the whole file
 */
export function guessKey(path: Path, file: unknown): SettingGuess | null {
  const key = String(path.at(-1));
  const value = valueAt(file, path);
  const section = settingAt(path.slice(0, -1));
  if (section === undefined) return null;

  if (plain(key) === "destinations" && !path.includes("http")) return { hint: DESTINATIONS };
  if (/^priorit(?:y|ies)$/.test(plain(key)) && !path.includes("routes"))
    return { hint: PRIORITY_HINT };

  const candidates = candidatesFor(key, value, section, file);
  const own = firstFit(candidates, key, value, valueAt(file, [...section.path, "every"]));
  if (own !== null) return hintFor(own.setting, own.text, path, file);

  // The key may be a section in another program's style, such as `retry: { attempts: 5 }`.
  const inner = Object.entries(isMapping(value) ? value : {})
    .slice(0, 5)
    .flatMap(([name, each]) => {
      const words = [key + name, name].map(plain);
      const fit = firstFit(
        words.flatMap((word) => settingsFor(word, section, file)),
        name,
        each,
      );
      if (fit === null) return [];
      return `for ${excerpt(name)}, ${hintFor(fit.setting, fit.text, path, file, true).hint}`;
    });
  if (inner.length > 0) return { hint: inner.join("; ") };

  const [first] = candidates;
  if (first === undefined) return null;
  const example = value === null ? undefined : exampleOf(first.pattern.at(-1) ?? "", first.schema);
  return hintFor(first, example ?? KEPT, path, file);
}

/**
 * Returns the first setting that can take the value, and the value as it has to be written.
 * @param every the value of `every` beside the key
 */
function firstFit(
  candidates: readonly Candidate[],
  key: string,
  value: unknown,
  every?: unknown,
): { readonly setting: Candidate; readonly text: string } | null {
  const from = { word: plain(key), unit: UNIT_SUFFIX.exec(plain(key))?.[1], days: daysOf(every) };
  for (const setting of candidates) {
    const text = rewritten(setting.pattern.at(-1) ?? "", setting.schema, value, from);
    if (text !== null) return { setting, text };
  }
  return null;
}

/** Returns the hint for a known setting whose value has the wrong shape. */
export function guessShape(path: Path, file: unknown): string | null {
  const setting = path.length === 0 ? undefined : settingAt(path);
  const key = String(path.at(-1));
  const value = valueAt(file, path);
  if (setting === undefined || value === null) return null;

  if (isMapping(value)) {
    if (key === "database") return "use database: PATH or database: URL";
    if (key === "pace") return `to limit only one destination, ${BY_KIND}`;
    return null;
  }

  const days = key === "every" ? daysOf(value) : undefined;
  if (days !== undefined) return `instead of every, use cron: "0 9 * * ${days}" (at 9:00)`;

  const isSection = childrenOf(setting.schema).size > 0;
  if (isSection) return guessSection(setting, key, value);
  if (key === "notify_template") return suggestValue(setting, key, value);
  return null;
}

/** Returns the hint for a section that was written as a scalar or a list. */
function guessSection(section: Candidate, key: string, value: unknown): string | null {
  const children = childrenOf(section.schema);

  // YAML reads `level:debug` and `level=debug` as strings.
  const innerKey = typeof value === "string" ? /^(\w+)(?::\S| ?=)/.exec(value)?.[1] : undefined;
  if (innerKey !== undefined && children.has(innerKey))
    return `write ${innerKey}: VALUE, with a colon and a space`;

  // For example, `schedules: { every: 1h }` has a setting where the schedule's name belongs.
  const name = section.pattern.at(-1) ?? "";
  const isNameMissing = name === "*" && children.has(key);
  if (isNameMissing) {
    const owner = String(section.path.at(-2));
    return `a name is missing above it; use ${nested([owner, "*", key], KEPT)}`;
  }

  return suggestValue(section, key, value, exampleOf(name, section.schema));
}

/** Suggests the value in the setting's shape, or `example` if it cannot be converted. */
function suggestValue(
  { pattern, schema }: Setting,
  key: string,
  value: unknown,
  example?: string,
): string | null {
  const text = rewritten(pattern.at(-1) ?? "", schema, value, {});
  if (text === KEPT) return null;
  const shown = text ?? example;
  return shown === undefined ? null : `use ${settingName([key])}: ${shown}`;
}

/** For each setting, the settings that cannot be in the same section. */
const RIVALS: Readonly<Record<string, readonly string[]>> = {
  notify_template: ["http"],
  http: ["notify_template", "stdin"],
  max_attempts: ["retry_for"],
  retry_for: ["max_attempts"],
  body: ["form"],
  cron: ["every"],
  every: ["cron"],
};

/**
 * @param value the value to write, or `KEPT`
 * @param from the path of the wrong key
 * @param showsLine whether to show the line to write even if the name would be enough
 */
function hintFor(
  { path, pattern }: Candidate,
  value: string,
  from: Path,
  file: unknown,
  showsLine = String(from.at(-1)).includes("."),
): SettingGuess {
  const removed = pattern.flatMap((name, at) =>
    (RIVALS[name] ?? []).filter(
      (rival) => valueAt(file, [...path.slice(0, at), rival]) !== undefined,
    ),
  );
  const key = String(path.at(-1));
  const old = valueAt(file, path);
  if (old !== undefined && old !== null && !isMapping(old)) removed.push(`the other ${key}`);
  const remove = removed.length === 0 ? "" : `remove ${removed.join(" and ")}`;

  const missing = path.findIndex((_, at) => valueAt(file, path.slice(0, at + 1)) === undefined);
  const present = missing === -1 ? path.length - 1 : missing;
  const isBeside = (section: Path): boolean =>
    settingName(section) === settingName(from.slice(0, -1));

  // A new `http` section or schedule needs further keys, which a dotted name would not show.
  const isNew = pattern.slice(present, -1).some((name) => ["http", "*"].includes(name));
  if (value !== KEPT || isNew || showsLine) {
    const section = path.slice(0, present);
    const where = present === 0 ? " at the top level" : ` under ${settingName(section)}`;
    const line = nested(path.slice(present).map(String), value);
    return { hint: `use ${line}${isBeside(section) ? "" : where}${remove && `, and ${remove}`}` };
  }

  if (path.length === 1 && from.length > 1) {
    const what = key === from.at(-1) ? key : `it, as ${key},`;
    return {
      hint: `move ${what} to the top level, without indentation${remove && `, and ${remove}`}`,
    };
  }

  const meant = isBeside(path.slice(0, -1)) ? key : settingName(path);
  return { hint: `did you mean ${meant}?${remove && ` If so, ${remove}`}`, meant };
}
