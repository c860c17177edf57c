/** Puts into words what a change would do in all its sources. */
import { refusalLines, refusalOf, resumedParts } from "../app/operation_text.ts";
import type { Effect } from "../app/preview.ts";
import { OutboxError } from "../core/errors.ts";
import { count } from "../core/format.ts";
import { escapeControls } from "../core/text.ts";
import { countRefused } from "../store/operations.ts";
import type { Preview, Verb } from "./change_shapes.ts";

const MOST_DESTINATIONS = 5;

/** `done` ends "2 messages would be ...". `what` fits any number of them. */
const WORDS: Readonly<Record<Verb, { readonly done: string; readonly what: string }>> = {
  retry: {
    done: "sent again",
    what: "Attempts begin anew. Whoever has received a message already gets it a second time.",
  },
  cancel: { done: "cancelled", what: "A cancelled message is not sent, unless it is retried." },
  purge: { done: "deleted for good", what: "Content and history go too. An audit entry stays." },
  hold: {
    done: "held",
    what: "What comes later is held too. A held message spends no attempt, but it still expires.",
  },
  resume: { done: "free to go on", what: "What waits for another reason keeps waiting." },
  seen: {
    done: "marked as seen",
    what: "Dead letters and expired messages stop needing attention. They can still be sent again.",
  },
};

export function summaryOf(
  verb: Verb,
  effects: readonly Effect[],
): Omit<Preview, "notes" | "command" | "isReadOnly" | "plan"> {
  const counts = new Map<string, number>();
  for (const effect of effects)
    for (const [to, number] of effect.counts) counts.set(to, (counts.get(to) ?? 0) + number);
  const unread = effects.reduce((sum, effect) => sum + (effect.unread ?? 0), 0);
  const total = counts.values().reduce((sum, each) => sum + each, unread);
  const destinations = [...counts]
    .toSorted(([, one], [, other]) => other - one)
    .slice(0, MOST_DESTINATIONS)
    .map(([to, number]) => ({ to: escapeControls(to), count: number }));
  const { done, what } = WORDS[verb];
  const which = total === 0 ? "Future messages" : count(total, "message");
  const changes = effects.some((effect) => effect.changes);
  return {
    title: changes ? `${which} would be ${done}` : "Nothing would change",
    what,
    count: total,
    destinations,
    moreDestinations: counts.size - destinations.length,
    refused: effects.reduce((sum, effect) => sum + refusedCount(effect), 0),
    isFinal: verb === "purge",
  };
}

function refusedCount({ refused, outcomes = [] }: Effect): number {
  return refused
    ? countRefused(refused)
    : outcomes.filter(({ outcome }) => outcome !== "changed").length;
}

/**
 * @param id the ID in the request, if any
 * @param now the time of the database
 * @throws OutboxError `no` if no message has that ID
 */
export function notesOf(effect: Effect, id: string | null, now: number): readonly string[] {
  const { operation, counts, unread = 0, refused, outcomes: [result] = [], resumed } = effect;
  if ("refs" in operation && result !== undefined && result.outcome !== "changed") {
    const note = `cannot ${operation.verb} ${id}: ${refusalOf(result, operation, now)}`;
    if (result.outcome === "not_found") throw new OutboxError("no", note);
    return [note];
  }
  if ("filter" in operation && refused !== undefined) {
    const read = counts.values().reduce((sum, each) => sum + each, 0);
    const sample = `the total is exact; the destinations are from a sample of ${count(read, "message")}`;
    return [...(unread === 0 ? [] : [sample]), ...refusalLines(refused, operation, true)];
  }
  return resumed === undefined ? [] : [`${resumedParts(resumed).join(" and ")} would be ended`];
}
