/** A job whose runs are given as data, on a clock that the test moves. */
import { type JobFlags, monitoredJob } from "../../../src/jobs/job.ts";
import { findRoute, noteRun, recordRun } from "../../../src/jobs/record_run.ts";
import { type Machine, rememberHost } from "../../../src/jobs/host.ts";
import { hostClock } from "../../../src/platform/host.ts";
import type { JobRun } from "../../../src/jobs/process/run_job.ts";
import { SCHEMA } from "../../../src/store/postgres/schema.ts";
import { CLOCK_AHEAD } from "../../fixtures/postgres/clock_ahead.ts";
import { asUser } from "../../fixtures/postgres/connecting.ts";
import { freshRole } from "../../fixtures/postgres/database.ts";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { ioIn } from "../../support/in_process.ts";
import { Workstation } from "../../support/workstation.ts";

export const HOUR = 3_600;
export const DAY = 24 * HOUR;
export const ROUTE = ["sh", "-c", 'test ! -e broken && echo "${0#job }" >> got', "{title}"];

/** A job whose route fails while the file `broken` exists. */
export async function monitored(
  engine: string,
  always: Partial<JobFlags> = {},
  dispatch: object = { notify_template: ROUTE },
) {
  const schema = engine === "SQLite" ? undefined : await reusedSchema(`${SCHEMA};${CLOCK_AHEAD}`);
  const home = new Workstation().settings({ database: schema?.address, dispatch });
  let db: string | undefined;
  if (schema && engine === "the enqueue role") {
    const role = await freshRole();
    await home.runLine(`migrate --grant ${role} enqueue`);
    db = asUser(role, schema.address);
  }

  const warnings: string[] = [];
  const clock = { ...hostClock, now: () => hostClock.now() + home.aheadS };
  const context = {
    ...ioIn({ cwd: home.home, env: home.env(), clock }),
    db,
    allowSharedDir: false,
    allowNetworkFs: false,
    actor: "test",
    warn: (text: string) => void warnings.push(text),
  };
  let machine: Machine | undefined;
  const exits =
    (code: number, facts: Partial<JobRun> = {}, meanwhile?: () => Promise<unknown>) =>
    async (afterS = 0, more: Partial<JobFlags> = {}, command = ["job"]) => {
      home.aheadS += afterS;
      const output = { tails: () => [], writeError: null, isReaderGone: false };
      const ending = { code, signal: null, startError: null, isInterrupted: false };
      const run = {
        ...output,
        ...ending,
        durationS: 1,
        endedAt: clock.now(),
        hasTerminal: false,
        ...facts,
      };
      const unset = { overdueS: undefined, kind: undefined, to: undefined };
      const flags = { name: "job", reportsAlways: false, graceS: 0, ...unset, ...always, ...more };
      const host = rememberHost(context, machine);
      const recorder = noteRun(context, monitoredJob(flags, command, run, context, host), run);
      await meanwhile?.();
      const { report } = await recordRun(context, recorder, await findRoute(context, recorder));
      return report && JSON.parse(report.request.body);
    };
  const received = async (): Promise<string> => {
    await home.runLine("run --once");
    // Each run of cron is a process of its own, whereas these have the name of the test's process.
    const rename =
      "dispatch_runners SET holder = holder || ' #' || id WHERE holder NOT LIKE '% #%'";
    if (schema) await schema.db.run(`UPDATE outbox.${rename}`);
    else home.sql(`UPDATE ${rename}`);
    return home.lines("got").join();
  };
  return {
    home,
    warnings,
    states: home.file(".local/state/outbox/jobs"),
    db,
    exits,
    fails: exits(1),
    succeeds: exits(0),
    received,
    /** Moves the clock of a server too. */
    pass: async (seconds: number) => {
      home.aheadS += seconds;
      await schema?.db.run(`UPDATE outbox.clock_ahead SET s = ${home.aheadS}`);
    },
    /** Has the next runs happen on this machine. */
    runOn: (next: Machine) => void (machine = next),
    /** Makes the overdue alert due, which moving our clock does not do on a server. */
    fire: async () => home.runLine(`retry ${String(await home.listField("seq", "--scheduled"))}`),
    armed: () => home.listField("seq", "--scheduled"),
    async [Symbol.asyncDispose]() {
      home[Symbol.dispose]();
      await schema?.[Symbol.asyncDispose]();
    },
  };
}
