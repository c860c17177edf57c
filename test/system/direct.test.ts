/** Direct messages on file systems that are really full or read-only. Mounting them needs root. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DAY, HOUR, Phone } from "../cli/direct/phone.ts";
import { hostIn, idOf } from "../fixtures/system/hosts.ts";
import { until } from "../support/workstation.ts";

const RUN = "run --once";
const FAILS = "exec --name backup -- false";
const SUCCEEDS = "exec --name backup -- true";

function mount(...args: string[]): void {
  expect(Bun.spawnSync(["mount", ...args]).stderr.toString()).toBe("");
}

/** The database and the state of jobs are on a small disk of their own. */
class SmallDisk extends Phone {
  readonly disk = this.file(".local");

  constructor(options = "size=2m") {
    super();
    mkdirSync(this.disk);
    mount("-t", "tmpfs", "-o", `${options},mode=700`, "tmpfs", this.disk);
  }

  async begin(): Promise<this> {
    for (const line of [SUCCEEDS, RUN]) expect(await this.at(0, line)).toMatchObject({ code: 0 });
    return this;
  }

  fill(freeKib = 0): void {
    const { bavail, bsize } = statfsSync(this.disk);
    writeFileSync(join(this.disk, "filler"), new Uint8Array(bavail * bsize - freeKib * 1_024));
  }

  free(): void {
    rmSync(join(this.disk, "filler"));
  }

  /** Keeps the database open as a runner does, so that each write makes its log longer. */
  keepOpen(): Database {
    const db = new Database(this.database);
    db.run("SELECT 1 FROM dispatch_outbox");
    return db;
  }

  async job() {
    return JSON.parse((await this.at(null, "jobs --json")).stdout);
  }

  override [Symbol.dispose](): void {
    Bun.spawnSync(["umount", "-l", this.disk]);
    super[Symbol.dispose]();
  }
}

const FAULTS = [
  ["is full", (phone: SmallDisk) => phone.fill(), (phone: SmallDisk) => phone.free()],
  [
    "is read-only",
    (phone: SmallDisk) => mount("-o", "remount,ro", phone.disk),
    (phone: SmallDisk) => mount("-o", "remount,rw", phone.disk),
  ],
] as const;

test("a backup that fills the disk is reported by the built program", async () => {
  using phone = await new SmallDisk().begin();
  const backup = "exec --name backup -- sh -c 'cat /dev/zero > .local/filler'";
  expect(await phone.sh(`outbox ${backup}`)).toMatchObject({ code: 1 });
  const text = /\ndatabase \S+: the disk is full.*\n\n.*No space left on device$/;
  expect(phone.news()).toMatchObject([{ event: "failed", text: expect.stringMatching(text) }]);

  phone.free();
  await phone.run(SUCCEEDS.split(" "));
  expect(phone.titles()).toEqual(["backup recovered"]);
});

test.each(FAULTS)("on a disk that %s, marks keep the state of a job", async (why, spoil, fix) => {
  using phone = await new SmallDisk().begin();
  const fails = "exec --name backup --grace 10m -- false";
  spoil(phone);

  // A success restarts the grace period, although no file can say so.
  expect(await phone.minutesHeard([1, 9], fails)).toEqual([]);
  expect(await phone.job()).toMatchObject({ state: "failing", in_status: false });
  await phone.at(10, SUCCEEDS);
  expect(await phone.job()).toMatchObject({ state: "ok" });
  expect(await phone.minutesHeard([11, 20, 21, 80, 81], fails)).toEqual([21, 81]);
  expect(phone.lines("phone")[0]).toContain(why);

  fix(phone);
  expect((await phone.at(82, "status")).stdout).toContain("Job backup is failing: last success");
  await phone.at(91, SUCCEEDS);
  expect(phone.news()).toMatchObject([{ event: "recovered", outage_s: 80 * 60 }]);
  expect(await phone.job()).toMatchObject({ state: "ok", in_status: false });
});

test.each(FAULTS)("on a disk that %s, a success ends a failure in the list", async (_, spoil) => {
  using phone = await new SmallDisk().begin();
  await phone.at(1, FAILS);
  spoil(phone);
  await phone.at(2, SUCCEEDS);
  expect(await phone.job()).toMatchObject({ state: "ok", in_status: false });
});

test("a success counts even if its run has another TMPDIR than the marks", async () => {
  using phone = await new SmallDisk().begin();
  mount("-o", "remount,ro", phone.disk);
  await phone.at(1, FAILS);
  mount("-o", "remount,rw", phone.disk);
  await phone.at(2, SUCCEEDS, { env: { TMPDIR: phone.home } });
  expect(await phone.job()).toMatchObject({ state: "ok" });
});

test("status names a monthly job that has failed on a full disk", async () => {
  using phone = await new SmallDisk().begin();
  phone.fill();
  expect(await phone.minutesHeard([30 * DAY], FAILS)).toEqual([30 * DAY]);
  expect((await phone.at(null, "status")).stdout).toContain("Job backup is failing");
});

test.each(FAULTS)(
  "on a disk that %s, holds apply, and the runner alerts",
  async (why, spoil, fix) => {
    using phone = await new SmallDisk().begin();
    await phone.at(0, "hold --to me --for 10m");
    spoil(phone);
    expect((await phone.at(1, FAILS)).stderr).toContain("it is on hold");

    expect(await phone.minutesHeard([1, 6, 20, 21, 22], RUN)).toEqual([21]);
    expect(phone.lines("phone")[0]).toContain(why);
    fix(phone);
    expect(await phone.minutesHeard([23, 24], RUN)).toEqual([23]);
  },
);

test("however little space is left, a failure is sent at once, and once", async () => {
  const ways = new Set<string>();
  for (let freeKib = 0; freeKib <= 240; freeKib += 8) {
    using phone = await new SmallDisk().begin();
    using _ = phone.keepOpen();
    phone.isHurried = true;
    phone.fill(freeKib);
    const { stderr } = await phone.at(1, FAILS);
    expect({ freeKib, titles: phone.titles() }).toEqual({ freeKib, titles: ["backup failed"] });
    ways.add(/sent directly, (but not stored|and a runner will repeat it)/.exec(stderr)?.[1] ?? "");
  }
  expect([...ways]).toEqual(["but not stored", "and a runner will repeat it", ""]);
});

test("a report that can be neither claimed nor sent is tried again after 15 minutes", async () => {
  for (let freeKib = 0; freeKib <= 240; freeKib += 8) {
    using phone = await new SmallDisk().begin();
    using _ = phone.keepOpen();
    phone.isHurried = true;
    phone.setOffline(true);
    phone.fill(freeKib);
    if (!(await phone.at(1, FAILS)).stderr.includes("left pending")) continue;

    phone.setOffline(false);
    return expect(await phone.minutesHeard([2, 16, 17], FAILS)).toEqual([16]);
  }
  throw new Error("no amount of free space took the report and refused its claim");
});

test("an idle runner that has the database open notices a full disk", async () => {
  using phone = await new SmallDisk().begin();
  const stop = new AbortController();
  const running = phone.at(0, "run", { stop: stop.signal });
  try {
    await until(() => phone.sql("SELECT 1 FROM dispatch_runners").length > 0);
    phone.fill();
    await until(() => phone.lines("phone").length > 0 || void (phone.minute += 0.1));
  } finally {
    stop.abort();
  }

  expect(await running).toMatchObject({ code: 0 });
  expect(phone.news()).toMatchObject([{ error: expect.stringContaining("the disk is full") }]);
});

test("runs that succeed on a full disk still raise the alert", async () => {
  using phone = await new SmallDisk().begin();
  // After the checkpoint, their commits fit into the space that the log already has.
  using db = phone.keepOpen();
  await phone.enqueue({ not_before: "2031-01-01T00:00:00Z", body: { text: "x".repeat(300_000) } });
  db.run("PRAGMA wal_checkpoint(RESTART)");
  phone.fill();

  for (const minute of [1, 6]) expect(await phone.at(minute, RUN)).toMatchObject({ code: 0 });
  expect(phone.news()).toMatchObject([{ error: `database ${phone.database}: the disk is full` }]);
});

test("runs that succeed on a read-only mount still raise the alert", async () => {
  using phone = await new SmallDisk().begin();
  // The files stay writable, like those that a runner had open before the mount changed.
  for (const file of ["", "-wal", "-shm"].map((suffix) => phone.database + suffix)) {
    writeFileSync(file, "", { flag: "a", mode: 0o600 });
    mount("--bind", file, file);
  }
  mount("-o", "remount,bind,ro", phone.disk);

  for (const minute of [1, 6]) expect(await phone.at(minute, RUN)).toMatchObject({ code: 0 });
  expect(phone.news()).toMatchObject([{ error: expect.stringContaining("is read-only") }]);
});

test("an outage belongs to its machine, under any host name", async () => {
  using phone = new Phone();
  const [laptop, other] = [hostIn(phone, { id: idOf("1") }), hostIn(phone, { id: idOf("2") })];
  const outages = () => phone.stateFiles().filter((file) => file.endsWith("-began"));
  await laptop("home", `outbox ${RUN}`);
  phone.corrupt();
  await laptop("home", `outbox ${RUN}`);
  phone.repair();

  await other("home", `outbox ${RUN}`);
  expect(outages()).toHaveLength(1);
  await laptop("cafe", `outbox ${RUN}`);
  expect(outages()).toEqual([]);
});

test("without a free inode, the marks go to the temporary directory", async () => {
  using phone = await new SmallDisk("size=2m,nr_inodes=40").begin();
  await phone.sh("while touch .local/$((n += 1)); do :; done");
  expect(await phone.minutesHeard([1, 2, 1 + HOUR], FAILS)).toEqual([1, 1 + HOUR]);
  expect(readdirSync(phone.file("tmp"))).toContainEqual(expect.stringMatching(/-sent$/));
});

test("a mark on a disk that has become read-only can still be cleared", async () => {
  using phone = await new SmallDisk().begin();
  const run = `${RUN} --db ${phone.file("other.db")}`;
  await phone.at(0, run);
  phone.corrupt(phone.file("other.db"));
  expect(await phone.minutesHeard([1, 6], run)).toEqual([6]);

  mount("-o", "remount,ro", phone.disk);
  phone.repair(phone.file("other.db"));
  expect(await phone.minutesHeard([7, 8], run)).toEqual([7]);
  phone.corrupt(phone.file("other.db"));
  expect(await phone.minutesHeard([DAY, DAY + 5], run)).toEqual([DAY + 5]);
});

test("without a mark, nothing is sent", async () => {
  using phone = await new SmallDisk().begin();
  const readOnly = (path: string) =>
    `mount --rbind ${path} ${path}; mount -o remount,bind,ro ${path}`;
  const places = [phone.disk, phone.file("tmp"), "/tmp", "/dev/shm"].map(readOnly).join("; ");
  const script = `mount --rbind $HOME $HOME; ${places}; cd $HOME; touch writable; outbox ${FAILS}`;

  const { stderr } = await phone.sh(`unshare --mount sh -ec '${script}'`);
  expect(stderr).toContain("neither the state directory nor a temporary one is writable");
  expect(phone.lines("tries")).toEqual([]);
});

test("another user's files neither silence a report nor are followed", async () => {
  using phone = await new SmallDisk().begin();
  mount("-o", "remount,ro", phone.disk);
  await phone.at(1, FAILS);
  const [name = ""] = readdirSync(phone.file("tmp"));
  const stem = name.replace(/\w+$/, "");

  // A recent `sent` would silence the job, and a write through `tried` would change the victim.
  const planted = await phone.sh(`set -e; touch -d @1000 victim; cd tmp; rm ./*
    touch -d @${phone.clock.now() + 3_600} ${stem}sent; ln -s ../victim ${stem}tried
    mkdir ${stem}down; chown -h 65534 ./*`);
  expect(planted).toMatchObject({ code: 0 });

  phone.news();
  expect(await phone.minutesHeard([61, 62, 120, 121], FAILS)).toEqual([61, 121]);
  expect((await phone.sh(`stat -c '%Y %s' victim; stat -c %u tmp/${stem}sent`)).stdout).toBe(
    "1000 0\n65534\n",
  );
});

test("a job that has waited in vain for a lock is reported directly", async () => {
  using phone = await new SmallDisk().begin();
  using db = new Database(phone.database);
  db.run("BEGIN IMMEDIATE");
  await phone.run(FAILS.split(" "), { code: 1, stderr: /sent directly.*holds the write lock/ });
  expect(phone.titles()).toEqual(["backup failed"]);
}, 120_000);
