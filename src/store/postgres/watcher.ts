/**
 * Watches an outbox on a server with LISTEN. Whenever notifications do not arrive, it reports a
 * change four times a second, so that its caller polls.
 */
import { parseConnectionUrl } from "../../core/connection_url.ts";
import type { ListenOptions } from "../watcher.ts";
import type { PostgresDriver } from "./driver.ts";
import type { Connection } from "./connection/connection.ts";
import { connect } from "./connection/hosts.ts";
import { hasOwnSession } from "./connection/pooler.ts";
import { within } from "./connection/timeouts.ts";

const LOOK_MS = 250;
const RECONNECT_MS = 1_000;
/** The timeout of an echo: a notification that the watcher sends to itself. */
const ECHO_MS = 2_000;
/**
 * How often the echo is repeated. Nothing else distinguishes a dead connection from a quiet one.
 */
const ECHO_AGAIN_MS = 30_000;

export class ServerWatcher {
  /** Whether a pooler has turned out to swallow the notifications. */
  isSwallowed = false;

  private readonly driver: PostgresDriver;
  private readonly address: string;
  private readonly onChange: () => void;
  private readonly closing = new AbortController();
  private readonly timer: Timer;
  private connection: Connection | null = null;
  private hasEcho = false;
  private onEcho = (): void => {};
  /**
   * The time until the next check of the connection. Infinite during a check, and after a pooler
   * has turned out to swallow notifications.
   */
  private checkInMs = 0;

  /** @param options null for a watcher that does not listen */
  constructor(
    driver: PostgresDriver,
    address: string,
    onChange: () => void,
    options: ListenOptions | null,
  ) {
    this.driver = driver;
    this.address = address;
    this.onChange = onChange;
    this.timer = setInterval(() => this.tick(options), LOOK_MS);
    if (options !== null) void this.check(options);
  }

  get isListening(): boolean {
    return this.hasEcho && this.connection?.isOpen === true;
  }

  /** The caller has reconnected, perhaps to another host, so this connection is checked again. */
  opened(): void {
    this.hasEcho = false;
    if (this.checkInMs !== Infinity) this.checkInMs = 0;
  }

  close(): void {
    clearInterval(this.timer);
    this.closing.abort();
    this.connection?.close();
    this.onEcho(); // ends the wait for it
  }

  private tick(options: ListenOptions | null): void {
    if (this.hasEcho && !this.isListening) this.opened();
    if (!this.isListening) this.onChange();
    this.checkInMs -= LOOK_MS;
    if (options !== null && this.checkInMs <= 0) void this.check(options);
  }

  private async check(options: ListenOptions): Promise<void> {
    this.checkInMs = Infinity;
    // The store of the caller meets the same errors, and reports them.
    const result = await this.echo(options).catch(() => "away");
    if (this.closing.signal.aborted) return;

    if (!this.hasEcho) this.onChange(); // for what happened since the latest look
    this.hasEcho = result === "heard";
    if (!this.hasEcho) this.connection?.close();

    this.isSwallowed = result === "swallowed";
    if (this.isSwallowed)
      options.onSwitchToPolling?.(
        `database ${this.address} is behind a pooler without LISTEN/NOTIFY support; ` +
          "polling every 250ms instead",
      );
    else this.checkInMs = this.hasEcho ? ECHO_AGAIN_MS : RECONNECT_MS;
  }

  /** Notifies itself, because behind a pooler LISTEN can succeed and then hear nothing. */
  private async echo(options: ListenOptions): Promise<"heard" | "swallowed" | "away"> {
    const { schema } = parseConnectionUrl(this.address);
    if (this.connection?.isOpen !== true) {
      const server = {
        ...options.credentials(),
        driver: this.driver,
        url: this.address,
        lockTimeoutMs: 0,
      };
      const open = (): Promise<Connection> => connect(server, this.closing.signal);
      this.connection = await open();
      if (!this.connection.takesWrites) return "away";

      // A LISTEN in a shared session would outlive us, and send notifications to other clients.
      if (this.connection.isPooled && !(await hasOwnSession(this.connection, await open())))
        return "swallowed";
      await this.connection.listen(schema, (payload) => {
        if (payload === "") this.onChange();
        else this.onEcho(); // another runner's echo also proves that notifications arrive
      });
    }

    const echo = new Promise<"heard">((resolve) => {
      this.onEcho = () => resolve("heard");
    });
    await this.connection.send(`NOTIFY "${schema}", 'echo'`);
    const silence = this.connection.isPooled ? "swallowed" : "away";
    return within(ECHO_MS, echo).catch(() => silence);
  }
}
