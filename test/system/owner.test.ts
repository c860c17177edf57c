/**
 * Files that belong to somebody else. `scripts/suites/system.ts` runs this; giving a file away
 * needs root.
 */
import { expect, test } from "bun:test";
import {
  chmodSync,
  chownSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { BINARY, TestHome, type Result } from "../support/home.ts";
import { until } from "../support/workstation.ts";
import { ALICE, Machine } from "../fixtures/system/users.ts";

/** A user that is neither root nor, on any usual machine, anybody. */
const SOMEBODY = 54_321;
const ENQUEUE = ["enqueue", "--kind", "ping", "--to", "seat-1"];

test("run refuses a database that another user owns, although it is root", async () => {
  using place = new TestHome();
  await place.run(ENQUEUE, { stdout: /./ });
  chownSync(place.database, SOMEBODY, SOMEBODY);
  await place.run(["run", "--once"], {
    code: 77,
    stderr: new RegExp(`owned by uid ${SOMEBODY}; `),
  });
});

test("nothing is created in an unreadable directory, because it cannot be synced", () => {
  using machine = new Machine();
  const directory = machine.directory("box", ALICE, 0o300);
  expect(machine.outbox(ALICE, [...ENQUEUE, "--db", join(directory, "o.db")])).toMatchObject({
    code: 77,
    stderr: expect.stringMatching(new RegExp(`permission denied; .* ${directory}`)),
  });
  expect(readdirSync(directory)).toEqual([]);
});

test("a settings file that another user owns stops enqueue, and nothing is stored", async () => {
  using place = new TestHome();
  const settings = join(place.home, "settings.yaml");
  writeFileSync(settings, "{}\n", { mode: 0o600 });
  chownSync(settings, SOMEBODY, SOMEBODY);
  await place.run(["--config", "settings.yaml", ...ENQUEUE], {
    code: 77,
    stderr: /owned by another user/,
  });
  expect(await Bun.file(place.database).exists()).toBe(false);
});

test("root with the home of a user is advised to run as that user, and never to take the settings away", async () => {
  using place = new TestHome();
  const directory = join(place.home, ".config/outbox");
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  writeFileSync(join(directory, "settings.yaml"), "log: {}\n", { mode: 0o600 });
  for (const path of [directory, join(directory, "settings.yaml")])
    chownSync(path, SOMEBODY, SOMEBODY);
  const stderr = new RegExp(
    `is owned by another user .*; run it as that user: sudo -u '#${SOMEBODY}' outbox\n$`,
  );
  for (const command of [["run", "--once"], ["ls"], ENQUEUE])
    await place.run(command, { code: 77, stderr });
});

test("an unreadable settings file stops only commands that have no other way to find the database", () => {
  using place = new TestHome();
  const binary = join(place.home, "binary");
  copyFileSync(BINARY, binary);
  const settings = join(place.home, "settings.yaml");
  writeFileSync(settings, "log: {}\n", { mode: 0o000 });
  for (const path of [place.home, settings]) chownSync(path, SOMEBODY, SOMEBODY);
  const codeOf = (...args: readonly string[]): number => {
    const as = ["setpriv", `--reuid=${SOMEBODY}`, `--regid=${SOMEBODY}`, "--clear-groups"];
    return Bun.spawnSync([...as, binary, "--config", settings, ...args], {
      cwd: place.home,
      env: place.env(),
    }).exitCode;
  };
  expect([
    codeOf(...ENQUEUE),
    codeOf("--db", "o.db", ...ENQUEUE),
    codeOf("--db", "o.db", "run", "--once"),
  ]).toEqual([77, 0, 77]);
});

test("WAL files that kept the mode of a read-only database are named, with the fix", async () => {
  using place = new TestHome();
  // The binary may lie where others cannot reach it.
  const binary = join(place.home, "binary");
  copyFileSync(BINARY, binary);
  chownSync(place.home, SOMEBODY, SOMEBODY);
  const database = join(place.home, "o.db");
  const start = (...args: readonly string[]): Result => {
    const command = [
      "setpriv",
      `--reuid=${SOMEBODY}`,
      `--regid=${SOMEBODY}`,
      "--clear-groups",
      binary,
      "--db",
      database,
      ...args,
    ];
    const { exitCode, stdout, stderr } = Bun.spawnSync(command, {
      cwd: place.home,
      env: place.env(),
      stdio: ["ignore", "pipe", "pipe"],
    });
    return { code: exitCode, stdout: stdout.toString(), stderr: stderr.toString() };
  };
  expect(start(...ENQUEUE).code).toBe(0);
  chmodSync(database, 0o400);
  expect(start("ls").code).toBe(0);
  expect(statSync(`${database}-shm`).mode & 0o777).toBe(0o400);
  chmodSync(database, 0o600);
  const { code, stderr } = start(...ENQUEUE);
  expect(code).toBe(77);
  expect(stderr).toMatch(
    /^outbox: database \S+: cannot write .*o\.db-shm; chmod 600 .*\S+\/o\.db-shm\n$/,
  );
  expect(Bun.spawnSync(["/bin/sh", "-c", stderr.slice(stderr.indexOf("chmod"))]).exitCode).toBe(0);
  expect(start(...ENQUEUE).code).toBe(0);
});

test("WAL files that root left behind are given back to the owner of the database", () => {
  using machine = new Machine();
  const database = join(machine.directory("alice", ALICE, 0o700), "o.db");
  expect(machine.outbox(ALICE, ["--db", database, ...ENQUEUE]).code).toBe(0);
  writeFileSync(`${database}-wal`, "", { mode: 0o600 });
  const { code, stderr } = machine.outbox(ALICE, ["--db", database, ...ENQUEUE]);
  expect(code).toBe(77);
  expect(stderr).toEndWith(`o.db-wal; sudo chown ${ALICE} ${database}-wal\n`);
});

test("run --dry-run reads a database in a directory that may not be written, and leaves nothing in it", () => {
  using place = new TestHome();
  const binary = join(place.home, "binary");
  copyFileSync(BINARY, binary);
  const directory = join(place.home, "a 100% odd #1?");
  mkdirSync(directory);
  for (const each of [place.home, directory]) chownSync(each, SOMEBODY, SOMEBODY);
  const database = join(directory, "o.db");
  const start = (...args: readonly string[]): Result => {
    const command = [
      "setpriv",
      `--reuid=${SOMEBODY}`,
      `--regid=${SOMEBODY}`,
      "--clear-groups",
      binary,
      "--db",
      database,
      ...args,
    ];
    const { exitCode, stdout, stderr } = Bun.spawnSync(command, {
      cwd: place.home,
      env: place.env(),
      stdio: ["ignore", "pipe", "pipe"],
    });
    return { code: exitCode, stdout: stdout.toString(), stderr: stderr.toString() };
  };
  expect(start(...ENQUEUE).code).toBe(0);
  chmodSync(database, 0o400);
  chmodSync(directory, 0o500);
  const { code, stderr } = start("run", "--dry-run");
  expect({ code, stderr }).toMatchObject({
    code: 78,
    stderr: expect.stringContaining("1 with a configuration error"),
  });
  expect(readdirSync(directory)).toEqual(["o.db"]);
});

test("a runner that loses access to its database's directory says so, and continues once access returns", async () => {
  using place = new TestHome();
  const binary = join(place.home, "binary");
  copyFileSync(BINARY, binary);
  const directory = join(place.home, "data");
  mkdirSync(directory);
  for (const each of [place.home, directory]) chownSync(each, SOMEBODY, SOMEBODY);
  const log = join(place.home, "log");
  const as = ["setpriv", `--reuid=${SOMEBODY}`, `--regid=${SOMEBODY}`, "--clear-groups"];
  const runner = Bun.spawn([...as, binary, "run", "--db", join(directory, "o.db")], {
    cwd: place.home,
    env: place.env(),
    stdio: ["ignore", "ignore", Bun.file(log)],
  });
  try {
    const says = (what: RegExp): Promise<void> => until(() => what.test(readFileSync(log, "utf8")));
    // A runner that no database has let in yet would end. This message shows that it is past that.
    const enqueue = [binary, "enqueue", "--kind=k", "--to=t", "--db", join(directory, "o.db")];
    expect(Bun.spawnSync([...as, ...enqueue], { cwd: place.home, env: place.env() }).exitCode).toBe(
      0,
    );
    await says(/delivery is paused/);
    chmodSync(directory, 0o000);
    await says(/ error database \S+: permission denied; /);
    chmodSync(directory, 0o700);
    await says(/ warn {2}source \S+ .*available again\n/);
  } finally {
    runner.kill("SIGTERM");
  }
  expect(await runner.exited).toBe(0);
});
