/**
 * The responses of the dashboard's API for reading.
 *
 *     GET api/overview?range=hour|day|week|auto         Overview
 *     GET api/messages?FILTER&after=CURSOR&upto=CURSOR  Messages
 *     GET api/rows?id=7&id=shop:12                      Rows
 *     GET api/message?id=shop:12                        ShownMessage; 404 if there is none
 *
 * The range `auto` is the day, or the hour while the outbox has no older history.
 *
 * FILTER is `source` and the flags in `core/filters.ts`, by name. They repeat as they do in `ls`.
 *
 * The keys are public, so problems are under `troubles`, fixes under `remedies`, their parameters
 * under `terms`, and metrics under `figures`.
 *
 * Times are epoch seconds by the clock of the server's machine. In all text, control characters
 * are written out. Only parameters and choices have exact values, because they go back to the
 * server.
 */
import type { AlertState } from "../core/overdue_alert.ts";
import type { Verb } from "./change_shapes.ts";

export type Range = "hour" | "day" | "week";
/** `lost` is red and `blocked` is amber. `waits` is as intended, and `over` has ended. */
export type Tone = "lost" | "blocked" | "waits" | "over";
/** `id` for one message, or flags by name. A flag without a value has "". */
export type QueryParams = Readonly<Record<string, string>>;

export interface ShownFix {
  readonly label: string;
  readonly command: string;
  /** False if a character of the command had to be escaped, so that a copy would differ. */
  readonly isCopyable: boolean;
  /** Null if the fix can only be run in a shell. */
  readonly verb: Verb | null;
  readonly terms: QueryParams;
  /** The messages that it acts on, if it names several. Each is a further parameter `id`. */
  readonly ids?: readonly string[];
  /** The label that names what it acts on: `Retry message 417`, `End hold`. */
  readonly namedLabel: string;
  /** Set if this `resume` is meant for a circuit breaker. Any other is meant for a hold. */
  readonly only?: "circuit";
}

export interface ShownProblem {
  readonly tone: Tone;
  /** Whether the headline counts it among the problems that need attention. */
  readonly needsAttention: boolean;
  /** Set for the item that the headline is about, while no problem needs attention. */
  readonly explainsHeadline?: boolean;
  /** `14 messages are waiting: circuit breaker is open for https://pager.example.com`. */
  readonly why: string;
  /** What happens without any action. May be empty. */
  readonly then: string;
  /** The last error, or the note of a hold. */
  readonly said: string | null;
  /** The message or the filter that shows it. Null if it concerns no messages. */
  readonly look: QueryParams | null;
  /** The text of a separate link. Set if `look` may select other messages than `why` counts. */
  readonly lookLabel: string | null;
  readonly remedies: readonly ShownFix[];
  /** Closes the circuit breaker that it reports. A hold has its fix in `remedies`. */
  readonly resume: ShownFix | null;
  /** The largest parts of its messages, if there are several. They replace `said`. */
  readonly groups?: readonly ShownProblemGroup[];
  /** `and 37 more with 111 messages`, or that they are examples. Empty if `groups` has all. */
  readonly more?: string;
  /** For a summary: the largest of the problems that it stands for. */
  readonly members?: readonly ShownProblem[];
}

/** Messages of a problem that share their destination and error, or a hold. */
export interface ShownProblemGroup {
  /** `12`, `at least 12`. Empty for an example from a sample, or a hold without messages. */
  readonly count: string;
  /** `to nas`. */
  readonly name: string;
  readonly said: string | null;
  /** The messages of its destination, which may be more than `count`. */
  readonly look: QueryParams | null;
}

/** What every view has. */
export interface CommonViewFields {
  readonly now: number;
  readonly isReadOnly: boolean;
  /** Whether the server was started with `--read-only`. A database role can be the reason too. */
  readonly hasReadOnlyFlag: boolean;
  /** The names of all sources. */
  readonly sources: readonly string[];
}

export interface Overview extends CommonViewFields {
  /** `fresh`: there is no database yet. `stopped`: nothing is being sent. */
  readonly state: "fresh" | "stopped" | "troubled" | "well";
  /** `5 problems need attention.` */
  readonly headline: string;
  /** A sentence on the waiting messages, and on the runners that deliver them. */
  readonly line: string;
  /** The commands that lead to a first delivery. Empty unless the state is `fresh`. */
  readonly firstSteps: readonly ShownFix[];
  readonly troubles: readonly ShownProblem[];
  /** Null if no database could be read. */
  readonly figures: ShownMetrics | null;
  /** Those that need attention come first, then the failing ones, then the busiest. */
  readonly destinations: readonly Destination[];
  readonly hasMoreDestinations: boolean;
  readonly dead: readonly ShownDeadLetters[];
  readonly schedules: readonly ShownSchedule[];
  /** How many schedules applications have stored. Absent if there are none. */
  readonly storedSchedules?: number;
  /** The named jobs of `exec` that the server's user runs on its host, the worst first. */
  readonly jobs: readonly ShownJob[];
}

/** A row of `outbox jobs`. A text is empty if it does not apply. */
export interface ShownJob {
  readonly name: string;
  readonly state: "overdue" | "failing" | "unknown" | "ok";
  /** Whether it keeps the headline from saying "All is well". */
  readonly isInStatus: boolean;
  /** `3h ago`, `never`. */
  readonly lastSuccess: string;
  readonly took: string;
  readonly overdueIn: string;
  readonly isDisarmed: boolean;
  /** Of its latest runs, the oldest first: `✓✓✗`. */
  readonly marks: string;
  readonly results: readonly ("succeeded" | "failed" | "cut_short")[];
  /** `exit 23`, `running for 5h`, `muted for 23h`. */
  readonly ending: string;
}

export interface ShownSchedule {
  readonly name: string;
  /** Null if there is only one source. */
  readonly source: string | null;
  /** `0 9 * * mon-fri Europe/Berlin`, `every 5m`. */
  readonly when: string;
  /** Null if `next` says `due now` or `paused`. */
  readonly nextAt: number | null;
  readonly next: string | null;
  /** Qualifies the time: `starts at the runner's next run`. */
  readonly note: string | null;
  /** Whether these settings define it, and the dashboard may change its source. */
  readonly mayRun: boolean;
  /** `delivered, 2h ago`. Empty before the first occurrence. */
  readonly last: string;
  /** Its latest message, if that still exists. */
  readonly look: QueryParams | null;
}

export interface Bucket {
  /** How many waited at the end of the period. Null if that was not recorded. */
  readonly waiting: number | null;
  readonly delivered: number;
  readonly failed: number;
  readonly died: number;
  readonly expired: number;
}

export interface ShownMetrics {
  readonly range: Range;
  /** When the first bucket begins. */
  readonly from: number;
  readonly stepS: number;
  /** Null is a gap: nothing was recorded, and no runner is known to have been active. */
  readonly buckets: readonly (Bucket | null)[];
  /**
   * For each bucket after the last recorded one: how many of the messages that are waiting now had
   * been enqueued by then. Null elsewhere, or if unknown.
   */
  readonly backlog: readonly (number | null)[];
  /** What `status` prints for this range, and how many wait now. */
  readonly totals: Bucket & { readonly waiting: number };
  /** The filter that comes closest to each total. */
  readonly looks: Readonly<Record<keyof Bucket, QueryParams>>;
  /** The totals whose filter selects exactly what they count. */
  readonly linked: readonly (keyof Bucket)[];
  /** The first bucket with any history. It is 0 unless the outbox is known to be younger. */
  readonly firstBucket: number;
}

export interface Destination {
  readonly to: string;
  /** Null if there is only one source. */
  readonly source: string | null;
  readonly look: QueryParams;
  /** Whether `waiting` includes messages of a vanished runner, whose status is `delivering`. */
  readonly hasAbandoned: boolean;
  /** Set if its source has a large backlog: `waiting`, `failing` and `failed` are lower bounds. */
  readonly isSampled?: true;
  readonly waiting: number;
  /** How many of the waiting messages the filter `failing` selects. */
  readonly failing: number;
  /** False if the dashboard, or its role in this source, is read-only. */
  readonly mayChange: boolean;
  readonly running: number;
  /** Counted among the destination's latest messages in the range. */
  readonly delivered: number;
  readonly failed: number;
  /** The usual time from enqueueing to delivery: `297ms`. */
  readonly delay: string | null;
  readonly tone: Tone;
  /** `failing 2h`, `on hold`. May be empty. */
  readonly state: string;
  /** Ends the hold, or closes the circuit breaker, that `state` reports. */
  readonly resume: ShownFix | null;
}

/** Dead letters with the same reason. */
export interface ShownDeadLetters {
  /** `every attempt failed`. */
  readonly why: string;
  readonly count: number;
  /** `1d2h ago`. */
  readonly newest: string;
  /** The destination and the last error of one of them. */
  readonly example: string | null;
  readonly look: QueryParams;
}

export interface ShownMessageRow {
  /** `417` or `shop:417`. */
  readonly ref: string;
  /** As `ls` prints it: the stored status, or cancelled or replaced. */
  readonly status: string;
  readonly tone: Tone;
  readonly kind: string;
  readonly to: string;
  readonly attempt: number;
  readonly maxAttempts: number;
  readonly createdAt: number;
  readonly updatedAt: number;
  /** `attempt 6/8 failed; retrying in 9m23s`. */
  readonly brief: string;
  /** The first line of the last error. */
  readonly said: string | null;
  /** `brief` without the time since the message ended. */
  readonly undated: string;
}

export interface ListRow extends ShownMessageRow {
  /** A few lines of content. In a search, they show the match. */
  readonly preview: string;
  /** The preview of a ping may have a time, which the page converts to the reader's zone. */
  readonly isPing: boolean;
  /** Set for the overdue alert of a job, unless it has come due. */
  readonly alertState: AlertState | null;
  /** False if the dashboard, or its role in this source, is read-only. */
  readonly mayChange: boolean;
}

export interface Count {
  readonly count: number;
  /** Whether counting stopped early, so that there are at least `count`. */
  readonly isMore: boolean;
}

/** A value that a filter offers. */
export interface FilterChoice {
  readonly label: string;
  readonly value: string;
}

/** A destination, a kind or the last error of a message that contains the text of a search. */
export interface Suggestion {
  /** `Destination`, `Kind`, `Error of message 417`. */
  readonly label: string;
  readonly text: string;
  readonly look: QueryParams;
}

/** Messages by ID, as the list shows them. Those that are deleted or unreachable are left out. */
export interface Rows {
  readonly rows: readonly ListRow[];
}

export interface Messages extends CommonViewFields {
  /** The newest first. */
  readonly rows: readonly ListRow[];
  readonly total: Count;
  /**
   * By status, and `all`: within the filters other than `status` and those that imply one.
   * `expired` includes cancelled messages.
   */
  readonly counts: Readonly<Record<string, Count>>;
  /** Whether the filter `failing` selects some of the matching messages. */
  readonly hasFailing: boolean;
  /** Send it back as `upto`. Then new messages stay out of `rows`, and `newer` counts them. */
  readonly top: string;
  readonly newer: Count;
  /** Send it as `after` for the next page. Null on the last. A long search has short pages. */
  readonly next: string | null;
  /** Null if there are too many to offer. */
  readonly kinds: readonly FilterChoice[] | null;
  readonly destinations: readonly FilterChoice[] | null;
  /** The reasons that a message with the selected status can have. */
  readonly reasons: readonly FilterChoice[];
  /** The holds and open circuit breakers of the selected destination, kind or ordering key. */
  readonly blockers: readonly ShownProblem[];
  /** Whether each listed source already has an operator's hold with exactly the scope of this filter. */
  readonly isHeld: boolean;
  /** On the first page of a search: matches in what `search` does not cover. */
  readonly suggestions: readonly Suggestion[];
  /** Why the list may be incomplete: sources that do not answer, wrong settings. */
  readonly troubles: readonly ShownProblem[];
}

export interface ShownAttempt {
  readonly number: string;
  readonly startedAt: number;
  /** Null while it runs, or if its runner vanished. */
  readonly tookMs: number | null;
  readonly tone: Tone;
  /** `exit 7`, `running`. */
  readonly result: string;
  /** Its output, with line breaks. If `tail` is not empty, something between the two is missing. */
  readonly head: string;
  readonly tail: string;
}

export interface Field {
  readonly label: string;
  readonly value: string;
  /** The message that it names, or the filter for messages with the same value. */
  readonly look: QueryParams | null;
  /** Whether the value begins with a time, which the page converts to the reader's zone. */
  readonly isTime?: boolean | undefined;
}

export interface ShownMessage extends CommonViewFields, ShownMessageRow {
  /** `Message 2871 is waiting: circuit breaker is open for its destination`. */
  readonly why: string;
  readonly then: readonly string[];
  readonly remedies: readonly ShownFix[];
  /** Closes the circuit breaker that it waits for. A hold has its fix in `remedies`. */
  readonly resume: ShownFix | null;
  readonly fields: readonly Field[];
  readonly dueAt: number | null;
  readonly expiresAt: number | null;
  readonly attempts: readonly ShownAttempt[];
  /** How many of them came before the last `retry`, which resets `attempt`. */
  readonly attemptsBeforeRetry: number;
  /** The body and the envelope are indented JSON, with line breaks. */
  readonly body: string;
  readonly envelope: string;
  /** What the handler returned, in the same form; null if the message has no result. */
  readonly result: string | null;
  /** The strings in the body that have several lines. */
  readonly texts: readonly { readonly path: string; readonly text: string }[];
  readonly history: readonly {
    readonly at: number;
    readonly status: string;
    readonly what: string;
    readonly who: string;
  }[];
  readonly audit: readonly {
    readonly at: number;
    readonly action: string;
    readonly who: string;
    readonly details: string;
    /** The action and its details in words. */
    readonly text: string;
  }[];
}
