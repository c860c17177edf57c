/** Turns the errors of the server and of the network into errors that say what to do. */
import {
  OutboxError,
  type OutboxErrorOptions,
  refusedCode,
  type Trouble,
} from "../../core/errors.ts";
import { ServerError } from "./driver.ts";

interface Meaning {
  /** Matches a SQLSTATE, or the code of an error that does not come from the server. */
  readonly codes: RegExp;
  readonly kind: Trouble;
  readonly what: string;
  readonly hint: string;
  readonly limitedTo?: OutboxErrorOptions["limitedTo"];
}

const AWAY: Meaning = {
  codes: /^(?:08|57P|25P0[34]|53300)/,
  kind: "busy",
  what: "cannot be reached",
  hint: "check the address and that the server runs, or try again later",
};

const REFUSED: Omit<Meaning, "codes"> = {
  kind: "io",
  what: "refuses a statement",
  hint: "look for triggers, constraints or rows that others have added or changed",
  limitedTo: "this write",
};

/** The first one that matches counts. */
const MEANINGS: readonly Meaning[] = [
  AWAY,
  {
    codes: /^25006/,
    kind: "busy",
    what: "takes no writes",
    hint: "name the primary server in the address, or try again later",
  },
  { codes: /^(?:55P03|40)/, kind: "busy", what: "is locked by another process", hint: "try again" },
  { codes: /^57014/, kind: "busy", what: "takes too long", hint: "try again" },
  {
    codes: /^53/,
    kind: "io",
    what: "is out of room",
    hint: "free disk space or memory on its server",
    limitedTo: "this moment",
  },
  {
    codes: /^(?:58|XX)/,
    kind: "io",
    what: "fails",
    hint: "look at the log of its server",
    limitedTo: "this moment",
  },
  {
    codes: /^28|AUTHENTICATION|PASSWORD|SASL/,
    kind: "permission",
    what: "refuses the login",
    hint: "check the user, and the password in the settings, PGPASSWORD or ~/.pgpass",
  },
  {
    codes: /^42501/,
    kind: "permission",
    what: "does not let this role do that",
    hint: "ask its owner, who grants rights with: outbox migrate --grant ROLE enqueue|run|look",
  },
  {
    codes: /TLS_NOT_AVAILABLE/,
    kind: "permission",
    what: "offers no encryption",
    hint: "turn TLS on there, or add ?sslmode=disable to the address if you trust the network",
  },
  {
    codes: /CERT|UNABLE_TO_VERIFY|ERR_BORINGSSL|ERR_OSSL/,
    kind: "permission",
    what: "has a certificate that cannot be trusted",
    hint: "check the host name, and name the issuer with ?sslrootcert=FILE",
  },
  {
    codes: /^3D000/,
    kind: "io", // as for a missing directory: no enqueue creates it
    what: "is not on its server",
    hint: "check the address, or create the database with createdb",
  },
  {
    codes: /^(?:3F000|42P01|42703|42704|42883)/,
    kind: "io",
    what: "is not a whole outbox database",
    hint: "restore it from a copy",
  },
  { codes: /^(?:22|54)/, kind: "data", what: "cannot take a value", hint: "" },
];

/** @param address has no password */
export function asTrouble(error: unknown, address: string): OutboxError {
  if (error instanceof OutboxError) return error;
  const state = sqlState(error);
  const said = error instanceof Error ? error.message : String(error);
  const code = state === "08P01" ? poolerState(said) : (state ?? refusedCode(error));
  const { kind, what, hint, limitedTo } =
    MEANINGS.find(({ codes }) => codes.test(code)) ?? (state === null ? AWAY : REFUSED);
  const message = `database ${address} ${what} (${said})`;
  return new OutboxError(kind, message, hint, { cause: error, limitedTo });
}

/** PgBouncer has one SQLSTATE for all of its errors. Returns the one that a server would send. */
function poolerState(said: string): string {
  if (/authentication failed|no such user/.test(said)) return "28000";
  return said.includes("no such database") ? "3D000" : "08P01";
}

/** Returns the SQLSTATE of an error, or of its cause. Null if the server did not send it. */
export function sqlState(error: unknown): string | null {
  if (error instanceof OutboxError) return sqlState(error.cause);
  return error instanceof ServerError ? error.sqlState : null;
}

/** Whether a new connection may do better: this one is broken, or its server takes no writes. */
export function endsConnection(error: unknown): boolean {
  const state = sqlState(error);
  return state === null || state === "25006" || AWAY.codes.test(state);
}
