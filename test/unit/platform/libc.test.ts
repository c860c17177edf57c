import { describe, expect } from "bun:test";
import { closeSync, constants, openSync, symlinkSync, writeSync } from "node:fs";
import { copyAcl, libc, openPoll } from "../../../src/platform/libc.ts";
import { scratch } from "../../support/basics.ts";
import { rareTest, test } from "../../support/matrix.ts";

const c = libc();

test("the C library is found on Linux with glibc", () => {
  const report = process.report.getReport() as { header?: { glibcVersionRuntime?: string } };
  const isGlibc = process.platform === "linux" && report.header?.glibcVersionRuntime !== undefined;
  expect(c !== null).toBe(isGlibc && ["x64", "arm64"].includes(process.arch));
});

describe("libc()", () => {
  test("detects whether a descriptor is a terminal", () => {
    using dir = scratch();
    const descriptors = [openSync(dir.file("file"), "w"), openSync("/dev/ptmx", "r+")];
    expect(descriptors.map((descriptor) => c?.isTerminal(descriptor))).toEqual([false, true]);
    for (const descriptor of descriptors) closeSync(descriptor);
    expect(c?.isTerminal(descriptors[0] ?? -1)).toBe(false);
  });

  test("refuses a path that NUL would cut short", () => {
    expect(() => c?.hasAcl("/etc\0/passwd")).toThrow("NUL");
  });
});

test("openPoll() distinguishes a writable pipe from a full one", () => {
  using dir = scratch();
  Bun.spawnSync(["mkfifo", dir.file("pipe")]);
  const pipe = openSync(dir.file("pipe"), constants.O_RDWR | constants.O_NONBLOCK);
  const hasRoom = openPoll();
  expect(hasRoom?.(pipe)).toBeTrue();
  expect(() => {
    for (;;) writeSync(pipe, Buffer.alloc(4_096));
  }).toThrow("EAGAIN");
  expect(hasRoom?.(pipe)).toBeFalse();
  closeSync(pipe);
  // A writer learns at once that it is closed.
  expect(hasRoom?.(pipe)).toBeTrue();
});

test("a failed search for an access control list does not mean that there is none", () => {
  using dir = scratch();
  const descriptor = openSync(dir.file("plain"), "w");
  symlinkSync("loop", dir.file("loop"));
  const paths = [dir.file("plain"), dir.file("gone"), "/proc/version", dir.file("loop")];
  expect(paths.map((path) => c?.hasAcl(path))).toEqual([false, false, false, true]);
  expect(paths.map((path) => copyAcl(path, descriptor))).toEqual([true, true, true, false]);
  closeSync(descriptor);
  expect(copyAcl(dir.file("plain"), -1)).toBeFalse();
});

describe("in a process whose stderr is a full pipe", () => {
  async function run(script: string): Promise<[number, string]> {
    using dir = scratch();
    Bun.spawnSync(["mkfifo", dir.file("pipe")]);
    const stderr = openSync(dir.file("pipe"), constants.O_RDWR);
    const filler = openSync(dir.file("pipe"), constants.O_RDWR | constants.O_NONBLOCK);
    expect(() => {
      for (;;) writeSync(filler, Buffer.alloc(4_096));
    }).toThrow("EAGAIN");
    const source = JSON.stringify(import.meta.resolve("../../../src/platform/libc.ts"));
    const program = `import { endProcess, fromLoaded, openPoll } from ${source}; ${script}`;
    const child = Bun.spawn([process.execPath, "-e", program], { stderr, timeout: 30_000 });
    for (const descriptor of [stderr, filler]) closeSync(descriptor);
    return [await child.exited, await child.stdout.text()];
  }

  rareTest("a poll that a signal interrupts reports no room", async () => {
    const result = await run(`
      process.on("SIGALRM", () => {});
      const { ualarm } = fromLoaded({ ualarm: { args: ["u32", "u32"], returns: "u32" } });
      const hasRoom = openPoll();
      let rooms = 0;
      ualarm(200, 200);
      for (let n = 0; n < 200_000; n += 1) rooms += Number(hasRoom(2));
      ualarm(0, 0);
      console.log(String(rooms));`);
    expect(result).toEqual([0, "0\n"]);
  });

  test("endProcess() does not wait for a reader", async () => {
    expect(await run(`endProcess("stuck", 74)`)).toEqual([74, ""]);
  });
});
