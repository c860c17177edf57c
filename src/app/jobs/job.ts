/** A job of `outbox exec`: what identifies it, and what its flags ask for. */
import { users } from "../../platform/files.ts";
import { sha256 } from "../../platform/hash.ts";
import { hostName } from "../../platform/host.ts";
import { nameOf } from "../../platform/users.ts";
import type { JobRun } from "../../transport/command/job.ts";
import type { HostProcess } from "../context.ts";

export interface JobFlags {
  readonly name: string | undefined;
  readonly reportsAlways: boolean;
  readonly graceS: number;
  readonly overdueS: number | undefined;
  readonly kind: string | undefined;
  readonly to: string | undefined;
}

export interface MonitoredJob extends JobFlags {
  /** A hash, so that no argument is stored. */
  readonly id: string;
  /** The name, or else that of the program. */
  readonly label: string;
  readonly host: string;
  readonly user: string;
  /** The ordering key and the dedup key of its reports. */
  readonly reportKey: string;
  /** The dedup key of its overdue alert. */
  readonly alertKey: string;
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
  const id = sha256(JSON.stringify([host, uid, flags.name ?? [cwd, ...command]])).slice(0, 16);
  return {
    ...flags,
    id,
    label: flags.name ?? programName(command[0] ?? "", run),
    host,
    get user() {
      return nameOf(uid, users());
    },
    reportKey: `exec:${id}`,
    alertKey: `exec:${id}:overdue`,
  };
}

/** A word that is no program may hold arguments, as in `-- 'mysql -pSECRET'` or `-- TOKEN=1 job`. */
function programName(word: string, { startError }: JobRun): string {
  const [path = ""] = startError === null ? [word] : word.trim().split(/[\s=]/);
  return path.split("/").findLast((part) => part !== "") ?? "job";
}

export function hasSucceeded({ code, writeError }: JobRun): boolean {
  return code === 0 && writeError === null;
}
