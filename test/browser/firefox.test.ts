/** The page works in a second browser. */
import { expect, test } from "bun:test";
import { homeIn } from "../fixtures/web/week.ts";
import { firefox } from "./browsers.ts";
import { flaws } from "./flaws.ts";
import { browserOfFile, scene, seqsIn } from "./scene.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";
import { DEAD, openView, RETRY, VIEWS } from "./views.ts";
import { everyOther } from "../support/long.ts";

const browser = await browserOfFile(firefox);

test("Firefox shows the views of a busy outbox without a flaw", async () => {
  using home = await homeIn("busy", 1);
  await using served = await serve(home);
  const found: string[] = [];
  for (const view of everyOther(VIEWS.busy)) {
    await using tab = await openView(browser, { home, served }, view);
    found.push(...(await flaws(tab)).map((flaw) => `${view.name}: ${flaw}`));
  }
  expect(found).toEqual([]);
}, 300_000);

test("Firefox makes a change, passes the token to a new tab, and shows a live update", async () => {
  await using shown = await scene(browser, `${DEAD}&to=ann`);
  await shown.tab.ask(RETRY);
  await shown.tab.confirm();
  expect(seqsIn(shown.home, "dead_letter")).toEqual([3]);
  await using second = await Tab.open(browser, new URL("?id=4", shown.served.address()).href);
  await second.shows("ann");
  await shown.home.runUnchecked(["cancel", "4"]);
  await second.shows(/cancelled/i, "h1");
});
