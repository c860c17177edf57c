/** Plants the fault that TEST_PLANTED_FAULT names in every schema that this test run installs. */
import { mock } from "bun:test";
import * as schema from "../../../src/store/postgres/schema.ts";
import { FAULTS, withFault } from "./faults.ts";

const fault = FAULTS.find(({ name }) => name === process.env["TEST_PLANTED_FAULT"]);
if (fault === undefined) throw new Error("TEST_PLANTED_FAULT names no fault");
const planted = { ...schema, SCHEMA: withFault(schema.SCHEMA, fault) };
await mock.module("../../../src/store/postgres/schema.ts", () => planted);
