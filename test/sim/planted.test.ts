/** Tests the simulation: it must find each fault that is planted in a copy of the sources. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { type Production, production } from "./production.ts";
import { type Fault, FAULTS, OWN_WORLDS, SEED } from "./scenario/faults.ts";
import { plant } from "./scenario/plant.ts";
import { player, worlds } from "./scenario/worlds.ts";

setDefaultTimeout(120_000);

/** The most scenarios to play for a fault. The scenario that is known to find it comes first. */
function worldsFor({ theme, scenario }: Fault): number {
  const played = theme && OWN_WORLDS[theme];
  return played === undefined ? 400 : played - Number(scenario);
}

/** Returns the first mistake in this many scenarios; null if there is none. */
async function mistake(code: Production, fault: Fault, count: number): Promise<string | null> {
  const { scenario, theme, check: only } = fault;
  if (typeof scenario !== "string")
    return player(
      code,
      only,
    )(scenario).then(
      () => null,
      (error: Error) => error.message,
    );
  const options = { count, seed: SEED, from: scenario, theme, only, shorten: false };
  return (await worlds(code, options)).failure?.found ?? null;
}

describe("the simulation finds that", () => {
  test.each(FAULTS)("$name", async (fault) => {
    using copy = plant(fault.edits);
    const found = await mistake(await production(copy.src), fault, worldsFor(fault));
    expect(found ?? "nothing went wrong").toMatch(
      new RegExp(`^\\d+\\.\\d{3} s: ${fault.check ?? ""}`),
    );
    // An edit that no longer fits the code fails in any scenario, and proves nothing.
    expect(found).not.toContain("ReferenceError");
  });
});

// This plays the scenario of every fault, so a time limit would just test the machine.
test(
  "the same scenarios pass with an unchanged copy of the sources",
  async () => {
    using copy = plant([]);
    const code = await production(copy.src);
    const distinct = new Map(FAULTS.map((it) => [JSON.stringify([it.scenario, it.theme]), it]));
    for (const fault of distinct.values())
      expect(await mistake(code, { ...fault, check: undefined }, 1)).toBeNull();
  },
  Infinity,
);

test("a fault whose text is not in the sources any more is reported", () => {
  expect(() => plant([["store/sqlite/claim.ts", "no such text", ""]])).toThrow(
    "store/sqlite/claim.ts has this 0 times, not once: no such text",
  );
});
