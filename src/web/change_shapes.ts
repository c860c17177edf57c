/**
 * The dashboard's API for making changes, and for learning that a database has changed.
 *
 * `GET api/preview?verb=VERB&...` returns a `Preview`. The other parameters are `id`, or flags of
 * the command by their names; `all` has no value. Without `source`, a filter means every source.
 * `id` may be repeated. `only=hold` or `only=circuit` keeps `resume` from ending the other too,
 * and `owner=application` has it end the application's hold in place of an operator's.
 *
 * `POST api/change?plan=PLAN` does what the preview said, and returns a `ChangeReport`. It changes
 * only the messages that the preview has counted.
 *
 * `GET api/events` never ends. It sends `data: changed` after a change, at most twice a second.
 * It also sends `data: tick` at once and every five seconds, because a view ages without any write.
 */

/** `seen` is `outbox status --seen`. `run` is `outbox schedules run`, and takes only `schedule`. */
export type Verb = "retry" | "cancel" | "purge" | "hold" | "resume" | "seen" | "run";

export interface Preview {
  /** @example "40 messages will be retried" */
  readonly title: string;
  /** The consequences of the change, in sentences. */
  readonly what: string;
  /** How many messages would change. For a hold, how many wait in its scope now. */
  readonly count: number;
  /** How many stored schedules an erasure would delete. Absent if there are none. */
  readonly schedules?: number;
  /** The five destinations with the most of these messages. A note says if they are a sample. */
  readonly destinations: readonly { readonly to: string; readonly count: number }[];
  readonly moreDestinations: number;
  /** How many messages match, but do not allow this change. */
  readonly refused: number;
  /** How many scheduled messages a retry would send before their time. A note says so too. */
  readonly sentEarly: number;
  /** How many waiting or running matches a purge would leave. A note says so too. */
  readonly unfinished?: number;
  /** Sentences: why they are refused, and which source does not answer. */
  readonly notes: readonly string[];
  /** The equivalent shell command: a line for each source that has one. No character is hidden. */
  readonly command: string;
  /** Whether nothing can undo it. */
  readonly isFinal: boolean;
  readonly isReadOnly: boolean;
  /**
   * The name to pass to `api/change`, which works once. Null if nothing would change, or if the
   * server is read-only.
   */
  readonly plan: string | null;
}

export interface ChangeReport {
  /** False if a message was refused or left, or something failed. The rest may have changed. */
  readonly isDone: boolean;
  /** The results, in the sentences that the commands print. */
  readonly says: readonly string[];
  /** The message that a schedule has enqueued. */
  readonly id?: string | undefined;
}
