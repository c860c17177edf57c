import { expect, test } from "bun:test";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Results } from "../../../../scripts/bench/report.ts";
import { withFastestInBold } from "../../../../scripts/docs/headline.ts";
import { type Measured, readMeasured } from "../../../../scripts/docs/measured.ts";

const RUN: Results = { date: "a", machine: "m", bun: "1", server: "18", rounds: 3, lines: [] };

/** Reads two saved parts, of which the second differs as given. */
function readWith(difference: Partial<Results>): Measured {
  using directory = mkdtempDisposableSync(join(tmpdir(), "outbox-figures-"));
  writeFileSync(join(directory.path, "workers.json"), JSON.stringify(RUN));
  writeFileSync(join(directory.path, "exec.json"), JSON.stringify({ ...RUN, ...difference }));
  return readMeasured(directory.path);
}

test("parts from one machine and one day are published, whatever their rounds", () => {
  const measured = readWith({ rounds: 5 });
  expect(measured.conditions).toEqual({ date: "a", machine: "m", bun: "1", server: "18" });
  expect(measured.part("exec").rounds).toBe(5);
});

test.each([
  [{ date: "b" }, "differ in their date"],
  [{ machine: "n" }, "differ in their machine"],
  [{ isSmoke: true }, "exec.json is from a smoke run"],
])("one part with %j keeps all figures from being published", (difference, reason) => {
  expect(() => readWith(difference)).toThrow(reason);
});

test("a missing part is named with its command", () => {
  expect(() => readWith({}).part("web")).toThrow("npm run bench:manual -- web");
});

test("the headline marks the fastest queue, whichever it is, and leaves empty cells empty", () => {
  expect(withFastestInBold(["314/s", "", "1,320/s, batched", "999/s"])).toEqual([
    "314/s",
    "",
    "**1,320/s, batched**",
    "999/s",
  ]);
});

test.each([
  ["1,100/s", ["**1,100/s**", "1,000/s"]],
  ["1,099/s", ["**1,099/s**", "**1,000/s**"]],
  ["910/s", ["**910/s**", "**1,000/s**"]],
  ["909/s", ["909/s", "**1,000/s**"]],
])("the headline marks %s against 1,000/s as a lead only beyond the noise", (rate, cells) => {
  expect(withFastestInBold([rate, "1,000/s"])).toEqual(cells);
});
