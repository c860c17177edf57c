/** The scenarios that find the planted faults find none in the product. */
import { expect, test } from "bun:test";
import { production } from "./production.ts";
import { FAULTS } from "./scenario/faults.ts";
import { mistake } from "./scenario/mistake.ts";
import { plant } from "./scenario/plant.ts";

// This plays the scenario of every fault, so a time limit would just test the machine.
test(
  "the scenarios of the planted faults pass with an unchanged copy of the sources",
  async () => {
    using copy = plant([]);
    const code = await production(copy.src);
    const distinct = new Map(FAULTS.map((it) => [JSON.stringify([it.scenario, it.theme]), it]));
    for (const fault of distinct.values())
      expect(await mistake(code, { ...fault, check: undefined }, 1)).toBeNull();
  },
  Infinity,
);
