/**
 * Finds the program of a command as a shell does, or says why it cannot be started. It starts
 * nothing.
 */
import { refusedCode } from "../../core/errors.ts";
import { escapeControls } from "../../core/text.ts";

/** Searched if PATH is not set. Every Unix keeps the programs of POSIX there. */
const DEFAULT_PATH = "/usr/bin:/bin";

export type LookUp =
  | { readonly kind: "found"; readonly path: string }
  | { readonly kind: "fault"; readonly error: string };

/**
 * Finds a program, or says why it cannot be started. Skips entries of PATH that are empty or
 * relative: some shells take them for the current directory, which differs from runner to runner.
 * @param argv0 a path if it has a slash, else a name to find in the PATH of `env`
 */
export function lookUp(argv0: string, env: Readonly<Record<string, string | undefined>>): LookUp {
  const found = find(argv0, env);
  return found.kind === "found" ? found : { kind: "fault", error: found.error };
}

/** Like `LookUp`, but tells a missing program from a file that cannot be executed. */
export type ProgramSearchResult =
  | { readonly kind: "found"; readonly path: string }
  | {
      readonly kind: "missing" | "refused";
      /** The full message, with the PATH that was searched. */
      readonly error: string;
      /** The same message in a few words. */
      readonly reason: string;
      /** The file that only lacks permission to execute it; null if there is none. */
      readonly locked: string | null;
    };

export function find(
  argv0: string,
  env: Readonly<Record<string, string | undefined>>,
): ProgramSearchResult {
  if (argv0 === "") return missing("the command is an empty string");
  if (argv0.includes("\0"))
    return missing(`the command ${JSON.stringify(argv0)} contains a NUL byte`);

  if (argv0.includes("/")) {
    const problem = problemWith(argv0);
    if (problem === null) return { kind: "found", path: argv0 };
    const error = `${argv0} ${problem}`;
    return problem === MISSING
      ? missing(error, `${argv0} does not exist`)
      : refused(argv0, problem, error);
  }

  const path = env["PATH"] || DEFAULT_PATH;
  let near: { readonly path: string; readonly problem: string } | null = null;
  for (const directory of path.split(":")) {
    if (!directory.startsWith("/")) continue;
    const candidate = `${directory.replace(/(?<!\/)\/+$/, "")}/${argv0}`;
    const problem = problemWith(candidate);
    if (problem === null) return { kind: "found", path: candidate };
    if (problem !== MISSING) near ??= { path: candidate, problem };
  }

  const error = `command "${argv0}" not found in PATH (${path}${env["PATH"] ? "" : ", the default"})`;
  if (near === null) return missing(error, `command ${argv0} not found in PATH`);
  return refused(near.path, near.problem, `${error}; ${near.path} ${near.problem}`);
}

const MISSING = "does not exist (ENOENT)";
const LOCKED = "is not executable by this user (EACCES)";

function missing(error: string, reason = error): ProgramSearchResult {
  return { kind: "missing", error, reason, locked: null };
}

function refused(path: string, problem: string, error: string): ProgramSearchResult {
  const isLocked = problem === LOCKED;
  return {
    kind: "refused",
    error,
    reason: `${path} ${isLocked ? "is not executable" : problem}`,
    locked: isLocked ? path : null,
  };
}

/** Says why this file cannot be executed; null if it can. */
function problemWith(path: string): string | null {
  const { accessSync, constants, statSync } = process.getBuiltinModule("node:fs");
  try {
    if (!statSync(path).isFile()) return "is not a file";
    accessSync(path, constants.X_OK);
    return problemWithText(beginning(path));
  } catch (error) {
    const code = refusedCode(error);
    if (code === "ENOENT" || code === "ENOTDIR") return MISSING;
    return code === "EACCES" ? LOCKED : `cannot be accessed (${code || String(error)})`;
  }
}

/**
 * Says why a script cannot be started, judging by its first line. Null if the file is a binary, is
 * unreadable, or has a valid first line.
 */
function problemWithText(bytes: Uint8Array | null): string | null {
  // A file with a NUL is a binary: a program, or data for an interpreter that the system has
  // registered.
  if (bytes === null || bytes.indexOf(0) !== -1) return null;

  const head = Buffer.from(bytes).toString("latin1");
  if (!head.startsWith("#!")) return NO_SCRIPT;
  const interpreter = /^#![ \t]*(\/[^ \t\n]*)[ \t\n]/.exec(head)?.[1];
  if (interpreter === undefined || exists(interpreter)) return null;
  // With CR LF line ends, the interpreter's name is "/bin/sh\r", so the message escapes it.
  return `cannot be started: #! interpreter not found (ENOENT): ${escapeControls(interpreter)}`;
}

/** Describes ENOEXEC, the system's error for such a file. */
export const NO_SCRIPT =
  "cannot be started: unsupported binary format or missing #! line (ENOEXEC)";

function beginning(path: string): Uint8Array | null {
  const { closeSync, openSync, readSync } = process.getBuiltinModule("node:fs");
  const head = Buffer.alloc(LONGEST_FIRST_LINE);
  try {
    const descriptor = openSync(path, "r");
    try {
      return head.subarray(0, readSync(descriptor, head, 0, head.length, 0));
    } finally {
      closeSync(descriptor);
    }
  } catch {
    return null; // a file can be executable but not readable
  }
}
/** Linux reads this many bytes of a first line. */
const LONGEST_FIRST_LINE = 256;

function exists(path: string): boolean {
  try {
    process.getBuiltinModule("node:fs").statSync(path);
    return true;
  } catch (error) {
    return refusedCode(error) !== "ENOENT";
  }
}
