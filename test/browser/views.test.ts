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
