/** `restore` lists the overdue alerts that a backup brings along from other hosts. */
import { afterEach, expect, mock, spyOn } from "bun:test";
import { hostName } from "../../../src/platform/host.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

afterEach(() => mock.restore());

/** Runs a job in this process, on a host of this name. */
async function runJob(home: Workstation, host: string, name = "backup"): Promise<void> {
  using _ = spyOn(process.getBuiltinModule("node:os"), "hostname").mockReturnValue(host);
  const args = ["exec", `--name=${name}`, "--overdue", "25h", "--", "true"];
  await home.runInProcess(args, { stderr: /^/ });
}

/** Restores a backup of one machine on another, and returns the output. */
async function move(from: Workstation, to: Workstation, ...flags: string[]): Promise<string> {
  await from.runLine("backup copy");
  return to.run(["restore", from.file("copy"), ...flags], { stdout: /./ });
}

/** Pastes the listed commands into a shell. */
async function paste(home: Workstation, output: string): Promise<void> {
  const script = (output.match(/^ {4}outbox .*/gm) ?? []).join("\n");
  await Bun.write(home.file("pasted"), script);
  expect(await home.sh("bash -e pasted")).toMatchObject({ code: 0, stderr: "" });
}

const waitingHosts = (home: Workstation): string[] =>
  home
    .sql<{ host: string }>(
      "SELECT payload ->> '$.body.host' AS host FROM dispatch_outbox WHERE status = 'pending'",
    )
    .map(({ host }) => host);

test("the listed command forgets the old host's job, and leaves this host's alone", async () => {
  using old = new Workstation();
  using home = new Workstation();
  await runJob(old, "old-host");
  const output = await move(old, home);
  expect(output).toEndWith("  backup on old-host\n    outbox jobs forget backup --host old-host");

  await runJob(home, hostName());
  await paste(home, output);
  expect(waitingHosts(home)).toEqual([hostName()]);
  expect(await home.json(["jobs"])).toMatchObject([{ name: "backup", state: "ok" }]);
  expect(await move(home, home)).not.toContain("other hosts");
});

rareTest("odd job names are quoted for the shell", async () => {
  using old = new Workstation();
  using home = new Workstation();
  const names = ["it's $HOME; `x` *", "--all", "-", "forget", "naïve  ✓", "=a", "123"];
  for (const name of names) await runJob(old, "old-host", name);
  const output = await move(old, home);
  expect(output.match(/outbox jobs forget/g)).toHaveLength(names.length);
  await paste(home, output);
  expect(waitingHosts(home)).toEqual([]);
});

rareTest("an alert that jobs forget would not find is cancelled by its ID", async () => {
  using old = new Workstation();
  using home = new Workstation();
  // This is the key of a user with another ID, or of an earlier host name.
  await old.runLine(
    'enqueue --kind note --to me --delay 1d --dedup-key exec:0123456789abcdef:overdue --body {"job":"backup","host":"old-host"}',
  );
  const output = await move(old, home);
  expect(output).toEndWith("  backup on old-host\n    outbox cancel 1");
  await paste(home, output);
  expect(waitingHosts(home)).toEqual([]);
});

rareTest("the command names the restored database, also in --json", async () => {
  using old = new Workstation();
  using home = new Workstation();
  await runJob(old, "old-host");
  const command = `outbox jobs forget backup --host old-host --db ${home.file("other.db")}`;
  expect(JSON.parse(await move(old, home, "--db", home.file("other.db"), "--json"))).toMatchObject({
    other_hosts_alerts: [{ id: "1", job: "backup", host: "old-host", command }],
  });
});

rareTest("a reinstalled host of the same name takes its alerts over", async () => {
  using old = new Workstation();
  using home = new Workstation();
  await runJob(old, hostName());
  expect(await move(old, home)).not.toContain("other hosts");
  await runJob(home, hostName());
  expect(waitingHosts(home)).toEqual([hostName()]);
});
