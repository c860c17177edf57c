/**
 * A real SQLite file whose commits take virtual time, and an application that writes to it.
 *
 * A commit is over at once, so another connection then holds the real write lock for as long as the
 * commit should have taken. Meanwhile the clock of the committing store already shows the end.
 */
import { Database } from "bun:sqlite";
import { writeFileSync } from "node:fs";
import type { SourceSpec } from "../../src/runner/deps.ts";
import type { Driver } from "../../src/store/sqlite/driver.ts";
import { bunDriver } from "../../src/store/sqlite/drivers/bun.ts";
import { openSqlite } from "../../src/store/sqlite/engine.ts";
import type { Store } from "../../src/store/store.ts";
import { OPEN_EXISTING } from "../../src/library/backend.ts";
import { countedEntropy, enqueueOne, memory, scratch } from "../support/basics.ts";
import type { VirtualClock } from "./time.ts";

/** The sleeps of SQLite's busy handler. The last one repeats. */
const SLEEPS_MS = [1, 2, 5, 10, 15, 20, 25, 25, 25, 50, 50, 100];
const BUSY_TIMEOUT_MS = 5_000;

export class SharedFile implements Disposable {
  /** The application's connection. */
  readonly db: Database;
  /** How long each transaction of a runner holds the lock if it changes something. */
  commitMs = 5;
  /** When the runners tried to begin a write transaction. */
  readonly triesMs: number[] = [];
  /** How often the runners have opened the file. */
  opens = 0;

  private readonly directory = scratch();
  private readonly path = this.directory.file("app.db");
  private readonly entropy = countedEntropy();
  private readonly clock: VirtualClock;
  private readonly holder: Database;
  private readonly handles: Disposable[] = [];

  constructor(clock: VirtualClock, messages: number) {
    using filled = memory();
    filled.run("CREATE TABLE orders (id)");
    for (let n = 0; n < messages; n += 1) enqueueOne(filled);
    writeFileSync(this.path, filled.serialize(), { mode: 0o600 });

    this.clock = clock;
    this.db = new Database(this.path, { strict: true });
    this.db.run("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF");
    this.holder = new Database(this.path);
  }

  /** Like `Link.to`: puts this file in the place of one of the world's databases. */
  to(source: SourceSpec): SourceSpec {
    return { ...source, path: this.path, open: () => this.open() };
  }

  /** Opens a store that does not wait for a lock, as the library does. */
  open(): Promise<Store> {
    const { clock, entropy, path } = this;
    let committedMs = 0;
    let commit: Promise<void> | null = null;
    const driver = this.driver(() => {
      committedMs = clock.monotonicMs() + this.commitMs;
      commit = this.lock(this.commitMs);
    });

    const monotonicMs = (): number => Math.max(clock.monotonicMs(), committedMs);
    const aroundWrite = <T>(write: () => Promise<T>): Promise<T> => write().finally(() => commit);
    const options = { ...OPEN_EXISTING, path, driver, lockTimeoutMs: 0, aroundWrite };
    const opening = openSqlite(options, { clock: { ...clock, monotonicMs }, entropy });
    clock.standStill(opening);
    this.opens += 1;
    return opening;
  }

  /** Holds the write lock from now on. */
  async lock(ms: number): Promise<void> {
    this.holder.run("BEGIN IMMEDIATE");
    await this.clock.sleep(ms);
    this.holder.run("ROLLBACK");
  }

  /** Makes one write of the application, and returns how long it waited for the lock. */
  async write(): Promise<number> {
    let waitedMs = 0;
    for (let tries = 0; this.holder.inTransaction && waitedMs < BUSY_TIMEOUT_MS; tries += 1) {
      const sleepMs = SLEEPS_MS[tries] ?? 100;
      await this.clock.sleep(sleepMs);
      waitedMs += sleepMs;
    }
    if (!this.holder.inTransaction) this.db.run("INSERT INTO orders VALUES (1)");
    return waitedMs;
  }

  /** Has the application write about 25 times a second, and returns its longest wait. */
  async keepWriting(forMs: number): Promise<number> {
    const untilMs = this.clock.monotonicMs() + forMs;
    let longestMs = 0;
    for (let n = 0; this.clock.monotonicMs() < untilMs; n += 1) {
      await this.clock.sleep(30.5 + ((n * 7) % 20));
      longestMs = Math.max(longestMs, await this.write());
    }
    return longestMs;
  }

  count(status: string): number {
    const sql = "SELECT count(*) AS n FROM dispatch_outbox WHERE status = ?";
    return this.db.query<{ n: number }, [string]>(sql).get(status)?.n ?? 0;
  }

  [Symbol.dispose](): void {
    for (const each of [...this.handles, this.db, this.holder, this.directory])
      each[Symbol.dispose]();
  }

  /** @param onCommit called right after each commit that has changed something */
  private driver(onCommit: () => void): Driver {
    const open: Driver["open"] = (path, mode) => {
      const db = bunDriver.open(path, mode);
      const run = db.run.bind(db);
      let changes = 0;
      db.run = (sql) => {
        if (sql === "BEGIN IMMEDIATE") this.triesMs.push(this.clock.monotonicMs());
        run(sql.replace("synchronous = FULL", "synchronous = OFF"));
        if (sql !== "COMMIT") return;

        const before = changes;
        changes = (db.query("SELECT total_changes() AS n").get({}) as { n: number }).n;
        if (changes > before) onCommit();
      };
      this.handles.push(db);
      return db;
    };
    return { ...bunDriver, open };
  }
}
