/** Converts between flags and the scope of a hold, and reports holds in other sources. */
import type { Context } from "../../app/context.ts";
import { type Source, sourcesToLookAt } from "../../app/database/databases.ts";
import { currentHolds, isEverything } from "../../app/operator/holds.ts";
import { noteOptions, withStore } from "../../app/database/open.ts";
import { parseScope } from "../../app/operator/operation_input.ts";
import { OutboxError } from "../../core/errors.ts";
import { commandIn, type Naming } from "../../core/ref.ts";
import { flagsOf, type Note } from "../../diagnostics/fixes.ts";
import { readSettings } from "../../settings/load.ts";
import type { Hold, HoldScope } from "../../store/view.ts";
import type { Args } from "../args/args.ts";
import type { Io } from "../terminal/io.ts";
import { printNotes } from "./problem_text.ts";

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

/** Returns the words that say where a hold applies, if there is more than one source. */
export async function sourceSuffix(context: Context): Promise<string> {
  const { settings } = await readSettings(context);
  const [own, ...others] = sourcesToLookAt(context, settings);
  const isOneOfMany =
    others.length > 0 || (context.source !== undefined && settings.sources.size > 1);
  return own !== undefined && isOneOfMany ? ` (source ${own.name})` : "";
}

/**
 * Tells a person at a terminal about the sources that the command left alone.
 * @param noteOf returns the note for a source with these holds; null if it needs none
 * @param claimsAll whether the command was for all messages. A source that cannot be read is then
 *   named too.
 */
export async function reportOtherSources(
  context: Context,
  io: Io,
  noteOf: (source: Source, holds: readonly Hold[]) => Note | null,
  claimsAll = false,
): Promise<void> {
  if (!io.terminal().stderr) return;
  const { settings } = await readSettings(context);

  const noteFor = async (source: Source): Promise<Note | null> => {
    try {
      return noteOf(source, await withStore(noteOptions(source, context), context, currentHolds));
    } catch (error) {
      if (!(error instanceof OutboxError)) throw error;
      // A source whose database does not exist (error kind `no`) has no messages to mention.
      if (!claimsAll || error.kind === "no") return null;
      return { why: `Source ${source.name} is unavailable, and was not changed`, fixes: [] };
    }
  };

  const notes = await Promise.all(sourcesToLookAt(context, settings).slice(1).map(noteFor));
  printNotes(
    notes.filter((note) => note !== null),
    io,
  );
}
