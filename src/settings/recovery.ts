/**
 * Recovers what can be used of a settings file with mistakes. The smallest setting that contains a
 * mistake gets its built-in value. A command with a mistake is dropped as a whole, because without
 * the wrong argument it would be a command that nobody wrote.
 */
import { mayMean } from "./entries.ts";
import type { SettingsContext } from "./file.ts";
import { interpret } from "./interpret.ts";
import { metadataOf } from "./reference.ts";
import { FILE } from "./schema.ts";
import type { Path, SettingProblem, SettingsReadResult } from "./settings.ts";
import { isMapping } from "./yaml.ts";

export interface Recovered extends Certainty, Pick<SettingsReadResult, "settings" | "databases"> {
  /** The mistakes that a person has to correct. Those that only follow from them are left out. */
  readonly problems: readonly SettingProblem[];
  /** The names of the wrong schedules, if there are some and nothing else is wrong. */
  readonly wrongSchedules?: readonly string[] | undefined;
  /** The value of the file without its mistakes. */
  readonly kept: unknown;
}

type Certainty = Pick<SettingsReadResult, "knowsDatabase" | "knowsSources">;

/**
 * @param raw the value that a YAML parser returned
 * @param lost paths of the settings that `raw` lacks because of mistakes in the YAML itself; an
 *   empty path means the whole file
 */
export function recover(raw: unknown, place: SettingsContext, lost: readonly Path[]): Recovered {
  const wrong = [...lost];
  let problems: readonly SettingProblem[] | null = null;
  let databases: SettingsReadResult["databases"] | undefined;
  for (let value = raw; ;) {
    const answer = interpret(value, place);
    databases ??= answer.databases; // later rounds lack the invalid ones
    if ("settings" in answer) {
      const found = { problems: problems ?? [], wrongSchedules: schedulesAt(wrong), kept: value };
      return { ...answer, databases, ...found, ...certaintyOf(wrong, value) };
    }

    problems ??= answer.problems.filter(({ lacks }) => !lost.some((path) => isIn(path, lacks)));
    const paths = answer.problems.map(({ path }) => path);
    const rest = without(value, paths);
    // If nothing can be removed, the whole file is wrong.
    value = rest === value ? undefined : rest;
    wrong.push(...paths, ...(value === undefined ? [[]] : []));
  }
}

/** Whether a path leads to this setting, or into it. */
function isIn(path: Path, setting: Path | undefined): boolean {
  return setting?.every((key, at) => path[at] === key) ?? false;
}

/**
 * Returns the value without the settings at these paths. The value itself stays unchanged, because
 * aliases let settings share it.
 */
function without(value: unknown, paths: readonly Path[]): unknown {
  if (!isMapping(value) || paths.some((path) => path.length === 0)) return undefined;
  const wrong = Map.groupBy(paths, ([key]) => String(key));
  const entries = Object.entries(value).map(([name, old]) => {
    const inner = wrong.get(name)?.map(([, ...rest]) => rest);
    return [name, inner === undefined ? old : without(old, inner)] as const;
  });
  // `recover` compares the objects to see that nothing was removed.
  if (entries.every(([name, each]) => each === value[name])) return value;
  return Object.fromEntries(entries.filter(([, each]) => each !== undefined));
}

const KNOWN = Object.keys(metadataOf(FILE).entries ?? {});

/**
 * Returns the names of the wrong schedules, if all mistakes are in schedules. A schedule with the
 * name of a top-level section does not count: it is probably that section, wrongly indented.
 */
function schedulesAt(wrong: readonly Path[]): string[] | undefined {
  const isOwn = ([section, name = "schedules"]: Path): boolean =>
    section === "schedules" && !KNOWN.includes(String(name));
  const names = new Set(wrong.map(([, name]) => String(name)));
  return names.size > 0 && wrong.every(isOwn) ? [...names] : undefined;
}

/**
 * Returns which databases the file names without doubt.
 * @param wrong paths of all mistakes
 */
function certaintyOf(wrong: readonly Path[], value: unknown): Certainty {
  const hasUnknownName = wrong.some(
    ([first, ...rest]) => rest.length === 0 && !KNOWN.includes(String(first)),
  );
  const knows = (name: string): boolean => {
    if (wrong.some(([first]) => first === undefined || first === name)) return false;
    // An unknown name may be a typing error for a missing one: `databse`.
    const isMisplaced = wrong.some((path) => mayMean(path) === name);
    return !(hasUnknownName || isMisplaced) || (isMapping(value) && Object.hasOwn(value, name));
  };
  return { knowsDatabase: knows("database"), knowsSources: knows("sources") };
}
