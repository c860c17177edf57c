/**
 * A transactional outbox in the application's own database. See docs/library.md.
 *
 * `OutboxClient` enqueues messages and retries handlers in this process, on PostgreSQL or SQLite.
 * `createOutbox` and the functions that take an outbox are its older forms. The functions that take
 * a `db` work on SQLite only. Except for `deliver` they are synchronous, and join the open
 * transaction if there is one.
 * @module
 */
export type * from "./library/api.js";
export type { AsyncTransaction, Database, SyncTransaction } from "./library/database.js";
export { type ClientTenant, type ClientWorker, OutboxClient } from "./library/client.js";
export type { CountFilter, KindCounts } from "./library/count.js";
export { createOutbox } from "./library/outbox.js";
export { type Attempt, attempts, type HttpAttempt } from "./library/attempts.js";
export { cancelByKey } from "./library/cancel_by_key.js";
export { circuits, type OpenCircuit } from "./library/circuits.js";
export { withDeliver } from "./library/with_deliver.js";
export { workerHealth, type WorkerHealth } from "./library/health.js";
export { prometheusMetrics } from "./library/metrics.js";
export { forTenant, type TenantMessages } from "./library/tenant.js";
export { installSql, type InstallSqlOptions } from "./store/install_sql.js";
export { typed } from "./library/kinds.js";
export { webhook } from "./library/webhook.js";
export type { WebhookTarget } from "./transport/webhook.js";
export { Permanent, RetryAfter, type RetryAfterOptions, Snooze, } from "./transport/handler_errors.js";
export { type ErrorKind, type ErrorKind as Trouble, OutboxError } from "./core/errors.js";
export type { Answer, Dispatch, Transition } from "./core/dispatch.js";
export type { About as ErrorAbout, OutboxErrorOptions } from "./core/errors.js";
export type { Refusal } from "./store/delivery.js";
export type { AckOutcome, OperatorOutcome, Resumed } from "./store/operations.js";
export type { Hold, Lag, Listed, Metrics } from "./store/view.js";
export type { Status } from "./core/lifecycle.js";
export type { Changed, ChangeFilter, Filter, ListFilter } from "./library/filter.js";
export type { EnqueueRequest } from "./core/request.js";
export type { Id } from "./library/arguments.js";
export type { RevivalOptions } from "./library/revive.js";
export { SQLITE_TABLES } from "./library/database.js";
export { ack, enqueue, install, revive } from "./library/sqlite_only/messages.js";
export { countPending, get, list } from "./library/sqlite_only/messages.js";
export { deliver, type DeliverOptions, type Delivery, type Handler, type HandlerInput, } from "./library/sqlite_only/deliver.js";
export { cancel, purge, type PurgeOptions, retry } from "./library/sqlite_only/change.js";
export * as inbox from "./library/sqlite_only/inbox.js";
export type { Begun, InboxClaim } from "./library/sqlite_only/inbox.js";
export type { Claim, ClaimedAnswer, ClaimOptions } from "./library/sqlite_only/claim.js";
