/** What `jobs` and the reports say about a run that hangs. */
import { expect } from "bun:test";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { type Background, until, Workstation } from "../../support/workstation.ts";
import { DAY, HOUR, monitored, ROUTE } from "./monitored.ts";

const RUNNING = ".local/state/outbox/running";

function filesOfRuns(home: Workstation): string[] {
  const names = existsSync(home.file(RUNNING)) ? readdirSync(home.file(RUNNING)) : [];
  return names
    .filter((name) => name.endsWith(".json"))
    .map((name) => home.file(`${RUNNING}/${name}`));
}

/** Starts a run that lasts until it is stopped, or until its outbox is gone. */
async function hanging(home: Workstation): Promise<Background> {
  const before = filesOfRuns(home).length;
  const job = "touch started-$PPID; while kill -0 $PPID; do sleep 0.1; done";
  const run = home.background("exec", "--name", "job", "--", "sh", "-c", job);
  await until(() => existsSync(home.file(`started-${run.pid}`)));
  await until(() => filesOfRuns(home).length > before);
  return run;
}

async function stop(run: Background, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
  run.kill(signal);
  await run.exited;
}

const runningOf = async (home: Workstation) =>
  JSON.parse(await home.runLine("jobs --json")).running;

test("the alert of a hanging job names jobs, which says since when it runs", async () => {
  await using job = await monitored("SQLite", { overdueS: HOUR });
  const { home } = job;
  await job.succeeds();
  const { text } = JSON.parse(await home.runLine("show 1 --body"));
  expect(text).toContain("A run may be hanging. To check, run `outbox jobs` there as ");
  expect(text).not.toMatch(/remove|forget/);

  const run = await hanging(home);
  home.aheadS = 3 * DAY;
  const since = new RegExp(`^job has been running since 2.* \\(3d\\w*, PID ${run.pid}\\)\\.$`, "m");
  expect(await home.runLine("jobs")).toMatch(since);
  expect(await home.runLine("jobs job")).toMatch(since);
  await home.runLine("run --once");
  expect(await home.runLine("status")).toContain("Job job is overdue: running for 3d");

  await stop(run);
  expect([await runningOf(home), filesOfRuns(home)]).toEqual([[], []]);
});

rareTest("a first run is listed, and overlapping runs end apart", async () => {
  using home = new Workstation().settings({ dispatch: { notify_template: ROUTE } });
  const first = await hanging(home);
  const second = await hanging(home);
  expect(await home.runLine("jobs")).toMatch(
    new RegExp(`^job +unknown +never\\n\\n.*PID ${first.pid}\\), beside 1 later run\\.$`, "m"),
  );
  expect(await home.runLine("jobs forget job", { code: 1 })).toContain("still in its first run");

  await home.sh("outbox exec --name job -- true");
  expect(await runningOf(home)).toMatchObject([{ pid: first.pid }, { pid: second.pid }]);
  await stop(first);
  expect(await runningOf(home)).toMatchObject([{ pid: second.pid }]);

  await stop(second, "SIGKILL");
  expect([await runningOf(home), filesOfRuns(home).length]).toEqual([[], 1]);
  await home.sh("outbox exec --name other -- true");
  expect(filesOfRuns(home)).toEqual([]);
});

rareTest.each([
  ["a reused process ID", [/ \d+(?=","boot)/], [" 1"], false],
  ["an earlier boot", [/(?<="boot":")/], ["0"], false],
  ["another host", [/(?<="boot":")/, /(?<="holder":")/], ["0", "far-"], true],
  ["another container", [/pid:\[\d+\]/], ["pid:[1]"], true],
  ["another user", [/"uid":\d+/], ['"uid":54321'], true],
])("a run with %s does not count as running", async (_, patterns, texts, isKept) => {
  await using job = await monitored("SQLite");
  const { home } = job;
  await job.succeeds();
  await hanging(home);
  expect(await runningOf(home)).toHaveLength(1);

  const [file = ""] = filesOfRuns(home);
  for (const [at, pattern] of patterns.entries())
    writeFileSync(file, readFileSync(file, "utf8").replace(pattern, texts[at] ?? ""));
  expect(await runningOf(home)).toEqual([]);
  await home.sh("outbox exec --name job -- true");
  expect(existsSync(file)).toBe(isKept);
});

rareTest("a job runs without a warning if its start cannot be noted", async () => {
  using home = new Workstation().settings({ dispatch: { notify_template: ROUTE } });
  mkdirSync(home.file(".local/state/outbox"), { recursive: true, mode: 0o700 });
  writeFileSync(home.file(RUNNING), "");
  await home.run(["exec", "--name", "job", "--", "echo", "hi"], { stdout: "hi\n" });
  expect(await runningOf(home)).toEqual([]);
});

testMatrix(1, [
  ["timeout 0.01 sleep 60", true],
  ["env A=1 /usr/bin/timeout -k 5 0.01 sleep 60", true],
  [`sh -c 'cd /;timeout "$0" sleep 60' 0.01`, true],
  ["timeout 60 false", false],
  ["sh -c 'exit 124' --timeout 5", false],
  ["sh -c 'exit 124' timeout", false],
])("the end of %s is explained as a time limit: %p", async (command, isLimit) => {
  using home = new Workstation().settings({ dispatch: { notify_template: ROUTE } });
  await home.sh(`outbox exec --name job --overdue 1h -- ${command}`);
  const reportAndAlert = home.rows().map(({ payload }) => JSON.parse(payload).body.text);
  const texts = [...reportAndAlert, await home.runLine("jobs"), await home.runLine("jobs job")];
  expect(texts.map((text) => text.includes("time limit"))).toEqual(Array(4).fill(isLimit));
});
