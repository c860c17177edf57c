/** Finds the filter that somebody meant by a word such as `failed`. */
import { OutboxError } from "../../core/errors.ts";
import type { Parameter } from "../../core/filters.ts";
import { REASONS, shortReason, STATUSES } from "../../core/lifecycle.ts";
import { nearest } from "../../core/text.ts";
import { WITHDRAWN } from "../../store/operations.ts";

/** The statuses as lists print them. */
export const SHOWN_STATUSES = [...STATUSES, ...WITHDRAWN] as const;
export const SHORT_REASONS: readonly string[] = [...new Set(REASONS.map(shortReason))];

export interface FilterGuess {
  /** The text that distinguishes this guess from the others, such as "Dead letters". */
  readonly label: string;
  readonly filters: readonly Parameter[];
  /** The word meant held messages, which no filter selects; `filters` selects more. */
  readonly isHeld?: true;
}

/** A value that no filter accepts. The CLI turns its guesses into whole commands. */
export class UnknownValue extends OutboxError {
  /** The flag and its value. */
  readonly given: readonly Parameter[];
  readonly guesses: readonly FilterGuess[];

  constructor(message: string, hint: string, found: Pick<UnknownValue, "given" | "guesses">) {
    super("usage", message, hint);
    this.given = found.given;
    this.guesses = found.guesses;
  }
}

function meant(...filters: readonly Parameter[]): FilterGuess {
  return { label: "Did you mean", filters };
}

const FAILING: FilterGuess = { label: "Still being retried", filters: [["failing", ""]] };
const DEAD: FilterGuess = { label: "Dead letters", filters: [["status", "dead_letter"]] };
const status = (name: string): FilterGuess[] => [meant(["status", name])];

/** Other words for a status or a reason. */
const WORDS: readonly (readonly [words: string, guesses: readonly FilterGuess[]])[] = [
  ["failed fail failure error errored broken stuck unsuccessful", [FAILING, DEAD]],
  ["failing retrying retry backoff", [meant(["failing", ""])]],
  ["scheduled delayed deferred future later", [meant(["scheduled", ""])]],
  ["waiting queued queue unsent undelivered open", status("pending")],
  ["running sending active processing in_progress in_flight inflight", status("delivering")],
  ["sent done ok success successful succeeded complete completed finished", status("delivered")],
  ["dead died dlq deadletter dead_lettered", status("dead_letter")],
  ["acknowledged", status("acked")],
  ["canceled", status("cancelled")],
  [
    "held hold on_hold paused",
    [{ label: "All pending messages", filters: [["status", "pending"]], isHeld: true }],
  ],
  [
    "timeout timed_out",
    [
      FAILING,
      { label: "Expired", filters: [["status", "expired"]] },
      { label: "Never acknowledged", filters: [["reason", "ack_timeout"]] },
    ],
  ],
];

/** Ignores case, a plural, and the way in which words are joined. Does not correct typos. */
export function exactGuesses(text: string): readonly FilterGuess[] {
  const word = text.trim().toLowerCase().replace(/[ -]/g, "_");
  for (const each of [word, word.replace(/s$/, "")]) {
    if (SHOWN_STATUSES.some((name) => name === each)) return status(each);
    if (SHORT_REASONS.includes(each)) return [meant(["reason", each])];
    const found = WORDS.find(([words]) => words.split(" ").includes(each));
    if (found !== undefined) return found[1];
  }
  return [];
}

/** Also reads typos, whole reason codes, and lists such as `pending,expired`. */
export function guessesFor(text: string): readonly FilterGuess[] {
  const exact = exactGuesses(REASONS.some((code) => code === text) ? shortReason(text) : text);
  if (exact.length > 0) return exact;
  const parts = text.split(",").map((part) => exactGuesses(part).at(-1)?.filters);
  if (parts.every((part) => part !== undefined)) return [meant(...parts.flat())];
  const near = nearest(text, [...SHOWN_STATUSES, ...SHORT_REASONS, "failed", "failing"]);
  return near === null ? [] : exactGuesses(near);
}
