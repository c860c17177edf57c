/** The state files of a release's jobs keep their meaning. */
import { describe, expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { jobKeys } from "../../src/app/jobs/job.ts";
import { hostClock, hostName } from "../../src/platform/host.ts";
import { DAY, HOUR, monitored } from "../cli/exec/monitored.ts";
import { RECORDED_AS, releasesWithJobStates } from "./job_states.ts";
import { fixtureOf } from "./releases.ts";

describe.each(releasesWithJobStates())("release %s", (release) => {
  /** Gives the recorded file to this user and host, and sets the clock to its time. */
  async function recorded(name: string, flags = {}) {
    const { id } = jobKeys(RECORDED_AS.host, RECORDED_AS.uid, name);
    const text = readFileSync(fixtureOf(release, `jobs/${id}.json`), "utf8");
    const state = JSON.parse(text);

    const job = await monitored("SQLite", { name, ...flags });
    const file = `${job.states}/${jobKeys(hostName(), process.getuid?.() ?? 0, name).id}.json`;
    mkdirSync(job.states, { recursive: true, mode: 0o700 });
    writeFileSync(file, text);
    job.home.aheadS = (state.failingSince ?? state.succeededAt) + 1 - hostClock.now();

    const listed = async () => Bun.JSONL.parse(await job.home.runLine("jobs --json"));
    return { ...job, state, listed, saved: () => JSON.parse(readFileSync(file, "utf8")) };
  }

  test("a reported failure is not repeated, joins the list, and recovers", async () => {
    await using job = await recorded("failing");
    expect(await job.fails()).toBeUndefined();
    expect(job.saved()).toMatchObject(job.state);
    expect(await job.listed()).toMatchObject([
      { name: "failing", state: "failing", in_status: true },
    ]);
    expect((await job.succeeds(DAY)).text).toEndWith("The outage lasted 1d.");
  });

  test("the last success is kept", async () => {
    await using job = await recorded("recovered");
    await job.fails(HOUR);
    expect(await job.listed()).toMatchObject([{ last_success_at: job.state.succeededAt }]);
  });

  test("a grace period goes on", async () => {
    await using job = await recorded("graced", { graceS: HOUR });
    expect(await job.fails(HOUR / 2)).toBeUndefined();
    expect(await job.fails(HOUR / 2)).toMatchObject({ event: "failed" });
  });

  test("a failure does not postpone the time at which the job is overdue", async () => {
    await using job = await recorded("armed", { overdueS: HOUR });
    await job.fails(2 * HOUR);
    expect(await job.listed()).toMatchObject([{ state: "overdue" }]);
  });

  test("a job can be forgotten before its next run", async () => {
    await using job = await recorded("armed");
    expect(await job.home.runLine("jobs forget armed")).toMatch(
      /^Forgot job armed\.\n.*in another database/,
    );
    expect(readdirSync(job.states)).toEqual([]);
  });
});
