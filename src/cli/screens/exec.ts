/** The output of `outbox exec` after its job: warnings, and the events of a report's attempt. */
import { finishRun } from "../../jobs/finish_run.ts";
import type { MonitoredJob } from "../../jobs/job.ts";
import type { JobRun } from "../../jobs/process/run_job.ts";
import type { Args } from "../args/args.ts";
import { checkDatabaseUrl, contextOf } from "../args/context.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

export function reportRun(job: MonitoredJob, run: JobRun, args: Args, io: Io): Promise<void> {
  return finishRun(job, run, {
    host: { ...io, warn: (text) => warn(io, text) },
    interrupts: io.interrupts(),
    context() {
      checkDatabaseUrl(args, io);
      return contextOf(args, io);
    },
    async attempt(report, loaded, context) {
      // Most runs have no report, and so do not load the code that sends one.
      const { sendStoredNow } = await import("./enqueue_now.ts");
      return sendStoredNow(report, loaded, context, io);
    },
  });
}
