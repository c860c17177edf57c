/**
 * Code of others that runs in a database and comes to no end. It takes ten seconds of a core to be
 * sure of that.
 */
import { expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { hostClock } from "../../src/platform/host.ts";
import { until, Workstation } from "../support/workstation.ts";
import { writeDatabase } from "../fixtures/store/stages.ts";

setDefaultTimeout(120_000);

const FOREVER =
  "WITH RECURSIVE r (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) SELECT max(n) FROM r";

/** A database with a message, in which whatever is read or written comes to no end. */
async function trapped(): Promise<Workstation> {
  const place = new Workstation().settings({ dispatch: { notify_template: ["/bin/true"] } });
  await place.enqueue({ ack_required: true });
  place.sql("INSERT INTO dispatch_holds (deliver_to, created_at, actor) VALUES ('x', 1, 'me')");
  const tables = place.sql<{ name: string }>(
    "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'sqlite_*'",
  );
  for (const { name } of tables)
    for (const act of ["INSERT", "UPDATE", "DELETE"])
      place.sql(
        `CREATE TRIGGER theirs_${name}_${act} BEFORE ${act} ON ${name} BEGIN SELECT (${FOREVER}); END`,
      );
  place.sql("DROP VIEW dispatch_turn");
  place.sql(
    `CREATE VIEW dispatch_turn AS SELECT 1 AS seq, (${FOREVER}) AS waits_for, 1 AS held_by, 1 AS may_go`,
  );
  return place;
}

const ENQUEUE = ["enqueue", "--kind", "k", "--to", "d"];

test("a command that hangs in foreign SQL code is ended, and names that code", async () => {
  const ended = [["run"], ENQUEUE].map(async (args) => {
    using place = await trapped(); // one each, or they would wait for each other's lock
    return await place.runUnchecked(args);
  });
  for (const { code, stderr } of await Promise.all(ended))
    expect([code, stderr]).toEqual([
      74,
      expect.stringMatching(/^outbox: .*timed out in database \S+ .*because of \w+/),
    ]);
});

test.each([
  [ENQUEUE],
  [[...ENQUEUE, "--now"]],
  [["revive", "seat", "--reset-epoch", "0"]],
  [["run", "--once"]],
  [["ack", "1", "TOKEN"]],
  [["inbox", "run", "a".repeat(32), "--", "true"]],
  [["ls"]],
  [["show", "1"]],
  [["cancel", "1"]],
  [["cancel", "--all"]],
  [["purge", "1"]],
  [["status"]],
  [["hold", "--to", "d"]],
  [["resume", "--all", "--force"]],
])("%p is watched while foreign SQL code can run", async (args) => {
  using place = await trapped();
  const token = place.row(1).ack_token ?? "";
  const words = args.map((word) => (word === "TOKEN" ? token : word));
  const command = place.spawn(words, { stdout: "ignore", stderr: "ignore" });
  await until(() => command.exitCode !== null || threads(command.pid).includes("Worker"));
  expect(command.exitCode).toBeNull();
  command.kill("SIGKILL");
  await command.exited;
});

test("a runner is watched as soon as foreign code is added to its open database", async () => {
  using place = new Workstation().settings({ dispatch: { notify_template: ["/bin/true"] } });
  await place.enqueue({});
  const runner = place.background("run");
  await until(() => place.row(1).status === "delivered");
  expect(threads(runner.pid)).not.toContain("Worker");
  place.sql(
    `CREATE TRIGGER theirs BEFORE UPDATE ON dispatch_outbox BEGIN SELECT (${FOREVER}); END`,
  );
  place.sql("INSERT INTO dispatch_enqueue (kind, deliver_to) VALUES ('k', 'd')");
  await until(() => runner.hasExited() || threads(runner.pid).includes("Worker"));
  expect(runner.hasExited()).toBe(false);
  runner.kill("SIGKILL");
  await runner.exited;
});

test("a runner that migrates an older database is watched too", async () => {
  using place = new Workstation().settings({ dispatch: { notify_template: ["/bin/true"] } });
  mkdirSync(dirname(place.database), { recursive: true, mode: 0o700 });
  writeDatabase(place.database, hostClock.now(), 1);
  place.sql(
    `CREATE TRIGGER theirs BEFORE UPDATE ON dispatch_schema BEGIN SELECT (${FOREVER}); END`,
  );
  const runner = place.background("run", "--once");
  await until(() => runner.hasExited() || threads(runner.pid).includes("Worker"));
  expect(runner.hasExited()).toBe(false);
  runner.kill("SIGKILL");
  await runner.exited;
});

test.each([[["status", "--check", "--max-age", "1h"]], [["run", "--dry-run"]]])(
  "%p reads only tables, and finishes despite foreign code",
  async (args) => {
    using place = await trapped();
    expect(await place.runUnchecked(args)).toMatchObject({ code: 0 });
  },
);

/** The names of what runs in a process. */
function threads(pid: number): readonly string[] {
  try {
    const tasks = readdirSync(`/proc/${pid}/task`);
    return tasks.map((id) => readFileSync(`/proc/${pid}/task/${id}/comm`, "utf8").trim());
  } catch {
    return []; // it has just ended, or one of them has
  }
}
