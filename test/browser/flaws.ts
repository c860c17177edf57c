/** Finds what no view may have. */
import axe from "axe-core";
import { SCHEMES, type Tab, WIDTHS } from "./tab.ts";

const RULES = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"];

/** Returns what axe-core finds: light in a wide window, dark in a narrow one. */
export async function barriers(tab: Tab): Promise<string[]> {
  const found: string[] = [];
  await tab.page.evaluate(axe.source);
  for (const scheme of SCHEMES) {
    await tab.prefer(scheme);
    await tab.resize(scheme === "light" ? 1440 : 360);
    const violations = await tab.page.evaluate(async (runOnly) => {
      const loaded = Reflect.get(window, "axe") as typeof axe;
      return (await loaded.run({ runOnly, resultTypes: ["violations"] })).violations;
    }, RULES);
    found.push(...violations.map(({ id, nodes }) => `${scheme}: ${id}: ${nodes[0]?.html}`));
  }
  return found;
}

/** Returns the windows that are too narrow, requests to other hosts, and lines of the console. */
export async function flaws(tab: Tab): Promise<string[]> {
  const found: string[] = [];
  for (const width of [...WIDTHS, 2000]) {
    await tab.resize(width);
    const isTooWide = await tab.page.$$eval("html, dialog[open]", (boxes) =>
      boxes.some((box) => box.scrollWidth > box.clientWidth),
    );
    if (isTooWide) found.push(`wider than ${width}`);
  }
  const own = new URL("/", tab.page.url()).href;
  return [...found, ...tab.requests.filter((url) => !url.startsWith(own)), ...tab.complaints];
}
