/** Decides which of a job's output a report may quote (docs/reference/exec.md#quoted-output). */
import { prefix } from "../../core/text.ts";
import type { JobRun } from "../../transport/command/job.ts";
import type { HostProcess } from "../context.ts";
import { missingProgram, type MonitoredJob, resultOf } from "./job.ts";
import { secretsHider } from "./output_secrets.ts";

export interface Quote {
  /** The ends of stdout and stderr, without secrets. One that is left out is empty. */
  readonly tails: readonly string[];
  /** The sentences that stand in for what is left out, in the report of a failure. */
  readonly omissions: readonly string[];
}

/** A long PATH must not push the name of a missing command out of the report. */
const START_ERROR_LENGTH = 300;

/** From 124 on, `timeout` and shells use the exit code to say what happened. */
const HIGHEST_OWN_CODE = 123;

/** Secrets are hidden here, because a later cut could separate one from the text that marks it. */
export function quoteOf(
  job: MonitoredJob,
  run: JobRun,
  process: Pick<HostProcess, "env" | "cwd">,
): Quote {
  const withoutSecrets = secretsHider(process, job.command);
  if (run.startError !== null) {
    const whole = `${withoutSecrets(missingProgram(job.command))}: ${run.startError}`;
    const error =
      whole.length > START_ERROR_LENGTH ? `${prefix(whole, START_ERROR_LENGTH)}…` : whole;
    return job.quote === "none"
      ? { tails: [], omissions: [error] }
      : { tails: [error], omissions: [] };
  }
  if (job.quote === "none") return { tails: [], omissions: [] };

  const streams = run.tails();
  const [, stderr] = streams;
  const isStderrEmpty = stderr?.text === "" && !stderr.hadBinary;
  const quotesData = job.quote === "all" || (isStderrEmpty && hasFailedByItself(job, run));

  const names = streams.length === 1 ? ["output"] : ["stdout", "stderr"];
  const omissions: string[] = [];
  const tails = streams.map(({ text, hadBinary, isLog }, at) => {
    if (hadBinary) omissions.push(`Binary data in its ${names[at]} was left out.`);
    if (isLog || quotesData || text === "") return withoutSecrets(text);
    omissions.push("Its stdout was left out, because it may be data; --quote all includes it.");
    return "";
  });
  return { tails, omissions };
}

/** Whether the job chose to fail, so that only its own output can say why. */
function hasFailedByItself(job: MonitoredJob, run: JobRun): boolean {
  const hasOtherCause = run.code > HIGHEST_OWN_CODE || run.writeError !== null || run.isReaderGone;
  return resultOf(job, run) === "failed" && !hasOtherCause;
}
