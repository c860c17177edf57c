/**
 * Reads YAML with Bun's own parser if that gives the same value as the `yaml` package. The package
 * can say what is wrong with a file and where, but with it `run --once` takes 1.6 times as long.
 */

/**
 * Matches text that Bun's parser (1.4.5) reads as a name or a document, and `yaml` as something
 * else: `null`, `<<`, an empty name, a colon or a comma with nothing before it, `---`.
 */
const MISREAD = /null:|<<|(?:^|[ ,[\]{}]|""|''):|(?:^| ),|^---/m;

/**
 * Returns the value of a text that both parsers read alike, and an empty mapping for an empty file.
 * Returns null if the `yaml` package must read it instead: the text is not valid YAML, or Bun's
 * parser has removed or changed something, such as a repeated name, a tag, an alias or the spelling
 * of a number. Such a change shows when the text is compared with the JSON of its value.
 */
export function parsePlain(text: string): unknown {
  const uncommented = text.replace(/(^|[ \n])#.*/g, "$1");
  if (MISREAD.test(uncommented)) return null;
  try {
    const value: unknown = Bun.YAML.parse(text) ?? {};
    return withoutPunctuation(uncommented) ===
      withoutPunctuation(JSON.stringify(value).replaceAll(":null", ":"))
      ? value
      : null;
  } catch {
    return null;
  }
}

/** Removes everything that separates names and values in YAML or JSON. */
function withoutPunctuation(text: string): string {
  return text.replace(/[ \n"'[\]{},:-]/g, "");
}

/** Whether this is an object, not null or an array. */
export function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Stands for a `null` that is written out as a value of a mapping in an HTTP body, where a plain
 * null means a key without a value. `parsePlain` leaves such a text to the `yaml` package.
 */
export const WRITTEN_NULL: object = { toJSON: () => null };
