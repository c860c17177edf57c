/** Full ext4 disks. Their figures were recorded from loop devices, which CI need not have. */
import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { isFull } from "../../../src/platform/files.ts";
import { nodeFs } from "../../../src/platform/system.ts";
import { rareTest } from "../../support/matrix.ts";
import { Phone } from "./phone.ts";

const EXT4 = { type: 0xef53, files: 4_096, ffree: 4_000 };
const SMALL = { ...EXT4, bsize: 1_024, blocks: 14_073, bfree: 327, bavail: 0 };
const LARGE = { ...EXT4, bsize: 4_096, blocks: 498_138, bfree: 4_096, bavail: 0 };

afterEach(() => mock.restore());

function onDisk(disk: object): void {
  spyOn(nodeFs(), "statfsSync").mockReturnValue(disk);
}

test.each([
  ["a small disk that root has filled", SMALL, true],
  ["a large disk that root has filled", LARGE, true],
  ["a disk with root's reserve left", { ...LARGE, bfree: 4_096 + 26_214 }, false],
  ["another file system with a reserve", { ...LARGE, type: 0x5846_5342 }, false],
])("for root, %s", (_, disk, expected) => {
  onDisk(disk);
  spyOn(process, "getuid").mockReturnValue(0);
  expect(isFull("/")).toBe(expected);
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
