/** Converts between flags and the scope of a hold, and names the source of a hold. */
import { parseScope } from "../../app/operator/operation_input.ts";
import type { Source } from "../../app/database/databases.ts";
import { commandIn, type Naming } from "../../core/ref.ts";
import { flagsOf } from "../../diagnostics/fixes.ts";
import { isEverything } from "../../store/operations.ts";
import type { HoldScope } from "../../store/view.ts";
import type { Args } from "../args/args.ts";

export function scopeOf(args: Args): HoldScope | null {
  const [to, kind, key] = ["to", "kind", "ordering-key"].map((flag) => args.text(flag));
  return parseScope({ to, kind, "ordering-key": key, all: args.on("all") });
}

/** @example scopeCommand("hold", scope, naming) === "outbox hold --to me --source shop" */
export function scopeCommand(
  command: "hold" | "resume",
  scope: HoldScope,
  naming: Naming,
  more: Readonly<Record<string, string | undefined>> = {},
): string {
  const flags = {
    to: scope.deliverTo,
    kind: scope.kind,
    "ordering-key": scope.orderingKey,
    all: isEverything(scope) ? "" : null,
    ...more,
  };
  const given = Object.entries(flags).filter((flag): flag is [string, string] => flag[1] != null);
  return commandIn(`${command}${flagsOf(Object.fromEntries(given))}`, naming);
}

/** Adds the source to the JSON of a hold, if the command covers several. */
export function withSourceName<T extends object>(hold: T, source: Source): T & { source?: string } {
  return source.isOneOfSeveral === true ? { ...hold, source: source.name } : hold;
}
