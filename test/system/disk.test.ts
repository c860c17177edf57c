/** A disk that is full. `scripts/suites/system.ts` runs this; mounting a small one needs root. */
import { expect, test } from "bun:test";
import { mkdirSync, statfsSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ID, TestHome } from "../support/home.ts";
import { Workstation } from "../support/workstation.ts";

const ENQUEUE = ["enqueue", "--kind", "ping", "--to", "seat-1"];

test.each([
  ["no room for the shared memory of its handles", "size=32k"],
  ["no block left", "size=64k"],
  ["no room for another file", "size=1m,nr_inodes=3"],
])("a full disk is reported as one: %s", async (_, options) => {
  using place = new TestHome();
  const disk = join(place.home, "disk");
  mkdirSync(disk);
  expect(
    Bun.spawnSync(["mount", "-t", "tmpfs", "-o", `${options},mode=700`, "tmpfs", disk]).exitCode,
  ).toBe(0);
  try {
    const stderr =
      /^outbox: (cannot create )?database \S+: (the disk is full|no space left on device).*; free .*space\n$/;
    await place.run(["--db", join(disk, "o.db"), ...ENQUEUE], { code: 74, stderr });
  } finally {
    Bun.spawnSync(["umount", "-l", disk]);
  }
});

test.each([
  [40, /^Cannot store messages: the disk is full at \S+$/],
  [124, /^Cannot store messages: the disk is full at \S+$/],
  [128, /^Runners may .* almost full .*\n.*no runner.*$/],
  [400, /^1 message .*no runner.*$/],
])("status names the cause with %d KiB free", async (freeKib, expected) => {
  using place = new Workstation().settings({ dispatch: { notify_template: ["/bin/true"] } });
  const disk = join(place.home, "disk");
  const db = ["--db", join(disk, "o.db")];
  mkdirSync(disk);
  const mount = ["mount", "-t", "tmpfs", "-o", "size=1m,mode=700", "tmpfs", disk];
  expect(Bun.spawnSync(mount).exitCode).toBe(0);
  try {
    await place.run([...db, ...ENQUEUE], { stdout: ID });
    const { bavail, bsize } = statfsSync(disk);
    writeFileSync(join(disk, "filler"), new Uint8Array(bavail * bsize - freeKib * 1_024));
    const report = await place.run([...db, "status", "--check"], { code: 1, stdout: /./ });
    expect(report.replace(/^\S+: /gm, "")).toMatch(expected);
  } finally {
    Bun.spawnSync(["umount", "-l", disk]);
  }
});

test("status checks the disk to which a symlink leads", async () => {
  using place = new TestHome();
  const disk = join(place.home, "disk");
  mkdirSync(disk);
  const mount = ["mount", "-t", "tmpfs", "-o", "size=1m,mode=700", "tmpfs", disk];
  expect(Bun.spawnSync(mount).exitCode).toBe(0);
  try {
    await place.run(["--db", join(disk, "o.db"), ...ENQUEUE, "--delay", "1d"], { stdout: ID });
    symlinkSync(join(disk, "o.db"), join(place.home, "link.db"));
    const { bavail, bsize } = statfsSync(disk);
    writeFileSync(join(disk, "filler"), new Uint8Array(bavail * bsize - 60 * 1_024));
    const stdout = /the disk is full at \S+\/disk$/m;
    await place.run(["--db", "link.db", "status", "--check"], { code: 1, stdout });
  } finally {
    Bun.spawnSync(["umount", "-l", disk]);
  }
});

test("a file system that is read-only is reported as one, where a database is and where it would be made", async () => {
  using place = new TestHome();
  const disk = join(place.home, "disk");
  const path = join(disk, "o.db");
  mkdirSync(disk);
  expect(Bun.spawnSync(["mount", "-t", "tmpfs", "-o", "mode=700", "tmpfs", disk]).exitCode).toBe(0);
  try {
    await place.run(["--db", path, ...ENQUEUE], { stdout: ID });
    expect(Bun.spawnSync(["mount", "-o", "remount,ro", disk]).exitCode).toBe(0);
    const reported = /^outbox: database \S+: .*read-only.*; remount.*\n$/m;
    for (const args of [ENQUEUE, ["run", "--once"], ["ls"]])
      await place.run(["--db", path, ...args], { code: 74, stderr: reported });
    const stderr = /^outbox: cannot create database \S+: .*read-only.*; remount.*, .*\n$/;
    await place.run(["--db", join(disk, "new.db"), ...ENQUEUE], { code: 74, stderr });
  } finally {
    Bun.spawnSync(["umount", "-l", disk]);
  }
});
