/** `outbox exec` as other users and under other host names, which needs root. */
import { expect, test } from "bun:test";
import { chmodSync, readdirSync } from "node:fs";
import { hostIn, idOf } from "../fixtures/system/hosts.ts";
import { ALICE, Machine, MALLORY } from "../fixtures/system/users.ts";
import { Workstation } from "../support/workstation.ts";

const FAILING_JOB = ["exec", "--name", "backup", "--", "false"];

test("root stores the report, but leaves no file in another user's home", () => {
  using machine = new Machine();
  const HOME = machine.directory("alice", ALICE, 0o700);
  const env = { HOME, OUTBOX_DB: `${machine.directory("root", 0, 0o700)}/outbox.db` };
  expect(machine.outbox(0, FAILING_JOB, env).stderr).toContain("use sudo -H");
  expect(readdirSync(HOME)).toEqual([]);
  expect(machine.outbox(0, ["show", "1", "--body"], env).stdout).toContain("backup failed");
});

test.each(["outbox.db", "outbox.db-shm"])("a successful run warns of a read-only %s", (file) => {
  using machine = new Machine();
  const HOME = machine.directory("alice", ALICE, 0o700);
  const env = { HOME, OUTBOX_DB: `${HOME}/outbox.db` };
  machine.outbox(ALICE, FAILING_JOB, env);
  chmodSync(`${HOME}/${file}`, 0o400);
  expect(machine.outbox(ALICE, ["exec", "--", "false"], env).stderr).toContain("not reported");
  expect(machine.outbox(ALICE, ["exec", "--", "true"], env)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining(`have been reported: cannot write to ${HOME}/${file}:`),
  });
});

test("a name means another job for another user", () => {
  using machine = new Machine();
  const [first, other, again] = [ALICE, MALLORY, ALICE].map((uid, at) => {
    const HOME = machine.directory(`home-${at}`, uid, 0o700);
    machine.outbox(uid, FAILING_JOB, { HOME });
    return JSON.parse(machine.outbox(uid, ["show", "1", "--json"], { HOME }).stdout).ordering_key;
  });
  expect([again === first, other === first]).toEqual([true, false]);
});

test("a name means another job on another host", async () => {
  using home = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  for (const host of ["a", "b", "a"])
    await hostIn(home, { id: idOf(host) })(host, `outbox ${FAILING_JOB.join(" ")}`);
  expect(home.rows().map(({ payload }) => JSON.parse(payload).body.host)).toEqual(["a", "b"]);
});

test("jobs and forget keep to their host, unless --host names another", async () => {
  using home = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  const on = (host: string, line: string) =>
    hostIn(home, { id: idOf("1"), staticName: host })(host, line);
  const armed = () =>
    home.rows().flatMap((row) => (row.status === "pending" ? JSON.parse(row.payload).body : []));
  for (const host of ["a", "b", "old"])
    await on(host, "outbox exec --name backup --overdue 1h -- true");
  await on("b", "outbox exec --name other -- false");
  expect(await on("a", "outbox jobs")).toMatch(/^NAME.*\nbackup .*\n$/);
  expect(await on("a", "outbox status")).not.toContain("other");

  expect(await on("a", "outbox jobs forget backup --host old")).toContain("disarmed");
  expect(armed().map(({ host }) => host)).toEqual(["a", "b"]);
  await on("a", "outbox jobs forget backup");
  expect(armed().map(({ host }) => host)).toEqual(["b"]);
  expect(await on("a", "outbox jobs forget backup 2>&1")).toContain("--host b");
});

test("users who share a directory of state files see only their own jobs", () => {
  using machine = new Machine();
  const HOME = machine.directory("alice", ALICE, 0o700);
  machine.outbox(ALICE, FAILING_JOB, { HOME });
  const listed = (uid: number) => machine.outbox(uid, ["jobs", "--json"], { HOME }).stdout;
  expect([listed(ALICE), listed(0)]).toEqual([expect.stringContaining('"backup"'), ""]);
});

test("status reports a closed directory above the jobs, unless another user owns it", () => {
  using machine = new Machine();
  const HOME = machine.directory("alice", ALICE, 0o700);
  const statusOf = (uid: number) => {
    const own = machine.directory(`own-${uid}`, uid, 0o700);
    const env = { HOME, XDG_CONFIG_HOME: own, OUTBOX_DB: `${own}/outbox.db` };
    machine.outbox(uid, ["init"], env);
    machine.outbox(uid, ["run", "--once"], env);
    return machine.outbox(uid, ["status"], env).stdout;
  };
  machine.outbox(ALICE, FAILING_JOB, { HOME });
  chmodSync(`${HOME}/.local/state`, 0o000);
  expect(statusOf(ALICE)).toContain("Cannot list your jobs");
  expect(statusOf(MALLORY)).toStartWith("All is well.");
});
