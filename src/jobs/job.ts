/** A job of `outbox exec`: what identifies it, and what its flags ask for. */
import { JOB_KEY, OVERDUE_KEY_END } from "../core/stored_text.ts";
import type { RunResult } from "./problems.ts";
import { users } from "../platform/files.ts";
import { sha256 } from "../platform/hash.ts";
import { orNull } from "../platform/system.ts";
import { ownName } from "../platform/users.ts";
import type { JobRun } from "./process/run_job.ts";
import type { HostProcess } from "../app/context.ts";
import { type KnownHost, rememberHost } from "./host.ts";
import { JobStateFile } from "./state.ts";

export const QUOTE_MODES = ["auto", "all", "none"] as const;

export interface JobFlags {
  readonly name: string | undefined;
  readonly reportsAlways: boolean;
  readonly graceS: number;
  /** Undefined without `--overdue`, which leaves the alert its own period. */
  readonly overdueS: number | "off" | undefined;
  readonly remindS?: number | undefined;
  /** The exit codes besides 0 that count as a success. */
  readonly okCodes?: readonly number[] | undefined;
  readonly quote?: (typeof QUOTE_MODES)[number] | undefined;
  readonly kind: string | undefined;
  readonly to: string | undefined;
}

export interface JobKeys {
  /** The name of its state file. It is a hash, so that no argument is stored. */
  readonly id: string;
  /** The host name in the keys of its messages. */
  readonly keyHost: string;
  /** The ordering key and the dedup key of its reports. */
  readonly reportKey: string;
  /** The dedup key of its overdue alert. */
  readonly alertKey: string;
}

export interface MonitoredJob extends JobFlags, JobKeys {
  readonly command: readonly string[];
  /** The name, or else that of the program. */
  readonly label: string;
  readonly host: KnownHost;
  readonly user: string;
}

/** The longest name in bytes, which leaves room for the output in every service's message. */
export const NAME_LIMIT = 200;

/** The job's name, or else its directory and its words. */
type JobIdentity = string | readonly string[];

export function monitoredJob(
  flags: JobFlags,
  command: readonly string[],
  run: JobRun,
  process: HostProcess,
  host: KnownHost = rememberHost(process),
): MonitoredJob {
  const { cwd, uid, env } = process;
  return {
    ...flags,
    ...adoptJob(host, flags.name ?? [cwd, ...command], process),
    command,
    label: flags.name ?? programName(command, run),
    host,
    get user() {
      return ownName(uid, users(), env);
    },
  };
}

/** Returns a named job between its runs, when neither its flags nor its command are known. */
export function idleJob(
  name: string,
  keys: JobKeys,
  host: KnownHost,
  { uid, env }: HostProcess,
): MonitoredJob {
  const flags = {
    name,
    reportsAlways: false,
    graceS: 0,
    overdueS: undefined,
    kind: undefined,
    to: undefined,
  };
  return { ...flags, ...keys, command: [], label: name, host, user: ownName(uid, users(), env) };
}

export function jobKeys(host: string, uid: number, identity: JobIdentity): JobKeys {
  const id = sha256(JSON.stringify([host, uid, identity])).slice(0, 16);
  return { id, keyHost: host, reportKey: JOB_KEY + id, alertKey: JOB_KEY + id + OVERDUE_KEY_END };
}

/**
 * Returns the keys of a job of this host.
 *
 * Its file lies under the host's first name, where it is found after any rename. 0.10.0 went by the
 * present name, so a job without a file under the first name may have one under that.
 *
 * Its messages keep the host name of the job's own first run, which the file remembers. The host's
 * first name would not do, because machines with one database may all have begun as `localhost`.
 */
export function findJob(host: KnownHost, identity: JobIdentity, process: HostProcess): JobKeys {
  const keysUnder = (name: string): JobKeys => jobKeys(name, process.uid, identity);
  const presentName = host.isNameTaken ? host.firstName : host.name;

  for (const name of new Set([host.firstName, presentName])) {
    const { id } = keysUnder(name);
    const state = new JobStateFile(id, process).read();
    if (typeof state !== "string") return { ...keysUnder(state.keyHost ?? name), id };
  }
  return { ...keysUnder(presentName), id: keysUnder(host.firstName).id };
}

/** Like `findJob`, but moves a file from the present host name to the first one. */
function adoptJob(host: KnownHost, identity: JobIdentity, process: HostProcess): JobKeys {
  const found = findJob(host, identity, process);
  const { id } = jobKeys(host.firstName, process.uid, identity);
  if (found.id === id) return found;

  const older = new JobStateFile(found.id, process);
  const state = older.read();
  // If the file cannot be moved, the job goes on using it.
  orNull(() => {
    if (typeof state === "string") return;
    new JobStateFile(id, process).write({ ...state, keyHost: found.keyHost });
    older.remove();
  });
  return findJob(host, identity, process);
}

function programName(command: readonly string[], { startError }: JobRun): string {
  const path =
    startError === null ? (command[0] ?? "") : missingProgram(command).replace(/.…$/s, "");
  return path.split("/").findLast((part) => part !== "") ?? "job";
}

/** A word that is no program may hold a secret, as in `-- 'mysql -pSECRET'` or `-- TOKEN=1 job`. */
export function missingProgram([word = ""]: readonly string[]): string {
  return word.trim().replace(/([\s=]).*/s, "$1…");
}

/** `timeout` as a command with its first argument, also after `sudo` or within `sh -c`. */
const TIMEOUT_COMMAND = /(?:^|[\s/;&|(])g?timeout\s+[-\d.$"']/;

/** Whether the exit code is the one with which `timeout` says that it has stopped its command. */
export function isTimeLimit({ command }: MonitoredJob, exitCode: number | null): boolean {
  return exitCode === 124 && TIMEOUT_COMMAND.test(command.join(" "));
}

/** A job that fails after `head` has left is `cut_short`, which is no failure of its own. */
export function resultOf({ name, okCodes = [] }: JobFlags, run: JobRun): RunResult {
  // A code of `--ok` is no warning if a signal, a missing program or a closed pipe has caused it.
  const isOwnCode = run.signal === null && run.startError === null && !run.isReaderGone;
  const hasGoodCode = run.code === 0 || (isOwnCode && okCodes.includes(run.code));
  if (hasGoodCode && run.writeError === null) return "succeeded";

  // Under cron, a reader that leaves early has failed, as `gzip` does if it cannot write its file.
  const isUnattended = name !== undefined && !run.hasTerminal;
  return run.isReaderGone && !isUnattended ? "cut_short" : "failed";
}
