/** Which jobs belong to a machine whose name changes. `test/system` renames real hosts. */
import { expect } from "bun:test";
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { findHost, rememberHost } from "../../../src/jobs/host.ts";
import { ioIn } from "../../support/in_process.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";
import { DAY, monitored } from "./monitored.ts";

const [A, B] = ["a".repeat(32), "b".repeat(32)];

function hostsIn(home: Workstation) {
  const process = ioIn({ cwd: home.home, env: home.env() });
  return {
    directory: home.file(".local/state/outbox/hosts"),
    found: (id: string, name: string) => findHost(process, { id, name }).firstName,
    remembered: (id: string | null, name: string) => rememberHost(process, { id, name }).firstName,
  };
}

test("a job recovers after a rename, and its report has the new name", async () => {
  await using job = await monitored("SQLite");
  job.runOn({ id: A, name: "home" });
  await job.fails();
  job.runOn({ id: A, name: "cafe" });
  expect(await job.succeeds()).toMatchObject({ event: "recovered", host: "cafe" });
});

rareTest(
  "a job from before the record keeps its ID if it next runs under its old name",
  async () => {
    await using job = await monitored("SQLite", { overdueS: DAY });
    job.runOn({ id: null, name: "home" });
    await job.fails();
    job.runOn({ id: A, name: "office" });
    await job.succeeds(0, { name: "other", overdueS: undefined });

    job.runOn({ id: A, name: "home" });
    expect(await job.fails()).toBeUndefined();
    job.runOn({ id: A, name: "cafe" });
    expect(await job.succeeds()).toMatchObject({ event: "recovered" });
    expect(readdirSync(job.states)).toHaveLength(2);

    expect(await job.armed()).toHaveLength(1);
    expect(await job.home.runLine("jobs forget job --host office")).toContain("disarmed");
  },
);

rareTest("a machine that gets the first name of another does not get its jobs", async () => {
  await using job = await monitored("SQLite");
  job.runOn({ id: A, name: "dhcp-17" });
  await job.fails();
  job.runOn({ id: A, name: "a" });
  await job.fails();

  job.runOn({ id: B, name: "dhcp-17" });
  expect(await job.succeeds()).toBeUndefined();
  job.runOn({ id: A, name: "a" });
  expect(await job.succeeds()).toMatchObject({ event: "recovered" });
});

rareTest("a new machine ID under the same name takes over, and its predecessor stays apart", () => {
  using home = new Workstation();
  const { remembered } = hostsIn(home);
  remembered(A, "home");
  expect([remembered(B, "home"), remembered(B, "b")]).toEqual(["home", "home"]);
  expect(remembered(A, "a")).toBe("a");
});

rareTest("a name that the network passes on to another machine takes no jobs along", () => {
  using home = new Workstation();
  const { remembered } = hostsIn(home);
  remembered(A, "home");
  remembered(A, "dhcp-17");
  expect([remembered(B, "dhcp-17"), remembered(A, "cafe")]).toEqual(["dhcp-17", "home"]);
});

rareTest("nothing is written by a reader, or without a machine ID", () => {
  using home = new Workstation();
  const { directory, found, remembered } = hostsIn(home);
  expect([found(A, "a"), remembered(null, "b"), remembered(null, "c")]).toEqual(["a", "b", "c"]);
  expect(existsSync(directory)).toBeFalse();
});

rareTest("the present name counts if the record is damaged or cannot be written", () => {
  using home = new Workstation();
  const { directory, remembered } = hostsIn(home);
  remembered(A, "home");
  writeFileSync(`${directory}/${readdirSync(directory)[0]}`, "{");
  mkdirSync(`${directory}/directory.json`);
  expect([remembered(A, "cafe"), remembered(A, "train")]).toEqual(["cafe", "cafe"]);

  rmSync(directory, { recursive: true });
  writeFileSync(directory, "");
  expect([remembered(A, "home"), remembered(A, "cafe")]).toEqual(["home", "cafe"]);
});

rareTest("machines that once had the same name keep their later jobs apart", async () => {
  await using job = await monitored("SQLite", { overdueS: DAY });
  for (const machine of [
    { id: A, name: "anna" },
    { id: B, name: "bert" },
  ]) {
    // Each has its own home, and only the database is shared.
    rmSync(job.states, { recursive: true, force: true });
    rmSync(hostsIn(job.home).directory, { recursive: true, force: true });
    hostsIn(job.home).remembered(machine.id, "localhost");
    job.runOn(machine);
    await job.succeeds();
  }
  expect(await job.armed()).toHaveLength(2);

  for (const host of ["anna", "bert"])
    expect(await job.home.runLine(`jobs forget job --host ${host}`)).toContain("disarmed");
  expect(readdirSync(job.states)).toEqual([]);
});

rareTest("a job whose host name never changed survives a new machine ID", async () => {
  await using job = await monitored("SQLite", { overdueS: DAY });
  hostsIn(job.home).remembered(A, "ubuntu");
  job.runOn({ id: A, name: "srv" });
  await job.fails();
  job.runOn({ id: B, name: "srv" });
  expect(await job.succeeds()).toMatchObject({ event: "recovered" });
  expect(await job.armed()).toHaveLength(1);
});

rareTest("a job that began under a later name keeps its messages after a rename", async () => {
  await using job = await monitored("SQLite", { overdueS: DAY });
  hostsIn(job.home).remembered(A, "home");
  job.runOn({ id: A, name: "cafe" });
  await job.fails();
  job.runOn({ id: A, name: "home" });
  expect(await job.succeeds()).toMatchObject({ event: "recovered" });
  expect(await job.armed()).toHaveLength(1);
});
