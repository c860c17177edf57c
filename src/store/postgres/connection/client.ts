/**
 * Runs calls on a server, one after the other, and connects whenever it has no connection. A
 * statement outside of `read` and `write` commits by itself. Every call throws `OutboxError`.
 */
import { parseConnectionUrl } from "../../../core/connection_url.ts";
import { splitPassword } from "../../../core/text.ts";
import type { Connection } from "./connection.ts";
import type { Contact, OutageOptions } from "./contact.ts";
import { sqlState } from "../errors.ts";
import { connect, type ClientOptions } from "./hosts.ts";
import { explainTimeout } from "./standbys.ts";
import type { QueryResult } from "../driver.ts";
import { type Params, Queries } from "../queries.ts";

const READ = "ISOLATION LEVEL REPEATABLE READ READ ONLY";
const WRITE = "ISOLATION LEVEL READ COMMITTED";
const DEADLOCK = "40P01";

export class Client extends Queries {
  /** The URL without a password, for messages. */
  readonly address: string;
  /** Learns of interruptions, once a store has set it. */
  contact: Contact | null = null;
  private readonly options: ClientOptions;
  private readonly closing = new AbortController();
  private connection: Connection | null = null;
  /** Resolves when all calls so far have ended. */
  private idle: Promise<unknown> = Promise.resolve();

  constructor(options: ClientOptions) {
    super(parseConnectionUrl(options.url).schema, (text, values) => this.alone(text, values));
    const { address, password } = splitPassword(options.url);
    this.address = address;
    this.options = { ...options, url: address, password: password ?? options.password };
  }

  /** Whether the latest connection led through a pooler. */
  get isPooled(): boolean {
    return this.connection?.isPooled ?? false;
  }

  /** Runs a body that only reads. It sees one state of the database, whatever others commit. */
  read<T>(body: (db: Queries) => Promise<T>): Promise<T> {
    return this.inTurn((to) => inTransaction(to, READ, () => body(this.over(to))));
  }

  /** Runs the body in one transaction. If the body throws, nothing is written. */
  write<T>(body: (db: Queries) => Promise<T>): Promise<T> {
    return this.inTurn((to) => inTransaction(to, WRITE, () => body(this.over(to))));
  }

  /**
   * Returns the value of an expression, which must not be null. On a read-only server it fails as a
   * write would. The server is asked each time, because a pooler may have switched to another one.
   */
  async valueIfWritable<T>(expression: string, params: Params = {}): Promise<T> {
    const isWritable = `current_setting('transaction_read_only') = 'off'`;
    const sql = `SELECT CASE WHEN ${isWritable} THEN ${expression} END`;
    const value = await this.value<T | null>(sql, params);
    return value ?? this.inTurn((to) => Promise.reject(to.refuseWrite()));
  }

  /** Sends a claim with what is known about outages. */
  claiming<Reply extends { readonly claimed_at: number }>(
    send: (options?: OutageOptions) => Promise<Reply>,
  ): Promise<Reply> {
    if (this.isCut) this.contact?.interrupted();
    return this.contact?.claiming(send) ?? send();
  }

  /** Calls that have not ended fail at once. */
  async close(): Promise<void> {
    this.closing.abort();
    this.connection?.close();
  }

  /** The server undoes the loser of a deadlock, so a single statement can safely run again. */
  private alone(text: string, values: readonly (string | null)[]): Promise<QueryResult> {
    return this.inTurn((to) => {
      const send = (): Promise<QueryResult> => to.send(text, values);
      const run = to.isPooled ? () => inTransaction(to, WRITE, send) : send;
      return run().catch((error: unknown) => {
        if (sqlState(error) === DEADLOCK) return run();
        throw error;
      });
    });
  }

  private inTurn<T>(call: (connection: Connection) => Promise<T>): Promise<T> {
    const answer = this.idle.then(async () => {
      if (this.isCut) this.contact?.interrupted();
      if (this.connection?.isOpen !== true)
        this.connection = await connect(this.options, this.closing.signal);

      const { connection, contact } = this;
      const called = contact?.timing(() => call(connection)) ?? call(connection);
      return called.catch(async (error: unknown) => {
        throw await explainTimeout(this.options, error, this.closing.signal);
      });
    });
    this.idle = answer.catch(() => {});
    return answer;
  }

  /** Whether there was a connection, and it has ended. */
  private get isCut(): boolean {
    return this.connection?.isOpen === false;
  }

  private over(connection: Connection): Queries {
    return new Queries(this.schema, (text, values) => connection.send(text, values));
  }
}

async function inTransaction<T>(to: Connection, mode: string, body: () => Promise<T>): Promise<T> {
  try {
    await to.begin(mode);
    const answer = await body();
    // If the body has swallowed an error, a COMMIT alone would roll back and report no error.
    await to.send("SELECT 1; COMMIT");
    return answer;
  } catch (error) {
    await to.send("ROLLBACK").catch(() => to.close());
    throw error;
  }
}
