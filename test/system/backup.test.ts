/**
 * What other users, and a disk, can do to a backup. `scripts/suites/system.ts` runs this: it needs
 * root, to have other users and to mount a small disk.
 */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { BINARY, ID, TestHome } from "../support/home.ts";
import { until } from "../support/workstation.ts";
import { ALICE, Machine, MALLORY } from "../fixtures/system/users.ts";

const ENQUEUE = ["enqueue", "--kind", "k", "--to", "d", "--text", "secret"];

test("a backup is refused in a directory that another user could change, and leaves nothing there", () => {
  using machine = new Machine();
  const db = join(machine.directory("data", ALICE, 0o700), "o.db");
  expect(machine.outbox(ALICE, [...ENQUEUE, "--db", db]).code).toBe(0);
  const theirs = machine.directory("theirs", MALLORY, 0o777);
  const sticky = machine.directory("sticky", 0, 0o1777);
  for (const [directory, words] of [
    [theirs, `${theirs} is owned by uid ${MALLORY}`],
    [sticky, `can write to ${sticky}`],
  ] as const) {
    const { code, stderr } = machine.outbox(ALICE, ["backup", "--db", db, join(directory, "copy")]);
    expect([code, stderr]).toEqual([77, expect.stringContaining(words)]);
    expect(readdirSync(directory)).toEqual([]);
  }
});

test("a backup by root does not follow a user's symlink", () => {
  using machine = new Machine();
  const db = join(machine.directory("data", 0, 0o700), "o.db");
  expect(machine.outbox(0, [...ENQUEUE, "--db", db]).code).toBe(0);
  const target = join(machine.directory("root", 0, 0o700), "target");
  writeFileSync(target, "");
  const sticky = machine.directory("sticky", 0, 0o1777);
  expect(machine.run(MALLORY, ["ln", "-s", target, join(sticky, "copy")]).code).toBe(0);
  for (const risk of [[], ["--allow-shared-dir"]]) {
    const { code, stderr } = machine.outbox(0, [
      "backup",
      "--db",
      db,
      join(sticky, "copy"),
      ...risk,
    ]);
    expect([code, stderr]).toEqual([77, expect.stringContaining("symlink that other users")]);
  }
  expect(readFileSync(target, "utf8")).toBe("");
});

test("a backup with --allow-shared-dir never writes through another user's symlink", async () => {
  using machine = new Machine();
  const db = join(machine.directory("data", 0, 0o700), "o.db");
  const target = join(machine.directory("root", 0, 0o755), "target");
  expect(machine.outbox(0, [...ENQUEUE, "--db", db]).code).toBe(0);
  // They win the race now and then.
  for (let race = 0; race < 12; race++) {
    const directory = machine.directory(`wide${race}`, 0, 0o777);
    const racer = machine.start(MALLORY, "exchange.ts", ["copy.", target], directory);
    await until(() => readdirSync(directory).includes("link"));
    const { code, stderr } = machine.outbox(0, [
      "backup",
      "--db",
      db,
      join(directory, "copy"),
      "--allow-shared-dir",
    ]);
    writeFileSync(join(directory, "stop"), "");
    await racer.exited;
    expect(existsSync(target)).toBe(false);
    if (code !== 0) expect([code, stderr]).toEqual([77, expect.stringContaining("was replaced")]);
  }
});

test("a disk that is full is reported by its own name, and the older backup stays", async () => {
  using place = new TestHome();
  const disk = join(place.home, "disk");
  const copy = join(disk, "copy");
  mkdirSync(disk);
  await place.run(ENQUEUE, { stdout: ID });
  // This has room for one copy, but not for two.
  const mount = ["mount", "-t", "tmpfs", "-o", "size=450k,mode=700", "tmpfs", disk];
  expect(Bun.spawnSync(mount).exitCode).toBe(0);
  try {
    await place.run(["backup", "--quiet", copy]);
    const before = readFileSync(copy);
    const stderr = /^outbox: database \S+\/disk\/copy: the disk is full.*; free .*space\n$/;
    await place.run(["backup", copy], { code: 74, stderr });
    expect(readdirSync(disk)).toEqual(["copy"]);
    expect(readFileSync(copy).equals(before)).toBe(true);
  } finally {
    Bun.spawnSync(["umount", "-l", disk]);
  }
});

test("a disk that cannot sync a directory takes a backup", async () => {
  using place = new TestHome();
  await place.run(ENQUEUE, { stdout: ID });
  // SQLite syncs the directory for a journal, and does not ask how that went. Then we do.
  const backup = (fault: string): Promise<number> => {
    const inject = ["-e", "trace=fsync", "-e", `inject=fsync:error=${fault}:when=2`];
    return Bun.spawn(
      ["strace", "-f", "-o", "/dev/null", "-P", place.home, ...inject, BINARY, "backup", "copy"],
      { cwd: place.home, env: place.env(), stdio: ["ignore", "ignore", "ignore"] },
    ).exited;
  };
  expect(await backup("EINVAL")).toBe(0);
  expect(await backup("EIO")).toBe(74);
});

test("a backup that is killed at any system call leaves the old or the new file, and the next one cleans up", async () => {
  using place = new TestHome();
  const copy = join(place.home, "copy");
  let messages = 0;
  let before = 0;
  for (const call of ["pwrite64", "fsync", "rename", "unlink"])
    for (let when = 1, isDone = false; !isDone; when++) {
      await place.runInProcess(ENQUEUE, { stdout: ID });
      messages += 1;
      const kill = ["-e", `trace=${call}`, "-e", `inject=${call}:signal=KILL:when=${when}`];
      const { exitCode } = Bun.spawnSync(
        ["strace", "-f", "-o", "/dev/null", ...kill, BINARY, "backup", "--quiet", copy],
        { cwd: place.home, env: place.env(), stdio: ["ignore", "ignore", "ignore"] },
      );
      isDone = exitCode === 0;
      if (!existsSync(copy)) continue;
      using db = new Database(copy, { readonly: true });
      expect(db.query("PRAGMA integrity_check").values()).toEqual([["ok"]]);
      const [[copied]] = db.query("SELECT count(*) FROM dispatch_outbox").values() as [[number]];
      expect([before, messages]).toContain(copied);
      before = copied;
    }
  expect(messages).toBeGreaterThan(30);
  expect(readdirSync(place.home).toSorted()).toEqual([".local", "copy"]);
});

test("another user's file at the backup's path is kept", () => {
  using machine = new Machine();
  const db = join(machine.directory("data", ALICE, 0o700), "o.db");
  expect(machine.outbox(ALICE, [...ENQUEUE, "--db", db]).code).toBe(0);
  const directory = machine.directory("copies", ALICE, 0o700);
  writeFileSync(join(directory, "copy"), "root's");
  symlinkSync(join(directory, "copy"), join(directory, "link"));
  chmodSync(join(directory, "copy"), 0o666);
  for (const name of ["copy", "link"]) {
    const { code, stderr } = machine.outbox(ALICE, ["backup", "--db", db, join(directory, name)]);
    expect([code, stderr]).toEqual([77, expect.stringContaining("owned by root")]);
  }
  expect(readFileSync(join(directory, "copy"), "utf8")).toBe("root's");
});
