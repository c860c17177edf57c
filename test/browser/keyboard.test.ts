/** The page needs no mouse. */
import { expect, test } from "bun:test";
import { browserOfFile, scene, seqsIn } from "./scene.ts";
import { DEAD, RETRY } from "./views.ts";

const browser = await browserOfFile();

test("the keys lead from the overview through the list to a retry", async () => {
  await using shown = await scene(browser);
  const { tab, home } = shown;
  const { keyboard } = tab.page;
  await tab.tabTo(/^3 dead letters/);
  await keyboard.press("Enter");
  await tab.shows("bob", "table.messages");
  await tab.tabTo(/^3$/);
  for (const key of ["ArrowDown", "j", "ArrowUp", "Enter"] as const) await keyboard.press(key);
  await tab.shows("Message 2", "h1");
  await tab.tabTo(RETRY);
  await keyboard.press("Enter");
  await tab.shows("1 message", "dialog h2");
  await keyboard.press("Tab");
  await keyboard.press("Enter");
  await tab.shows("Done.", ".report");
  expect(seqsIn(home, "dead_letter")).toEqual([1, 3]);
  await tab.page.goBack();
  await tab.shows("2 messages", "h2");
});

test.each(["Enter", "Escape"] as const)("Enter and then %s changes nothing", async (key) => {
  await using shown = await scene(browser, DEAD);
  const { tab } = shown;
  await tab.tabTo(RETRY);
  await tab.page.keyboard.press("Enter");
  await tab.shows("3 messages", "dialog h2");
  await tab.page.keyboard.press(key);
  await tab.page.waitForSelector("dialog", { hidden: true });
  expect(await tab.text(":focus")).toMatch(RETRY);
  expect(await tab.page.$eval(":focus", (it) => getComputedStyle(it).outlineStyle)).toBe("solid");
  expect(tab.requests.join()).not.toContain("api/change");
});

test("the keys choose a time in the chart, and open its messages", async () => {
  await using shown = await scene(browser);
  const { page } = shown.tab;
  await page.focus(".plot");
  for (const key of ["End", "ArrowLeft", "Enter"] as const) await page.keyboard.press(key);
  await shown.tab.shows(/since: .*before: /s, ".chip");
});

test("a live update takes neither the focus nor the typed text", async () => {
  await using shown = await scene(browser, DEAD);
  const { tab, home } = shown;
  await tab.page.type("[type=search]", "5");
  await home.runUnchecked(["retry", "1"]);
  await tab.shows("2 messages", "h2");
  await tab.page.keyboard.press("Enter");
  await tab.shows(home.row(5).id);
});

test("the keys unfold what needs no attention, which stays open until they fold it", async () => {
  await using shown = await scene(browser);
  const { tab, home } = shown;
  const { keyboard } = tab.page;
  const reload = async (): Promise<void> => {
    await tab.painted();
    await tab.page.reload();
    await tab.loaded();
  };
  await home.runLine("hold --to ann --note holiday");
  await tab.shows(/^1 other item that needs no attention$/, ".other-items");
  await tab.tabTo(/no attention$/);
  await keyboard.press("Enter");
  await home.runLine("hold --to bob --note repairs");
  await tab.shows("repairs", ".other-items");
  expect(await tab.text(":focus")).toBe("2 other items that need no attention");
  await reload();
  await tab.tabTo(/^End hold/);
  expect(await tab.text(".other-items :focus")).toBe("End hold…");
  await keyboard.press("Enter");
  await tab.shows("outbox resume", "dialog[open]");
  await tab.confirm();
  await tab.shows(/^1 other item.*End hold/, ".other-items");
  await tab.tabTo(/no attention$/);
  await keyboard.press("Space");
  await reload();
  expect(await tab.text(".other-items")).toBe("1 other item that needs no attention");
});
