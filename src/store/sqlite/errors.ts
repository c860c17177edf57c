/**
 * Turns errors of SQLite into errors that tell a person what to do. Nothing outside this directory
 * knows SQLite's codes. This module is loaded only after an error, and by `status`.
 */
import { OutboxError, type OutboxErrorOptions, type ErrorKind } from "../../core/errors.ts";
import { quoted } from "../../core/text.ts";
import { isFull, isReadOnly, refusesNewFile, tryStats } from "../../platform/files.ts";
import { fileSizeLimit } from "../../platform/linux.ts";
import type { DriverOption } from "./driver.ts";
import { applicationFault } from "./file/application_fault.ts";
import { irregular, NAME_A_FILE } from "./file/file.ts";
import { DEFINITIONS, SCHEMA } from "./schema.ts";
import { repairable } from "./repair.ts";
import { isOurName } from "./revisions.ts";
import { RAISED } from "../raised_errors.ts";
import { invalidSchema, restoreHint } from "../schema_errors.ts";
import { companionsOf } from "./file/site.ts";
import { extendedCode, sqliteCode } from "./sqlite.ts";
import { orNull } from "../../platform/system.ts";
import { accessSync, constants, realpathSync } from "node:fs";
import { basename, dirname } from "node:path";

/**
 * Turns a SQLite error into an OutboxError. Returns all other errors as they are.
 * @param source the connection or its driver, to look for the cause in an application's triggers
 */
export function asOutboxError(error: unknown, path: string, source?: DriverOption): unknown {
  if (error instanceof OutboxError) return error;
  const code = sqliteCode(error);
  if (code === null || !(error instanceof Error)) return error;

  if (TOO_OLD.test(error.message)) {
    const message = `database ${path}: outbox needs SQLite 3.41 or later (${error.message})`;
    const isApple = process.platform === "darwin" && "bun" in process.versions;
    const hint = isApple
      ? "Bun uses Apple's SQLite, so update to macOS 14.2 or later"
      : "update your SQLite client";
    return new OutboxError("settings", message, hint, { cause: error });
  }

  const ofApplication = source === undefined ? null : applicationFault(error, path, source);
  if (ofApplication !== null) return ofApplication;

  const mismatch = code === ERROR ? schemaMismatch(error.message) : null;
  if (mismatch !== null)
    return (mismatch.isRepairable ? repairable : invalidSchema)(path, mismatch.why, error);

  const options = { cause: error, limitedTo: limitOf(code) };
  const found = causeIn(extendedCode(error) ?? code, path);
  if (found !== null) return errorOf(found, path, options);

  const [kind, what, hint] = isFromApplication(error, code)
    ? REJECTED_BY_APPLICATION
    : (situations(path)[code] ?? BUG);
  // For `busy`, SQLite's message adds nothing. Otherwise it may name the table or rule that
  // matters.
  const words = kind === "busy" ? "" : ` (${error.message})`;
  return new OutboxError(kind, `database ${path}: ${what}${words}`, hint, options);
}

/** Before 3.41, JSON functions need a trusted schema. Before 3.38, our syntax is unknown. */
const TOO_OLD = /unsafe use of (?:json_|->)|near "(?:>>?|STRICT)": syntax|table option: STRICT/;

/** Codes of errors that may be transient: IOERR, FULL, CANTOPEN and PROTOCOL (locking). */
const TRANSIENT = [10, 13, 14, 15];

function limitOf(code: number): OutboxErrorOptions["limitedTo"] {
  if (code === CONSTRAINT) return "this write";
  return TRANSIENT.includes(code) ? "this moment" : undefined;
}

// SQLite's primary result codes. An extended code has its primary code in the lowest byte.
const ERROR = 1;
const PERM = 3;
const READONLY = 8;
const IOERR = 10;
const CANTOPEN = 14;
const CONSTRAINT = 19;
const AUTH = 23;
const NOTADB = 26;

const CHECK_PERMISSIONS = "check the owner and permissions of the file and its directory";

/** The error kind, description and hint for SQLite's primary result codes. */
const situations = (path: string): Record<number, readonly [ErrorKind, string, string]> => ({
  3: ["permission", "permission denied", CHECK_PERMISSIONS],
  5: ["busy", "another process holds the write lock", "try again"],
  6: ["busy", "a table is locked", "try again"],
  7: ["busy", "out of memory", "try again"],
  8: ["permission", "the file is not writable", CHECK_PERMISSIONS],
  10: ["io", "I/O error", "check the disk, then run `PRAGMA integrity_check`"],
  11: ["io", "the file is corrupt", restoreHint(path)],
  13: ["io", "the disk is full", "free up disk space"],
  14: ["io", "the file cannot be opened", "check that the path exists and is readable"],
  15: ["io", "file locking failed", "try again"],
  18: ["data", "a value is too large", "reduce the size of the message"],
  23: ["permission", "permission denied", CHECK_PERMISSIONS],
  26: [
    "io",
    "not a SQLite database",
    `choose another path, move the existing file, or ${restoreHint(path)}`,
  ],
});

const BUG = ["bug", "a statement failed", "please report this bug"] as const;
const REJECTED_BY_APPLICATION = [
  "io",
  "a custom trigger or constraint rejected the write",
  "check your application's triggers and constraints",
] as const;

/**
 * Whether the error comes from a constraint or trigger of the application that owns the database.
 * Outbox's own errors name one of its tables or constraints, or begin with `dispatch:`.
 */
function isFromApplication({ message }: Error, code: number): boolean {
  if (code !== CONSTRAINT) return false;
  const check = /^CHECK constraint failed: (.+)$/.exec(message)?.[1];
  if (check !== undefined) return !SCHEMA.match(/(?<=CONSTRAINT )\w+/g)?.includes(check);
  if (message.startsWith(RAISED.prefix)) return false;
  const tables = message.match(/\b\w+(?=\.\w)/g) ?? [];
  return !tables.some(isOurName);
}

/**
 * Says which part of our schema is missing, or does not belong to it. Null if the message is about
 * something else.
 */
function schemaMismatch(message: string): { why: string; isRepairable: boolean } | null {
  const [, type, missing] = /^no such (table|column|index): (?:main\.)?(.+)$/.exec(message) ?? [];
  if (missing !== undefined) {
    const isOurs = type === "column" ? isInOurSchema(missing) : isOurName(missing);
    return isOurs ? { why: `${missing} is missing`, isRepairable: isViewOrIndex(missing) } : null;
  }

  const [, table, column] =
    /^table ((?:main\.)?\w+) has no column named (\S+)$/.exec(message) ?? [];
  if (table !== undefined && isOurName(table.replace("main.", "")))
    return { why: `${table}.${column} is missing`, isRepairable: false };

  // A migration found something that its schema version should not have yet.
  const extra =
    /^(?:table|index|trigger|view|there is already an? \w+ named) (\S+)(?: already exists)?$/.exec(
      message,
    )?.[1];
  if (extra === undefined) return null;
  return { why: `${extra} is unexpected in this schema version`, isRepairable: false };
}

/** Whether this part of the schema holds no data. */
function isViewOrIndex(name: string): boolean {
  return DEFINITIONS.some((part) => part.name === name && part.type !== "trigger");
}

/** Whether the name, without its qualifier, occurs as a word in the SQL of outbox's schema. */
function isInOurSchema(name: string): boolean {
  const last = name.split(".").at(-1) ?? "";
  return new Set<string>(SCHEMA.replace(/--.*/g, "").match(/\w+/g)).has(last);
}

/** The kind of the error, its cause and the fix. `what` follows the words "database PATH". */
type Cause = readonly [
  kind: ErrorKind,
  what: string,
  hint: string,
  fix?: OutboxErrorOptions["fix"],
];

function errorOf(
  [kind, what, hint, fix]: Cause,
  path: string,
  options: OutboxErrorOptions = {},
): OutboxError {
  return new OutboxError(kind, `database ${path}${what}`, hint, { ...options, fix });
}

/** Returns the error that a write would get from the files beside the database, or null. */
export function companionError(path: string): OutboxError | null {
  const cause = companionsDenied(path);
  return cause === null ? null : errorOf(cause, path);
}

/** SQLite cannot enlarge the memory that the handles of a database share. */
const IOERR_SHMSIZE = IOERR | (19 << 8);
/**
 * A file this close to the size limit counts as full, because one transaction may be this large.
 */
const NEAR_LIMIT_BYTES = 512 * 1_048_576;

/**
 * Looks at the files for the cause of an error, where SQLite reports only its consequence. Opens no
 * database file, because closing it would drop SQLite's locks.
 * @param errno the extended code of SQLite
 * @returns null if the files show no cause
 */
function causeIn(errno: number, path: string): Cause | null {
  const code = errno & 0xff;
  if (code === IOERR || code === CANTOPEN || code === NOTADB) {
    const what = irregular(tryStats(path));
    if (what !== null) return ["io", ` ${what}`, NAME_A_FILE];
  }

  if (code === IOERR || code === CANTOPEN) {
    const noRoom = outOfRoom(errno, path);
    if (noRoom !== null) return noRoom;
  }

  if (![PERM, READONLY, CANTOPEN, AUTH].includes(code)) return null;
  return isReadOnly(dirname(path))
    ? ["io", ": the file system is read-only", "remount it read-write"]
    : companionsDenied(path);
}

function outOfRoom(errno: number, path: string): Cause | null {
  const limit = fileSizeLimit();
  if ((errno & 0xff) === IOERR && limit !== null && largest(path) + NEAR_LIMIT_BYTES > limit)
    return [
      "io",
      `: the file size limit of ${limit} bytes was reached`,
      "raise or remove the limit with `ulimit -f`",
    ];
  return errno === IOERR_SHMSIZE || isFull(dirname(path)) || refusesNewFile(dirname(path))
    ? ["io", ": the disk is full", "free up disk space"]
    : null;
}

function largest(path: string): number {
  return Math.max(...[path, ...companions(path)].map((each) => tryStats(each)?.size ?? 0));
}

/**
 * Finds files beside the database that this user may not write, although the database itself is
 * writable. SQLite creates them with the mode of the database. A later chmod of the database alone
 * does not change them.
 */
function companionsDenied(path: string): Cause | null {
  if (!canReadAndWrite(path)) return null;
  const denied = companions(path).filter(
    (each) => tryStats(each) !== null && !canReadAndWrite(each),
  );
  if (denied.length === 0) return null;

  const user = process.getuid?.();
  const names = denied.map(quoted).join(" ");
  // Files that are not this user's belong to root. Those of other users are refused earlier.
  const fix = denied.every((each) => tryStats(each)?.uid === user)
    ? { label: "Fix permissions", command: `chmod 600 ${names}` }
    : { label: "Restore ownership", command: `sudo chown ${user} ${names}` };
  return [
    "permission",
    `: cannot write to ${denied.map((each) => basename(each)).join(" and ")}`,
    fix.command,
    fix,
  ];
}

function companions(path: string): readonly string[] {
  return companionsOf(orNull(() => realpathSync(path)) ?? path);
}

function canReadAndWrite(path: string): boolean {
  try {
    accessSync(path, constants.R_OK | constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
