/** What a claim takes. */
import { expect, test } from "bun:test";
import { forEachEngine } from "../../fixtures/store/engines.ts";
import { only } from "../../fixtures/store/world.ts";
import { T0 } from "../../fixtures/world.ts";

forEachEngine((open) => {
  test.each([1, 2, 3])("a dispatch is delivered after %d s", async (seconds) => {
    await using world = await open();
    await world.enter();
    await world.pass(seconds);
    await world.settle(only(await world.claim()));
    expect(await world.row(1)).toMatchObject({ status: "delivered", updated_at: T0 + seconds });
  });
});
