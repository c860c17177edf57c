/** `outbox jobs`: lists the named jobs of `exec`, or forgets one. */
import { defineCommand } from "citty";
import { forgetJob, hostOfJob } from "../../jobs/forget.ts";
import { listJobs } from "../../jobs/listing.ts";
import { programPath, serviceOf } from "../../app/setup/service.ts";
import { findHost, hostNamed } from "../../jobs/host.ts";
import { OutboxError } from "../../core/errors.ts";
import { jsonLine } from "../../core/format.ts";
import { escapeControls } from "../../core/text.ts";
import { flagsOf } from "../../diagnostics/fixes.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler, valueFlag } from "../args/command.ts";
import { checkDatabaseUrl, contextOf } from "../args/context.ts";
import { JSON_FLAG } from "../args/flags.ts";
import { OK } from "../exit.ts";
import { jobJson, jobsTable } from "../screens/jobs.ts";
import { jobCronLine } from "../screens/service_units.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "jobs",
    group: "Monitoring",
    description: "List the named jobs of exec, or forget one",
    usage: "jobs [forget NAME] [flags]",
    details: [
      "Lists the jobs that you run on this host with `outbox exec --name`, the worst first. The list needs no database and no settings, and covers the jobs of all databases.",
      "TOOK is the duration of the last success. RECENT RUNS shows the last ten runs, the newest last. A job without --overdue leaves the list after 90 days without a run.",
    ],
    subcommands: [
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
      { line: "outbox jobs forget backup", description: "Remove a job that no longer runs" },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    ACTION: {
      type: "positional",
      description: "forget, or nothing to list",
      required: false,
      choices: ["forget"],
    },
    NAME: { type: "positional", description: "The job to forget", required: false },
    host: valueFlag("NAME", "The name that a host had at its first job (default: this host)"),
    ...JSON_FLAG,
  },
  run: handler((args, io) => (args.words.length === 0 ? list(args, io) : forget(args, io))),
});

async function list(args: Args, io: Io): Promise<number> {
  const hostName = args.text("host");
  const host = hostName === undefined ? findHost(io) : hostNamed(hostName);
  const { jobs: all, damaged } = listJobs(io);
  const jobs = all.filter((job) => job.firstHost === host.firstName);
  for (const path of damaged)
    warn(io, `skipped ${path}, which cannot be read; its job's next run replaces it`);

  if (args.on("json")) io.out(jobs.map((job) => jsonLine(jobJson(job))).join(""));
  else if (jobs.length > 0) io.out(jobsTable(jobs, io.clock.now(), io.terminal()));
  else {
    io.out(howToAdd(host.name, await exampleLine(args, io)));
    const [other] = all;
    if (other !== undefined)
      warn(io, `another host name has jobs; see outbox jobs${flagsOf({ host: other.firstHost })}`);
  }
  return OK;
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

async function forget(args: Args, io: Io): Promise<number> {
  const [, name] = args.words;
  if (name === undefined)
    throw new OutboxError("usage", "jobs forget requires NAME", "outbox jobs lists them");

  checkDatabaseUrl(args, io);
  const context = contextOf(args, io);
  const hostName = args.text("host");
  const host = hostName === undefined ? findHost(io) : hostOfJob(context, name, hostName);
  const forgotten = await forgetJob(context, name, host);
  const alert = forgotten.disarmed ? ", and disarmed its overdue alert" : "";
  io.out(args.on("json") ? jsonLine(forgotten) : `Forgot job ${escapeControls(name)}${alert}.\n`);
  return OK;
}
