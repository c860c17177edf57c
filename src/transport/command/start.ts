/** Starts a command. If that fails, says what the failure means for the message. */
import { accessSync, constants, statSync } from "node:fs";
import { ELEMENT_LIMIT } from "../../core/template.ts";
import type { Outcome } from "../../core/dispatch.ts";
import { isDenied, refusedCode } from "../../core/errors.ts";
import { lookUp, NO_SCRIPT } from "./look_up.ts";

/** One command to run. The template is already expanded. */
export interface Job {
  /** Element 0 is the program: a path, or a name to look up in the PATH of `env`. */
  readonly argv: readonly string[];
  /** The words before a message was put in. Secrets among them are hidden in the output. */
  readonly template?: readonly string[];
  /** The whole environment of the command. */
  readonly env: Readonly<Record<string, string>>;
  /** Bytes for its stdin; empty for no stdin. */
  readonly stdin: Uint8Array;
  readonly cwd: string;
  /** Time from the start to SIGTERM. */
  readonly timeoutMs: number;
  /** How many bytes of output to keep, head and tail together. */
  readonly outputLimit: number;
  /** Exit codes that reject the dispatch: another attempt would be pointless. */
  readonly permanentExitCodes: readonly number[];
}

export type Child = Bun.Subprocess<"ignore" | Uint8Array, "pipe", "pipe">;

/**
 * Starts the job in a session and process group of its own, with only the three standard streams
 * open. Never throws. Uses `/` if the working directory is gone.
 */
export function start(job: Job): Child | Outcome {
  const [name = ""] = job.argv;
  // An absolute path needs no search, so the file is examined only to explain a failure.
  const started = name.startsWith("/") ? startFile(name, job) : null;
  if (started !== null && !("kind" in started)) return started;
  const found = lookUp(name, job.env);
  if (found.kind === "fault") return found;
  return started ?? startFile(found.path, job);
}

function startFile(path: string, job: Job): Child | Outcome {
  const [name = "", ...rest] = job.argv;
  const refused = unpassable(job);
  if (refused !== null) return refused;

  try {
    return Bun.spawn([path, ...rest], {
      argv0: name,
      cwd: job.cwd,
      env: { ...job.env },
      stdin: job.stdin.length === 0 ? "ignore" : job.stdin,
      stdout: "pipe",
      stderr: "pipe",
      // Otherwise Bun may buffer a flood until the pipe is empty: gigabytes on a busy machine.
      lazy: true,
      detached: true,
    });
  } catch (error) {
    if (job.cwd === "/" || canEnter(job.cwd)) return notStarted(error, path);
  }

  // The system reports a missing directory as a missing command (ENOENT), so try again in `/`.
  return startFile(path, { ...job, cwd: "/" });
}

/**
 * Says why these values can never be passed to a program; null if they can. A bad value of the
 * message rejects that message. A bad value of the settings is a fault of the route.
 */
function unpassable(job: Job): Outcome | null {
  for (const [index, element] of job.argv.entries()) {
    if (index === 0) continue;
    if (element.includes("\0")) return rejected(`argument ${index} contains a NUL byte`);
    const size = Buffer.byteLength(element);
    if (size > ELEMENT_LIMIT)
      return rejected(
        `argument ${index} is too long (${size} bytes, limit ${ELEMENT_LIMIT}); ${USE_STDIN}`,
      );
  }

  for (const [name, value] of Object.entries(job.env)) {
    const problem = problemWithVariable(name, value);
    if (problem === null) continue;
    const error = `environment variable ${name} ${problem}`;
    return name.startsWith("OUTBOX_") ? rejected(error) : { kind: "fault", error };
  }
  return null;
}

function problemWithVariable(name: string, value: string): string | null {
  if (value.includes("\0")) return "contains a NUL byte";
  const size = Buffer.byteLength(name) + 1 + Buffer.byteLength(value);
  return size > ELEMENT_LIMIT
    ? `is too long (${size} bytes with its name, limit ${ELEMENT_LIMIT})`
    : null;
}

const USE_STDIN = "remove {payload}, {body} and {text} from the template to use stdin";

type NotStarted = Extract<Outcome, { kind: "fault" | "rejected" | "released" }>;

function rejected(error: string): NotStarted {
  return { kind: "rejected", report: null, error };
}

/**
 * Says what an error at the start means for the message. Exported for a test with a table of
 * errors, because most of them cannot be provoked.
 */
export function notStarted(error: unknown, path: string): NotStarted {
  const code = refusedCode(error);
  const cannot = `${path} cannot be started`;
  const fault = (why: string): NotStarted => ({ kind: "fault", error: `${why} (${code})` });

  // `lookUp` reports a missing file, so this is about its interpreter.
  if (["ENOENT", "ENOTDIR"].includes(code)) return fault(`${cannot}: #! interpreter not found`);
  if (code === "ENOEXEC") return { kind: "fault", error: `${path} ${NO_SCRIPT}` };
  if (isDenied(error))
    return fault(`${cannot}: permission denied for the file or its #! interpreter`);
  if (code === "ETXTBSY") return fault(`${cannot}: the file is open for writing`);
  if (["EISDIR", "ELOOP", "ENAMETOOLONG"].includes(code)) return fault(cannot);

  if (code === "E2BIG")
    return rejected(`arguments and environment exceed the system limit (${code}); ${USE_STDIN}`);
  if (["EMFILE", "ENFILE", "EAGAIN", "ENOMEM"].includes(code))
    return { kind: "released", error: `cannot start another process (${code})`, exhausted: true };
  return rejected(`${cannot}: ${error instanceof Error ? error.message : code}`);
}

function canEnter(directory: string): boolean {
  try {
    accessSync(directory, constants.X_OK);
    return statSync(directory).isDirectory();
  } catch {
    return false;
  }
}
