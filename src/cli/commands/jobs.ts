/** `outbox jobs`: lists the named jobs of `exec` or the runs of one, or mutes or forgets one. */
import { defineCommand } from "citty";
import { forgetJob, hostOfJob } from "../../jobs/forget.ts";
import { type ListedJob, listJobs, unknownJob } from "../../jobs/listing.ts";
import { expectsAlert, keptReports, knownSources, withDisarmed } from "../../jobs/messages.ts";
import type { RunRecord } from "../../jobs/problems.ts";
import type { Context } from "../../app/context.ts";
import { programPath, serviceOf } from "../../app/setup/service.ts";
import { findHost, hostNamed, type KnownHost } from "../../jobs/host.ts";
import { OutboxError } from "../../core/errors.ts";
import { errorText, jsonLine } from "../../core/format.ts";
import { escapeControls, quoted } from "../../core/text.ts";
import { flagsOf } from "../../diagnostics/fixes.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler, valueFlag } from "../args/command.ts";
import { checkDatabaseUrl, contextOf } from "../args/context.ts";
import { JSON_FLAG } from "../args/flags.ts";
import { durationS, time } from "../args/values.ts";
import { OK } from "../exit.ts";
import {
  jobJson,
  jobsTable,
  mutedLines,
  runningLines,
  runsJson,
  runsTable,
  untilText,
} from "../screens/jobs.ts";
import { jobCronLine } from "../screens/service_units.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

const ACTIONS = ["mute", "unmute", "forget"];

export default defineCommand<Arguments>({
  meta: {
    name: "jobs",
    group: "Monitoring",
    description: "List the named jobs of exec, or mute or forget one",
    usage: "jobs [NAME | mute NAME | unmute NAME | forget NAME] [flags]",
    details: [
      "Lists the jobs that you run on this host with `outbox exec --name`, the worst first, and says since when a run in progress has been going. The list needs no database and no settings, and covers the jobs of all databases.",
      "TOOK is the duration of the last success. RECENT RUNS shows the last ten runs, the newest last. A job without --overdue leaves the list after 90 days without a run.",
      "With a NAME, lists the stored runs of that job, the newest first: the last 30, and older failures of the last 90 days. REPORT is the number of the run's report for outbox show, if that is still kept.",
    ],
    excludes: [["for", "until"]],
    subcommands: [
      {
        name: "mute",
        argument: "NAME",
        description:
          "Send no reports, and postpone the overdue alert, until the end that --for or --until sets. The first run afterwards reports what still matters",
        flags: ["for", "until", "host", "json"],
      },
      {
        name: "unmute",
        argument: "NAME",
        description: "End the mute now",
        flags: ["host", "json"],
      },
      {
        name: "forget",
        argument: "NAME",
        description:
          "Remove the job from the list, and disarm its overdue alert. Its next run adds it again",
        flags: ["host", "json"],
      },
    ],
    examples: [
      { line: "outbox jobs", description: "See how your jobs are doing" },
      { line: "outbox jobs backup", description: "See when a job ran, and when it failed" },
      { line: "outbox jobs mute backup --for 1d", description: "Hear nothing of a job for a day" },
      { line: "outbox jobs unmute backup", description: "End its mute early" },
      { line: "outbox jobs forget backup", description: "Remove a job that no longer runs" },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    ACTION: {
      type: "positional",
      description: "mute, unmute, forget, the name of a job, or nothing to list them all",
      required: false,
      choices: ACTIONS,
      isOpen: true,
    },
    NAME: {
      type: "positional",
      description: "The name of the job",
      required: false,
    },
    for: valueFlag("DURATION", "Mute the job for this long"),
    until: valueFlag("TIME", "Mute the job until this time"),
    host: valueFlag("NAME", "The name that a host had at its first job (default: this host)"),
    ...JSON_FLAG,
  },
  run: handler(run),
});

const HELP = "see outbox jobs --help";
const MUTE_EXAMPLE = "for example, use outbox jobs mute backup --for 1d";

function run(args: Args, io: Io): Promise<number> {
  const [first, second] = args.words;
  const endFlag = ["for", "until"].find((flag) => args.text(flag) !== undefined);
  if (endFlag !== undefined && (first !== "mute" || second === undefined))
    throw new OutboxError("usage", `--${endFlag} requires mute NAME`, MUTE_EXAMPLE);

  if (first === undefined) return list(args, io);
  if (second === undefined) return listRuns(first, args, io);
  if (first === "mute") return mute(second, muteEnd(args, io), args, io);
  if (first === "unmute") return mute(second, null, args, io);
  if (first === "forget") return forget(second, args, io);
  throw new OutboxError("usage", `unexpected argument ${quoted(second)}`, HELP);
}

function hostOf(args: Args, io: Io): KnownHost {
  const hostName = args.text("host");
  return hostName === undefined ? findHost(io) : hostNamed(hostName);
}

async function list(args: Args, io: Io): Promise<number> {
  const host = hostOf(args, io);
  const { jobs: all, damaged } = listJobs(io);
  const ofHost = all.filter((job) => job.firstHost === host.firstName);
  const jobs = await withAlerts(ofHost, args, io);
  warnOfDamaged(damaged, io);

  if (args.on("json")) io.out(jobs.map((job) => jsonLine(jobJson(job))).join(""));
  else if (jobs.length > 0) printTable(jobsTable(jobs, io.clock.now(), io.terminal()), jobs, io);
  else {
    io.out(howToAdd(host.name, await exampleLine(args, io)));
    const [other] = all;
    if (other !== undefined)
      warn(io, `another host name has jobs; see outbox jobs${flagsOf({ host: other.firstHost })}`);
  }
  return OK;
}

/** The list does not depend on the flags, the settings or the database, so their errors pass. */
async function withAlerts(
  jobs: readonly ListedJob[],
  args: Args,
  io: Io,
): Promise<readonly ListedJob[]> {
  if (!jobs.some(expectsAlert)) return jobs;
  try {
    checkDatabaseUrl(args, io);
    const context = contextOf(args, io);
    return await withDisarmed(jobs, await knownSources(context), context);
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    return jobs;
  }
}

function printTable(table: string, jobs: readonly ListedJob[], io: Io): void {
  const view = { now: io.clock.now(), zone: io.zone };
  const notes = runningLines(jobs, view) + mutedLines(jobs, view);
  io.out(notes === "" ? table : `${table}\n${notes}`);
}

async function listRuns(name: string, args: Args, io: Io): Promise<number> {
  const host = hostOf(args, io);
  const { jobs, retired, damaged } = listJobs(io);
  const job = [...jobs, ...retired].find(
    (each) => each.name === name && each.firstHost === host.firstName,
  );
  if (job === undefined) {
    warnOfDamaged(damaged, io);
    throw wrongCommand(name) ?? unknownJob(io, name, host);
  }

  const reports = await reportsOf(job, args, io);
  if (args.on("json"))
    io.out(
      runsJson(job, reports)
        .map((each) => jsonLine(each))
        .join(""),
    );
  else printTable(runsTable(job, reports, io.zone, io.terminal()), [job], io);
  return OK;
}

/** Returns the error for a word that was meant as a command, and not as the name of a job. */
function wrongCommand(word: string): OutboxError | null {
  if (ACTIONS.includes(word))
    return new OutboxError("usage", `jobs ${word} requires NAME`, "outbox jobs lists them");
  const meansList = ["list", "ls", "status"].includes(word);
  return meansList ? new OutboxError("usage", `no job ${word}`, HELP) : null;
}

async function reportsOf(
  job: ListedJob,
  args: Args,
  io: Io,
): Promise<ReadonlyMap<RunRecord, string>> {
  try {
    checkDatabaseUrl(args, io);
    return await keptReports(job, contextOf(args, io));
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    warn(io, `cannot look up the reports: ${errorText(error)}`);
    return new Map();
  }
}

function warnOfDamaged(paths: readonly string[], io: Io): void {
  for (const path of paths)
    warn(io, `skipped ${path}, which cannot be read; its job's next run replaces it`);
}

function howToAdd(host: string, cronLine: string): string {
  return `No named jobs are known on ${escapeControls(host)}. To monitor one, add this line with crontab -e,
and replace "true" with your command:

${cronLine}

Run its command once by hand, to test it and to arm the overdue alert.
`;
}

/** Returns a line with the variables and flags that lead cron to this shell's settings. */
async function exampleLine(args: Args, io: Io): Promise<string> {
  const context = contextOf(args, io);
  try {
    checkDatabaseUrl(args, io);
    return jobCronLine(await serviceOf(context));
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    return jobCronLine({ program: programPath(context), flags: [], env: {} });
  }
}

/** @throws OutboxError `usage` */
function muteEnd(args: Args, io: Io): number {
  const now = io.clock.now();
  const forS = durationS(args, "for");
  const end = forS === undefined ? time(args, "until", io, now) : now + forS;
  if (end === undefined)
    throw new OutboxError("usage", "jobs mute requires --for or --until", MUTE_EXAMPLE);
  if (end <= now)
    throw new OutboxError(
      "usage",
      "the mute must end in the future",
      "to end one, use jobs unmute",
    );
  return end;
}

/** @param until null ends the mute */
async function mute(name: string, until: number | null, args: Args, io: Io): Promise<number> {
  checkDatabaseUrl(args, io);
  const context = contextOf(args, io);
  const host = hostOfNamed(name, args, context);
  const { changeMute } = await import("../../jobs/mute.ts");
  const wasMuted = await changeMute(context, { name, host, until });

  const job = escapeControls(name);
  const view = { now: io.clock.now(), zone: io.zone };
  if (args.on("json")) io.out(jsonLine({ name, host: host.name, muted_until: until }));
  else if (until !== null) io.out(`Muted job ${job} ${untilText(until, view)}.\n`);
  else io.out(wasMuted ? `Unmuted job ${job}.\n` : `Job ${job} is not muted.\n`);
  return OK;
}

function hostOfNamed(name: string, args: Args, context: Context): KnownHost {
  const hostName = args.text("host");
  return hostName === undefined ? findHost(context) : hostOfJob(context, name, hostName);
}

async function forget(name: string, args: Args, io: Io): Promise<number> {
  checkDatabaseUrl(args, io);
  const context = contextOf(args, io);
  const forgotten = await forgetJob(context, name, hostOfNamed(name, args, context));
  const alert = forgotten.disarmed ? ", and disarmed its overdue alert" : "";
  io.out(args.on("json") ? jsonLine(forgotten) : `Forgot job ${escapeControls(name)}${alert}.\n`);
  return OK;
}
