/** The page's controls act on what it shows, and say why they cannot act. */
import { describe, expect, test } from "bun:test";
import type { HTTPRequest } from "puppeteer-core";
import { barriers, flaws } from "./flaws.ts";
import { ENGINES, office } from "./office.ts";
import { browserOfFile } from "./scene.ts";
import { WIDTHS } from "./tab.ts";
import { LIST } from "./views.ts";
import { sample } from "../support/long.ts";

const browser = await browserOfFile();
const WAITING = `${LIST}&status=pending&to=ann`;

describe.each(sample(1, ENGINES))("on %s", (engine) => {
  test("a read-only page says so at every width, and names the flag", async () => {
    await using shown = await office(browser, engine, { flags: ["--read-only"] });
    const { tab } = shown;
    for (const width of [320, ...WIDTHS]) {
      await tab.resize(width);
      expect(await tab.text("body")).toContain("started with --read-only");
    }
    await tab.resize(360);
    expect([...(await flaws(tab)), ...(await barriers(tab))]).toEqual([]);
  });

  test("the buttons are disabled while a new filter loads", async () => {
    await using shown = await office(browser, engine);
    const { tab } = shown;
    await shown.open(WAITING);
    const delayed = Promise.withResolvers<void>();
    await tab.page.setRequestInterception(true);
    tab.page.on("request", (request: HTTPRequest) => {
      const turn = request.url().includes("api/messages") ? delayed.promise : Promise.resolve();
      void turn.then(() => request.continue());
    });

    await tab.page.select("select[name=to]", "");
    await tab.page.waitForSelector("main[aria-busy=true]");
    expect(await tab.text("#total")).toBe("1 message");
    expect(await tab.text("main [aria-haspopup]:disabled")).toContain("Cancel");
    expect(await tab.text("main [aria-haspopup]:enabled")).toBe("");

    delayed.resolve();
    await tab.shows("2 messages", "#total");
    expect(await tab.text("main [aria-haspopup]:disabled")).toBe("");
  });

  test("Back closes a dialog and keeps its view, and a closed dialog takes no Back", async () => {
    await using shown = await office(browser, engine);
    const { tab } = shown;
    await shown.open(WAITING);
    await tab.click(/^All/);
    await tab.ask(/^Hold/);
    await tab.page.goBack();
    await tab.shows(/^$/, "dialog");
    expect(new URL(tab.page.url()).search).toBe(`${LIST}&to=ann`);

    await tab.ask(/^Hold/);
    await tab.page.keyboard.press("Escape");
    await tab.dialogClosed();
    await tab.page.goBack();
    await tab.shows("Pending", ".statuses [aria-current]");
    expect(tab.requests.join()).not.toContain("api/change");
  });

  test("a dialog that a reload has closed takes no Back", async () => {
    await using shown = await office(browser, engine);
    const { tab } = shown;
    await shown.open(WAITING);
    await tab.click(/^All/);
    await tab.ask(/^Hold/);
    await tab.page.reload();
    await tab.dialogClosed();
    await tab.page.goBack();
    await tab.shows("Pending", ".statuses [aria-current]");
  });

  test("a search keeps the other filters, even if its text looks like an ID", async () => {
    await using shown = await office(browser, engine);
    const { tab, home } = shown;
    for (const to of ["ann", "bob"])
      await home.runLine(`enqueue --kind ping --to ${to} --text 305`);
    await shown.open(WAITING);
    for (const text of ["order", "305", "pin"]) {
      await tab.page.type("[type=search]", `${text}\n`);
      await tab.shows(`search: ${text}`, ".chip");
      await tab.loaded();
      expect(new URL(tab.page.url()).search).toBe(`${WAITING}&search=${text}`);
    }
    expect(await tab.text('.search-notes a[href$="messages&search=pin"]')).toBe(
      "Search all messages",
    );
    await tab.click(/^ping$/, ".search-notes");
    expect(new URL(tab.page.url()).search).toBe(`${WAITING}&kind=ping`);
    await tab.shows(/^3$/, "tbody .ref");
  });

  test('"Nothing to change" gives its reason', async () => {
    await using shown = await office(browser, engine);
    const { tab, home } = shown;
    await home.runLine("cancel 1");
    await shown.open(`${LIST}&status=expired`);
    await tab.ask(/^Retry/);
    expect(await tab.text("dialog h2")).toBe("Nothing to change");
    expect(await tab.text("#consequence")).toContain("leaves out cancelled and replaced messages");
  });
});
