/** Broken receivers and name servers, for each way to send. `scripts/suites/system.ts` runs this. */
import { afterAll, describe } from "bun:test";
import { buildLibrary } from "../../scripts/build/library.ts";
import { lookupScenarios } from "../fixtures/receivers/lookup_scenarios.ts";
import type { Sender } from "../fixtures/receivers/network.ts";
import { receiverScenarios } from "../fixtures/receivers/scenarios.ts";
import { scratch } from "../support/basics.ts";
import { orLong, sample } from "../support/long.ts";

const directory = scratch();
const library = await buildLibrary(directory.file("lib"));
afterAll(() => directory[Symbol.dispose]());

const SENDERS: [string, Sender][] = [
  ["the library on Node", { runtime: ["node"], library }],
  ["the executable", "executable"],
  ["the library on Bun", { runtime: [process.execPath], library }],
];

describe.each(SENDERS)("%s", (_, sender) => receiverScenarios(sender, orLong(100, 400)));

// The library on Bun shares its code with the first, and its resolver with the second.
describe.each(sample(2, SENDERS))("name lookups of %s", (_, sender) => lookupScenarios(sender));
