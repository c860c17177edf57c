/** Turns the errors of the server and of the network into errors that say what to do. */
import { parseConnectionUrl, type ServerAddress } from "../../core/connection_url.ts";
import {
  OutboxError,
  type OutboxErrorOptions,
  refusedCode,
  type ErrorKind,
} from "../../core/errors.ts";
import { RAISED } from "../raised_errors.ts";
import { ServerError } from "./driver.ts";
import { foreignFunctionOf } from "./foreign_code.ts";

interface Meaning extends Pick<OutboxErrorOptions, "libraryHint" | "fix" | "limitedTo"> {
  /** Matches a SQLSTATE, or the code of an error that does not come from the server. */
  readonly codes: RegExp;
  readonly kind: ErrorKind;
  readonly what: string;
  readonly hint: string;
}

/** A hint for when only the library is denied access. The application has probably set a role. */
export const OWN_CONNECTIONS =
  'outbox opens its own connections, which a SET ROLE in pool.on("connect") does not reach; ' +
  'set the role with the pool option `options: "-c role=NAME"`';

const POOL_TLS = "check the TLS options of the pool or client that you passed to OutboxClient";

const AWAY: Meaning = {
  codes: /^(?:08|57P|25P0[34]|53300)/,
  kind: "busy",
  what: "cannot be reached",
  hint: "check the connection URL and that the server is running",
};

const REFUSED: Omit<Meaning, "codes"> = {
  kind: "io",
  what: "rejected a statement",
  hint: "check for custom triggers, constraints or manual edits in the outbox tables",
  limitedTo: "this write",
};

/** SQLSTATE codes for a missing schema, table, column, type or function. */
const UNDEFINED_NAME = /^(?:3F000|42P01|42703|42704|42883)/;

/** The first entry that matches an error's code applies. */
const MEANINGS: readonly Meaning[] = [
  AWAY,
  {
    codes: /^25006/,
    kind: "busy",
    what: "is read-only",
    hint: "nothing was stored; connect to the primary server, or try again later",
  },
  { codes: /^(?:55P03|40)/, kind: "busy", what: "is locked by another process", hint: "try again" },
  { codes: /^57014/, kind: "busy", what: "timed out", hint: "try again" },
  {
    codes: /^53/,
    kind: "io",
    what: "is out of resources",
    hint: "free disk space or memory on the server",
    limitedTo: "this moment",
  },
  {
    codes: /^(?:58|XX)/,
    kind: "io",
    what: "reported a server error",
    hint: "check the PostgreSQL server log",
    limitedTo: "this moment",
  },
  {
    codes: /CHANNEL_BINDING/,
    kind: "permission",
    what: "did not complete channel binding",
    hint: "channel_binding and require_auth need a SCRAM password and TLS all the way to the server",
  },
  {
    codes: /^TLS_REQUIRED/,
    kind: "permission",
    what: "rejected an unencrypted connection",
    hint: "use ?sslmode=require, or allow this host and user in pg_hba.conf",
    libraryHint: `${POOL_TLS}, or allow this host and user in pg_hba.conf`,
  },
  {
    codes: /^HOST_REJECTED/,
    kind: "permission",
    what: "rejected the login",
    hint: "allow this host, user and database in pg_hba.conf",
  },
  {
    codes: /^CLIENT_CERTIFICATE|ALERT_(?:UNKNOWN_CA|\w{0,12}CERTIFICATE)/,
    kind: "permission",
    what: "requires a valid client certificate",
    hint: "check sslcert and sslkey in the connection URL",
    libraryHint: POOL_TLS,
  },
  {
    codes: /ALERT_PROTOCOL_VERSION/,
    kind: "permission",
    what: "does not support the requested TLS version",
    hint: "check ssl_min_protocol_version and ssl_max_protocol_version",
    libraryHint: POOL_TLS,
  },
  {
    codes: /^STARTUP_PARAMETER/,
    kind: "settings",
    what: "is behind a pooler that rejects a parameter",
    hint: "remove it from the connection URL, or add it to ignore_startup_parameters",
  },
  {
    codes: /^28|AUTHENTICATION|PASSWORD|SASL/,
    kind: "permission",
    what: "rejected the login",
    hint: "check the user name and password (settings file, PGPASSWORD or ~/.pgpass)",
    libraryHint:
      "check the user and password of the pool or client that you passed to OutboxClient",
  },
  {
    codes: /^42501/,
    kind: "permission",
    what: "denied access to this role",
    hint: "as the schema owner, run: outbox migrate --grant ROLE enqueue|run|look",
    libraryHint: `${OWN_CONNECTIONS}, or run as the schema owner: outbox migrate --grant ROLE run`,
    fix: {
      label: "See how",
      command: "outbox migrate --help",
      note: "The schema owner can give this role access with `outbox migrate --grant`.",
    },
  },
  {
    codes: /TLS_NOT_AVAILABLE/,
    kind: "permission",
    what: "does not support TLS",
    hint: "enable TLS on the server, or use ?sslmode=disable on a trusted network",
    libraryHint: `enable TLS on the server, or ${POOL_TLS}`,
  },
  {
    codes: /CERT|CRL|UNABLE_TO_VERIFY|ERR_BORINGSSL|ERR_OSSL/,
    kind: "permission",
    what: "has an untrusted TLS certificate",
    hint: "check the host name, or set the CA certificate with ?sslrootcert=FILE",
    libraryHint: POOL_TLS,
  },
  {
    codes: /^3D000/,
    kind: "io", // as for a missing directory: no enqueue creates it
    what: "does not exist",
    hint: "check the connection URL, or create the database with `createdb`",
  },
  {
    codes: UNDEFINED_NAME,
    kind: "io",
    what: "has an invalid outbox schema",
    hint: "check for custom triggers on its tables; if there are none, restore the database from a backup",
  },
  {
    ...REFUSED,
    codes: /^SEQUENCE_BEHIND/,
    hint: "its sequences may be behind; as the schema owner, run: outbox migrate",
  },
  {
    codes: /^OTHER_ROLE/,
    kind: "permission",
    what: "denied access to this role",
    hint: "use another dedup key, or a role with run access",
  },
  { codes: /^(?:22|54|BODY_LIMIT)/, kind: "data", what: "rejected a value", hint: "" },
];

/**
 * @param address has no password
 * @param standby the host that sent the error, if it is known to be a standby
 */
export function asOutboxError(
  error: unknown,
  address: string,
  standby: ServerAddress | null = null,
): OutboxError {
  if (error instanceof OutboxError) return error;
  const isFromStandby = standby === null ? touchesUnloggedOnStandby(error) : isReadOnly(error);
  if (isFromStandby) return standbyError(error, address, standby);

  const state = sqlState(error);
  const said = error instanceof Error ? error.message : String(error);
  const code = codeOf(error);
  const { kind, what, hint, ...options } =
    meaningInForeignCode(error, address) ??
    MEANINGS.find(({ codes }) => codes.test(code)) ??
    (state === null ? AWAY : REFUSED);
  const gist = `database ${address} ${what}`;
  return new OutboxError(kind, `${gist} (${said})`, hint, { ...options, cause: error, gist });
}

/** Leaves out the server's words, which only name the statement that happened to come first. */
function standbyError(cause: unknown, address: string, host: ServerAddress | null): OutboxError {
  const server = host === null ? "its server" : `the server at ${host.name} port ${host.port}`;
  return new OutboxError(
    "busy",
    `database ${address} is read-only, because ${server} is a standby`,
    "nothing was stored; connect to the primary server, or wait until a standby is promoted",
    { cause, isStandby: true },
  );
}

/** A name that an application's trigger cannot find is no sign of damage to our schema. */
function meaningInForeignCode(error: unknown, address: string): Omit<Meaning, "codes"> | null {
  if (!(error instanceof ServerError) || !UNDEFINED_NAME.test(error.sqlState)) return null;
  const name = foreignFunctionOf(error, parseConnectionUrl(address).schema);
  if (name === null) return null;

  const hint = "fix that function, and qualify its names with their schema, or drop its trigger";
  return { ...REFUSED, what: `rejected a statement in the custom function ${name}`, hint };
}

/**
 * Returns the code to look up in `MEANINGS`. It also reads the message, because PgBouncer uses one
 * SQLSTATE for all errors, and a server uses one for most rejected logins.
 */
function codeOf(error: unknown): string {
  // Bun names a TLS alert only in the message.
  if (!(error instanceof ServerError))
    return /_ALERT_\w+/.exec(String(error))?.[0] ?? refusedCode(error);

  const { sqlState: state, message } = error;
  const isSeqTaken =
    message.includes(RAISED.sequenceBehind) ||
    /(?:dispatch_(?:outbox|holds|runners)|admin_events)_pkey/.test(message);
  if (isSeqTaken && ["OX001", "23505"].includes(state)) return "SEQUENCE_BEHIND";
  if (state === "OX001" && message.includes(RAISED.bodyLimit)) return "BODY_LIMIT";
  if (state === "42501" && message.includes(RAISED.otherRole)) return "OTHER_ROLE";

  if (state !== "08P01" && state !== "28000") return state;
  if (/no encryption|SSL (?:off|required|connection is required)|is insecure/.test(message))
    return "TLS_REQUIRED";
  if (message.includes("pg_hba.conf")) return "HOST_REJECTED";
  if (/client certificate|certificate authentication/.test(message)) return "CLIENT_CERTIFICATE";
  if (message.includes("unsupported startup parameter")) return "STARTUP_PARAMETER";
  if (/authentication failed|no such user/.test(message)) return "28000";
  return message.includes("no such database") ? "3D000" : state;
}

/** Whether the server might accept the same login with TLS switched on, or off. */
export function rejectsEncryption(error: unknown): boolean {
  return /TLS_REQUIRED|TLS_NOT_AVAILABLE|HOST_REJECTED/.test(codeOf(error));
}

/** Returns the SQLSTATE of an error, or of its cause. Null if the server did not send it. */
export function sqlState(error: unknown): string | null {
  if (error instanceof OutboxError) return sqlState(error.cause);
  return error instanceof ServerError ? error.sqlState : null;
}

/** Whether a new connection may do better: this one is broken, or its server takes no writes. */
export function endsConnection(error: unknown): boolean {
  const state = sqlState(error);
  return state === null || isReadOnly(error) || AWAY.codes.test(state);
}

const READ_ONLY = "25006";

/** Whether a statement failed because its server takes no writes. It has then written nothing. */
export function isReadOnly(error: unknown): boolean {
  return sqlState(error) === READ_ONLY || touchesUnloggedOnStandby(error);
}

/** The error that a server would send, for one that was found to be read-only without a write. */
export function readOnlyRefusal(): ServerError {
  return new ServerError(READ_ONLY, new Error("transaction_read_only is on"));
}

/**
 * A standby has no unlogged tables. Its planner refuses a statement on one as "not supported",
 * before a write could be refused. The name of the routine identifies that error in every language.
 */
function touchesUnloggedOnStandby(error: unknown): boolean {
  if (error instanceof OutboxError) return touchesUnloggedOnStandby(error.cause);
  if (!(error instanceof ServerError) || error.sqlState !== "0A000") return false;
  return (error.cause as { readonly routine?: string }).routine === "get_relation_info";
}
