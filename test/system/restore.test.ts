/** Kills, pauses and starves `outbox restore`. This needs strace, and root to mount a small disk. */
import { expect, test } from "bun:test";
import { cpSync, existsSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { processesWithFile } from "../../src/platform/linux.ts";
import {
  backedUp,
  copiesBeside,
  crashAfter,
  insert,
  keptCopy,
  kindsIn,
  RESTORE,
  RESTORED,
  runSql,
} from "../fixtures/restore.ts";
import { BINARY } from "../support/home.ts";
import { until, type Workstation } from "../support/workstation.ts";

const OLD = "saved later logged";
/** Makes a backup that takes several writes, and more room than the database. */
const BALLAST = "CREATE TABLE ballast AS SELECT randomblob(1500000)";

function traced(place: Workstation, ...flags: readonly string[]): Promise<number> {
  return Bun.spawn(["strace", "-o", "trace", ...flags, BINARY, ...RESTORE], {
    cwd: place.home,
    env: place.env(),
    stdio: ["ignore", "ignore", "ignore"],
  }).exited;
}

/** Stops a restore at its first such call. Returns a function that lets it finish. */
async function pausedAt(place: Workstation, call: string): Promise<() => Promise<number>> {
  const exited = traced(place, "-e", `inject=${call}:signal=STOP:when=1`);
  await until(() => place.lines("trace").includes("--- stopped by SIGSTOP ---"));
  const pid = Number(/(\d+)\.partial/.exec(copiesBeside(place).join())?.[1]);
  return () => (process.kill(pid, "SIGCONT"), exited);
}

/** Leaves a message in the log. Returns a function that brings this state back. */
function withLog(place: Workstation): () => void {
  runSql(place.file("copy"), BALLAST);
  crashAfter(place.database, insert("logged"));
  cpSync(dirname(place.database), place.file("before"), { recursive: true });
  return () => cpSync(place.file("before"), dirname(place.database), { recursive: true });
}

test.each([
  ["fsync", "signal=KILL", 512],
  ["fsync", "error=EIO", 4096],
  ["ftruncate", "signal=KILL", 65_536],
  ["pwrite64", "signal=KILL", 4096],
  ["rename", "signal=KILL", 4096],
])(
  "a fault at any %s (%s, page size %d) leaves the old or the new database",
  async (call, fault, size) => {
    using place = await backedUp(
      "PRAGMA journal_mode = DELETE",
      `PRAGMA page_size = ${size}`,
      "VACUUM",
      "PRAGMA journal_mode = WAL",
    );
    runSql(place.file("copy"), "PRAGMA page_size = 4096", "VACUUM");
    const reset = withLog(place);
    for (let when = 1; ; when++) {
      const code = await traced(
        place,
        "-e",
        `trace=${call}`,
        "-e",
        `inject=${call}:${fault}:when=${when}`,
      );
      const isUncommitted = existsSync(`${place.database}-journal`);
      await place.runLine("backup next"); // it opens the database read-only
      const kinds = kindsIn(place.database);
      expect(code === 0 ? ["saved"] : ["saved", OLD]).toContain(kinds);
      if (isUncommitted) expect(kinds).toBe(OLD);
      if (kinds !== OLD) expect(kindsIn(keptCopy(place))).toBe(OLD);
      await place.runLine("cancel 1");
      await place.runLine("purge 1");
      expect(copiesBeside(place).join()).not.toContain("partial");
      if (!/INJECTED|SIGKILL/.test(place.lines("trace").join()))
        return expect(when).toBeGreaterThan(2);
      reset();
    }
  },
  300_000,
);

test("a destroyed database is restored after a killed attempt, whose leftovers are removed", async () => {
  using place = await backedUp();
  writeFileSync(place.database, "garbage".repeat(3000));
  await traced(place, "-e", "inject=rename:signal=KILL:when=1");
  expect(copiesBeside(place).join()).toContain("partial");
  await traced(place, "-P", place.database, "-e", "inject=fsync:signal=KILL:when=1");
  await place.run(RESTORE, RESTORED);
  expect(kindsIn(place.database)).toBe("saved");
  expect(copiesBeside(place).join()).not.toContain("partial");
});

test("a disk that fills up at any point leaves the old database", async () => {
  using place = await backedUp();
  const reset = withLog(place);
  const disk = dirname(place.database);
  for (let kib = 800; ; kib += 200) {
    await Bun.$`mount -t tmpfs -o size=${kib}k,mode=700 tmpfs ${disk}`;
    try {
      reset();
      const { code, stderr } = await place.runUnchecked(RESTORE);
      expect(existsSync(`${place.database}-journal`)).toBe(false);
      expect(copiesBeside(place).join()).not.toContain("partial");
      expect(kindsIn(place.database)).toBe(code === 0 ? "saved" : OLD);
      if (code === 0) return expect(kib).toBeGreaterThan(3000);
      expect([code, stderr]).toEqual([74, expect.stringMatching(/no space|disk is full/)]);
    } finally {
      await Bun.$`umount -l ${disk}`;
    }
  }
});

test("each step is synced before the next one depends on it", async () => {
  using place = await backedUp();
  withLog(place);
  expect(
    await traced(place, "-y", "-z", "-e", "trace=fsync,rename,unlink,unlinkat,ftruncate"),
  ).toBe(0);
  const directory = "fsync.*/outbox>";
  const steps = [
    "fsync.*undo",
    "fsync.*old",
    "rename.*replaced",
    directory,
    "rename.*db-journal",
    directory,
    "unlink.*db-wal",
    "unlink.*db-shm",
    directory,
    "ftruncate.*db>",
    "fsync.*db>",
    "unlink.*db-journal",
    directory,
  ];
  expect(readFileSync(place.file("trace"), "utf8")).toMatch(new RegExp(steps.join(".*\n")));
});

test.each(["WAL", "DELETE", "missing"])(
  "producers that start meanwhile enqueue into the restored database (%s)",
  async (mode) => {
    using place = await backedUp("CREATE TABLE orders (name)");
    if (mode === "missing") rmSync(place.database);
    else place.sql(`PRAGMA journal_mode = ${mode}`);
    const finish = await pausedAt(place, "rename");
    const second = await place.runUnchecked(RESTORE);
    const producers = [1, 2, 3].map(() =>
      place.background("enqueue", "--kind", "new", "--to", "me"),
    );
    await until(() =>
      producers.every(
        (it) => it.hasExited() || processesWithFile(place.database)?.has(it.pid) === true,
      ),
    );
    expect(await Promise.all([finish(), ...producers.map((it) => it.exited)])).toEqual([
      0, 0, 0, 0,
    ]);
    expect(second.code).toBe(75);
    expect(kindsIn(place.database)).toBe("saved new new new");
  },
);

test("a backup that changes while it is read is refused", async () => {
  using place = await backedUp();
  const finish = await pausedAt(place, "ftruncate");
  utimesSync(place.file("copy"), 1, 1);
  expect(await finish()).toBe(75);
  expect(kindsIn(place.database)).toBe("saved later");
});
