/** Parses the filters of lists and bulk changes. */
import { OutboxError } from "../core/errors.ts";
import { REASONS, shortReason, STATUSES } from "../core/lifecycle.ts";
import { nearest } from "../core/text.ts";
import { isAgo } from "../core/time.ts";
import { WITHDRAWN } from "../store/operations.ts";
import type { Selection } from "../store/view.ts";
import { notUtf8, readTime, type TimeReader } from "./values.ts";

const LISTS = ["status", "kind", "to", "dedup-key", "ordering-key", "reason"] as const;
const TIMES = ["since", "before"] as const;

/** A filter as users write it. Flags and query parameters have these names. */
export type FilterInput = {
  readonly [K in (typeof LISTS)[number]]?: readonly string[] | undefined;
} & {
  readonly [K in (typeof TIMES)[number]]?: string | undefined;
};

/** Collects a filter from named values, such as flags or query parameters. */
export function filterInput(values: {
  list(name: string): readonly string[];
  text(name: string): string | undefined;
}): FilterInput {
  return Object.fromEntries([
    ...LISTS.map((name) => [name, values.list(name)]),
    ...TIMES.map((name) => [name, values.text(name)]),
  ]) as FilterInput;
}

/** A selection as the flags give it. `selectionIn` makes it fit for one database. */
export interface Filter extends Selection {
  /** The times that were given as durations. They are by the clock of this machine. */
  readonly ago?: readonly (typeof TIMES)[number][];
}

/** @param aheadS how far the clock of the database is ahead */
export function selectionIn({ ago = [], ...selection }: Filter, aheadS: number): Selection {
  const times = ago.map((name) => [name, (selection[name] ?? 0) + aheadS] as const);
  return { ...selection, ...Object.fromEntries(times) };
}

/** @throws OutboxError `usage`; `data` for text that was not UTF-8 */
export function parseFilter(input: FilterInput, reader: TimeReader): Filter {
  const time = (name: (typeof TIMES)[number], after?: number): number | undefined =>
    readTime(input[name], { name: `--${name}`, reader, past: true, after });
  const since = time("since");
  const times = { since, before: time("before", since) };
  const lists = {
    status: statuses(input.status),
    kind: exactTexts(input, "kind"),
    to: exactTexts(input, "to"),
    dedupKey: exactTexts(input, "dedup-key"),
    orderingKey: exactTexts(input, "ordering-key"),
    reason: reasons(input.reason),
    ago: TIMES.filter((name) => isAgo(input[name] ?? "")),
  };
  return Object.fromEntries([
    ...Object.entries(lists).filter(([, values]) => values.length > 0),
    ...Object.entries(times).filter(([, time]) => time !== undefined),
  ]) as Filter;
}

/** The statuses as lists print them. */
const SHOWN = [...STATUSES, ...WITHDRAWN] as const;

/** Other words for a status, for the hint "did you mean". */
const MEANT: Readonly<Record<string, string>> = {
  waiting: "pending",
  due: "pending",
  queued: "pending",
  retrying: "pending",
  running: "delivering",
  sending: "delivering",
  sent: "delivered",
  done: "delivered",
  failed: "dead_letter",
  died: "dead_letter",
  canceled: "cancelled",
};

function statuses(texts: readonly string[] = []): NonNullable<Selection["status"]> {
  return texts.map((text) => {
    const status = SHOWN.find((each) => each === text);
    if (status !== undefined) return status;
    const meant = (Object.hasOwn(MEANT, text) ? MEANT[text] : null) ?? nearest(text, SHOWN);
    throw new OutboxError(
      "usage",
      `invalid --status "${text}"`,
      meant === null ? `use one of ${SHOWN.join(", ")}` : `did you mean ${meant}?`,
    );
  });
}

/** Reads `--reason`. Its value is the last word of a reason, as in lists. */
function reasons(texts: readonly string[] = []): readonly string[] {
  const known = [...new Set(REASONS.map(shortReason))];
  return texts.map((text) => {
    if (known.includes(text)) return text;
    const isWhole = REASONS.some((reason) => reason === text);
    const meant = nearest(text, known);
    const hint = meant === null ? `use one of ${known.join(", ")}` : `did you mean ${meant}?`;
    throw new OutboxError(
      "usage",
      `invalid --reason "${text}"`,
      isWhole ? `use the short form: ${shortReason(text)}` : hint,
    );
  });
}

function exactTexts(input: FilterInput, flag: (typeof LISTS)[number]): readonly string[] {
  const texts = input[flag] ?? [];
  if (texts.some((text) => text.includes("\ufffd")))
    throw notUtf8(`--${flag}`, "convert it to UTF-8, or select messages by ID");
  return texts;
}
