/** Every view is accessible, fits its window, and keeps to itself. */
import { expect, test } from "bun:test";
import { homeIn, STATES } from "../fixtures/web/week.ts";
import { barriers, flaws } from "./flaws.ts";
import { browserOfFile, scene } from "./scene.ts";
import { serve } from "./served.ts";
import { openView, VIEWS } from "./views.ts";

const browser = await browserOfFile();

test.each([...STATES])(
  "no view has a flaw in the state %s",
  async (state) => {
    using home = await homeIn(state, 1);
    await using served = await serve(home);
    const found: string[] = [];
    for (const view of VIEWS[state]) {
      await using tab = await openView(browser, { home, served }, view);
      const all = [...(await flaws(tab)), ...(await barriers(tab))];
      found.push(...all.map((flaw) => `${view.name}: ${flaw}`));
    }
    expect(found).toEqual([]);
  },
  300_000,
);

test("planted flaws are found", async () => {
  await using shown = await scene(browser, "?id=1");
  await shown.tab.page.$eval("main", (main) => {
    main.style.minWidth = "500px";
    main.append(Object.assign(new Image(), { src: "http://evil.example/a.png" }));
  });
  expect(await flaws(shown.tab)).toEqual([
    "wider than 360",
    "http://evil.example/a.png",
    expect.stringContaining("Content Security Policy"),
  ]);
  expect((await barriers(shown.tab)).join()).toContain("image-alt");
});

test("schedules are listed without a flaw, and link to their last message", async () => {
  await using shown = await scene(browser);
  const { home, tab } = shown;
  const standup = {
    cron: "0 9 * * mon-fri",
    timezone: "America/Argentina/Buenos_Aires",
    kind: "k",
  };
  const schedules = { ["long-".repeat(12)]: standup, pulse: { every: "1s", kind: "k" } };
  home.settings({ dispatch: { notify_template: ["true"] }, schedules });
  await home.runUnchecked(["run", "--once"]);
  await Bun.sleep(1_000);
  await home.runUnchecked(["run", "--once"]);
  const link = await tab.page.waitForSelector(".schedules a");
  expect([...(await flaws(tab)), ...(await barriers(tab))]).toEqual([]);
  expect(await link?.evaluate((a) => `${a.textContent} ${a.search}`)).toMatch(
    /^delivered.* \?id=6$/,
  );
});
