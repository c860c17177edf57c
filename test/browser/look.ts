/**
 * Shows the page, from its sources, with a week of invented messages.
 *
 *     bun test/browser/look.ts serve [STATE]
 *     bun test/browser/look.ts shots FOLDER [PATTERN]
 *     bun test/browser/look.ts docs
 *
 * The pattern selects pictures by their names, which are like `overview-1440-light`. The
 * packages must be there: `npm ci --prefix test/browser`.
 */
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { homeIn, type State, STATES } from "../fixtures/web/week.ts";
import { chromium } from "./browsers.ts";
import { serveBy } from "./served.ts";
import { SCHEMES, WIDTHS } from "./tab.ts";
import { openView, type View, VIEWS } from "./views.ts";

const WEB = [process.execPath, join(import.meta.dir, "../../src/main.ts"), "web"];

const [verb, word, pattern = ""] = process.argv.slice(2);
const named = STATES.find((state) => state === (word ?? "busy"));
if (verb === "serve" && named !== undefined) await serveState(named);
else if (verb === "shots" && word !== undefined) await takePictures(word, new RegExp(pattern));
else if (verb === "docs") await illustrateDocs();
else {
  console.error(`usage: look.ts serve [${STATES.join("|")}], shots FOLDER [PATTERN], or docs`);
  process.exitCode = 64;
}

async function serveState(state: State): Promise<void> {
  using home = await homeIn(state);
  await using served = await serveBy(home, WEB);
  console.log(`${served.address()}\nHOME=${home.home}`);
  await Promise.race([once(process, "SIGINT"), once(process, "SIGTERM")]);
}

async function takePictures(folder: string, wanted: RegExp): Promise<void> {
  const picturesOf = (view: View) =>
    WIDTHS.flatMap((width) =>
      SCHEMES.map((scheme) => ({ width, scheme, name: `${view.name}-${width}-${scheme}` })),
    ).filter(({ name }) => wanted.test(name));
  mkdirSync(folder, { recursive: true });
  await using opened = new AsyncDisposableStack();
  const browser = opened.adopt(await chromium(), (it) => it.close());
  for (const state of STATES) {
    const views = VIEWS[state].filter((view) => picturesOf(view).length > 0);
    if (views.length === 0) continue;
    using home = await homeIn(state);
    await using served = await serveBy(home, WEB);
    for (const view of views) {
      await using tab = await openView(browser, { home, served }, view);
      for (const { width, scheme, name } of picturesOf(view)) {
        await tab.prefer(scheme);
        await tab.resize(width);
        await tab.page.screenshot({ path: `${folder}/${name}.png`, fullPage: !view.button });
      }
      console.log(view.name, ...tab.complaints);
    }
  }
}

/** Writes the two pictures of the manual. Each ends below an element, so no line is cut. */
async function illustrateDocs(): Promise<void> {
  using home = await homeIn("busy");
  await using served = await serveBy(home, WEB);
  await using opened = new AsyncDisposableStack();
  const browser = opened.adopt(await chromium(), (it) => it.close());
  for (const view of [
    { name: "overview", scheme: "light", last: ".chart" },
    { name: "message", kind: "archive", scheme: "dark", last: "section:has(.attempts)" },
  ] as const) {
    await using tab = await openView(browser, { home, served }, view);
    await tab.prefer(view.scheme);
    await tab.resize(1100);
    const bottom = await tab.page.$eval(view.last, (it) => it.getBoundingClientRect().bottom);
    await tab.page.screenshot({
      path: `${import.meta.dir}/../../docs/web-${view.name}.png`,
      clip: { x: 0, y: 0, width: 1100, height: Math.ceil(bottom) + 24 },
    });
  }
}
