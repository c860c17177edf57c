/**
 * One connection to one host. Once it is lost, it stays lost: a silent reconnect would run the rest
 * of a transaction outside of it, or on a server that has become a standby.
 */
import type { ServerAddress } from "../../../core/connection_url.ts";
import { OutboxError, refusedCode } from "../../../core/errors.ts";
import {
  asOutboxError,
  endsConnection,
  readOnlyRefusal,
  rejectsEncryption,
  sqlState,
} from "../errors.ts";
import { type ConnectionTimeouts, within } from "./timeouts.ts";
import type { PostgresDriver, QueryResult, Session, SessionConfig, TlsConfig } from "../driver.ts";

export interface LoginConfig extends Omit<SessionConfig, "prepare" | "onClose"> {
  /** What to try if the server rejects `tls`. */
  readonly secondChoiceTls: (() => TlsConfig) | undefined;
  readonly applicationName: string;
  /** Whether the URL says that it leads to a pooler. Otherwise the login finds out. */
  readonly isPooled: boolean;
}

/**
 * The application name during a login, which detects a pooler. On a direct connection this name
 * becomes the session's default, while a pooler applies it with SET. A custom parameter would not
 * do, because PgBouncer refuses those.
 */
const PROBE_NAME = "outbox session";
const OLDEST_SERVER = 15;

/**
 * This query runs before `search_path` is set, so it qualifies its functions and uses no operator.
 */
const GREETING = `
  SELECT pg_catalog.set_config('application_name', NULL, true) AS default_name,
    pg_catalog.current_setting('transaction_read_only') AS read_only,
    pg_catalog.pg_is_in_recovery() AS is_standby,
    pg_catalog.current_setting('server_encoding') AS encoding,
    pg_catalog.current_setting('server_version_num') AS version`;

export class Connection {
  /** Whether each transaction may run in another session, which other programs use too. */
  isPooled = false;
  takesWrites = false;
  isOpen = false;

  private readonly driver: PostgresDriver;
  private readonly address: string;
  private readonly limits: ConnectionTimeouts;
  private session: Session | null = null;
  private isClosed = false;
  /** The host, if it was a standby at the login. */
  private standby: ServerAddress | null = null;

  constructor(driver: PostgresDriver, address: string, limits: ConnectionTimeouts) {
    this.driver = driver;
    this.address = address;
    this.limits = limits;
  }

  /** @throws OutboxError */
  open(login: LoginConfig): Promise<void> {
    return this.answer(this.limits.connectMs, this.negotiate(login));
  }

  /** @throws OutboxError */
  async send(text: string, values: readonly (string | null)[] = []): Promise<QueryResult> {
    if (this.session === null) throw this.lost();
    return this.answer(this.limits.answerMs, this.session.query(text, values));
  }

  async begin(mode: string): Promise<void> {
    await this.send(this.isPooled ? `BEGIN ${mode}; ${this.settings()}` : `BEGIN ${mode}`);
  }

  async listen(channel: string, onNotify: (payload: string) => void): Promise<void> {
    if (this.session === null) throw this.lost();
    await this.answer(this.limits.connectMs, this.session.listen(channel, onNotify));
  }

  /** Returns the error of a write on a read-only server, and ends the connection as that would. */
  refuseWrite(): OutboxError {
    return this.failed(readOnlyRefusal());
  }

  /** Hangs up at once. The server rolls back what is not committed. */
  close(): void {
    this.isClosed = true;
    this.hangUp();
  }

  private async negotiate(login: LoginConfig): Promise<void> {
    try {
      await this.logIn(login);
    } catch (error) {
      if (login.secondChoiceTls === undefined || !rejectsEncryption(error)) throw error;
      await this.logIn({ ...login, tls: login.secondChoiceTls() }).catch((second: unknown) => {
        throw refusedCode(second).endsWith("TLS_NOT_AVAILABLE") ? error : second;
      });
    }
  }

  private async logIn(login: LoginConfig): Promise<void> {
    this.isPooled = login.isPooled || !(await this.greet(login, "direct"));
    // Behind a pooler, reconnect without prepared statements: like settings, they belong to one
    // session.
    if (this.isPooled) await this.greet(login, "pooled");
    else
      await this.send(
        `${this.settings()}; SET application_name = ${literal(login.applicationName)}`,
      );
  }

  /** Connects, and checks the server. Returns whether the connection is direct. */
  private async greet(login: LoginConfig, assumed: "direct" | "pooled"): Promise<boolean> {
    this.hangUp();
    if (this.isClosed) throw this.lost();

    const session = this.driver.connect({
      ...login,
      parameters: {
        ...login.parameters,
        application_name: assumed === "direct" ? PROBE_NAME : login.applicationName,
      },
      prepare: assumed === "direct",
      onClose: () => {
        if (this.isOpen && this.session === session) this.close();
      },
    });
    this.session = session;

    await session.ready.catch((error: Error) => {
      if (!/^(?:22023|42601|42704|55P02)/.test(sqlState(error) ?? "")) throw error;
      const gist = `database ${this.address} rejected a startup option`;
      const hint = "check options in the connection URL";
      throw new OutboxError("settings", `${gist} (${error.message})`, hint, { gist });
    });
    this.isOpen = this.session === session;

    const [server = {}] = (await this.send(GREETING)).rows;
    const encoding = String(server["encoding"]);
    const version = Math.floor(Number(server["version"]) / 10_000);
    if (encoding !== "UTF8")
      throw this.unsupported(
        `has unsupported encoding ${encoding}`,
        "use a database with UTF8 encoding",
      );
    if (version < OLDEST_SERVER)
      throw this.unsupported(
        `runs on PostgreSQL ${version}`,
        `upgrade to PostgreSQL ${OLDEST_SERVER} or later`,
      );

    this.takesWrites = server["read_only"] === "off";
    this.standby = server["is_standby"] === true ? login.host : null;
    return server["default_name"] === PROBE_NAME;
  }

  /** Returns a statement that overrides defaults: behind a pooler for one transaction only. */
  private settings(): string {
    const { lockMs, statementMs, idleMs } = this.limits;
    const settings = {
      lock_timeout: `'${lockMs}'`,
      statement_timeout: `'${statementMs}'`,
      idle_in_transaction_session_timeout: `'${idleMs}'`,
      // No other limit ends a statement whose frozen client does not read a large answer.
      tcp_user_timeout: `'${idleMs}'`,
      default_transaction_isolation: `'read committed'`,
      // Only `off` is replaced. Other values are durable, and say how to wait for standbys.
      synchronous_commit: `pg_catalog.replace(
        pg_catalog.current_setting('synchronous_commit'), 'off', 'on')`,
      extra_float_digits: `'3'`, // fewer would round times
      // Otherwise a function in `public` could run in place of a built-in one.
      search_path: `'pg_catalog, pg_temp'`,
      standard_conforming_strings: `'on'`,
      jit: `'off'`, // compiling takes longer than our statements do
    };

    const calls = Object.entries(settings).map(
      ([name, value]) => `pg_catalog.set_config('${name}', ${value}, ${this.isPooled}) AS ${name}`,
    );
    return `SELECT ${calls.join(", ")}`;
  }

  private async answer<T>(ms: number, answer: Promise<T>): Promise<T> {
    try {
      return await within(ms, answer, this.limits.isInterrupted);
    } catch (error) {
      throw this.failed(error);
    }
  }

  private failed(error: unknown): OutboxError {
    if (endsConnection(error)) this.close();
    return asOutboxError(error, this.address, this.standby);
  }

  private hangUp(): void {
    this.isOpen = false;
    this.session?.close();
    this.session = null;
  }

  private lost(): OutboxError {
    return asOutboxError(new Error("the connection was closed"), this.address);
  }

  private unsupported(what: string, hint: string): OutboxError {
    return new OutboxError("settings", `database ${this.address} ${what}`, hint);
  }
}

/** Quotes a string for any `standard_conforming_strings`, to save a parameter's round trip. */
function literal(text: string): string {
  return `E'${text.replace(/['\\]/g, "$&$&")}'`;
}
