/** Tests the simulation: it must find each fault that is planted in a copy of the sources. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { production } from "./production.ts";
import { FAULTS, SEED } from "./scenario/faults.ts";
import { plant } from "./scenario/plant.ts";
import { worlds } from "./scenario/worlds.ts";

setDefaultTimeout(120_000);

/** The most scenarios to play for a fault. The scenario that is known to find it comes first. */
const WORLDS = 400;

describe("the simulation finds that", () => {
  test.each(FAULTS)("$name", async ({ edits, scenario, theme, check }) => {
    using copy = plant(edits);
    const options = {
      count: WORLDS,
      seed: SEED,
      from: scenario,
      theme,
      only: check,
      shorten: false,
    };
    const { failure } = await worlds(await production(copy.src), options);
    expect(failure?.found ?? "nothing went wrong").toMatch(
      new RegExp(`^\\d+\\.\\d{3} s: ${check ?? ""}`),
    );
  });
});

test("the same scenarios go well with a copy in which nothing was changed", async () => {
  using copy = plant([]);
  const code = await production(copy.src);
  const scenarios = new Map(
    FAULTS.map(({ scenario, theme }) => [`${scenario} ${theme}`, { from: scenario, theme }]),
  );
  for (const scenario of scenarios.values()) {
    const { failure } = await worlds(code, { count: 1, seed: SEED, ...scenario, shorten: false });
    expect(failure?.text ?? null).toBeNull();
  }
});

test("a fault whose text is not in the sources any more is reported", () => {
  expect(() => plant([["store/sqlite/claim.ts", "no such text", ""]])).toThrow(
    "store/sqlite/claim.ts has this 0 times, not once: no such text",
  );
});
