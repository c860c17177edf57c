/** Tests the simulation: it must find each fault that is planted in a copy of the sources. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { production } from "./production.ts";
import { type Fault, FAULTS, OWN_WORLDS } from "./scenario/faults.ts";
import { plant } from "./scenario/plant.ts";
import { mistake } from "./scenario/mistake.ts";

setDefaultTimeout(120_000);

/** The most scenarios to play for a fault. The scenario that is known to find it comes first. */
function worldsFor({ theme, scenario }: Fault): number {
  const played = theme && OWN_WORLDS[theme];
  return played === undefined ? 400 : played - Number(scenario);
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

test("a fault whose text is not in the sources any more is reported", () => {
  expect(() => plant([["store/sqlite/claim.ts", "no such text", ""]])).toThrow(
    "store/sqlite/claim.ts has this 0 times, not once: no such text",
  );
});
