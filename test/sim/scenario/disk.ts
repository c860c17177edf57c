/**
 * The database handle of one process. All processes share one database; this simulates what can go
 * wrong in between.
 */
import type { Database } from "bun:sqlite";
import type { Process } from "./process.ts";
import type { Mishap } from "./actions.ts";

export interface Shared {
  readonly db: Database;
  /** The total changes of all transactions so far, as SQLite counts them. */
  changes: number;
  /** Whether a write transaction is open. */
  writing: boolean;
  /** How many commits changed something. */
  commits: number;
  /**
   * Lets the invariant checker check the database, before and after each transaction. Before one,
   * there must be no new changes.
   */
  readonly checkDatabase: (by: Process, when: "before" | "after") => void;
  /** Called before each write transaction, also one that will change nothing. */
  readonly begins: (by: Process) => void;
  /** Called after a slow transaction, during which no other process could write. */
  readonly stalled: () => void;
  /** Called after a commit, to wake the other processes. */
  readonly rang: (by: Process) => void;
}

/**
 * Returns how many changes were made through this handle, including those that were rolled back.
 */
export function changesOf(db: Database): number {
  return db.query<{ n: number }, []>("SELECT total_changes() AS n").get()?.n ?? 0;
}

/** More than two leases. */
const LATE_MS = 16_000;

/** An error as SQLite throws it. */
function sqliteError(errno: 5 | 10 | 13): Error {
  const message = { 5: "database is locked", 10: "disk I/O error", 13: "database or disk is full" }[
    errno
  ];
  return Object.assign(new Error(message), { name: "SQLiteError", errno });
}

export function handleOf(shared: Shared, process: Process): Database {
  const { db } = shared;
  const total = (): number => changesOf(db);
  let own = 0;

  /** The planned mishap of the open transaction; null if this process has none open. */
  let mishap: Mishap | null = null;

  const checkBefore = (): void => {
    if (db.inTransaction || total() !== shared.changes) shared.checkDatabase(process, "before");
  };
  const begin = (): void => {
    checkBefore();
    const next = process.mishaps.shift() ?? "none";
    if (next !== "none") process.faulty();
    if (next === "busy") throw sqliteError(5);
    if (next === "lost") throw sqliteError(10);
    shared.begins(process);
    db.run("BEGIN IMMEDIATE");
    mishap = next;
    shared.writing = true;
    process.lookMs = next === "slow" ? 400 : 0;
  };
  const end = (how: "COMMIT" | "ROLLBACK"): void => {
    const what = mishap;
    mishap = null;
    try {
      db.run(what === "full" ? "ROLLBACK" : how);
    } finally {
      shared.writing = false;
      process.lookMs = 0;
      if (what === "slow") shared.stalled();
      const changes = total();
      if (changes !== shared.changes && how === "COMMIT" && what !== "full") {
        shared.commits += 1;
        own += 1;
        shared.rang(process);
      }
      if (changes !== shared.changes) shared.checkDatabase(process, "after");
      shared.changes = changes;
    }
    if (how === "ROLLBACK") return;
    if (what === "full") throw sqliteError(13);
    if (what === "late") process.freeze(LATE_MS);
    if (what === "kept") throw sqliteError(10);
  };
  const whole = <T>(body: () => T): T => {
    if (shared.writing) return db.transaction(body).immediate(); // inside the transaction of a program
    begin();
    let answer: T;
    try {
      answer = body();
    } catch (error) {
      end("ROLLBACK");
      throw error;
    }
    end("COMMIT");
    return answer;
  };
  const reading = <T>(body: () => T): T => {
    if (!shared.writing) checkBefore();
    return db.transaction(body).deferred();
  };
  const run = (sql: string, ...values: []): unknown => {
    if (sql === "BEGIN IMMEDIATE") return begin();
    if (mishap !== null && (sql === "COMMIT" || sql === "ROLLBACK")) return end(sql);
    return db.run(sql, ...values);
  };
  const version = {
    safeIntegers: () => version,
    get: () => ({ data_version: shared.commits - own }),
  };
  return new Proxy(db, {
    get(target, name) {
      // `PRAGMA data_version` does not count a connection's own commits.
      if (name === "query")
        return (sql: string) => (sql === "PRAGMA data_version" ? version : target.query(sql));
      if (name === "run") return run;
      if (name === "transaction")
        return (body: () => unknown) => ({
          immediate: () => whole(body),
          deferred: () => reading(body),
        });
      if (name === "close") return () => {}; // the handle belongs to the world
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}
