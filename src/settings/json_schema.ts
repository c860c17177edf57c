/**
 * The JSON Schema of the settings file, which `outbox config schema` prints. Load this module with
 * `import()`, so that other commands do not pay for the converter.
 */
import { type ConversionConfig, toJsonSchema } from "@valibot/to-json-schema";
import * as v from "valibot";
import { metadataOf } from "./reference.ts";
import { FILE } from "./schema.ts";

/** Checks that JSON Schema cannot express are left out, and so is our own metadata. */
const config: ConversionConfig = {
  typeMode: "input",
  errorMode: "ignore",
  ignoreActions: ["metadata", "description"],
};

function convert(schema: v.GenericSchema): object {
  const { about, example, json } = metadataOf(schema);
  return {
    ...typeOf(schema),
    ...json,
    ...(about === "" ? {} : { description: about }),
    ...(example === undefined ? {} : { examples: [Bun.YAML.parse(example)] }),
    ...(schema.type === "optional" ? { default: v.getDefault(schema) } : {}),
  };
}

function typeOf(schema: v.GenericSchema): object {
  const { entries, dictionary, details, json } = metadataOf(schema);
  if (details !== undefined) return typeOf(details());
  if (json?.["anyOf"] !== undefined) return {};

  const type = ["object", "null"];
  if (entries !== undefined) {
    const properties = Object.entries(entries).map(
      ([name, entry]) => [name, convert(entry)] as const,
    );
    return {
      type,
      properties: Object.fromEntries(properties),
      required: [],
      additionalProperties: false,
    };
  }
  if (dictionary !== undefined)
    return {
      type,
      propertyNames: convert(dictionary[0]),
      additionalProperties: convert(dictionary[1]),
    };

  // The remaining unions are durations and sizes.
  const { $schema: _, anyOf, ...rest } = toJsonSchema(schema, config);
  return anyOf === undefined ? rest : { type: ["string", "integer"], ...rest };
}

/** Returns the schema as indented JSON text. */
export function settingsSchema(): string {
  const about = { $schema: "http://json-schema.org/draft-07/schema#", title: "outbox settings" };
  return `${JSON.stringify({ ...about, ...convert(FILE) }, null, 2)}\n`;
}
