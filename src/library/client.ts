/**
 * The library's client, which has every capability as a method. It implements none of them itself:
 * each method forwards to the parts that `createOutbox` is made of, or to one of the functions.
 *
 * Keep the fields before the constructor, and the methods after it. scripts/build/types.ts relies
 * on that when it publishes the methods in a form that TypeScript can spread.
 */
import type { Answer, Transition } from "../core/dispatch.ts";
import type { AckOutcome, OperatorOutcome, Resumed } from "../store/operations.ts";
import type { Hold, Listed, Metrics } from "../store/view.ts";
import type {
  DrainOptions,
  EnqueueOptions,
  Handlers,
  HoldFilter,
  KindBody,
  Kinds,
  MessageFilter,
  NewMessage,
  OperatorOptions,
  Outbox,
  OutboxDeliverOptions,
  OutboxHoldOptions,
  OutboxInbox,
  OutboxListFilter,
  OutboxOptions,
  OutboxResumeOptions,
  OutboxRetryOptions,
  OutboxWithDeliver,
  StoredMessage,
  WorkCounts,
  Worker,
  WorkOptions,
} from "./api.ts";
import type { Id } from "./arguments.ts";
import { type Attempt, attempts } from "./attempts.ts";
import { within } from "./backend.ts";
import { cancelByKey, JOIN } from "./cancel_by_key.ts";
import { circuits, type OpenCircuit } from "./circuits.ts";
import type { CountFilter, KindCounts } from "./count.ts";
import type { AsyncTransaction, SyncTransaction } from "./database.ts";
import type { Changed } from "./filter.ts";
import { workerHealth, type WorkerHealth } from "./health.ts";
import { prometheusMetrics } from "./metrics.ts";
import { assemble, type OutboxParts } from "./outbox.ts";
import { pingsOf, type RevivalOptions } from "./revive.ts";
import { countForTenant, forTenant, type TenantMessages } from "./tenant.ts";

/** The worker of an `OutboxClient`. It may gain members, so type a double with `Pick`. */
export interface ClientWorker extends Worker {
  /**
   * Returns whether the worker is running and reaches its database. A failing handler does not
   * affect the result. It makes no query, so it answers at once.
   * @example response.statusCode = (await worker.health()).ok ? 200 : 503
   */
  health(): Promise<WorkerHealth>;
}

/** The result of `outbox.forTenant`. It may gain members, so type a double with `Pick`. */
export interface ClientTenant extends TenantMessages {
  /** Counts this tenant's messages by kind and status. */
  count(filter?: CountFilter): Promise<KindCounts[]>;
}

/**
 * A transactional outbox in the application's own database. It connects only when it is used.
 *
 * The class may gain members in any release, so type a double with `Pick`. Its methods are bound,
 * so you can destructure or spread it.
 * @example const outbox = new OutboxClient(pool, { kinds: { order_paid: { max_attempts: 20 } } });
 */
export class OutboxClient<K extends Kinds = Kinds> implements OutboxWithDeliver<K> {
  /** The kinds that you declared. */
  readonly kinds: K;
  /** Remembers which messages a consumer has handled, so that it can skip a repeat. */
  readonly inbox: OutboxInbox;
  // A `#private` member would keep every program from compiling for the target ES5, which is the
  // default of TypeScript 5. The name is unusual, because no subclass can use it.
  private readonly outboxParts: OutboxParts<K>;

  /**
   * @param db a `pg` Pool, a `Bun.SQL`, or a `bun:sqlite`, `node:sqlite` or better-sqlite3 database
   * @throws OutboxError `data` if the database or an option is invalid
   */
  constructor(db: object, options: OutboxOptions<K> = {}) {
    this.outboxParts = assemble("new OutboxClient()", db, options);
    const { outbox, hooks } = this.outboxParts;
    this.kinds = outbox.kinds;
    this.inbox = outbox.inbox;
    Object.assign(this, hooks);

    // These bound copies survive destructuring and spreading, and include a subclass's overrides.
    this.install = this.install.bind(this);
    this.enqueue = this.enqueue.bind(this);
    this.enqueueMany = this.enqueueMany.bind(this);
    this.cancelByKey = this.cancelByKey.bind(this);
    this.revive = this.revive.bind(this);
    this.work = this.work.bind(this);
    this.drain = this.drain.bind(this);
    this.deliver = this.deliver.bind(this);
    this.get = this.get.bind(this);
    this.list = this.list.bind(this);
    this.count = this.count.bind(this);
    this.attempts = this.attempts.bind(this);
    this.stats = this.stats.bind(this);
    this.circuits = this.circuits.bind(this);
    this.metrics = this.metrics.bind(this);
    this.retry = this.retry.bind(this);
    this.cancel = this.cancel.bind(this);
    this.purge = this.purge.bind(this);
    this.ack = this.ack.bind(this);
    this.hold = this.hold.bind(this);
    this.resume = this.resume.bind(this);
    this.holds = this.holds.bind(this);
    this.release = this.release.bind(this);
    this.forTenant = this.forTenant.bind(this);
  }

  /** Creates or migrates the tables, and reserves the declared kinds. Call it at every start. */
  install(): Promise<void> {
    return this.outboxParts.outbox.install();
  }

  /**
   * Stores a message in your transaction. Synchronous if the transaction is.
   * @example await outbox.enqueue(tx, "order_paid", { order: 7 }, { dedup_key: "paid:7" })
   */
  enqueue<Name extends keyof K & string>(
    tx: SyncTransaction,
    kind: Name,
    body: KindBody<K[Name]>,
    options?: EnqueueOptions,
  ): Answer;
  enqueue<Name extends keyof K & string>(
    tx: AsyncTransaction,
    kind: Name,
    body: KindBody<K[Name]>,
    options?: EnqueueOptions,
  ): Promise<Answer>;
  enqueue<Name extends keyof K & string>(
    tx: SyncTransaction | AsyncTransaction,
    kind: Name,
    body: KindBody<K[Name]>,
    options?: EnqueueOptions,
  ): Answer | Promise<Answer> {
    return this.outboxParts.outbox.enqueue(tx as AsyncTransaction, kind, body, options);
  }

  /**
   * Stores all of the messages or none, in one round trip to PostgreSQL. The limits are 100,000
   * messages and 64 MiB. Synchronous if the transaction is.
   * @returns one answer for each message, in the given order
   */
  enqueueMany<Name extends keyof K & string>(
    tx: SyncTransaction,
    messages: readonly NewMessage<K, Name>[],
  ): Answer[];
  enqueueMany<Name extends keyof K & string>(
    tx: AsyncTransaction,
    messages: readonly NewMessage<K, Name>[],
  ): Promise<Answer[]>;
  enqueueMany<Name extends keyof K & string>(
    tx: SyncTransaction | AsyncTransaction,
    messages: readonly NewMessage<K, Name>[],
  ): Answer[] | Promise<Answer[]> {
    return this.outboxParts.outbox.enqueueMany(tx as AsyncTransaction, messages);
  }

  /**
   * Cancels the unfinished messages with this dedup key in your transaction, and frees their key.
   * An attempt that is running finishes, but is never repeated. Synchronous if the transaction is.
   * @returns how many were `changed`, and how many were `refused` because they are being moved
   * @example await outbox.cancelByKey(tx, `trial_ends:${user.id}`)
   */
  cancelByKey(tx: SyncTransaction, dedup_key: string): Changed;
  cancelByKey(tx: AsyncTransaction, dedup_key: string): Promise<Changed>;
  cancelByKey(
    tx: SyncTransaction | AsyncTransaction,
    dedup_key: string,
  ): Changed | Promise<Changed> {
    return cancelByKey(this, tx as AsyncTransaction, dedup_key);
  }

  /**
   * Enqueues one `revival_ping` for each seat in your transaction, all or none. A seat is an agent
   * or session that waits for its rate limit to reset. A second call with the same seat and reset
   * returns the existing message. Synchronous if the transaction is.
   * @returns one answer for each seat, in the given order
   * @example await outbox.revive(tx, ["seat-1", "seat-2"], { reset_epoch: 1767225600 })
   */
  revive(tx: SyncTransaction, seats: readonly string[], options: RevivalOptions): Answer[];
  revive(
    tx: AsyncTransaction,
    seats: readonly string[],
    options: RevivalOptions,
  ): Promise<Answer[]>;
  revive(
    tx: SyncTransaction | AsyncTransaction,
    seats: readonly string[],
    options: RevivalOptions,
  ): Answer[] | Promise<Answer[]> {
    // No kind is reserved for a handler, because it is `outbox run` that wakes the agents.
    return within(this.outboxParts.hooks[JOIN](tx), (joined) =>
      joined.enqueue(pingsOf(seats, options), []),
    );
  }

  /**
   * Starts a worker, which calls the handlers until it is stopped. A throw is a failed attempt.
   * @example const worker = outbox.work({ order_paid: ({ body }) => bill(body.order) })
   */
  work(handlers: Handlers<Outbox<K>>, options?: WorkOptions): ClientWorker {
    const worker = this.outboxParts.outbox.work(handlers, options);
    return { ...worker, health: () => workerHealth(worker) };
  }

  /** Makes one attempt for each message that is due now. */
  drain(handlers: Handlers<Outbox<K>>, options?: DrainOptions): Promise<WorkCounts> {
    return this.outboxParts.outbox.drain(handlers, options);
  }

  /**
   * Makes the first attempt of these messages in this process. Call it after the commit. A message
   * that cannot start now is left to a worker or a drain, and so is the retry of a failed attempt.
   * @param answers what `enqueue` or `enqueueMany` has returned
   */
  deliver(
    answers: Answer | readonly Answer[],
    handlers: Handlers<Outbox<K>>,
    options?: OutboxDeliverOptions,
  ): Promise<WorkCounts> {
    return this.outboxParts.outbox.deliver(answers, handlers, options);
  }

  /** Returns a message with its parsed body and its history, or null if none has this ID. */
  get(id: Id): Promise<(StoredMessage & { readonly history: readonly Transition[] }) | null> {
    return this.outboxParts.outbox.get(id);
  }

  /**
   * Returns one page of the matching messages, newest first. With `bodies`, each message has its
   * parsed JSON `body`.
   * @example await outbox.list({ status: "dead_letter", since: "1d", limit: 100 })
   */
  list(
    filter: OutboxListFilter,
    options: { readonly bodies?: boolean | undefined },
  ): Promise<readonly (Listed & { readonly body?: unknown })[]>;
  list(filter?: OutboxListFilter): Promise<readonly Listed[]>;
  list(
    filter: OutboxListFilter = {},
    options: { readonly bodies?: boolean | undefined } = {},
  ): Promise<readonly Listed[]> {
    return this.outboxParts.outbox.list(filter, options);
  }

  /**
   * Counts the matching messages by kind and status. The result is sorted by kind, and has zeros
   * for a declared kind without messages. It reads every message unless the filter selects few by
   * `status` or `tenant_id`, so do not call it for each request.
   * @example await outbox.count({ status: ["pending", "delivering", "dead_letter"] })
   */
  count(filter?: CountFilter): Promise<KindCounts[]> {
    return this.outboxParts.count(filter);
  }

  /**
   * Returns the attempts of a message, oldest first, including those from before a retry. An
   * unknown message has none.
   * @example (await outbox.attempts(id)).at(-1)?.http?.status
   */
  async attempts(id: Id): Promise<Attempt[]> {
    return attempts(await this.get(id));
  }

  /** Returns the metrics of the whole database as numbers. For Prometheus, use `metrics`. */
  stats(): Promise<Metrics> {
    return this.outboxParts.outbox.stats();
  }

  /** Returns the open circuit breakers, in the order in which they opened. */
  circuits(): Promise<readonly OpenCircuit[]> {
    return circuits(this);
  }

  /**
   * Returns the metrics of the whole database in the Prometheus text format. If it cannot read them
   * within eight seconds, the text has only `outbox_source_up`, which is then 0.
   * @example response.end(await outbox.metrics())
   */
  metrics(): Promise<string> {
    return prometheusMetrics(this);
  }

  /**
   * Makes a pending, dead-lettered or expired message due now, with all its attempts again. A
   * filter selects dead letters and expired messages by default. It commits on its own.
   */
  retry(id: Id, options?: OutboxRetryOptions): Promise<OperatorOutcome>;
  retry(filter: MessageFilter, options?: OutboxRetryOptions): Promise<Changed>;
  retry(
    which: Id | MessageFilter,
    options?: OutboxRetryOptions,
  ): Promise<OperatorOutcome | Changed> {
    return this.outboxParts.outbox.retry(which as Id, options);
  }

  /**
   * Ends an unfinished message, or all that match a filter. It commits on its own; to cancel in
   * your transaction, use `cancelByKey`.
   */
  cancel(id: Id, options?: OperatorOptions): Promise<OperatorOutcome>;
  cancel(filter: MessageFilter, options?: OperatorOptions): Promise<Changed>;
  cancel(which: Id | MessageFilter, options?: OperatorOptions): Promise<OperatorOutcome | Changed> {
    return this.outboxParts.outbox.cancel(which as Id, options);
  }

  /**
   * Deletes a message with its history, and frees its dedup key. A filter selects only finished
   * messages, unless its `status` names others. It commits on its own.
   */
  purge(id: Id, options?: OperatorOptions): Promise<OperatorOutcome>;
  purge(filter: MessageFilter, options?: OperatorOptions): Promise<Changed>;
  purge(which: Id | MessageFilter, options?: OperatorOptions): Promise<OperatorOutcome | Changed> {
    return this.outboxParts.outbox.purge(which as Id, options);
  }

  /** Acknowledges a message that was enqueued with `ack_required`, so that it is not resent. */
  ack(id: Id, token: string): Promise<AckOutcome> {
    return this.outboxParts.outbox.ack(id, token);
  }

  /** Pauses delivery of the matching messages, including those that are enqueued later. */
  hold(filter: HoldFilter, options?: OutboxHoldOptions): Promise<Omit<Hold, "id">> {
    return this.outboxParts.outbox.hold(filter, options);
  }

  /**
   * Ends the hold that has exactly this filter. A filter with only `deliver_to` also closes the
   * destination's circuit breakers, and ends its rate limit pauses.
   */
  resume(filter: HoldFilter, options?: OutboxResumeOptions): Promise<Resumed> {
    return this.outboxParts.outbox.resume(filter, options);
  }

  /** Returns the holds that have not ended. */
  holds(): Promise<readonly Hold[]> {
    return this.outboxParts.outbox.holds();
  }

  /** Gives a kind back to `outbox run`. Returns whether it belonged to a handler. */
  release(kind: string): Promise<boolean> {
    return this.outboxParts.outbox.release(kind);
  }

  /**
   * Returns `get`, `list`, `count`, `retry`, `cancel` and `purge` for the messages with this
   * `tenant_id`. They treat all other messages as nonexistent.
   * @throws OutboxError `data` unless `id` is a non-empty string
   * @example await outbox.forTenant(customer.id).list({ kind: "event", limit: 20 })
   */
  forTenant(id: string): ClientTenant {
    return { ...forTenant(this, id), count: (filter = {}) => countForTenant(this, id, filter) };
  }
}
