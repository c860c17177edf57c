/** A selection lasts until the user changes it or the filter, and never widens. */
import { describe, expect, test } from "bun:test";
import { ENGINES, homeOn, later } from "../support/engine_home.ts";
import { attempt, beginAttempts, checked, GATED, toggle } from "./attempts.ts";
import { barriers, flaws } from "./flaws.ts";
import { browserOfFile } from "./scene.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";
import { LIST } from "./views.ts";
import { sample } from "../support/long.ts";

const browser = await browserOfFile();
const PENDING = `${LIST}&status=pending`;
const BUTTONS = ".actions button";

/** Messages 1 to 3 are due, and 4 and 5 are scheduled. */
async function backlog(query: string, engine: (typeof ENGINES)[number] = "sqlite") {
  await using stack = new AsyncDisposableStack();
  const { home } = stack.use(await homeOn(engine, { dispatch: GATED }));
  const due = ["ann", "bob", "cy"].map((deliver_to) => ({ deliver_to }));
  await home.enqueue(...due, later(), later());
  const served = stack.use(await serve(home));
  const tab = stack.use(await Tab.open(browser, served.address(query)));
  const all = stack.move();
  return { home, tab, [Symbol.asyncDispose]: () => all.disposeAsync() };
}

describe.each(sample(1, ENGINES))("on %s", (engine) => {
  test.each([PENDING, LIST])("checked rows of %p stay checked during an attempt", async (query) => {
    await using shown = await backlog(query, engine);
    const { tab, home } = shown;
    await toggle(tab, 1, 2, 3);
    const end = await beginAttempts(home, 3);
    await tab.shows("Delivering 3", ".statuses");
    expect(await tab.text(BUTTONS)).toBe("Retry (3)…\nCancel (3)…\nPurge (3)…");
    expect(await tab.text("tr:has(:checked) .status")).toBe("delivering\ndelivering\ndelivering");
    expect(await tab.text("tbody .ref")).toBe("5\n4\n3\n2\n1");

    await end(1);
    await tab.shows("Pending 5", ".statuses");
    expect(await checked(tab)).toBe("3 2 1");
    await tab.ask(/^Cancel \(3\)/);
    await tab.confirm();
    expect(await home.listField("seq", "--status pending")).toEqual([4, 5]);
    await tab.shows("Pending 2", ".statuses");
    expect(await tab.text("#selected")).toBe("");
  });
});

test("the page stays in place while all its rows are checked and being attempted", async () => {
  await using shown = await backlog(`${PENDING}&to=ann`);
  const { tab, home } = shown;
  await toggle(tab, 1);
  const top = () => tab.page.$eval(".actions", (actions) => actions.getBoundingClientRect().top);
  const before = await top();

  const end = await beginAttempts(home, 3);
  await tab.shows("Delivering 1", ".statuses");
  expect(await top()).toBe(before);
  expect(await tab.text("main")).not.toContain("No messages match");
  await end(1);
});

test("a link to the same filter in another order keeps the selection", async () => {
  await using shown = await backlog(`${PENDING}&to=ann`);
  const { tab } = shown;
  await toggle(tab, 1);
  const before = tab.page.url();
  await tab.page.locator(".statuses [aria-current]").click();
  await tab.page.waitForFunction((url) => location.href !== url, {}, before);
  await tab.shows("Pending 1", ".statuses");
  await tab.painted();
  expect(await checked(tab)).toBe("1");
});

test("checked rows that have ended or are gone hide the filter's buttons", async () => {
  await using shown = await backlog(PENDING);
  const { tab, home } = shown;
  await toggle(tab, 1, 2);
  await attempt(home, 3, 0);
  await tab.shows("Delivered 3", ".statuses");
  expect(await tab.text(BUTTONS)).toBe("Purge (2)…");

  await home.runLine("purge 1 2");
  await tab.shows("Delivered 1", ".statuses");
  expect([await checked(tab), await tab.text(BUTTONS)]).toEqual(["2 1", ""]);
  expect(await tab.text("tr:has(:checked)")).toContain("no longer in this list");
  expect([...(await flaws(tab)), ...(await barriers(tab))]).toEqual([]);

  await toggle(tab, 2, 1);
  expect(await tab.text("tbody .ref")).toBe("5\n4");
  expect(await tab.text(BUTTONS)).toContain("Cancel…");
});

test("a checked row that a cancel had to leave stays checked for the next one", async () => {
  await using shown = await backlog(PENDING);
  const { tab, home } = shown;
  await toggle(tab, 3, 4);
  const end = await beginAttempts(home, 3);
  await tab.shows("Delivering 3", ".statuses");
  await tab.ask(/^Cancel \(2\)/);
  await tab.confirm();
  await end(1);
  await tab.shows("Pending 4", ".statuses");
  await tab.ask(/^Cancel \(1\)/);
  await tab.confirm();
  expect(await home.listField("seq", "--status pending")).toEqual([1, 2, 5]);
});

test("a selection of all rows takes in none that appears later", async () => {
  await using shown = await backlog(PENDING);
  const { tab, home } = shown;
  const end = await beginAttempts(home, 3);
  await tab.shows(/^5\n4$/, "tbody .ref");
  await tab.page.click("thead [type=checkbox]");
  await end(1);
  await tab.shows(/^5\n4\n3\n2\n1$/, "tbody .ref");
  expect(await checked(tab)).toBe("5 4");
});

test("a selection outlasts another page and an opened message, but not its filter", async () => {
  await using shown = await backlog(PENDING);
  const { tab, home } = shown;
  await home.enqueue(...Array.from({ length: 47 }, later));
  await tab.click(/^47 newer/);
  await toggle(tab, 52);
  await tab.click(/^Older/);
  await toggle(tab, 1);
  expect([await tab.text("tbody .ref"), await checked(tab)]).toEqual(["52\n2\n1", "52 1"]);

  await tab.click(/^2$/, "tbody");
  await tab.page.goBack();
  await tab.shows("Cancel (2)", BUTTONS);

  for (const status of [/^All/, /^Pending/]) {
    await tab.click(status, ".statuses");
    expect([await checked(tab), await tab.text("#selected")]).toEqual(["", ""]);
  }
});

test("checked rows of several sources keep their places", async () => {
  await using place = await homeOn("sqlite");
  const { home } = place;
  home.settings({ dispatch: GATED, sources: { shop: home.file("shop.db") } });
  for (const source of ["default", "shop", "default", "shop"])
    await home.runLine(`enqueue --kind k --to me --source ${source}`);
  await using served = await serve(home);
  await using tab = await Tab.open(browser, served.address(PENDING));
  await toggle(tab, "shop:1", 2);
  await home.runLine("cancel shop:1 2");
  await tab.shows("2 messages", "#total");
  expect(await tab.text("tbody .ref")).toBe("shop:2\n2\nshop:1\n1");
  expect(await tab.text("tr:has(:checked) .status")).toBe("cancelled\ncancelled");
});

describe.each(sample(1, [1440, 390, 800]))("at %d px", (width) => {
  test.each([PENDING, LIST])("rows of %p keep their height under the pointer", async (query) => {
    await using shown = await backlog(query);
    const { tab, home } = shown;
    await home.runLine("hold --to cy");
    await attempt(home, 2, 1);
    await home.runLine("resume --to cy");
    await tab.shows(/(mailbox is busy.*){2}/s, "tbody");
    await tab.resize(width);

    // The pointer comes to rest, and the time for which the rows stay in place runs out.
    await setAimingTime(tab, 0);
    await toggle(tab, 1, 2, 3);
    await tab.page.hover("tbody tr:last-child .ref");
    await tab.painted();
    const before = await heights(tab);

    for (const [exitCode, after] of [
      [1, "Pending 5"],
      [0, "Delivered 3"],
    ] as const) {
      await home.runLine("retry 1 2 3");
      const end = await beginAttempts(home, 3);
      await tab.shows("Delivering 3", ".statuses");
      expect(await heights(tab)).toEqual(before);
      await end(exitCode);
      await tab.shows(after, ".statuses");
      expect(await heights(tab)).toEqual(before);
      // A pointer that rests on a wall screen hides no error.
      if (exitCode !== 0) await tab.shows(/(mailbox is busy.*){3}/s, "tbody");
    }
  });

  test("rows that leave the list keep their height while the user aims at them", async () => {
    await using shown = await backlog(`${LIST}&status=delivered`);
    const { tab, home } = shown;
    await attempt(home, 3, 0);
    await tab.shows(/^3\n2\n1$/, "tbody .ref");
    await tab.resize(width);
    await setAimingTime(tab, 1e6);
    await tab.page.hover("tbody tr:last-child .ref");
    await tab.painted();
    const before = await heights(tab);
    await home.runLine("purge 2");
    await tab.shows("2 messages", "#total");
    expect(await heights(tab)).toEqual(before);
  });
});

function heights(tab: Tab): Promise<number[]> {
  return tab.page.$$eval("tbody tr", (rows) => rows.map(({ offsetHeight }) => offsetHeight));
}

/** Replaces the four seconds for which rows stay in place after the pointer has moved. */
async function setAimingTime(tab: Tab, aimingMs: number): Promise<void> {
  await tab.page.evaluate((aimingMs) => {
    const original = window.setTimeout.bind(window);
    const setTimeout = (run: () => void, ms: number) => original(run, ms === 4_000 ? aimingMs : ms);
    Object.assign(window, { setTimeout });
  }, aimingMs);
}
