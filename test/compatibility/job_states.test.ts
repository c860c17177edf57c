/** The state files of a release's jobs, and its records of hosts, keep their meaning. */
import { describe, expect, test } from "bun:test";
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { databaseHash } from "../../src/jobs/history.ts";
import { jobKeys } from "../../src/jobs/job.ts";
import { hostClock, hostName } from "../../src/platform/host.ts";
import { linuxMachineId } from "../../src/platform/machine_id.ts";
import { DAY, HOUR, monitored } from "../cli/exec/monitored.ts";
import {
  MACHINE_FILES,
  RECORDED_AS,
  releasesWithHostRecords,
  releasesWithJobStates,
} from "./job_states.ts";
import { fixtureOf } from "./releases.ts";

const UID = process.getuid?.() ?? 0;

function stateOf(release: string, name: string) {
  const { id } = jobKeys(RECORDED_AS.host, RECORDED_AS.uid, name);
  return JSON.parse(readFileSync(fixtureOf(release, `jobs/${id}.json`), "utf8"));
}

describe.each(releasesWithJobStates())("release %s", (release) => {
  /** Gives the recorded file to this user, host and database, and sets the clock to its time. */
  async function recorded(name: string, flags = {}) {
    const job = await monitored("SQLite", { name, ...flags });
    const state = stateOf(release, name);
    state.host &&= hostName();
    state.database &&= databaseHash(job.home.database);

    const file = `${job.states}/${jobKeys(hostName(), UID, name).id}.json`;
    mkdirSync(job.states, { recursive: true, mode: 0o700 });
    writeFileSync(file, JSON.stringify(state));
    job.home.aheadS = (state.failingSince ?? state.succeededAt) + 1 - hostClock.now();

    const listed = async () => Bun.JSONL.parse(await job.home.runLine("jobs --json"));
    return { ...job, state, listed, saved: () => JSON.parse(readFileSync(file, "utf8")) };
  }

  test("a reported failure is not repeated, joins the list, and recovers", async () => {
    await using job = await recorded("failing");
    expect(await job.fails()).toBeUndefined();
    const runs = [...(job.state.runs ?? []), { result: "failed" }];
    expect(job.saved()).toMatchObject({ ...job.state, runs });
    expect(await job.listed()).toMatchObject([
      { name: "failing", state: "failing", in_status: true },
    ]);
    expect((await job.succeeds(DAY)).text).toEndWith("The outage lasted 1d.");
  });

  test("the last success is kept", async () => {
    await using job = await recorded("recovered");
    await job.fails(HOUR);
    const { lastSuccess, succeededAt } = job.state;
    expect(await job.listed()).toMatchObject([
      { last_success_at: lastSuccess?.endedAt ?? succeededAt },
    ]);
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
    const knowsItsDatabase = job.state.database !== undefined;
    expect(await job.home.runLine("jobs forget armed")).toMatch(
      knowsItsDatabase ? /^Forgot job armed\.$/ : /^Forgot job armed\.\n.*in another database/,
    );
    expect(readdirSync(job.states)).toEqual([]);
  });
});

test.each(releasesWithHostRecords())(
  "a job of release %s keeps its file and its keys when the host gets yet another name",
  async (release) => {
    const name = "travelling";
    await using job = await monitored("SQLite", { name });
    cpSync(fixtureOf(release, "hosts"), job.home.file(".local/state/outbox/hosts"), {
      recursive: true,
    });
    const file = `${jobKeys(RECORDED_AS.host, UID, name).id}.json`;
    await Bun.write(`${job.states}/${file}`, JSON.stringify(stateOf(release, name)));

    job.runOn({ name: "hotel", id: linuxMachineId((path) => MACHINE_FILES[path] ?? null) });
    await job.fails();

    expect(readdirSync(job.states)).toEqual([file]);
    expect(await Bun.file(`${job.states}/${file}`).json()).toMatchObject({
      host: "hotel",
      runs: [{ result: "succeeded" }, { result: "failed" }],
    });
    expect(job.home.rows()).toMatchObject([{ ordering_key: jobKeys("cafe", UID, name).reportKey }]);
  },
);
