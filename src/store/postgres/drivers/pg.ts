/** The PostgreSQL driver for node-postgres. The application supplies the package. */
import { type PostgresDriver, type Query, ServerError } from "../driver.ts";

type Parser = (text: string) => unknown;

interface PgResult {
  readonly rows: Record<string, unknown>[];
  readonly rowCount: number | null;
}

/** The parts of `pg.Client` that outbox uses. */
export interface PgClient {
  readonly connectionParameters: {
    readonly host: string;
    readonly port: number;
    readonly user?: string;
    readonly database?: string;
    readonly password?: unknown;
  };
  readonly enableChannelBinding?: boolean;
  readonly connection?: { readonly stream: { destroy(): void; unref?(): void } };
  connect(): Promise<unknown>;
  end(): Promise<unknown>;
  query(config: object): Promise<PgResult | PgResult[]>;
  getTypeParser(oid: number): Parser;
  on(event: string, listener: (notification: { channel: string; payload?: string }) => void): void;
}

/** Limits the server memory that one session spends on prepared statements. */
const MAX_PREPARED = 200;

/**
 * @param createClient returns a client that is not connected yet and knows how to log in
 * @param onConnect the pool's hook for new connections
 */
export function pgDriver(
  createClient: () => PgClient,
  onConnect?: (client: PgClient) => unknown,
): PostgresDriver {
  return {
    connect({ parameters, prepare, onClose }) {
      const client = createClient();
      // These are set afterwards, because a connection string would override constructor options.
      Object.assign(client.connectionParameters, parameters, { query_timeout: 0 });

      // pg leaves connect() pending when a client is ended during the login.
      const login = Promise.withResolvers<unknown>();
      client.connect().then(login.resolve, login.reject);
      const ready = login.promise
        .then(() => {
          // Only the timer of a statement keeps the process alive, not an idle connection.
          client.connection?.stream.unref?.();
          return onConnect?.(client);
        })
        .catch(rethrow);

      client.on("error", onClose);
      client.on("end", onClose);

      const query = queryOver(client, prepare ? MAX_PREPARED : 0);
      return {
        ready,
        query,
        listen(channel, onNotify) {
          client.on("notification", (notification) => {
            if (notification.channel === channel) onNotify(notification.payload ?? "");
          });
          return query(`LISTEN "${channel}"`, []);
        },
        close() {
          login.reject(new Error("the connection was closed"));
          client.end().catch(() => {});
          client.connection?.stream.destroy(); // end() alone waits for the server
        },
      };
    },
  };
}

function queryOver(client: PgClient, maxPrepared: number): Query {
  const types = { getTypeParser: (oid: number) => parserFor(oid, client) };
  const names = new Map<string, string>();
  return async (text, values) => {
    if (values.length > 0 && names.size < maxPrepared && !names.has(text))
      names.set(text, `outbox_${names.size}`);
    const results = await client
      .query({ text, values, types, name: names.get(text) })
      .catch(rethrow);
    const last = Array.isArray(results) ? results.at(-1) : results;
    return { rows: last?.rows ?? [], rowCount: last?.rowCount ?? 0 };
  };
}

const BOOLEAN = 16;
const NUMBERS = new Set([20, 21, 23, 26, 700, 701]);
const JSON_TYPES = new Set([114, 3802]);
const NUMBER_ARRAYS = new Set([1005, 1007, 1016, 1021, 1022]);
const NAME_ARRAY = 1003;
const TEXT_ARRAY = 1009;

/**
 * Chooses our own parsers, because pg returns `bigint` as text, and an application may have
 * replaced pg's parsers for the whole process.
 */
function parserFor(oid: number, client: PgClient): Parser {
  if (oid === BOOLEAN) return (text) => text === "t";
  if (NUMBERS.has(oid)) return Number;
  if (JSON_TYPES.has(oid)) return JSON.parse;
  if (NUMBER_ARRAYS.has(oid)) return (text) => JSON.parse(`[${text.slice(1, -1).toLowerCase()}]`);
  return client.getTypeParser(oid === NAME_ARRAY ? TEXT_ARRAY : oid);
}

function rethrow(error: unknown): never {
  if (!(error instanceof Error)) throw error;
  if ("severity" in error && "code" in error) throw new ServerError(String(error.code), error);
  // pg gives these two no code.
  if (error.message.startsWith("SASL")) Object.assign(error, { code: "SASL" });
  if (error.message.includes("not support SSL"))
    Object.assign(error, { code: "TLS_NOT_AVAILABLE" });
  throw error;
}
