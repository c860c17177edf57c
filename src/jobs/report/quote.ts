/** Decides which of a job's output a report may quote (docs/reference/exec.md#quoted-output). */
import { prefix } from "../../core/text.ts";
import { withSecretsHidden } from "../../transport/secrets/output_secrets.ts";
import type { JobRun } from "../process/run_job.ts";
import { LOST_PART } from "../process/readable.ts";
import type { Tail } from "../process/relay.ts";
import type { HostProcess } from "../../app/context.ts";
import { errorsAmongData } from "../process/error_lines.ts";
import { missingProgram, type MonitoredJob, resultOf } from "../job.ts";
import { withShortRandomWords } from "./random_words.ts";

type JobProcess = Pick<HostProcess, "env" | "cwd">;

export interface Quote {
  /** The ends of stdout and stderr, without secrets. One that is left out is empty. */
  readonly tails: readonly string[];
  /** The sentences that stand in for what is left out. */
  readonly omissions: readonly string[];
}

/** A long PATH must not push the name of a missing command out of the report. */
const START_ERROR_LENGTH = 300;

/** From 124 on, `timeout` and shells use the exit code to say what happened. */
const HIGHEST_OWN_CODE = 123;
/** No signal gives this code. It is what `exit(-1)` and PHP's fatal errors become. */
const MINUS_ONE_CODE = 255;

/** How much of a stdout that may be data is considered, if nothing else explains a failure. */
const CLUE_LENGTH = 1_024;

/** How much of a line beside a lost part could belong to a secret. */
const AROUND_LOST_PART = new RegExp(`.{0,200}${LOST_PART}.{0,200}`, "gu");

const MAY_BE_DATA = "was left out, because it may be data; --quote all includes it.";

/** Secrets are hidden here, because a later cut could separate one from the text that marks it. */
export function quoteOf(job: MonitoredJob, run: JobRun, process: JobProcess): Quote {
  if (run.startError !== null) {
    const [program] = quotable([missingProgram(job.command)], job, run, process);
    const whole = `${program}: ${run.startError}`;
    const error =
      whole.length > START_ERROR_LENGTH ? `${prefix(whole, START_ERROR_LENGTH)}…` : whole;
    return job.quote === "none"
      ? { tails: [], omissions: [error] }
      : { tails: [error], omissions: [] };
  }
  if (job.quote === "none") return { tails: [], omissions: [] };

  const streams = run.tails();
  const isQuoted = ({ isLog }: Tail): boolean => isLog || job.quote === "all";
  const rawTexts = streams.map((tail) => (isQuoted(tail) ? withEarlierErrors(tail) : tail.text));
  // These are never quoted. They only show which values are secrets.
  const labels = streams.flatMap(({ earlier }) => earlier.labels).join("\n");
  const texts = quotable([...rawTexts, labels], job, run, process);

  const [, stderr] = streams;
  const isStderrEmpty = stderr?.text === "" && !stderr.hadBinary;
  const isStdoutOnlyClue = isStderrEmpty && hasFailedByItself(job, run);

  const names = streams.length === 1 ? ["output"] : ["stdout", "stderr"];
  const omissions: string[] = [];
  const tails = streams.map((tail, at) => {
    const { text: raw, hadBinary } = tail;
    const text = texts[at] ?? "";
    if (hadBinary) omissions.push(`Binary data in its ${names[at]} was left out.`);
    if (isQuoted(tail) || raw === "") return text;
    if (isStdoutOnlyClue && raw.length <= CLUE_LENGTH) return text;

    const errors = isStdoutOnlyClue ? errorsAmongData(text, CLUE_LENGTH) : [];
    omissions.push(`${errors.length === 0 ? "Its" : "Most of its"} stdout ${MAY_BE_DATA}`);
    return errors.join("\n");
  });
  return { tails, omissions };
}

/** Lines before binary data can be a part of it, such as a log in an archive. */
function withEarlierErrors({ text, earlier, hadBinary }: Tail): string {
  return hadBinary ? text : earlier.errors.map((error) => `…\n${error}\n`).join("") + text;
}

/** A word that is no program can be a secret, as in `-- $UNSET $TOKEN`, and yet names the job. */
export function shownLabel(job: MonitoredJob, run: JobRun, process: JobProcess): string {
  if (job.name !== undefined || run.startError === null) return job.label;
  const [label = ""] = quotable([job.label, missingProgram(job.command)], job, run, process);
  return label;
}

function quotable(
  texts: readonly string[],
  job: MonitoredJob,
  run: JobRun,
  process: JobProcess,
): string[] {
  const mayPrintChecksum = job.reportsAlways && resultOf(job, run) === "succeeded";
  return withSecretsHidden(texts, process, job.command)
    .map((text) => text.replace(AROUND_LOST_PART, "…"))
    .map((text) => (mayPrintChecksum ? text : withShortRandomWords(text, process.cwd)));
}

/** Whether the job chose to fail, so that only its own output can say why. */
function hasFailedByItself(job: MonitoredJob, run: JobRun): boolean {
  const isOwnCode = run.code <= HIGHEST_OWN_CODE || run.code === MINUS_ONE_CODE;
  const hasOtherCause = !isOwnCode || run.writeError !== null || run.isReaderGone;
  return resultOf(job, run) === "failed" && !hasOtherCause;
}
