/** Enqueues into SQLite. Each method is one transaction. */
import { RUNNER_KEY } from "../../core/stored_text.ts";
import {
  type EnqueueStore,
  KEYED_COLUMNS,
  type KeyedMessage,
  type KeyHolder,
  type OwnMessage,
  type StoreDeps,
  triedSql,
} from "../entry.ts";
import type { Answer } from "../../core/dispatch.ts";
import { fileError } from "../../platform/files.ts";
import { nodeFs } from "../../platform/system.ts";
import { OWN_MESSAGE } from "../fanout.ts";
import { record } from "./audit.ts";
import { cancelKey } from "./cancel_by_key.ts";
import { endings, enqueue, enqueueAll } from "./enqueue.ts";
import { reservationsIn } from "./handlers.ts";
import { type Handle, statement } from "./sqlite.ts";
import { errorOf, writerOf } from "./connection.ts";
import { openDatabase, type SqliteOpenOptions } from "./open.ts";

/**
 * Opens a database to enqueue into, and creates it if needed.
 * @throws OutboxError
 */
export async function openSqliteEntry(
  options: SqliteOpenOptions,
  deps: StoreDeps,
): Promise<EnqueueStore> {
  return createEntry(await openDatabase(options), options.path, deps);
}

/** `enqueueNew` throws this to roll its transaction back. */
const KNOWN = new Error("the batch contains a duplicate");

/** Creates the entry for an open handle of an outbox database that has the current schema. */
export function createEntry(db: Handle, path: string, deps: StoreDeps): EnqueueStore {
  const { clock, entropy, onBatchProgress } = deps;
  const transact = writerOf(db, path);
  return {
    enqueue: (requests, audit) =>
      transact(() => {
        const answers = enqueueAll(db, requests, deps);
        if (audit)
          record(db, { ...audit, target: answers[0]?.id ?? null }, { ...audit, now: clock.now() });
        return answers;
      }),
    enqueueNew: async (requests) => {
      const answers: Answer[] = [];
      try {
        await transact(() => {
          for (const request of requests) {
            onBatchProgress?.(answers.length + 1);
            answers.push(enqueue(db, request, clock.now(), entropy));
            if (answers.at(-1)?.outcome === "duplicate") throw KNOWN;
          }
        });
        return { outcome: "created", answers };
      } catch (error) {
        const answer = answers.at(-1);
        if (error !== KNOWN || answer === undefined) throw error;
        return { outcome: "known", at: answers.length - 1, answer };
      }
    },
    endings: async (answers) => {
      const ended = answers.filter(
        ({ outcome, status }) =>
          outcome === "duplicate" && status !== "pending" && status !== "delivering",
      );
      if (ended.length === 0) return new Map();

      try {
        return new Map(
          endings(
            db,
            ended.map(({ seq }) => seq),
          ).map((ending) => [ending.id, ending]),
        );
      } catch {
        // The enqueue is committed already, so an error here must not make it look failed.
        return new Map();
      }
    },
    keyHolders: (keys) =>
      transact(() => {
        const holder = statement<KeyHolder>(
          db,
          `SELECT dedup_key, deliver_to FROM main.dispatch_outbox
           WHERE dedup_key = $key AND dedup_released = 0`,
        );
        return keys.flatMap((key) => holder.get({ key }) ?? []);
      }),
    messagesByKey: async (keys) => {
      const sql = `SELECT ${KEYED_COLUMNS.join()} FROM main.dispatch_outbox
        WHERE dedup_key = $key AND dedup_released = 0`;
      try {
        return keys.flatMap((key) => statement<KeyedMessage>(db, sql).all({ key }));
      } catch (error) {
        throw await errorOf(error, path, db);
      }
    },
    wasTried: async (id) => {
      try {
        return statement(db, triedSql("main")).get({ id }) !== null;
      } catch (error) {
        throw await errorOf(error, path, db);
      }
    },
    visibleReservations: async () => {
      try {
        return reservationsIn(db);
      } catch (error) {
        throw await errorOf(error, path, db);
      }
    },
    checkWritable: async () => {
      const { accessSync, constants, existsSync } = nodeFs();
      for (const file of [path, `${path}-shm`, `${path}-wal`].filter(existsSync)) {
        try {
          accessSync(file, constants.W_OK);
        } catch (error) {
          throw fileError(`cannot write to ${file}`, error, "check its mode and its file system");
        }
      }
    },
    cancelByKey: (key) => transact(() => cancelKey(db, key, clock.now())),
    ownMessages: (keys) => {
      const sql = `${OWN_MESSAGE} FROM main.dispatch_outbox
        WHERE dedup_key = $key AND dedup_released = ${RUNNER_KEY}`;
      return transact(() => keys.flatMap((key) => statement<OwnMessage>(db, sql).all({ key })));
    },
    now: async () => clock.now(),
    close: async () => db.close(),
  };
}
