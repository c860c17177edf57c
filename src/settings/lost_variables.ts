/** Reads settings whose only fault is a variable in a database, which an alert does not need. */
import { readDocument } from "./document.ts";
import type { SettingsFile } from "./file.ts";
import { interpret } from "./interpret.ts";
import type { Loaded } from "./settings.ts";
import { isMapping } from "./yaml.ts";

export interface AlertSettings extends Loaded {
  /** The variables of the databases that are unknown in this environment. */
  readonly lostVariables: readonly string[];
}

/** Stands in for an unknown database. The default one would apply its own holds to the alert. */
const NO_DATABASE = "/dev/null";

/** Returns null if anything else is wrong, apart from schedules. */
export function despiteLostVariables({ place, ...source }: SettingsFile): AlertSettings | null {
  const { value, mistakes } = readDocument(source.text ?? "");
  if (mistakes.length > 0 || !isMapping(value)) return null;

  const first = interpret(value, place);
  const wrong = "problems" in first ? first.problems.map(({ path }) => path.join(".")) : [];
  const lost = first.databases.filter(
    ({ path, variables }) => variables.length > 0 && wrong.includes(path.join(".")),
  );

  const sources = { ...(isMapping(value["sources"]) && value["sources"]) };
  const usable: Record<string, unknown> = { ...value, sources, schedules: null };
  for (const { path } of lost)
    if (path[1] === undefined) usable["database"] = NO_DATABASE;
    else sources[path[1]] = NO_DATABASE;

  const result = interpret(usable, place);
  const names = new Set(lost.flatMap(({ variables }) => variables.map(({ name }) => name)));
  if ("problems" in result) return null;
  return { ...source, settings: result.settings, lostVariables: [...names] };
}
