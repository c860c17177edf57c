/** Broken receivers and name servers, for each way to send. `scripts/suites/system.ts` runs this. */
import { afterAll, describe } from "bun:test";
import { buildLibrary } from "../../scripts/build/library.ts";
import { lookupScenarios } from "../fixtures/receivers/lookup_scenarios.ts";
import type { Sender } from "../fixtures/receivers/network.ts";
import { receiverScenarios } from "../fixtures/receivers/scenarios.ts";
import { scratch } from "../support/basics.ts";

const directory = scratch();
const library = await buildLibrary(directory.file("lib"));
afterAll(() => directory[Symbol.dispose]());

describe.each<[string, Sender]>([
  ["the library on Node", { runtime: ["node"], library }],
  ["the library on Bun", { runtime: [process.execPath], library }],
  ["the executable", "executable"],
])("%s", (_, sender) => {
  receiverScenarios(sender);
  describe("name lookups", () => lookupScenarios(sender));
});
