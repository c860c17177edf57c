/** `outbox jobs`, and the jobs in `status`. */
import { describe, expect } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { jobKeys } from "../../../src/jobs/job.ts";
import { hostName } from "../../../src/platform/host.ts";
import { ordinaryIf, rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";
import { Serving } from "../../web/serving.ts";
import { DAY, HOUR, monitored, ROUTE } from "./monitored.ts";

const listed = async (home: Workstation, line = "jobs") =>
  Bun.JSONL.parse(await home.runLine(`${line} --json`)) as Record<string, unknown>[];

/** Runs the runner first, so that only jobs can keep `status` from saying that all is well. */
async function statusOf(home: Workstation, flags = ""): Promise<string> {
  await home.runLine(`run --once${flags}`);
  return home.runLine(`status${flags}`);
}

test("jobs are listed worst first, without the database or valid settings", async () => {
  await using job = await monitored("SQLite");
  const backup = job.exits(0, { durationS: 250 });
  for (let run = 0; run < 31; run++) await backup(0, { name: "backup", overdueS: 25 * HOUR });
  await job.exits(0, { durationS: 12 })(11 * DAY - 3 * HOUR, { name: "mirror" });
  await job.exits(23)(0, { name: "mirror" });
  await job.exits(137, { signal: "SIGKILL" })(0, { name: "certs" });
  await job.succeeds(HOUR, { name: "certs", overdueS: 25 * HOUR + 600 });
  await job.exits(141, { isReaderGone: true, hasTerminal: true })(0, { name: "head" });
  await job.fails(2 * HOUR, { name: undefined });

  rmSync(job.home.database);
  job.home.settingsText("dispach: [");
  const table = await job.home.runLine("jobs", { env: { OUTBOX_DB: "postgres://h:port/db" } });
  // The minutes depend on how long the test takes.
  expect(
    table
      .replaceAll(/(?<=h)\d+m/g, "")
      .split("\n")
      .map((row) => row.split(/ {2,}/)),
  ).toEqual([
    ["NAME", "STATE", "LAST SUCCESS", "TOOK", "OVERDUE IN", "RECENT RUNS"],
    ["backup", "overdue", "11d ago", "4m10s", "✓✓✓✓✓✓✓✓✓✓"],
    ["mirror", "failing", "3h ago", "12s", "✓✗", "exit 23"],
    ["head", "unknown", "never", "·"],
    ["certs", "ok", "2h ago", "1s", "23h", "✗✓"],
  ]);
  const narrow = await job.home.runLine("jobs", { terminal: { stdout: true, columns: 60 } });
  expect(narrow).toMatch(/^mirror +failing +3h\S* ago +✓✗ {2}exit 23$/m);

  const [first, second] = await listed(job.home);
  expect(first).toMatchObject({
    name: "backup",
    host: hostName(),
    took_s: 250,
    runs: { length: 30 },
  });
  expect(second).toMatchObject({
    overdue_at: null,
    runs: [{ result: "succeeded" }, { exit_code: 23 }],
  });
});

rareTest("without jobs, the list shows a line that works in cron's environment", async () => {
  using home = new Workstation();
  const env = `XDG_STATE_HOME="$HOME/a 100%"`;
  const { stdout } = await home.sh(`outbox init > /dev/null; ${env} outbox jobs`);
  const [, command = ""] = /^30 2 \* \* \* (.+)$/m.exec(stdout) ?? [];
  expect(await home.sh(`unset HOME; PATH=; ${command.replaceAll("\\%", "%")}`)).toMatchObject({
    code: 0,
  });
  expect((await home.sh(`${env} outbox jobs`)).stdout).toMatch(/^example +ok/m);

  home.settingsText("dispach: [");
  for (const OUTBOX_DB of ["", "postgres://h:port/db"])
    expect(await home.runLine("jobs", { env: { OUTBOX_DB } })).toContain(" exec --name example ");
  expect(await home.runLine("jobs --json")).toBe("");
});

test("runs are listed even if they could not be reported", async () => {
  await using job = await monitored("SQLite", { overdueS: HOUR });
  await job.succeeds();
  job.home.aheadS += DAY;
  expect(await job.received()).toBe("is overdue");

  job.home.settingsText("database: [");
  expect(await job.succeeds().catch(String)).toContain("settings");
  expect(await listed(job.home)).toMatchObject([{ state: "ok", runs: { length: 2 } }]);
  job.home.settings({ dispatch: { notify_template: ROUTE } });
  expect(await job.succeeds()).toMatchObject({ event: "recovered" });
});

rareTest.each(["OUTBOX_DB=postgres://h:port/db", "OUTBOX_ALLOW_SHARED_DIR=maybe"])(
  "a run is listed even if %s is refused",
  async (variable) => {
    using home = new Workstation();
    const { stderr } = await home.sh(`${variable} outbox exec --name a -- false`);
    expect(stderr).toContain("the failure was not reported: OUTBOX_");
    expect(await listed(home)).toMatchObject([{ name: "a", state: "failing" }]);
  },
);

rareTest("forget says that it has disarmed the alert, if it cannot remove the file", async () => {
  await using job = await monitored("SQLite", { overdueS: DAY });
  await job.succeeds();
  const file = `${job.states}/${readdirSync(job.states)[0]}`;
  rmSync(file);
  mkdirSync(file);
  expect(await job.home.runLine("jobs forget job", { code: 74 })).toContain(
    "disarmed the overdue alert, but cannot remove",
  );
  expect(await job.armed()).toEqual([]);
});

rareTest("only a success postpones the time at which a job is overdue", async () => {
  await using job = await monitored("SQLite", { overdueS: 10 * HOUR });
  const states = [];
  for (const run of [job.fails, job.fails, job.fails, job.succeeds, job.fails]) {
    await run(6 * HOUR);
    states.push((await listed(job.home))[0]?.["state"]);
  }
  expect(states).toEqual(["failing", "failing", "overdue", "ok", "failing"]);
  await job.fails(DAY, { overdueS: "off" });
  expect(await listed(job.home)).toMatchObject([{ state: "failing", overdue_at: null }]);
});

test("without --overdue, a failure counts for 7 days and is listed for 90", async () => {
  await using job = await monitored("SQLite");
  await job.fails();
  await job.fails(0, { name: "yearly", overdueS: 400 * DAY });
  const after = async (days: number) => {
    job.home.aheadS = days * DAY;
    return (await listed(job.home))
      .map(({ name, in_status }) => [name, in_status].join())
      .join(" ");
  };
  expect([await after(6.9), await after(7.1), await after(89.9), await after(90.1)]).toEqual([
    "job,true yearly,true",
    "job,false yearly,true",
    "job,false yearly,true",
    "yearly,true",
  ]);
});

rareTest.each(["", "null", '{"runs":[{}]}', '{"overdueAt":1e999}'])(
  "a file with %j hides no other job, until its job replaces it",
  async (text) => {
    await using job = await monitored("SQLite");
    await job.succeeds();
    const [file] = readdirSync(job.states);
    writeFileSync(`${job.states}/${file}`, text);
    await job.succeeds(0, { name: "other" });
    expect(await job.home.runLine("jobs")).toMatch(
      new RegExp(`^other +ok[^]*skipped .*${file}`, "m"),
    );
    expect(await statusOf(job.home)).toStartWith("Some jobs could not be checked.");
    await job.succeeds();
    expect(await statusOf(job.home)).toStartWith("All is well.");
  },
);

rareTest(
  "status does not say that all is well if it cannot read the directory of jobs",
  async () => {
    await using job = await monitored("SQLite");
    await job.home.runLine("run --once");
    writeFileSync(job.states, "");
    expect(await statusOf(job.home)).toMatch(
      /^Some jobs could not be checked\.[^]*cannot read .*jobs/,
    );
  },
);

rareTest("in a shared home, the jobs of another host or user do not count", async () => {
  await using job = await monitored("SQLite");
  await job.fails();
  const ownFile = `${job.states}/${readdirSync(job.states)[0]}`;
  const state = JSON.parse(readFileSync(ownFile, "utf8"));
  const copyFor = (host: string, uid: number) => {
    const { id } = jobKeys(host, uid, "job");
    writeFileSync(`${job.states}/${id}.json`, JSON.stringify({ ...state, host }));
  };
  const ownUid = process.geteuid?.() ?? 0;
  copyFor("other-host", ownUid);
  copyFor(hostName(), ownUid + 1);

  await job.succeeds();
  expect(await statusOf(job.home)).toStartWith("All is well.");
  expect(await listed(job.home)).toMatchObject([{ state: "ok" }]);
  expect(await listed(job.home, "jobs --host other-host")).toMatchObject([{ state: "failing" }]);
});

rareTest("forget finds the alert in a database that has moved", async () => {
  await using job = await monitored("SQLite", { overdueS: DAY });
  await job.succeeds();
  await job.home.runLine("backup moved.db");
  expect(await job.home.runLine("jobs forget job --db moved.db")).toContain("disarmed");
});

describe.each(["SQLite", "PostgreSQL"])("%s", (engine) => {
  const test = ordinaryIf(engine === "SQLite");

  test("status names a job with a reported failure, and monitors see no change", async () => {
    await using job = await monitored(engine, { graceS: HOUR });
    const { home } = job;
    await job.fails();
    expect(await statusOf(home)).toStartWith("All is well.");

    await job.fails(0, { graceS: 0 });
    expect(await statusOf(home)).toMatch(/^Some jobs are failing\.[^]*Job job is failing: exit 1/);
    expect(await home.runLine("status --check")).toBe("");
    expect(await home.runLine("status --prometheus")).toMatch(/^outbox_needs_attention\S* 0$/m);
    const jobs = await listed(home);
    expect(await listed(home, "status")).toMatchObject([
      { needs_person: false, troubles: [], jobs },
    ]);

    await job.succeeds();
    expect(await statusOf(home)).toStartWith("All is well.");
  });
});

test("status and the overview name an overdue job, if it uses their database", async () => {
  await using job = await monitored("SQLite", { overdueS: 25 * HOUR });
  const { home } = job;
  await job.succeeds(-11 * DAY);
  home.aheadS = 0;
  expect(await statusOf(home)).toMatch(/^Some jobs are overdue\.[^]*overdue: last success 11d ago/);
  expect(await statusOf(home, " --db other.db")).toStartWith("All is well.");
  symlinkSync(home.database, home.file("link.db"));
  expect(await statusOf(home, " --db link.db")).toStartWith("Some jobs are overdue.");

  await using web = await Serving.start(home);
  expect(await (await web.ask("api/overview")).json()).toMatchObject({
    headline: "Some jobs are overdue.",
    troubles: [],
    jobs: [{ name: "job", state: "overdue", marks: "✓" }],
  });

  rmSync(home.database);
  expect(await home.runLine("status", { code: 1 })).toContain("Job job is overdue");
});

rareTest("status names ten jobs, and counts the others", async () => {
  await using job = await monitored("SQLite");
  for (let at = 0; at < 12; at++) await job.fails(0, { name: `job ${at}` });
  const status = await statusOf(job.home);
  expect(status.match(/^Job /gm)).toHaveLength(10);
  expect(status).toMatch(/2 more: +outbox jobs$/m);
});

describe.each(["SQLite", "PostgreSQL", "the enqueue role"])("%s", (engine) => {
  const test = ordinaryIf(engine === "SQLite");

  test("forget removes one job and disarms its alert, even without its file", async () => {
    await using job = await monitored(engine, { overdueS: DAY });
    const forget = (name: string, code = 0) =>
      job.home.runLine(`jobs forget ${name}`, { code, env: { OUTBOX_DB: job.db ?? "" } });
    for (const name of ["first", "other"]) await job.succeeds(0, { name });

    expect(await forget("frist", 1)).toContain("did you mean first?");
    expect(await forget("first")).toBe("Forgot job first, and disarmed its overdue alert.");
    expect([await listed(job.home), await job.armed()]).toMatchObject([[{ name: "other" }], [2]]);

    rmSync(job.states, { recursive: true });
    await forget("other");
    expect(await job.armed()).toEqual([]);
    await forget("other", 1);
  });
});

rareTest(
  "forget keeps a job whose alert it cannot reach, and needs no database for any other",
  async () => {
    using home = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
    await home.sh("outbox exec --db a.db --name a --overdue 1h -- true");
    await home.sh("outbox exec --db a.db --name b -- false");
    expect(await home.runLine("jobs forget a", { code: 78 })).toContain("add the --db or --config");
    expect(await home.runLine("jobs forget b")).toBe("Forgot job b.");
    expect(JSON.parse(await home.runLine("jobs forget a --db a.db --json"))).toMatchObject({
      disarmed: true,
    });
    expect(await listed(home)).toEqual([]);
  },
);

rareTest.each(["it's $(mine)", "-x"])(
  "the job %s can be forgotten after its alert was sent",
  async (name) => {
    await using job = await monitored("SQLite", { name, overdueS: HOUR });
    await job.succeeds(-DAY);
    job.home.aheadS = 0;
    expect(await statusOf(job.home)).toStartWith("Some jobs are overdue.");
    await job.home.run(["jobs", "forget", "--", name], { stdout: `Forgot job ${name}.\n` });
    expect(await statusOf(job.home)).toStartWith("All is well.");
  },
);
