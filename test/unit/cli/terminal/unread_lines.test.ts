import { expect, test } from "bun:test";
import { gapText, UnreadLines } from "../../../../src/cli/terminal/unread_lines.ts";
import { virtualClock } from "../../../sim/time.ts";

/** A reader that has room for so many bytes more. */
function reader() {
  const seen = { text: "", room: 0, isGone: false };
  const write = (bytes: Uint8Array): number => {
    if (seen.isGone) throw new Error("EPIPE");
    const taken = bytes.subarray(0, seen.room);
    seen.room -= taken.length;
    seen.text += new TextDecoder().decode(taken);
    return taken.length;
  };
  const clock = virtualClock(0);
  return { seen, clock, lines: new UnreadLines(write, clock) };
}

test("a line is written at once where there is room, and otherwise when there is", async () => {
  const { seen, clock, lines } = reader();
  seen.room = 6;
  lines.add("one", gapText);
  lines.add("two", gapText);
  lines.add("three", gapText);
  expect(seen.text).toBe("one\ntw");
  seen.room = 100;
  await clock.until(clock.sleep(1_000));
  expect(seen.text).toBe("one\ntwo\nthree\n");
  expect(lines.flush()).toBeTrue();
});

test("unread lines are bounded, and a replacement line says how many were dropped", () => {
  const { seen, lines } = reader();
  const long = "x".repeat(99_999);
  for (let line = 0; line < 200; line += 1) lines.add(`${line % 10}${long.slice(1)}`, gapText);
  seen.room = 1;
  lines.add("room for a byte is none for a line", gapText);
  seen.room = Number.POSITIVE_INFINITY;
  lines.add("the next", gapText);
  const written = seen.text.trimEnd().split("\n");
  expect(written.slice(-2)).toEqual([gapText(201 - (written.length - 2)), "the next"]);
  expect(seen.text.length).toBeLessThan(1_100_000);
});

test("one line may be longer than the bound", () => {
  const { seen, lines } = reader();
  lines.add("x".repeat(3_000_000), gapText);
  seen.room = Number.POSITIVE_INFINITY;
  expect(lines.flush()).toBeTrue();
  expect(seen.text).toHaveLength(3_000_001);
});

test("a reader that has gone is not waited for", () => {
  const { seen, lines } = reader();
  lines.add("one", gapText);
  seen.isGone = true;
  expect(lines.flush()).toBeTrue();
});
