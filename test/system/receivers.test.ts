/** Broken receivers and name servers, for each way to send. `scripts/system.ts` runs this. */
import { afterAll, describe } from "bun:test";
import { buildLibrary } from "../../scripts/library.ts";
import { receiverScenarios } from "../fixtures/receivers/scenarios.ts";
import { scratch } from "../support/basics.ts";

const directory = scratch();
const library = await buildLibrary(directory.file("lib"));
afterAll(() => directory[Symbol.dispose]());

describe("the library on Node", () => receiverScenarios({ runtime: ["node"], library }));
describe("the library on Bun", () => receiverScenarios({ runtime: [process.execPath], library }));
describe("the executable", () => receiverScenarios("executable"));
