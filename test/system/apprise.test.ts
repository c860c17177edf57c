/** The recipe for Apprise, with the real command. `scripts/suites/system.ts` runs this. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { expectRecovery } from "../recipes/outage.ts";
import { recipeOf } from "../recipes/recipe.ts";

setDefaultTimeout(120_000);

test("the recipe names the cause of an outage, and sends its backlog afterwards", async () => {
  const { error, arrived } = await expectRecovery(recipeOf("Apprise"), "gotify");
  expect(error).toContain("503");
  expect(arrived.map((body) => JSON.parse(body))).toMatchObject(
    Array.from({ length: 6 }, () => ({ title: "ping", message: "hi" })),
  );
});
