/** The meaning of each exit code, for commands, help, documents and tests. */
import type { ErrorKind } from "../core/errors.ts";

interface Meaning {
  readonly code: number;
  /** One sentence for help and README, without a full stop. */
  readonly sentence: string;
}

export const OK = 0;

/** The exit code of each kind of error. A new kind does not compile until it has one. */
const BY_ERROR_KIND = {
  no: { code: 1, sentence: "Not found, operation refused or check failed" },
  usage: { code: 2, sentence: "Invalid usage: flag, number, duration or time" },
  data: { code: 65, sentence: "Invalid data: body, batch line, key, kind, destination or path" },
  bug: { code: 70, sentence: "Internal error (a bug in outbox)" },
  io: {
    code: 74,
    sentence: "I/O error: disk full, or database unavailable, corrupt or unrecognised",
  },
  busy: { code: 75, sentence: "Busy or timed out; the only code that scripts should retry" },
  permission: { code: 77, sentence: "Permission denied, or unsafe file owner or mode" },
  settings: {
    code: 78,
    sentence: "Invalid settings, or the database needs a migration or a newer outbox",
  },
} as const satisfies Record<ErrorKind, Meaning>;

/** @example exitCode("busy") === 75 */
export function exitCode(kind: ErrorKind): number {
  return BY_ERROR_KIND[kind].code;
}

/** The exit codes after a signal, as in a shell: 128 plus the number of the signal. */
export const SIGNALLED = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 } as const;

/** Returns the exit code of a command that this signal stopped. */
export function interruptedCode({ reason }: AbortSignal): number {
  return reason === "SIGINT" ? SIGNALLED.SIGINT : SIGNALLED.SIGTERM;
}

/** Every exit code of outbox, in ascending order. */
export const EXIT_CODES: readonly Meaning[] = [
  { code: OK, sentence: "Success" },
  ...Object.values(BY_ERROR_KIND),
  { code: SIGNALLED.SIGINT, sentence: "Interrupted by SIGINT" },
  { code: SIGNALLED.SIGTERM, sentence: "Terminated by SIGTERM" },
];
