/** Every planted fault still applies to the code. `test:mutations` checks that each is found. */
import { expect, test } from "bun:test";
import { SCHEMA } from "../src/store/postgres/schema.ts";
import * as postgres from "./postgres/planted/faults.ts";
import { FAULTS } from "./sim/scenario/faults.ts";
import { editedFiles } from "./sim/scenario/plant.ts";
import * as claims from "./store/planted/faults.ts";

test.each(FAULTS)("the simulation can plant that $name", ({ edits }) => {
  expect(editedFiles(edits).size).toBeGreaterThan(0);
});

test.each(claims.FAULTS)("the claim paths can be given the fault that $name", ({ edits }) => {
  expect(editedFiles(edits).size).toBeGreaterThan(0);
});

test.each(postgres.FAULTS)("PostgreSQL can be given the fault that $name", (fault) => {
  expect(postgres.withFault(SCHEMA, fault)).not.toBe(SCHEMA);
});
