/** The values that the menus above a list offer. */
import { contradictionIn, statusesIn } from "../../core/filters.ts";
import { deadLetterReason, EDGES, type Reason, shortReason } from "../../core/lifecycle.ts";
import { escapeControls } from "../../core/text.ts";
import type { Selection } from "../../store/view.ts";
import type { FilterChoice } from "../shapes.ts";

/** With more names than this, a menu is of no use, and the dashboard shows a text field. */
const MOST_CHOICES = 200;

type Word<R> = R extends `dispatch.${infer To}.${infer Last}`
  ? To extends "dead_letter"
    ? never
    : Last
  : never;

/** The words for dead letters are in `core/lifecycle.ts`, because the CLI prints them too. */
const REASON_WORDS: Readonly<Record<string, string>> = {
  enqueued: "not attempted yet",
  attempt: "being delivered",
  transport_ok: "sent successfully",
  retry_backoff: "the last attempt failed",
  released: "interrupted or rate limited",
  config_fault: "its route cannot send",
  deadline: "not delivered in time",
  cancelled: "cancelled by an operator",
  replaced: "replaced by a newer message",
  consumer: "acknowledged by the consumer",
  operator_retry: "retried by an operator",
} satisfies Record<Word<Reason>, string>;

/** Returns the reasons that a message can have if it matches the other filters. */
export function reasonChoices(selection: Selection): readonly FilterChoice[] {
  const statuses: readonly string[] = statusesIn(selection);
  // `cancelled` and `replaced` are statuses in a filter, and reasons in the lifecycle.
  const edges = EDGES.filter(
    ({ to, reason }) =>
      statuses.length === 0 || statuses.includes(to) || statuses.includes(shortReason(reason)),
  );
  return [...new Set(edges.map(({ reason }) => shortReason(reason)))]
    .filter((value) => contradictionIn({ ...selection, reason: [value] }) === null)
    .map((value) => ({ label: REASON_WORDS[value] ?? deadLetterReason(value), value }));
}

export function nameChoices(names: readonly string[]): readonly FilterChoice[] | null {
  const values = [...new Set(names)];
  if (values.length > MOST_CHOICES) return null;
  return values.toSorted().map((value) => ({ label: escapeControls(value), value }));
}
