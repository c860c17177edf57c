/** How the named jobs of `exec` are doing, in the words of `jobs`, `status` and the dashboard. Pure. */
import { shortDuration } from "../core/duration.ts";
import { quoted } from "../core/text.ts";
import { ahead, lasting } from "../diagnostics/causes.ts";
import { inShell } from "../diagnostics/fixes.ts";
import { type Problem, problem } from "../diagnostics/problems.ts";

/** A run is `cut_short` if it fails because a reader such as `head` has left. */
export type RunResult = "succeeded" | "failed" | "cut_short";

export interface RunRecord {
  readonly endedAt: number;
  readonly durationS: number;
  readonly result: RunResult;
  /** Null if a signal ended the job. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  /** Set if `timeout` has stopped the job. */
  readonly isTimeLimit?: boolean | undefined;
}

/** A run that has not ended. */
export interface LiveRun {
  readonly startedAt: number;
  /** That of `outbox exec`, which passes signals on to the job. */
  readonly pid: number;
}

/** The worst first. A job is `unknown` until a run has succeeded or failed. */
const STATES = ["overdue", "failing", "unknown", "ok"] as const;

export interface JobSummary {
  readonly name: string;
  readonly host: string;
  readonly state: (typeof STATES)[number];
  /** Whether `status` names it as a problem, and so does not say "All is well". */
  readonly isInStatus: boolean;
  /** When its mute ends; null if it is not muted. */
  readonly mutedUntil: number | null;
  readonly succeededAt: number | null;
  /** The duration of the last success. */
  readonly tookS: number | null;
  readonly failingSince: number | null;
  readonly overdueAt: number | null;
  /** Set if its database shows that the alert for that time was not and will not be sent. */
  readonly isDisarmed: boolean;
  /** The oldest first. */
  readonly runs: readonly RunRecord[];
  /** The oldest first. */
  readonly running: readonly LiveRun[];
}

export function worstFirst<Job extends JobSummary>(jobs: readonly Job[]): readonly Job[] {
  const rank = ({ state }: Job): number => STATES.indexOf(state);
  return jobs.toSorted((one, other) => rank(one) - rank(other) || (one.name < other.name ? -1 : 1));
}

/** How many runs a table shows. */
export const SHOWN_RUNS = 10;

const MARKS = { succeeded: "✓", failed: "✗", cut_short: "·" };

/** The cells of a job's row. A cell that does not apply is empty. */
interface JobWords extends Pick<JobSummary, "name" | "state"> {
  readonly lastSuccess: string;
  readonly took: string;
  readonly overdueIn: string;
  readonly marks: string;
  /** How its last failure ended, if it is still failing: `exit 23`. */
  readonly ending: string;
  /** For the oldest run that has not ended: `running for 5h`. */
  readonly running: string;
  /** How long its mute still lasts: `muted for 23h`. */
  readonly muted: string;
}

export function jobWords(job: JobSummary, now: number): JobWords {
  const { name, state, succeededAt, tookS, overdueAt, failingSince, runs, mutedUntil } = job;
  // `runs` can lack the present failures, and an earlier outage says nothing about them.
  const failure = runs.findLast(
    ({ result, endedAt }) => result === "failed" && endedAt >= (failingSince ?? Infinity),
  );
  const [oldest] = job.running;
  const timeLeft = overdueAt === null || state === "overdue" ? "" : ahead(overdueAt, { now });
  return {
    name,
    state,
    lastSuccess: succeededAt === null ? "never" : `${lasting(succeededAt, { now })} ago`,
    took: tookS === null ? "" : shortDuration(tookS * 1_000),
    overdueIn: job.isDisarmed ? "disarmed" : timeLeft,
    marks: runs
      .slice(-SHOWN_RUNS)
      .map(({ result }) => MARKS[result])
      .join(""),
    ending: failure === undefined ? "" : endingOf(failure),
    running: oldest === undefined ? "" : `running for ${lasting(oldest.startedAt, { now })}`,
    muted: mutedUntil === null ? "" : `muted for ${ahead(mutedUntil, { now })}`,
  };
}

export function endingOf({ signal, exitCode, isTimeLimit }: RunRecord): string {
  return signal ?? `exit ${exitCode}${isTimeLimit === true ? " (time limit)" : ""}`;
}

/** The most jobs that `status` names. It counts the others. */
const MOST_NAMED = 10;

/** None of these problems needs attention, because the exit code of `status` is about delivery. */
const NOTICE = { weight: "kept", tone: "waits" } as const;

export function jobProblems(jobs: readonly JobSummary[], now: number): Problem[] {
  const unwell = worstFirst(jobs.filter(({ isInStatus }) => isInStatus));
  const named = unwell.slice(0, MOST_NAMED);
  const more = unwell.length - named.length;
  const list = inShell(more === 0 ? "List jobs" : `List these and ${more} more`, "outbox jobs");

  return named.map((job) => {
    const { name, state, lastSuccess, ending, running } = jobWords(job, now);
    const success =
      job.succeededAt === null ? "no success is known" : `last success ${lastSuccess}`;
    return problem({
      ...NOTICE,
      flaw: state === "overdue" ? "overdue job" : "failing job",
      why: `Job ${name} is ${state}: ${[running, ending, success].filter(Boolean).join("; ")}`,
      fixes: job === named.at(-1) ? [list] : [],
    });
  });
}

/** A mute is no problem, so this notice leaves the headline as it is. */
export function mutedJobNotices(jobs: readonly JobSummary[], now: number): Problem[] {
  const muted = worstFirst(jobs.filter(({ mutedUntil }) => mutedUntil !== null));
  const named = muted.slice(0, MOST_NAMED);
  const more = muted.length - named.length;

  return named.map((job) => {
    const { name, state, muted: duration } = jobWords(job, now);
    const unmute = `outbox jobs unmute ${name.startsWith("-") ? "-- " : ""}${quoted(name)}`;
    const isLastOfMany = job === named.at(-1) && more > 0;
    const list = isLastOfMany ? [inShell(`List these and ${more} more`, "outbox jobs")] : [];
    const isUnwell = state === "overdue" || state === "failing";
    return problem({
      ...NOTICE,
      why: `Job ${name} is ${duration}${isUnwell ? `, and is ${state}` : ""}`,
      fixes: [inShell("Unmute it", unmute), ...list],
    });
  });
}

/** @param paths the state files that cannot be read, whose jobs may be overdue */
export function damagedJobProblems([first, ...others]: readonly string[]): Problem[] {
  if (first === undefined) return [];
  const subject = others.length === 0 ? "a job" : `${others.length + 1} jobs`;
  return [
    problem({
      ...NOTICE,
      flaw: "unchecked job",
      why: `Cannot read the state of ${subject}`,
      whatNext: "The next run of a job replaces its file.",
      fixes: [inShell("If it no longer runs", `rm ${quoted(first)}`)],
    }),
  ];
}

export function unlistedJobsProblem(error: string): Problem {
  return problem({ ...NOTICE, flaw: "unchecked job", why: `Cannot list your jobs: ${error}` });
}
