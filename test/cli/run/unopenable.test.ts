/** `run` with databases that cannot be opened when it starts, for good or only for a moment. */
import { expect, test } from "bun:test";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { Database } from "bun:sqlite";
import { ID } from "../../support/home.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

const ENQUEUE = ["enqueue", "--kind", "ping", "--to", "seat-1"];

function workstation(): Workstation {
  return new Workstation().settings({ dispatch: { notify_template: sh("echo $1 >>sent") } });
}

test("run exits at once if its only database can never be opened, as run --once does", async () => {
  using place = workstation();
  writeFileSync(place.file("text.db"), "dear diary, ".repeat(1_000));
  symlinkSync(place.file("gone"), place.file("link.db"));
  mkdirSync(place.file("directory.db"));
  {
    using db = new Database(place.file("shop.db"));
    db.run("CREATE TABLE orders (id)");
  }
  for (const [name, code, said] of [
    ["text.db", 74, /not a SQLite database/],
    ["shop.db", 74, /no outbox tables/],
    ["directory.db", 74, /is not a regular file/],
    ["no/such.db", 74, /directory .* does not exist/],
    ["link.db", 77, /symlink/],
  ] as const)
    for (const once of [[], ["--once"]])
      await place.run(["--db", name, "run", ...once], { code, stderr: said });
});

test("run continues if another of its databases can be opened, or if its database fails later", async () => {
  using place = workstation();
  writeFileSync(place.file("text.db"), "dear diary, ".repeat(1_000));
  place.settings({
    sources: { shop: place.file("text.db") },
    dispatch: { notify_template: sh("echo $1 >>sent") },
  });
  await place.runInProcess(ENQUEUE, { stdout: ID });
  const runner = place.background("run");
  await until(() => /not a SQLite database/.test(runner.readStderr()));
  await place.runInProcess(ENQUEUE, { stdout: ID });
  await until(() => /\b2 .*seat-1.* delivered/.test(runner.readStderr()));
  for (const suffix of ["", "-wal", "-shm"]) rmSync(place.database + suffix, { force: true });
  writeFileSync(place.database, "dear diary, ".repeat(1_000));
  await until(() => /outbox\.db: not a SQLite database/.test(runner.readStderr()));
  rmSync(place.database);
  await place.runInProcess(ENQUEUE, { stdout: ID });
  await until(() => /source default .*available again/.test(runner.readStderr()));
  runner.kill("SIGTERM");
  expect(await runner.exited).toBe(0);
});

test("the end of a reported lock is reported too, even if run then exits normally", async () => {
  using place = workstation();
  await place.runInProcess(ENQUEUE, { stdout: ID });
  using other = new Database(place.database);
  other.run("BEGIN IMMEDIATE");
  const runner = place.background("run", "--once");
  await until(() => /write lock/.test(runner.readStderr()));
  other.run("ROLLBACK");
  expect(await runner.exited).toBe(0);
  expect(runner.readStderr()).toMatch(/^.*write lock.*\n.*default .*available again\n$/);
});

test("no database is created under the name of another one's WAL or journal file", async () => {
  using place = workstation();
  await place.runInProcess(ENQUEUE, { stdout: ID });
  for (const end of ["-wal", "-shm", "-journal"])
    await place.run([...ENQUEUE, "--db", place.database + end], {
      code: 1,
      stderr: /reserves .*outbox\.db;/,
    });
  await place.runInProcess(ENQUEUE, { stdout: ID });
});
