/**
 * What is known about a job's earlier runs, and the private file that keeps it. A job that has
 * never had a failure or a message has no file. Times are epoch seconds by this host's clock.
 */
import * as v from "valibot";
import { OutboxError, refusedCode } from "../../core/errors.ts";
import { fileError, tryStats } from "../../platform/files.ts";
import { nodeFs, orNull } from "../../platform/system.ts";
import { homeOf, stateDirectory } from "../../settings/file.ts";
import type { HostProcess } from "../context.ts";

export interface JobState {
  /** When the first of the runs that have failed in a row ended. */
  readonly failingSince?: number | undefined;
  readonly succeededAt?: number | undefined;
  readonly lastReport?: JobReport | undefined;
  readonly alert?: OverdueAlert | undefined;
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
}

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

function stateSchema(): v.GenericSchema<JobState> {
  const time = v.number();
  return v.object({
    failingSince: v.optional(time),
    succeededAt: v.optional(time),
    lastReport: v.optional(reportSchema()),
    alert: v.optional(
      v.object({ armedAt: time, dueAt: time, isOrdered: v.boolean(), address: v.string() }),
    ),
  });
}

/** Returns the owner of a directory, or of its nearest parent that exists. */
function ownerOf(directory: string): number {
  if (directory === "") return 0;
  return tryStats(directory)?.uid ?? ownerOf(directory.slice(0, directory.lastIndexOf("/")));
}

export class JobStateFile {
  private readonly directory: string;
  private readonly path: string;
  private readonly host: HostProcess;

  constructor(jobId: string, host: HostProcess) {
    this.directory = `${stateDirectory(homeOf(host.env), host.env)}/jobs`;
    this.path = `${this.directory}/${jobId}.json`;
    this.host = host;
  }

  read(): JobState | "missing" | "unreadable" {
    try {
      return v.parse(stateSchema(), JSON.parse(nodeFs().readFileSync(this.path, "utf8")));
    } catch (error) {
      return refusedCode(error) === "ENOENT" ? "missing" : "unreadable";
    }
  }

  /**
   * Replaces the file in one step. It is not synced, because its loss only repeats a report.
   * @throws OutboxError
   */
  write(state: JobState): void {
    // Under `sudo -E`, a private directory of root would lock the user out of their own state.
    if (this.host.uid === 0 && ownerOf(this.directory) !== 0)
      throw new OutboxError(
        "permission",
        `${this.directory} belongs to another user`,
        "use sudo -H",
      );

    const { mkdirSync, renameSync, unlinkSync, writeFileSync } = nodeFs();
    const fresh = `${this.path}.${this.host.entropy.token()}`;
    try {
      mkdirSync(this.directory, { recursive: true, mode: 0o700 });
      writeFileSync(fresh, `${JSON.stringify(state)}\n`, { flag: "wx", mode: 0o600 });
      renameSync(fresh, this.path);
    } catch (error) {
      orNull(() => unlinkSync(fresh));
      const hint = "every failure is reported until it is writable, or XDG_STATE_HOME is changed";
      throw fileError(`cannot write ${this.path}`, error, hint);
    }
  }
}
