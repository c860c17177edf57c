/** Full and failed disks. Their figures were recorded from loop devices, which CI need not have. */
import { afterEach, expect, mock, spyOn } from "bun:test";
import { isFull, isReadOnly } from "../../../src/platform/files.ts";
import { nodeFs } from "../../../src/platform/system.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { Phone } from "./phone.ts";

const EXT4 = { type: 0xef53, files: 4_096, ffree: 4_000 };
const SMALL = { ...EXT4, bsize: 1_024, blocks: 14_073, bfree: 327, bavail: 0 };
const LARGE = { ...EXT4, bsize: 4_096, blocks: 498_138, bfree: 4_096, bavail: 0 };
const BTRFS = {
  type: 0x9123_683e,
  bsize: 4_096,
  blocks: 51_200,
  bfree: 19_184,
  bavail: 0,
  files: 0,
  ffree: 0,
};
const RAMFS = { ...BTRFS, type: 0x8584_58f6, blocks: 0, bfree: 0 };

afterEach(() => mock.restore());

function onDisk(disk: object): void {
  spyOn(nodeFs(), "statfsSync").mockReturnValue(disk);
}

/** Gives a file of /proc this content. */
function inProc(file: string, text: string): void {
  const { readFileSync } = nodeFs();
  spyOn(nodeFs(), "readFileSync").mockImplementation((path, options) =>
    path === `/proc/self/${file}` ? text : readFileSync(path, options),
  );
}

test.each([
  ["a small disk that root has filled", SMALL, true],
  ["a large disk that root has filled", LARGE, true],
  ["a disk with root's reserve left", { ...LARGE, bfree: 4_096 + 26_214 }, false],
  ["a full btrfs disk", BTRFS, true],
  ["ramfs, which reports no blocks", RAMFS, false],
  ["a disk with room for only one more file", { ...LARGE, bavail: 9_000, ffree: 1 }, true],
])("for root, %s", (_, disk, expected) => {
  onDisk(disk);
  spyOn(process, "getuid").mockReturnValue(0);
  inProc("uid_map", "         0          0 4294967295\n");
  expect(isFull("/")).toBe(expected);
});

rareTest("the root of a rootless container has no reserve", () => {
  onDisk({ ...LARGE, bfree: 4_096 + 26_214 });
  spyOn(process, "getuid").mockReturnValue(0);
  inProc("uid_map", "         0       1000          1\n");
  expect(isFull("/")).toBe(true);
});

test.each([
  ["its own disk", "259:300", "rw,errors=remount-ro,emergency_ro", true],
  ["another disk", "259:44", "rw,errors=remount-ro,emergency_ro", false],
  ["no disk", "259:300", "rw,errors=remount-ro", false],
])("a directory is read-only if ext4 has stopped its disk: %s", (_, device, options, expected) => {
  onDisk(LARGE);
  spyOn(nodeFs(), "statSync").mockReturnValue({ dev: 0x11_032c });
  inProc("mountinfo", `61 30 ${device} / /mnt/emergency_ro rw - ext4 /dev/nvme0n1p9 ${options}\n`);
  expect(isReadOnly("/")).toBe(expected);
});

test("status and an idle runner call a disk full with less than 128 KiB free", async () => {
  using phone = new Phone();
  await phone.at(0, "run --once");
  const leaveFree = (kib: number) => onDisk({ ...BTRFS, bavail: kib / 4 });

  leaveFree(128);
  expect(await phone.minutesHeard([1, 10, 20], "run --once")).toEqual([]);
  expect(await phone.at(20, "status --check")).toMatchObject({ code: 0 });

  leaveFree(124);
  expect(await phone.minutesHeard([21, 30, 40], "run --once")).toHaveLength(1);
  const full = { code: 1, stdout: expect.stringContaining("the disk is full") };
  expect(await phone.at(40, "status --check")).toMatchObject(full);
});

rareTest("an almost full disk is full if it refuses a new file, as XFS does", async () => {
  using phone = new Phone();
  await phone.at(0, "run --once");
  onDisk({ ...BTRFS, type: 0x5846_5342, bfree: 41, bavail: 41 });
  expect(await phone.at(1, "status --check")).toMatchObject({ code: 0 });
  expect(phone.stateFiles().join()).not.toContain("probe");

  spyOn(nodeFs(), "writeFileSync").mockImplementation(() => {
    throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
  });
  expect((await phone.at(1, "status --check")).stdout).toContain("the disk is full");
});

rareTest("a database is not opened where SQLite would crash, but its holds apply", async () => {
  using phone = new Phone();
  await phone.at(0, "run --once");
  await phone.at(0, "hold --to held");

  onDisk({ ...SMALL, bfree: 396, bavail: 69 });
  const full = { code: 74, stderr: expect.stringContaining("the disk is full") };
  expect(await phone.at(1, "enqueue --kind k --to me")).toMatchObject(full);
  expect((await phone.at(1, "exec --to held -- false")).stderr).toContain("it is on hold");
  expect((await phone.at(1, "exec --name backup -- false")).stderr).toContain("sent directly");
  expect(phone.titles()).toEqual(["backup failed"]);
});

rareTest.each([
  ["enough room", { ...SMALL, bfree: 455, bavail: 128 }],
  ["large blocks", { ...LARGE, bavail: 16 }],
  ["a file system without figures", { ...SMALL, type: 0, blocks: 0, bfree: 0 }],
])("with %s, SQLite itself finds out whether a message fits", async (_, disk) => {
  using phone = new Phone();
  await phone.at(0, "run --once");
  onDisk(disk);
  expect(await phone.at(1, "enqueue --kind k --to me")).toMatchObject({ code: 0 });
});
