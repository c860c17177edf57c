import type { Kinds, Outbox, OutboxOptions } from "./api.js";
/**
 * Creates an outbox in the application's database. It connects only when it is used. This is the
 * older form of `new OutboxClient(db, options)`, with fewer methods.
 * @param db a `pg` Pool, a `Bun.SQL`, or a `bun:sqlite`, `node:sqlite` or better-sqlite3 database
 * @throws OutboxError `data` if the database or an option is invalid
 * @example const outbox = createOutbox(pool, { kinds: { order_paid: { max_attempts: 20 } } });
 */
export declare function createOutbox<K extends Kinds = Kinds>(db: object, options?: OutboxOptions<K>): Outbox<K>;
