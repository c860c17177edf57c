/** Applies changes to the text of a settings file, and proves that nothing else has changed. */
import { isDeepStrictEqual } from "node:util";
import { readDocument } from "./document.ts";
import { withoutSetting, withSetting } from "./insert.ts";
import { isMapping } from "./yaml.ts";

export interface SettingChange {
  readonly path: readonly string[];
  /** The new value as YAML. Null removes the setting. */
  readonly yaml: string | null;
}

/** Returns the value that a parsed file has at a path, or null. */
export function writtenAt(file: unknown, path: readonly string[]): unknown {
  const step = (value: unknown, key: string): unknown =>
    isMapping(value) && Object.hasOwn(value, key) ? value[key] : null;
  return path.reduce(step, file) ?? null;
}

/** Leaves out the changes that the file has already. */
export function missingIn(file: unknown, changes: readonly SettingChange[]): SettingChange[] {
  return changes.filter(
    ({ path, yaml }) => !isDeepStrictEqual(writtenAt(file, path), valueOf(yaml)),
  );
}

/** Returns null if the result would not be the old settings with exactly these changes. */
export function changedText(text: string, changes: readonly SettingChange[]): string | null {
  // A new setting goes to the top of its section, so the last one is added first.
  const result = changes.reduceRight((current, { path, yaml }) => {
    const rest = withoutSetting(current, path);
    return yaml === null ? rest : withSetting(rest, path, yaml);
  }, text);
  const expected = changes.reduce(changedValue, parsed(text).value);
  const { value, mistakes } = parsed(result);
  return mistakes.length === 0 && isDeepStrictEqual(value, expected) ? result : null;
}

/** Reads a text as the settings are read: without its byte order mark, and with LF. */
export function parsed(text: string): ReturnType<typeof readDocument> {
  return readDocument(text.replace(/^\ufeff/, "").replaceAll("\r\n", "\n"));
}

function valueOf(yaml: string | null): unknown {
  return yaml === null ? null : readDocument(yaml).value;
}

/** Applies a change to a copy of the parsed file, because YAML aliases share one object. */
function changedValue(file: unknown, { path: [key, ...rest], yaml }: SettingChange): unknown {
  if (key === undefined) return valueOf(yaml);
  const { [key]: old, ...others } = isMapping(file) ? file : {};
  if (rest.length === 0 && yaml === null) return others;
  return { ...others, [key]: changedValue(old, { path: rest, yaml }) };
}
