/** Links, holds and erasures in a dashboard with two sources. */
import { describe, expect, test } from "bun:test";
import { twoSources } from "../fixtures/two_sources.ts";
import { ENGINES } from "../support/engine_home.ts";
import type { Workstation } from "../support/workstation.ts";
import { browserOfFile } from "./scene.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";
import { LIST } from "./views.ts";
import { sample } from "../support/long.ts";

const browser = await browserOfFile();

async function show(home: Workstation, query: string) {
  await using stack = new AsyncDisposableStack();
  const served = stack.use(await serve(home));
  const tab = stack.use(await Tab.open(browser, served.address(query)));
  const all = stack.move();
  return { tab, [Symbol.asyncDispose]: () => all.disposeAsync() };
}

describe.each(sample(1, ENGINES))("with a second source on %s", (engine) => {
  test.each([
    ["a message", "?id=shop:1", "main"],
    ["the overview", "", ".destinations"],
  ])("a destination's link in %s leads to a hold in all sources", async (_, query, within) => {
    await using place = await twoSources(engine);
    await using shown = await show(place.home, query);
    const { tab } = shown;
    await tab.click(/^me$/, within);
    await tab.shows("2 messages", "#total");
    await tab.ask(/^Hold/);
    await tab.confirm();
    expect(await place.home.drain()).toMatchObject({ attempted: 0 });
  });

  test("a tenant's link erases its source, and is not Done while another matches", async () => {
    await using place = await twoSources(engine);
    await using shown = await show(place.home, "?id=1");
    const { tab } = shown;
    await tab.click(/^acme$/);
    await tab.ask(/^Purge all/);
    await tab.shows("In shop: 1 matching message", "dialog");
    await tab.page.click("dialog [type=submit]");
    await tab.shows(/1 message purged.*In shop: 1 matching message/, "dialog");
    expect(await tab.text("body")).not.toContain("Done");
    expect(await place.home.listField("ref")).toEqual(["shop:1"]);
  });

  test("Hold and End hold leave the hold that the library placed in another source", async () => {
    await using place = await twoSources(engine);
    await place.holdByLibrary("shop");
    await using shown = await show(place.home, `${LIST}&to=me`);
    const { tab } = shown;
    await tab.ask(/^Hold/);
    await tab.confirm();
    await tab.shows("default: On hold");
    await tab.ask(/^End hold/);
    await tab.confirm();
    expect(await place.holdsIn("default")).toEqual([]);
    expect(await place.holdsIn("shop")).toMatchObject([{ actor: "library" }, {}]);
  });

  test("End hold beside the library's hold leaves the operator's two", async () => {
    await using place = await twoSources(engine);
    await place.holdByLibrary("default");
    await place.home.runLine("hold --to me --note lunch");
    await using shown = await show(place.home, `${LIST}&to=me`);
    const { tab } = shown;
    // The library's hold is the oldest, and so comes first. Its dialog has no command.
    await tab.loaded();
    await tab.click(/^End hold/);
    await tab.shows(/that an application has placed.*\(lunch\)/s, "dialog");
    await tab.confirm();
    for (const source of ["default", "shop"])
      expect(await place.holdsIn(source)).toMatchObject([{ note: "lunch" }]);
  });
});

test("a hold is not Done while a source does not exist yet", async () => {
  await using place = await twoSources();
  await place.addTeam("missing");
  await using shown = await show(place.home, `${LIST}&to=me`);
  const { tab } = shown;
  await tab.ask(/^Hold/);
  await tab.page.click("dialog [type=submit]");
  await tab.shows(/not applied.*In shop: .*on hold.*In team: /, "dialog");
  expect(await tab.text("body")).not.toContain("Done");
});

test("a destination in two sources counts once, and each count keeps its source", async () => {
  await using place = await twoSources();
  await using shown = await show(place.home, "");
  const { tab } = shown;
  await tab.shows(/^Destinations 1 /, "section:has(.destinations)");
  await tab.click(/^1$/, ".destinations");
  await tab.shows(/^1 message/, "#total");
});
