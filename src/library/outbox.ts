/** A transactional outbox whose messages are handled by functions in this process. */
import { ownConnections } from "../store/postgres/drivers/application.ts";
import { type CountMessages, createAdmin } from "./admin.ts";
import type {
  EnqueueOptions,
  Kinds,
  Outbox,
  OutboxInbox,
  OutboxOptions,
  OutboxWithDeliver,
} from "./api.ts";
import { bad, boolean, type Check, checkClaim, checkOptions, inboxRef } from "./arguments.ts";
import { type Backend, within } from "./backend.ts";
import { JOIN, type JoinsTransactions } from "./cancel_by_key.ts";
import type { ReadsCircuits } from "./circuits.ts";
import { COUNTERPARTS } from "./counterparts.ts";
import { enqueueMany, enqueueOne } from "./enqueue.ts";
import { createDeliver, createdIds } from "./first_attempt.ts";
import { sqliteHandle } from "./handle.ts";
import { type Handled, handledKinds } from "./handler_plan.ts";
import { checkKinds } from "./kinds.ts";
import { createScraper, SCRAPE, type Scrapes } from "./metrics.ts";
import { object } from "./options.ts";
import { postgresBackend } from "./postgres_backend.ts";
import { sqliteBackend } from "./sqlite_backend.ts";
import type { ChecksFilters } from "./strict.ts";
import { drain, work } from "./worker.ts";

const schemaName: Check = (value) =>
  typeof value === "string" && /^[a-z_][a-z0-9_]{0,62}$/.test(value)
    ? null
    : "must consist of lowercase letters, digits and underscores, and not start with a digit";

/**
 * Creates an outbox in the application's database. It connects only when it is used. This is the
 * older form of `new OutboxClient(db, options)`, with fewer methods.
 * @param db a `pg` Pool, a `Bun.SQL`, or a `bun:sqlite`, `node:sqlite` or better-sqlite3 database
 * @throws OutboxError `data` if the database or an option is invalid
 * @example const outbox = createOutbox(pool, { kinds: { order_paid: { max_attempts: 20 } } });
 */
export function createOutbox<K extends Kinds = Kinds>(
  db: object,
  options: OutboxOptions<K> = {},
): Outbox<K> {
  const { outbox, hooks } = assemble("createOutbox()", db, options);
  return { ...outbox, ...hooks };
}

/** @internal The parts from which `createOutbox` and `OutboxClient` make their objects. */
export interface OutboxParts<K extends Kinds> {
  readonly outbox: OutboxWithDeliver<K>;
  /** The members under symbols, through which functions such as `cancelByKey` reach an outbox. */
  readonly hooks: JoinsTransactions & Scrapes & ReadsCircuits & ChecksFilters;
  readonly count: CountMessages;
}

/**
 * @internal
 * @param caller how errors name the function or constructor that the program has called
 */
export function assemble<K extends Kinds>(
  caller: string,
  db: object,
  options: OutboxOptions<K>,
): OutboxParts<K> {
  const checks = { kinds: object, schema: schemaName, strict: boolean };
  checkOptions(`${caller} options`, options, checks, COUNTERPARTS);
  const { kinds } = options;
  const declared = kinds ?? ({} as K);
  checkKinds(declared);

  const backend = backendOf(caller, db, options.schema);
  const reserved = Object.keys(declared).filter((name) => declared[name]?.handler !== false);

  const one = (tx: unknown, kind: string, body: object, fields: EnqueueOptions = {}): unknown =>
    within(backend.join(tx), (joined) => {
      if (object(fields) !== null) throw bad("enqueue() options must be an object");
      return enqueueOne(joined, kinds, { ...fields, kind, body });
    });
  const many = (tx: unknown, messages: never): unknown =>
    within(backend.join(tx), (joined) => enqueueMany(joined, kinds, messages));

  const warned = new Set<string>();
  const handled = (handlers: object): Handled => handledKinds(kinds, handlers, warned);
  const deliver = createDeliver(backend);
  const admin = createAdmin(backend, options);

  return {
    outbox: {
      ...admin.methods,
      kinds: declared,
      inbox: createInbox(backend),
      install: () => backend.install(reserved),
      enqueue: one as Outbox<K>["enqueue"],
      enqueueMany: many as Outbox<K>["enqueueMany"],
      work: (handlers, given = {}) => work(backend, handled(handlers), given, kinds),
      drain: async (handlers, given = {}) => drain(backend, handled(handlers), given, kinds),
      deliver: async (answers, handlers, given = {}) =>
        deliver(createdIds(answers), handled(handlers), given),
    },
    hooks: {
      ...admin.hooks,
      [JOIN]: (tx) => backend.join(tx),
      [SCRAPE]: createScraper(backend, Object.keys(declared)),
    },
    count: admin.count,
  };
}

function backendOf(caller: string, db: unknown, schema: string | undefined): Backend {
  const server = ownConnections(db, schema);
  if (server !== null) return postgresBackend(server, schema);

  const handle = sqliteHandle(db);
  if (handle === null)
    throw bad(
      `${caller} takes a pg Pool, a Bun.SQL, or a bun:sqlite, node:sqlite or better-sqlite3 database`,
      "with an ORM or postgres.js, pass one of these here and your transaction to enqueue()",
    );
  if (schema !== undefined) throw bad("the schema option applies only to PostgreSQL");
  return sqliteBackend(handle);
}

function createInbox(backend: Backend): OutboxInbox {
  const record = (tx: unknown, consumer: string, id: string): boolean | Promise<boolean> =>
    within(backend.join(tx), (joined) => joined.record(consumer, fullId(consumer, id)));
  return {
    record: record as OutboxInbox["record"],
    begin: async (consumer, id) => backend.inbox.begin(consumer, fullId(consumer, id)),
    async complete(claim) {
      checkClaim(claim);
      return backend.inbox.complete(claim);
    },
    async abandon(claim) {
      checkClaim(claim);
      return backend.inbox.abandon(claim);
    },
  };
}

function fullId(consumer: string, id: string): string {
  const ref = inboxRef(consumer, id);
  if ("id" in ref) return ref.id;
  throw bad(`invalid message ID "${id}": expected 32 hex digits or a UUID`);
}
