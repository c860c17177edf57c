/** A job of `outbox exec`: what identifies it, and what its flags ask for. */
import { JOB_KEY } from "../../core/stored_text.ts";
import type { RunResult } from "../../diagnostics/jobs.ts";
import { users } from "../../platform/files.ts";
import { sha256 } from "../../platform/hash.ts";
import { hostName } from "../../platform/host.ts";
import { nameOf } from "../../platform/users.ts";
import type { JobRun } from "../../transport/command/job.ts";
import type { HostProcess } from "../context.ts";

export const QUOTE_MODES = ["auto", "all", "none"] as const;

export interface JobFlags {
  readonly name: string | undefined;
  readonly reportsAlways: boolean;
  readonly graceS: number;
  readonly overdueS: number | undefined;
  readonly remindS?: number | undefined;
  /** The exit codes besides 0 that count as a success. */
  readonly okCodes?: readonly number[] | undefined;
  readonly quote?: (typeof QUOTE_MODES)[number] | undefined;
  readonly kind: string | undefined;
  readonly to: string | undefined;
}

export interface JobKeys {
  /** A hash, so that no argument is stored. */
  readonly id: string;
  /** The ordering key and the dedup key of its reports. */
  readonly reportKey: string;
  /** The dedup key of its overdue alert. */
  readonly alertKey: string;
}

export interface MonitoredJob extends JobFlags, JobKeys {
  readonly command: readonly string[];
  /** The name, or else that of the program. */
  readonly label: string;
  readonly host: string;
  readonly user: string;
}

/** The longest name in bytes, which leaves room for the output in every service's message. */
export const NAME_LIMIT = 200;

export function monitoredJob(
  flags: JobFlags,
  command: readonly string[],
  run: JobRun,
  { cwd, uid }: HostProcess,
): MonitoredJob {
  const host = hostName();
  return {
    ...flags,
    ...jobKeys(host, uid, flags.name ?? [cwd, ...command]),
    command,
    label: flags.name ?? programName(command, run),
    host,
    get user() {
      return nameOf(uid, users());
    },
  };
}

/** @param identity the job's name, or else its directory and its words */
export function jobKeys(host: string, uid: number, identity: string | readonly string[]): JobKeys {
  const id = sha256(JSON.stringify([host, uid, identity])).slice(0, 16);
  return { id, reportKey: JOB_KEY + id, alertKey: `${JOB_KEY}${id}:overdue` };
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
