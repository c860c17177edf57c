/**
 * What is known about a job's earlier runs, and the private file that keeps it. A job without a
 * name gets its file at its first failure or message. Times are epoch seconds by this host's clock.
 */
import * as v from "valibot";
import { shownDestination } from "../core/destination.ts";
import { refusedCode } from "../core/errors.ts";
import type { RunRecord } from "./problems.ts";
import { fileError } from "../platform/files.ts";
import { nodeFs } from "../platform/system.ts";
import { homeOf, stateDirectory } from "../settings/file.ts";
import type { HostProcess } from "../app/context.ts";
import { readStateFile, writeStateFile } from "../app/state/files.ts";

export interface JobState extends JobHistory {
  /** When the first of the runs that have failed in a row ended. */
  readonly failingSince?: number | undefined;
  /** When a success last reached the database. One that did not has yet to end its outage. */
  readonly succeededAt?: number | undefined;
  readonly lastReport?: JobReport | undefined;
  readonly alert?: OverdueAlert | undefined;
  /** When its latest mute ends or has ended. */
  readonly mutedUntil?: number | undefined;
  /** Set while a mute has kept the end of a reported outage from being reported. */
  readonly mutedRecovery?: JobReport | undefined;
  /** The host name in the keys of its messages, if that is not the first name. See `findJob`. */
  readonly keyHost?: string | undefined;
}

/** What `outbox jobs` lists. A job without a name has none of it, and 0.10.0 wrote none. */
export interface JobHistory {
  readonly name?: string | undefined;
  /** The host name of its last run. */
  readonly host?: string | undefined;
  /** The host name in the name of its file, if that is a different one. */
  readonly firstHost?: string | undefined;
  /** The `databaseHash` of its alert, or else of its last run that could read the settings. */
  readonly database?: string | undefined;
  /** The oldest first. */
  readonly runs?: readonly RunRecord[] | undefined;
  /** The failures that have left `runs`, the oldest first. */
  readonly olderFailures?: readonly RunRecord[] | undefined;
  /** It stays after its run has left `runs`. */
  readonly lastSuccess?: Pick<RunRecord, "endedAt" | "durationS"> | undefined;
  /** When the time of `--overdue` runs out; undefined if the job has no such time. */
  readonly overdueAt?: number | undefined;
}

/** These are also fields of the report's body. */
export interface JobReport {
  readonly event: "failed" | "recovered" | "succeeded";
  readonly at: number;
  /** When the outage began; null if there is none. */
  readonly down_since: number | null;
}

export interface OverdueAlert {
  readonly armedAt: number;
  readonly dueAt: number;
  /** Whether it has the ordering key of the job's reports. */
  readonly isOrdered: boolean;
  /** A hash of its kind and destination. */
  readonly address: string;
  /** The file lacks this if the destination is a URL, and so do the files of older releases. */
  readonly recipient?: Recipient | undefined;
  /** Set if a role that may only enqueue has armed it. Such a role can replace only its own. */
  readonly isOfEnqueueRole?: boolean | undefined;
  /** The `--overdue` that gave it its time. The files of 0.11.0 and 0.10.0 lack it. */
  readonly overdueS?: number | undefined;
  /** The run that it names, if one has failed since the last success. */
  readonly failure?: FailedRun | undefined;
}

export interface Recipient {
  readonly kind: string;
  readonly to: string;
}

export interface NewAlert extends OverdueAlert {
  readonly overdueS: number;
  readonly recipient: Recipient;
  /** Set if only a mute changes it, so that its message is younger than `armedAt`. */
  readonly isMoved?: true;
}

export type FailedRun = Pick<RunRecord, "endedAt" | "exitCode" | "signal">;

/** Returns undefined if the value is not a report. */
export function parseReport(value: unknown): JobReport | undefined {
  const parsed = v.safeParse(reportSchema(), value);
  return parsed.success ? parsed.output : undefined;
}

function reportSchema(): v.GenericSchema<JobReport> {
  return v.object({
    event: v.picklist(["failed", "recovered", "succeeded"]),
    at: v.number(),
    down_since: v.nullable(v.number()),
  });
}

/** A run reads its file several times. */
let builtSchema: v.GenericSchema<JobState> | undefined;

function stateSchema(): v.GenericSchema<JobState> {
  const time = v.pipe(v.number(), v.finite());
  const timing = { endedAt: time, durationS: time };
  const ending = { exitCode: v.nullable(v.number()), signal: v.nullable(v.string()) };
  const run = v.object({
    ...timing,
    result: v.picklist(["succeeded", "failed", "cut_short"]),
    ...ending,
    isTimeLimit: v.optional(v.boolean()),
  });

  return v.object({
    failingSince: v.optional(time),
    succeededAt: v.optional(time),
    lastReport: v.optional(reportSchema()),
    alert: v.optional(
      v.object({
        armedAt: time,
        dueAt: time,
        isOrdered: v.boolean(),
        address: v.string(),
        recipient: v.optional(v.object({ kind: v.string(), to: v.string() })),
        isOfEnqueueRole: v.optional(v.boolean()),
        overdueS: v.optional(time),
        failure: v.optional(v.object({ endedAt: time, ...ending })),
      }),
    ),
    mutedUntil: v.optional(time),
    mutedRecovery: v.optional(reportSchema()),
    keyHost: v.optional(v.string()),
    name: v.optional(v.string()),
    host: v.optional(v.string()),
    firstHost: v.optional(v.string()),
    database: v.optional(v.string()),
    runs: v.optional(v.array(run)),
    olderFailures: v.optional(v.array(run)),
    lastSuccess: v.optional(v.object(timing)),
    overdueAt: v.optional(time),
  });
}

export function jobsDirectory({ env }: HostProcess): string {
  return `${stateDirectory(homeOf(env), env)}/jobs`;
}

/**
 * Returns the files of all jobs, also those of other hosts and users that share the directory.
 * @throws OutboxError if the directory cannot be read
 */
export function allStateFiles(host: HostProcess): readonly JobStateFile[] {
  const directory = jobsDirectory(host);
  try {
    const names = nodeFs().readdirSync(directory);
    const ids = names.flatMap((name) => /^[\da-f]{16}(?=\.json$)/.exec(name)?.[0] ?? []);
    return ids.map((id) => new JobStateFile(id, host));
  } catch (error) {
    if (refusedCode(error) === "ENOENT") return [];
    throw fileError(`cannot read ${directory}`, error, "check its owner and mode, and HOME");
  }
}

const UNWRITABLE = "every failure is reported until it is writable, or XDG_STATE_HOME is changed";

/** A URL can be a secret, which must not outlive the messages that were sent to it. */
function withoutUrl(state: JobState): JobState {
  const { alert } = state;
  const to = alert?.recipient?.to ?? "";
  if (alert === undefined || shownDestination(to) === to) return state;
  return { ...state, alert: { ...alert, recipient: undefined } };
}

export class JobStateFile {
  readonly id: string;
  readonly path: string;
  private readonly host: HostProcess;

  constructor(jobId: string, host: HostProcess) {
    this.id = jobId;
    this.path = `${jobsDirectory(host)}/${jobId}.json`;
    this.host = host;
  }

  read(): JobState | "missing" | "unreadable" {
    return readStateFile(this.path, (builtSchema ??= stateSchema()));
  }

  /**
   * The file is not synced, because its loss only repeats a report and shortens the list of runs.
   * @param hint what the error adds if the file cannot be written
   * @throws OutboxError
   */
  write(state: JobState, hint: string = UNWRITABLE): void {
    writeStateFile(this.path, withoutUrl(state), this.host, hint);
  }

  /** @throws OutboxError */
  remove(): void {
    try {
      nodeFs().rmSync(this.path, { force: true });
    } catch (error) {
      throw fileError(`cannot remove ${this.path}`, error, "check the mode of its directory");
    }
  }
}
