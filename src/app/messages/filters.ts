/** Parses the filters of lists and bulk changes. */
import { isDuration } from "../../core/duration.ts";
import { OutboxError } from "../../core/errors.ts";
import {
  contradictionIn,
  FILTER_LIST,
  type FilterDefinition,
  type Parameter,
} from "../../core/filters.ts";
import { isRelativeTime } from "../../core/time.ts";
import type { Selection } from "../../store/view.ts";
import { guessesFor, SHORT_REASONS, SHOWN_STATUSES, UnknownValue } from "./filter_guesses.ts";
import { searchProblem } from "./search.ts";
import { notUtf8, readTime, type TimeReader } from "../values.ts";

/** A selection as the flags give it. `selectionIn` adjusts it to the clock of one database. */
export interface FlagFilter extends Selection {
  /** The times that were given as durations. They are by the clock of this machine. */
  readonly ago?: readonly (keyof Selection)[];
}

/** @param aheadS how far the clock of the database is ahead */
export function selectionIn({ ago = [], ...selection }: FlagFilter, aheadS: number): Selection {
  const times = ago.map((name) => [name, Number(selection[name]) + aheadS] as const);
  return { ...selection, ...Object.fromEntries(times) };
}

/**
 * @param input flags or query parameters with their values; those that are no filters are skipped
 * @throws OutboxError `usage`; `data` for text that was not UTF-8
 */
export function parseFilter(input: readonly Parameter[], reader: TimeReader): FlagFilter {
  const filter: { -readonly [K in keyof FlagFilter]: FlagFilter[K] } = {};
  for (const definition of FILTER_LIST) {
    const { flag, field, type } = definition;
    const texts = input.filter(([name]) => name === flag).map(([, text]) => text);
    if (texts.length === 0) continue;
    Object.assign(filter, { [field]: parseValue(definition, texts, reader, filter.since) });
    if (type === "time" && isRelativeTime(texts[0] ?? ""))
      filter.ago = [...(filter.ago ?? []), field];
  }

  const contradiction = contradictionIn(filter);
  if (contradiction === null) return filter;
  const [flag, other] = contradiction;
  throw new OutboxError(
    "usage",
    `--${flag} cannot be combined with --${other.join(" ").trim()}: no message can match both`,
    "remove one",
  );
}

/** @param after the time of `--since`, for reading a time that ends the range */
function parseValue(
  { flag, type }: FilterDefinition,
  texts: readonly string[],
  reader: TimeReader,
  after: number | undefined,
): unknown {
  const name = `--${flag}`;
  const first = texts[0] ?? "";
  // PostgreSQL rejects NUL, and no command line can contain it.
  if (texts.some((text) => text.includes("\0")))
    throw new OutboxError("usage", "filters cannot contain NUL characters");

  if (type === "statuses") return checked(flag, texts, SHOWN_STATUSES);
  if (type === "reasons") return checked(flag, texts, SHORT_REASONS);
  if (flag === "due-before") {
    const text = isDuration(first.trim()) ? `in ${first}` : first;
    return readTime(text, { name, reader, past: false, after: undefined });
  }
  if (type === "time") return readTime(first, { name, reader, past: true, after });

  if (texts.some((text) => text.includes("\ufffd")))
    throw notUtf8(name, "convert it to UTF-8, or select messages by ID");
  if (type === "column" || type === "strings") return texts;
  if (type === "switch") {
    if (texts.every((text) => text === "")) return true;
    throw new OutboxError("usage", `${name} does not take a value`, `use just ${name}`);
  }

  void (type satisfies "text"); // a new type needs its own case above
  const problem = searchProblem(first);
  if (problem === null) return first;
  throw new OutboxError("usage", `${flag} ${problem}`, "search for a part of it");
}

/** @throws UnknownValue */
function checked(
  flag: string,
  texts: readonly string[],
  known: readonly string[],
): readonly string[] {
  const text = texts.find((each) => !known.includes(each));
  if (text === undefined) return texts;

  const guesses = guessesFor(text);
  const flags = guesses.map(({ filters }) =>
    filters.map((each) => `--${each.join(" ").trim()}`).join(" "),
  );
  throw new UnknownValue(
    `invalid --${flag} "${text}"`,
    flags.length === 0 ? `use one of ${known.join(", ")}` : `did you mean ${flags.join(" or ")}?`,
    { given: [[flag, text]], guesses },
  );
}
