/** The flags of the filters. They are apart from `flags.ts`, which `enqueue` loads. */
import { FILTER_LIST, isRepeatable } from "../../core/filters.ts";
import type { Args } from "./args.ts";
import type { Arguments, Flag } from "./command.ts";

export const FILTER_FLAGS: Arguments = Object.fromEntries(
  FILTER_LIST.map(({ flag, type, valueHint, description }): [string, Flag] => [
    flag,
    {
      type: type === "switch" ? "boolean" : "string",
      description,
      group: "Filters",
      ...(type !== "switch" && { valueHint }),
      ...(isRepeatable(type) && { multiple: true }),
    },
  ]),
);

/**
 * The flags that choose messages without IDs. A command without IDs and without these flags changes
 * nothing.
 */
export const FILTERS_OR_ALL = {
  ...FILTER_FLAGS,
  source: {
    type: "string",
    multiple: true,
    valueHint: "NAME",
    description: "Database from `sources` in the settings",
    group: "Common",
  },
  all: { type: "boolean", description: "Select all eligible messages", group: "Filters" },
} as const satisfies Arguments;

/** Returns the input of `parseFilter`. */
export function filterInput(args: Args): (readonly [flag: string, value: string])[] {
  return FILTER_LIST.flatMap(({ flag, type }) => {
    if (type === "switch") return args.on(flag) ? [[flag, ""] as const] : [];
    const values = isRepeatable(type) ? args.list(flag) : [args.text(flag) ?? []].flat();
    return values.map((value) => [flag, value] as const);
  });
}
