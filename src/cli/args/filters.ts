/** The filter flags. They are not in `flags.ts`, so that `enqueue` need not load them. */
import type { MessageRef } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import {
  FILTER_LIST,
  type FilterFields,
  filtersIn,
  isRepeatable,
  type Parameter,
} from "../../core/filters.ts";
import { type GivenRef, readRef } from "../../core/ref.ts";
import type { Args } from "./args.ts";
import { type Arguments, type Flag, valueFlag } from "./command.ts";
import { DRY_RUN, IDS, JSON_FLAG } from "./flags.ts";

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

/** The ways to select messages. A command that gets none of them changes nothing. */
export const IDS_OR_FILTERS = {
  ID: { ...IDS, required: false },
  ...FILTER_FLAGS,
  source: {
    ...valueFlag("NAME", "Database from `sources` in the settings", "Common"),
    multiple: true,
  },
  all: { type: "boolean", description: "Select all eligible messages", group: "Filters" },
} as const satisfies Arguments;

export const FILTER_HELP = [
  "Filters apply to the messages that exist when the command starts. Changes are made in small batches, so delivery continues and interrupting is safe. Exits 0 if nothing matches, and 1 if a matching message could not be changed.",
];

/** The flags of `retry`, `cancel` and `purge`, besides the filters. */
export const CHANGE_FLAGS = {
  force: { type: "boolean", description: "Include messages that are leased to a runner" },
  ...DRY_RUN,
  ...JSON_FLAG,
} as const satisfies Arguments;

export const LEASE_HELP =
  "A message stays leased for a while after its runner is killed. --force revokes the lease. It does not stop a command that is still running, and that command's result is discarded.";

/**
 * @param origin the flag or variable that has the ID as its value
 * @throws OutboxError `usage`
 */
export function givenId(text: string, origin?: string): GivenRef & { readonly ref: MessageRef } {
  const { source, ref } = readRef(text);
  if (ref !== null) return { source, ref };
  throw new OutboxError(
    "usage",
    `${origin === undefined ? "" : `${origin} `}"${text}" is not a valid message ID`,
    "use a number from outbox ls or a 32-digit hex ID",
  );
}

/** @throws OutboxError `usage` if `ls` has a filter besides its IDs */
export function checkIdsAlone(filter: FilterFields): void {
  if (filtersIn(filter).length > 0)
    throw new OutboxError("usage", "IDs cannot be combined with a filter", "remove one");
}

/** Returns the input of `parseFilter`. */
export function filterInput(args: Args): Parameter[] {
  return FILTER_LIST.flatMap(({ flag, type }) => {
    if (type === "switch") return args.on(flag) ? [[flag, ""] as const] : [];
    const values = isRepeatable(type) ? args.list(flag) : [args.text(flag) ?? []].flat();
    return values.map((value) => [flag, value] as const);
  });
}
