/** Expands environment variables in the value of a setting. */
import { isConnectionUrl } from "../core/text.ts";
import type { SettingsLookup, Variable } from "./settings.ts";

export interface Expansion {
  readonly text: string;
  /** The variables that the value refers to. */
  readonly variables: readonly Variable[];
  /** Why `text` must not be used, or null. It follows the setting's name, and quotes no value. */
  readonly problem: string | null;
}

export const UNSUPPORTED = "uses an unsupported substitution; write ${NAME} or ${NAME:-default}";

/**
 * Expands `${NAME}` and `${NAME:-default}`. `$${NAME}` is a literal `${NAME}`. An empty variable
 * counts as unset, and the value of a variable is not expanded again.
 */
export function expandVariables(template: string, env: SettingsLookup["env"]): Expansion {
  const variables: Variable[] = [];
  let problem: string | null = null;
  const text = template.replace(/\$?\$\{[^{}]*[{}]/g, (reference) => {
    if (reference.startsWith("$$")) return reference.slice(1);

    const [, name, defaultValue] =
      /^\$\{([A-Za-z_]\w{0,127})(?::-([^$]*))?\}$/.exec(reference) ?? [];
    if (name === undefined) {
      problem ??= UNSUPPORTED;
      return reference;
    }

    variables.push({ name, hasDefault: defaultValue !== undefined });
    const value = Object.hasOwn(env, name) ? env[name] : undefined;
    if (value !== undefined && value !== "") return value;
    if (defaultValue === undefined)
      problem ??= `needs the environment variable ${name}, which is ${value === "" ? "empty" : "not set"}`;
    return defaultValue ?? reference;
  });
  return { text, variables, problem };
}

/**
 * Expands a database path or URL. A path may also have `$NAME` as a whole segment. In a URL that
 * could be part of a password, so it stays literal.
 */
export function expandDatabase(template: string, env: SettingsLookup["env"]): Expansion {
  if (isConnectionUrl(template)) return expandVariables(template, env);
  if (/\$\(|\$\{[^{}]*$|^`|^\{\{|^%\w+%/.test(template))
    return { text: template, variables: [], problem: UNSUPPORTED };

  const expansion = expandVariables(
    template.replace(/(^|\/)\$([A-Za-z_]\w*)(?=\/|$)/g, "$1$${$2}"),
    env,
  );

  // Other tools' connection strings, quotes and stray white space would all become a file name.
  const isMalformed =
    expansion.variables.length > 0 &&
    /^(?:file:|sqlite3?:|jdbc:|\w+=|["'\s])|\s$/i.test(expansion.text);
  const problem =
    "does not expand to a file path or a postgres:// URL; check the variable for another format, quotes or spaces";
  return isMalformed ? { ...expansion, problem } : expansion;
}
