import { expect, test } from "bun:test";
import { type Results, sharedConditions, updated } from "../../../../scripts/bench/report.ts";
import { meanRatio } from "../../../../scripts/bench/rounds.ts";

/** A run on a date, whose lines are named after it. */
function run(date: string, goals: readonly number[]): Results {
  const lines = goals.map((goal) => ({ goal, what: date, value: 1, unit: "x" as const, note: "" }));
  return { date, machine: "m", bun: "1", rounds: 3, lines };
}

test("saving some goals replaces all their lines, and keeps the other goals", () => {
  const { date, lines } = updated(run("old", [1, 2, 2, 20]), run("new", [2, 10]));
  expect(date).toBe("old");
  expect(lines.map(({ goal, what }) => `${goal} ${what}`)).toEqual([
    "1 old",
    "2 new",
    "10 new",
    "20 old",
  ]);
});

test("each saved goal keeps the conditions of its latest run", () => {
  const later = [run("a", [2, 3]), run("b", [4]), run("c", [3, 4])];
  const { updates } = later.reduce(updated, run("old", [1, 2]));
  expect(updates?.map(({ date, goals }) => [date, goals])).toEqual([
    ["a", [2]],
    ["c", [3, 4]],
  ]);
});

test("saving every goal leaves nothing of the stored run", () => {
  expect(updated(run("old", [1, 2]), run("new", [1, 2]))).toEqual(run("new", [1, 2]));
});

test("the growth curves stay unless they were measured again", () => {
  const stored = { ...run("old", [1, 6]), growth: "old" };
  expect(updated(stored, run("new", [1])).growth).toBe("old");
  expect(updated(stored, { ...run("new", [6]), growth: "new" }).growth).toBe("new");
});

test("results are published only if they come from one machine and one day", () => {
  const file = run("a", [1, 2]);
  const server = { ...file, server: "18" };
  expect(sharedConditions([file, server])).toEqual({
    date: "a",
    machine: "m",
    bun: "1",
    server: "18",
  });
  expect(() => sharedConditions([file, { ...server, machine: "n" }])).toThrow("machine (m; n)");
  expect(() => sharedConditions([updated(file, run("b", [2]))])).toThrow("date (a; b)");
});

test("meanRatio() weighs twice and half as fast equally, and gives two standard errors", () => {
  const { mean, low, high } = meanRatio([200, 5, 200, 5], [100, 10, 100, 10]);
  expect(mean).toBeCloseTo(1);
  expect(high).toBeCloseTo(2 ** (2 / Math.sqrt(3)));
  expect(low).toBeCloseTo(1 / high);
});
