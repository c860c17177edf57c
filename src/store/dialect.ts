/** The pieces of SQL that differ between the engines. Shared queries are built from these. */
import type { Status } from "../core/lifecycle.ts";
import type { Withdrawn } from "./operations.ts";

/** Adds a parameter, and returns its placeholder. */
export type Bind = (value: string | number) => string;

export interface Dialect {
  readonly schema: string;
  /** The current time, epoch seconds. */
  readonly clock: string;
  /** The operator that compares values, and takes two nulls as equal. */
  readonly is: string;
  /** The function that makes a JSON array of its arguments. */
  readonly jsonArray: string;
  /** An aggregate: the text of a JSON array with the values of a column. Null may mean none. */
  readonly jsonOfRows: (column: string, where?: string) => string;
  /** Reads a number from the text of a JSON object; null if the key is missing. */
  readonly jsonNumber: (text: string, key: string) => string;
  /** Ends a SELECT that locks its rows, and leaves out those that others have locked. */
  readonly skipLocked: string;
  /**
   * Names a table, by default the messages. SQLite reads it through `index`, or by `seq` if that is
   * null. PostgreSQL ignores the index.
   */
  readonly by: (index: string | null, table?: string) => string;
  /** Whether every index orders its equal entries by `seq`, and can tell it without the table. */
  readonly indexesEndWithSeq: boolean;
  /** Runs `inner`, which selects `seq`, once for each row of `outer`. */
  readonly each: (outer: string, inner: string) => string;
  /** Selects, as `value`, the texts of a parameter that is a list. */
  readonly textsIn: (name: string) => string;
  readonly anyOf: (expression: string, values: readonly string[], bind: Bind) => string;
  /** Whether the caller may read a column. A role with privileges granted by hand may not. */
  readonly mayRead: (table: string, column: string) => string;
  /** Wraps a text so that LIKE with a lowercase pattern ignores ASCII case. */
  readonly caseless: (text: string) => string;

  /** Shortens a destination or a topic to the form that indexes hold. */
  readonly keyOf: (text: string) => string;
  /** The columns that hold a destination and a topic as `keyOf` shortens them. */
  readonly to: "deliver_to" | "to_key";
  readonly topic: "topic" | "topic_key";
  /** The destination of a row of `dispatch_destinations`. */
  readonly destination: string;
  /** The latest sign of life of a row of `dispatch_runners`, if the engine records those. */
  readonly seenAt: string;
  /** The table whose one row has `seen_until`, `had_runner` and `runner_retention`. */
  readonly factsTable: string;
  /** The table or view whose rows are `Counter`s. */
  readonly counters: string;
  /** Selects from counters how many messages have a status. */
  readonly totalOf: (status: Status) => string;

  /** A subquery with the columns of `Dispatch`. */
  readonly whole: string;
  /** Joins message `o` to a row `f` with its `seq`. */
  readonly joinMessage: string;
  /** Selects the `seq` of the messages that are on their way to another database. */
  readonly moving: string;
  /** Selects those that are moving under hold `x.id`. */
  readonly movingUnder: string;
  /** Two indexes by kind and destination that together cover the pending messages. */
  readonly lanes: readonly LaneIndex[];

  // Conditions on a message. They name its columns without a table, and put an OR in parentheses.
  /** Its `seq` is in the list `$seqs`. */
  readonly inSeqs: string;
  /** Its tenant is in the list `$tenants`. */
  readonly inTenants: string;
  /** It is among the first messages of those tenants that meet a condition. */
  readonly ofTenants: (where: string, direction?: "ASC" | "DESC", limit?: string) => string;
  /** It was not replaced during its running attempt. Its `reason_code` would not show that yet. */
  readonly notReplaced: string;
  readonly hasStatus: (statuses: readonly (Status | Withdrawn)[], bind: Bind) => string;
  readonly hasDedupKey: (keys: readonly string[], bind: Bind) => string;
}

export interface LaneIndex {
  readonly index: string;
  readonly where: string;
  /** The first column of the index. */
  readonly kind: string;
}
