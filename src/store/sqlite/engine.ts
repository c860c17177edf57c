/** Builds the store over SQLite from its parts. */
import type { StoreDeps } from "../entry.ts";
import type { Store } from "../store.ts";
import { Cleanup } from "./file/cleanup.ts";
import type { Companions } from "./file/companions.ts";
import { createEntry } from "./entry.ts";
import { forMoves } from "./for_moves.ts";
import { forOperators } from "./for_operators.ts";
import { forReaders } from "./for_readers.ts";
import { forRunners } from "./for_runners.ts";
import { checkedTransaction, type OpenTerms, openDatabase } from "./open.ts";
import type { Handle } from "./sqlite.ts";
import { troubleOf } from "./connection.ts";
import { type Run, transactionsOf } from "./transactions.ts";
import { keepLog } from "./file/write_ahead_log.ts";

/**
 * Opens a database, and creates it if needed.
 * @throws OutboxError
 */
export async function openSqlite(terms: OpenTerms, deps: StoreDeps): Promise<Store> {
  const db = await openDatabase(terms);
  try {
    // Restores a lost write-ahead log. Commands that do one thing leave this to a runner, which
    // does it with every sweep too.
    const isRunner = terms.checkFileSystem && terms.readOnly !== true;
    if (isRunner) keepLog(db);
    const companions = isRunner ? new (await import("./file/companions.ts")).Companions(db) : null;
    const run: Run = (transaction, body) => checkedTransaction(db, terms, transaction, body);
    return createStore(db, terms.path, deps, { run, companions });
  } catch (error) {
    db.close();
    throw await troubleOf(error, terms.path, terms);
  }
}

/** Creates the store for an open handle of an outbox database that has the current schema. */
export function createStore(
  db: Handle,
  path: string,
  deps: StoreDeps,
  { run, companions = null }: { readonly run?: Run; readonly companions?: Companions | null } = {},
): Store {
  const transactions = transactionsOf(db, path, deps.clock, run);
  const cleanup = new Cleanup(db, path, deps.clock, transactions);
  return {
    ...createEntry(db, path, deps),
    ...forRunners(db, deps, transactions, cleanup),
    ...forReaders(db, deps, transactions),
    ...forOperators(db, path, deps, transactions, cleanup),
    ...forMoves(db, deps, transactions, cleanup),
    path,
    health: async () => null,
    isOverwritten: async () => companions?.areLost() === true,
    close: async () => {
      try {
        if (companions?.areLost() !== true) await cleanup.finish();
      } catch (error) {
        throw await troubleOf(error, path, db);
      } finally {
        await (companions ?? db).close();
      }
    },
  };
}
