/** Finds what still delays retried messages, and the commands that help. */
import { refOf } from "../../core/ref.ts";
import { capitalized } from "../../core/text.ts";
import type { Explainable } from "../../diagnostics/explain_context.ts";
import { causeOf } from "../../diagnostics/waiting_cause.ts";
import type { Cause } from "../../diagnostics/causes.ts";
import type { Note } from "../../diagnostics/fixes.ts";
import type { Context } from "../context.ts";
import type { MessageId } from "../messages/message_ids.ts";
import { inspectSource, createInspector } from "../status/surroundings.ts";

/** At most so many reasons are printed. */
const MOST_REASONS = 5;

/** The causes that delay a due message, besides a pause. */
const KEEPS: readonly Cause["is"][] = ["held", "moving", "key", "no command", "no runner"];
/**
 * The causes that are reported to scripts. A script may have another PATH than the runner, or start
 * the runner later.
 */
const KEEPS_FOR_SCRIPTS: readonly Cause["is"][] = ["held", "moving", "key"];

/** Returns each reason once, with the messages that it delays. */
export async function blockerNotes(
  ids: readonly Pick<MessageId, "store" | "ref" | "naming">[],
  context: Context,
  isForPerson: boolean,
): Promise<Note[]> {
  const keeps = isForPerson ? KEEPS : KEEPS_FOR_SCRIPTS;
  const inspector = createInspector(context);

  /** The sentences about destinations whose circuit breaker is open. */
  const failing = new Set<string>();
  const kept = new Map<string, { readonly cause: Cause; readonly names: string[] }>();
  for (const [store, own] of Map.groupBy(ids, (id) => id.store)) {
    const [first] = own;
    if (first === undefined) continue;
    const { naming } = first;
    const rows: Explainable[] = [];
    for (const { ref } of own) {
      const found = ref === null ? null : await store.find(ref);
      if (found !== null) rows.push(found.row);
    }

    const found = await (await inspectSource(store, naming, inspector)).explainContextFor(rows);
    const explainContext = isForPerson ? found : { ...found, faultOf: () => null };
    for (const row of rows) {
      const cause = causeOf(row, explainContext);
      const isPaused =
        cause.fixes[0]?.purpose === "pause" && row.next_attempt_at <= explainContext.now;
      // An open circuit lets one message through at a time, which need not be the retried one.
      if (cause.is === "destination" && isForPerson && !isPaused)
        failing.add(`${capitalized(cause.whyForSeveral)}. ${cause.whatNext}`);
      if (!keeps.includes(cause.is) && !isPaused) continue;
      const { names } = kept.get(cause.whyForSeveral) ?? { names: [] };
      kept.set(cause.whyForSeveral, { cause, names: [...names, refOf(row.seq, naming)] });
    }
  }

  const notes = [...kept.values()].slice(0, MOST_REASONS).map(({ cause, names }) => {
    const [name] = names;
    const who =
      names.length === 1
        ? `Message ${name} is still waiting`
        : `${names.length} messages are still waiting`;
    return { why: `${who}: ${cause.why}`, fixes: cause.fixes };
  });
  const tries = [...failing].slice(0, MOST_REASONS).map((why) => ({ why, fixes: [] }));
  return [...notes, ...tries];
}
