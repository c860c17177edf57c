/** Lists every setting of the schema, for the file that `init` writes and for hints. */
import * as v from "valibot";
import { FILE } from "./schema.ts";
import { listed, type SettingMetadata } from "./validators.ts";

export interface Setting {
  /** The keys from the top of the file. `*` stands for a name that the user chooses. */
  readonly path: readonly string[];
  /** Its type in words: `a duration`. */
  readonly words: string;
  /** What the setting does, in one or two sentences. */
  readonly about: string;
  /** The default as in a file (`10s`, `[]`) or in words; null if there is none. */
  readonly unset: string | null;
  /** An example to show in place of the default, or null. */
  readonly example: string | null;
  /** Whether it only contains other settings. */
  readonly section: boolean;
}

/** All settings in the order of the schema. A section comes before its settings. */
export const SETTINGS: readonly Setting[] = settingsIn(FILE, []);

/** Returns the settings of a section by name. `*` stands for any name that the user chooses. */
export function childrenOf(schema: v.GenericSchema): ReadonlyMap<string, v.GenericSchema> {
  const { entries = {}, dictionary, details } = metadataOf(schema);
  if (details !== undefined) return childrenOf(details());
  return new Map(dictionary === undefined ? Object.entries(entries) : [["*", dictionary[1]]]);
}

function settingsIn(schema: v.GenericSchema, path: readonly string[]): Setting[] {
  const { words = "", about, entries, dictionary, unset, example = null } = metadataOf(schema);
  const children = Object.entries(entries ?? {});
  // Values without a description, such as those of `env`, are not settings themselves.
  if (dictionary !== undefined && metadataOf(dictionary[1]).about !== "")
    children.push(["*", dictionary[1]]);
  const section = children.length > 0;
  const byDefault = unset ?? (section ? null : asWritten(v.getDefault(schema)));
  return [
    ...(path.length === 0 ? [] : [{ path, words, about, unset: byDefault, example, section }]),
    ...children.flatMap(([name, child]) => settingsIn(child, [...path, name])),
  ];
}

function asWritten(value: unknown): string | null {
  if (value === undefined) return null;
  if (Array.isArray(value)) return `[${value.join(", ")}]`;
  return typeof value === "string" ? value : JSON.stringify(value);
}

/** Returns the metadata and description of a schema, looking through `optional` and `nullable`. */
export function metadataOf(schema: v.GenericSchema): SettingMetadata & { readonly about: string } {
  if ("wrapped" in schema && !("pipe" in schema))
    return metadataOf(schema.wrapped as v.GenericSchema);
  const metadata: SettingMetadata = v.getMetadata(schema);
  const keys = (): string =>
    listed([...childrenOf(metadata.details?.() ?? v.never()).keys()], "and");
  return { ...metadata, about: v.getDescription(schema)?.replace("{keys}", keys) ?? "" };
}
