/** Runs `hold` or `resume` in each source that `ls` reads, and names those that it cannot reach. */
import type { Context } from "../../app/context.ts";
import { namedDatabase, type Source, sourcesToLookAt } from "../../app/database/databases.ts";
import { openSource } from "../../app/database/open.ts";
import { lenientSettings } from "../../app/database/settings.ts";
import { HIDDEN_SOURCES } from "../../app/operator/other_sources.ts";
import { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import { errorOf } from "../../store/open.ts";
import type { Store } from "../../store/store.ts";

export interface Coverage {
  /** All sources that the command was meant for. The main one is first. */
  readonly sources: readonly [Source, ...Source[]];
  /** The names of those in which the work failed. */
  readonly unreached: readonly string[];
  /** Whether the work was done everywhere. */
  readonly isComplete: boolean;
}

export interface Place {
  readonly source: Source;
  /** Whether the settings have other sources, even if `--source` has selected this one. */
  readonly hasOthers: boolean;
}

/**
 * A source that fails does not keep the work from the later ones.
 * @param options `onlyReads`: a source that does not exist yet is then no failure, but is empty
 * @throws OutboxError if the only source fails, or if the first one refuses the input
 */
export async function inEachSource(
  context: Context,
  work: (store: Store, place: Place) => Promise<void>,
  { onlyReads = false }: { readonly onlyReads?: boolean } = {},
): Promise<Coverage> {
  const reading = await lenientSettings(context);
  const { settings } = reading;
  const sources = sourcesToLookAt(context, settings) as Coverage["sources"];
  const isSelected = context.source !== undefined;
  const hasOthers = sources.length > 1 || (isSelected && settings.sources.size > 1);

  // All sources connect at once, so that the waits for silent servers do not add up.
  const openings = sources.map((source) => ({ source, opening: openSource(source, context) }));
  const unreached: string[] = [];
  try {
    for (const { source, opening } of openings) {
      try {
        const opened = await opening;
        if ("error" in opened) throw opened.error;
        await work(opened.store, { source, hasOthers }).catch(async (error: unknown) => {
          throw await errorOf(error, source.path);
        });
      } catch (error) {
        if (!(error instanceof OutboxError) || sources.length === 1) throw error;
        const isBadInput = error.kind === "usage" || error.kind === "data";
        if (isBadInput && source === sources[0]) throw error;
        if (onlyReads && error.kind === "no") continue;
        unreached.push(source.name);
        context.warn(unreachedText(source, error));
      }
    }
  } finally {
    for (const opened of await Promise.all(openings.map(({ opening }) => opening)))
      if ("store" in opened) await opened.store.close();
  }

  const isHiding = !isSelected && namedDatabase(context) === null && !reading.knowsSources;
  if (isHiding) context.warn(HIDDEN_SOURCES);
  return { sources, unreached, isComplete: unreached.length === 0 && !isHiding };
}

function unreachedText({ name }: Source, error: OutboxError): string {
  return error.kind === "no"
    ? `source ${name} was skipped, because it does not exist yet: ${error.message}; ` +
        "repeat this once it exists, or select a source with --source"
    : `source ${name} was skipped: ${errorText(error)}`;
}
