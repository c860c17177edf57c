/**
 * The errors of the program. A situation that a person can fix is an `OutboxError` with a kind and
 * a hint. A bug is an `invariant` that does not hold. `cli/exit.ts` turns each kind into an exit
 * code.
 */

export type ErrorKind =
  | "no" // the answer is no: not found, no database, refused by status
  | "usage" // a flag, a number, a duration or a time that cannot be read
  | "data" // a body, batch line, key, kind, destination or path that cannot be accepted
  | "bug" // a mistake in this program
  | "io" // disk full, I/O error, corrupt, not an outbox file
  | "busy" // another process holds the database; asking again later is right
  | "permission" // owner, mode, access
  | "settings"; // the settings file, or a schema newer than this binary

/** Why a database cannot be opened, as data from which `status` builds its own message. */
export type About =
  /**
   * `sudo`: the user, as `sudo -u` needs it. `takeBack`: the command by which the caller becomes
   * the owner again; null if the database does not lie in a directory of the caller.
   */
  | {
      readonly is: "of another user";
      readonly name: string;
      readonly sudo: string;
      readonly takeBack: string | null;
    }
  /** `remedy` is the command that keeps other users out; null if it would have side effects. */
  | { readonly is: "open to others"; readonly path: string; readonly remedy: string | null }
  /** A database on a server has no outbox. */
  | { readonly is: "not installed" }
  /** The schema is older or newer than the one of this program. */
  | { readonly is: "older" | "newer" };

export interface OutboxErrorOptions extends ErrorOptions {
  readonly about?: About | undefined;
  /**
   * `this write`: other writes may succeed. `this moment`: a later try may succeed. Without this,
   * the error lasts until somebody fixes its cause.
   */
  readonly limitedTo?: "this write" | "this moment" | undefined;
  /** The message without the server's own words, which may differ each time the error occurs. */
  readonly gist?: string | undefined;
  /**
   * Whether only a standby answers, so that the error lasts until a promotion.
   * @internal
   */
  readonly isStandby?: boolean | undefined;
  /**
   * The hint for users of the library, if the usual one names a flag or a setting.
   * @internal
   */
  readonly libraryHint?: string | undefined;
  /**
   * Set if the hint has a shell command. `status` shows this instead of the hint, so that the
   * command has a line of its own. `note` is the rest of the hint, as a sentence.
   * @internal
   */
  readonly fix?:
    { readonly label: string; readonly command: string; readonly note?: string } | undefined;
}

/** A situation that a person can fix. The message says what was attempted and with what. */
export class OutboxError extends Error {
  override readonly name = "OutboxError";
  readonly kind: ErrorKind;
  /** What to do next, in the imperative. Empty when the message already says it. */
  readonly hint: string;
  /** See `OutboxErrorOptions`. */
  readonly limitedTo: OutboxErrorOptions["limitedTo"];
  readonly about: About | undefined;
  /** See `OutboxErrorOptions`. */
  readonly gist?: string | undefined;
  /** @internal */
  declare readonly isStandby?: boolean;
  /** @internal */
  declare readonly libraryHint?: string;
  /** @internal */
  declare readonly fix?: OutboxErrorOptions["fix"];
  constructor(kind: ErrorKind, message: string, hint = "", options: OutboxErrorOptions = {}) {
    super(message, options);
    this.kind = kind;
    this.hint = hint;
    this.limitedTo = options.limitedTo;
    this.about = options.about;
    this.gist = options.gist;
    // Not enumerable, so that a printed error shows one hint.
    Object.defineProperty(this, "libraryHint", { value: options.libraryHint });
    Object.defineProperty(this, "fix", { value: options.fix });
    Object.defineProperty(this, "isStandby", { value: options.isStandby });
  }
}

/**
 * Whether a sound database refuses one write. The cause may be a row that somebody changed by hand,
 * or a trigger or constraint of the program that owns the file. Other writes may succeed.
 */
export function isRefusal({ kind, limitedTo }: OutboxError): boolean {
  return kind === "data" || kind === "bug" || limitedTo === "this write";
}

/**
 * Codes of system errors that may be transient: the machine is out of space, memory or file
 * descriptors, or a disk fails for a moment.
 */
const PASSING = ["EDQUOT", "EIO", "EMFILE", "ENFILE", "ENOMEM", "ENOSPC"];

/**
 * Whether the error keeps a database unusable until somebody fixes its cause. A retry would give
 * the same error.
 */
export function isLasting({ kind, limitedTo, cause }: OutboxError): boolean {
  if (kind === "permission" || kind === "settings") return true;
  return kind === "io" && limitedTo !== "this moment" && !PASSING.includes(refusedCode(cause));
}

/** States what must always hold. If it does not hold, the program has a bug. */
export function invariant(condition: unknown, what: string): asserts condition {
  if (!condition) throw new OutboxError("bug", `internal error: ${what}`, "please report this bug");
}

/**
 * Descriptions of system error codes. Most people do not know codes such as ENOTDIR, and the
 * runtime's own message quotes the system call.
 */
const WORDS: Readonly<Record<string, string>> = {
  EACCES: "permission denied",
  EBADF: "bad file descriptor",
  EBUSY: "resource busy",
  EDQUOT: "disk quota exceeded",
  EEXIST: "file already exists",
  EFBIG: "file too large",
  EIO: "input/output error",
  EISDIR: "is a directory",
  ELOOP: "too many levels of symbolic links",
  EMFILE: "too many open files",
  ENAMETOOLONG: "file name too long",
  ENFILE: "too many open files in system",
  ENODEV: "no such device",
  ENOENT: "no such file or directory",
  ENOMEM: "out of memory",
  ENOSPC: "no space left on device",
  ENOTDIR: "not a directory",
  ENXIO: "no such device or address",
  EOPNOTSUPP: "operation not supported",
  EPERM: "operation not permitted",
  EROFS: "read-only file system",
  ETXTBSY: "text file busy",
};

/** Returns the code of a system error, for example `ENOENT`; empty if the error has none. */
export function refusedCode(error: unknown): string {
  return error instanceof Error && "code" in error && typeof error.code === "string"
    ? error.code
    : "";
}

/**
 * Returns the reason of a system error as a part of a sentence.
 * @example refusedWords(error) === "not a directory"
 */
export function refusedWords(error: unknown): string {
  const code = refusedCode(error);
  return WORDS[code] ?? (code === "" ? "unknown error" : `system error (${code})`);
}

/** Whether the owner or the mode of a file caused the error, and not the disk or its mount. */
export function isDenied(error: unknown): boolean {
  return ["EACCES", "EPERM"].includes(refusedCode(error));
}
