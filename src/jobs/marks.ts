/**
 * What a job remembers if its state file or its database cannot store it. These marks overrule
 * both, until a run has stored something newer.
 */
import type { HostProcess } from "../app/context.ts";
import type { DirectMark } from "../app/direct/limits.ts";
import { Marks } from "../app/state/marks.ts";
import type { JobReport, JobState } from "./state.ts";

type JobMark =
  /** `failingSince`, if the file lacks it. */
  | "failing"
  /** When a success ended the failures that the file still has. */
  | "succeeded"
  /** When a report of the present failures was due, if the file lacks it. */
  | "reported"
  /** The `down_since` of the report that arrived directly, as long as that is the last report. */
  | "down"
  /** When the last stored report could be neither claimed nor sent directly. */
  | "stuck";

export class JobMarks {
  readonly marks: Marks<JobMark | DirectMark>;

  constructor(jobId: string, process: HostProcess) {
    this.marks = new Marks(["job", jobId], process);
  }

  /** Returns when the present failures began; undefined if the last run succeeded. */
  failingSince(fromFile: JobState): number | undefined {
    const { marks } = this;
    const marked = marks.get("failing");
    // A run with another TMPDIR does not see the mark, and so cannot clear it.
    const isCurrent = marked !== undefined && marked >= (fromFile.lastSuccess?.endedAt ?? 0);
    if (isCurrent) return marked;

    if (fromFile.failingSince === undefined) return undefined;
    return marks.get("succeeded") === undefined ? fromFile.failingSince : undefined;
  }

  /**
   * Marks the result of a run, as far as the file differs from it.
   * @param inFile what the file says after the run
   */
  noteResult(failingSince: number | undefined, inFile: JobState, endedAt: number): void {
    const { marks } = this;
    if (failingSince === undefined) marks.clear("reported");

    if (failingSince === inFile.failingSince) marks.clear("failing", "succeeded");
    else if (failingSince !== undefined) marks.set("failing", failingSince);
    else if (marks.set("succeeded", endedAt)) marks.clear("failing");
  }

  /** When a report of the present failures was last due, if the file does not know of it. */
  get reportedAt(): number | undefined {
    return this.marks.get("reported");
  }

  noteUnfiledReport({ at }: JobReport): void {
    this.marks.set("reported", at);
  }

  /** Returns the state with the report that arrived directly, if no later one was stored. */
  withDirectReport<State extends JobState>(state: State): State {
    const down_since = this.marks.get("down");
    const at = down_since === undefined ? undefined : this.marks.get("sent");
    if (down_since === undefined || at === undefined) return state;
    if (at <= (state.lastReport?.at ?? 0)) return state;
    return { ...state, lastReport: { event: "failed", at, down_since } };
  }

  noteDirectReport({ at, down_since }: JobReport): void {
    this.marks.set("down", down_since ?? at);
    this.marks.clear("stuck");
  }

  noteStoredReport(): void {
    this.marks.clear("down", "stuck");
  }

  /** Whether the last stored report could be neither claimed nor sent directly. */
  get isReportStuck(): boolean {
    return this.marks.get("stuck") !== undefined;
  }

  noteStuckReport({ at }: JobReport): void {
    this.marks.set("stuck", at);
  }

  remove(): void {
    this.marks.clear("failing", "succeeded", "reported", "down", "stuck", "tried", "sent");
  }
}
