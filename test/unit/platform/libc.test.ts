import { describe, expect, test } from "bun:test";
import { closeSync, constants, openSync, writeSync } from "node:fs";
import { libc, openPoll } from "../../../src/platform/libc.ts";
import { scratch } from "../../support/basics.ts";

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
