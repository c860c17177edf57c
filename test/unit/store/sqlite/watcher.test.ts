import { expect, jest, spyOn, test } from "bun:test";
import { symlinkSync } from "node:fs";
import { FileWatcher } from "../../../../src/store/sqlite/watcher.ts";
import { scratch } from "../../../support/basics.ts";

test.each([
  ["a name that is too long", `${"n".repeat(256)}/a.db`],
  ["a path that is too long", `${"a/".repeat(2_500)}a.db`],
  ["a link that leads back to itself", "loop/a.db"],
])("%s cannot be watched, and the error is left to the open", (_, name) => {
  using dir = scratch();
  symlinkSync("loop", dir.file("loop"));
  const watching = new FileWatcher(dir.file(name), () => undefined);
  expect(watching.check()).toBe("same");
  watching.opened();
  expect(watching.check()).toBe("same");
  watching.close();
});

test("after an event it polls at least every 15 ms, until a slow disk has shown the commit", () => {
  using dir = scratch();
  using watch = spyOn(process.getBuiltinModule("node:fs"), "watch");
  const looks = [0];
  let ms = 0;
  const watching = new FileWatcher(dir.file("a.db"), () => looks.push(ms));
  const onEvent = watch.mock.calls[0]?.[1] as (event: string, name: string) => void;
  jest.useFakeTimers();
  try {
    onEvent("change", "a.db-wal");
    while (++ms < 1_000) jest.advanceTimersByTime(1);
  } finally {
    watching.close();
    jest.useRealTimers();
  }
  expect(looks.at(-1)).toBeWithin(200, 300);
  expect(Math.max(...looks.slice(1).map((at, n) => at - (looks[n] ?? 0)))).toBe(15);
});

test("a muted watcher does not watch, and looks for the commits that it missed when it resumes", () => {
  using dir = scratch();
  using watch = spyOn(process.getBuiltinModule("node:fs"), "watch");
  let looks = 0;
  const watching = new FileWatcher(dir.file("a.db"), () => (looks += 1));
  jest.useFakeTimers();
  try {
    watching.mute(true);
    watching.check();
    jest.advanceTimersByTime(1_000);
    expect([watch.mock.calls.length, looks]).toEqual([1, 0]);
    watching.mute(false);
    jest.advanceTimersByTime(2);
    expect([watch.mock.calls.length, looks]).toEqual(
      process.platform === "linux" ? [2, 1] : [1, 0],
    );
  } finally {
    watching.close();
    jest.useRealTimers();
  }
});

test("a closed watcher stays closed", () => {
  using dir = scratch();
  using watch = spyOn(process.getBuiltinModule("node:fs"), "watch");
  const watching = new FileWatcher(dir.file("a.db"), () => undefined);
  watching.close();
  watching.opened();
  watching.check();
  watching.mute(true);
  watching.mute(false);
  expect(watch).toHaveBeenCalledTimes(1);
});
