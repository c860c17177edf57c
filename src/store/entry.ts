/**
 * The part of a store that enqueues. An enqueue loads no other part, so that it is as fast as the
 * disk.
 */
import type { Clock, Entropy } from "../core/clock.ts";
import type { Answer, Dispatch } from "../core/dispatch.ts";
import type { Status } from "../core/lifecycle.ts";
import type { CheckedRequest } from "../core/request.ts";
import type { Reservations } from "../core/reservation.ts";
import { FALLBACK_OF } from "../core/stored_text.ts";
import type { AuditEntry } from "./audit.ts";
import type { CancelledByKey } from "./operations.ts";

export interface StoreDeps {
  readonly clock: Clock;
  readonly entropy: Entropy;
  /** Reports how many requests of a batch are written, before the commit. */
  readonly onBatchProgress?: ((written: number) => void) | undefined;
}

/** The result of `enqueueNew`. */
export type AllNew =
  | { readonly outcome: "created"; readonly answers: readonly Answer[] }
  /**
   * A request that is not new. `at` is its index, `answer` the message with the same dedup key.
   * That message may come from an earlier request of the same call.
   */
  | { readonly outcome: "known"; readonly at: number; readonly answer: Answer };

export type KeyHolder = Pick<Dispatch, "dedup_key" | "deliver_to">;

export const KEYED_COLUMNS = [
  "id",
  "dedup_key",
  "kind",
  "deliver_to",
  "ordering_key",
  "payload",
  "status",
  "attempt",
  "created_at",
  "updated_at",
  "next_attempt_at",
  "reason_summary",
  "metadata",
] as const;

/** A message that was found by its dedup key. */
export type KeyedMessage = Pick<Dispatch, (typeof KEYED_COLUMNS)[number]>;

/** Selects a row if message `$id` was ever claimed, or has a fallback copy. */
export function triedSql(schema: string): string {
  return `SELECT 1 FROM ${schema}.status_transitions WHERE entity_id = $id AND status = 'delivering'
    UNION ALL SELECT 1 FROM ${schema}.dispatch_outbox WHERE dedup_key = '${FALLBACK_OF}' || $id`;
}

export type OwnMessage = Omit<Answer, "outcome" | "differs"> & KeyHolder & Pick<Dispatch, "kind">;

/** An entry of the audit log about the first message, in the same commit. */
export interface Audit extends Omit<AuditEntry, "target"> {
  readonly actor: string;
}

/** A database that is open to enqueue into. */
export interface EnqueueStore {
  /** Enqueues all requests or none. Returns one answer for each, in order. */
  enqueue(requests: readonly CheckedRequest[], audit?: Audit): Promise<readonly Answer[]>;
  /** Enqueues all requests if all are new, else none. */
  enqueueNew(requests: readonly CheckedRequest[]): Promise<AllNew>;
  /**
   * Returns how the duplicates among these answers ended, by id. Duplicates that are still pending
   * or claimed are missing.
   */
  endings(answers: readonly Answer[]): Promise<ReadonlyMap<string, Ending>>;
  /** Returns the messages that hold these dedup keys. */
  keyHolders(keys: readonly string[]): Promise<readonly KeyHolder[]>;
  /** Like `keyHolders`, with their content and state. Null if this role may only enqueue. */
  messagesByKey(keys: readonly string[]): Promise<readonly KeyedMessage[] | null>;
  /** Whether a message or a fallback copy of it may have been sent. */
  wasTried(id: string): Promise<boolean>;
  /** The kinds that belong to an application's handlers. Null if this role may not see them. */
  visibleReservations(): Promise<Reservations | null>;
  /** Throws if the caller may only read. It takes no lock, and writes nothing. */
  checkWritable(): Promise<void>;
  /** Cancels the unfinished messages with this dedup key, and frees the key. */
  cancelByKey(key: string): Promise<CancelledByKey>;
  /** Returns the occurrences and fallback copies that hold these dedup keys. */
  ownMessages(keys: readonly string[]): Promise<readonly OwnMessage[]>;
  /** The current time of the database, epoch seconds. */
  now(): Promise<number>;
  close(): Promise<void>;
}

/** How and when a message ended. */
export interface Ending extends Pick<
  Dispatch,
  "seq" | "id" | "reason_code" | "expires_at" | "updated_at"
> {
  readonly status: Exclude<Status, "pending" | "delivering">;
}
