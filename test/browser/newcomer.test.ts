/** What somebody expects who opens the dashboard for the first time. */
import { expect, test } from "bun:test";
import { Workstation } from "../support/workstation.ts";
import { customers } from "../fixtures/store/trouble.ts";
import { homeIn } from "../fixtures/web/week.ts";
import { barriers, flaws } from "./flaws.ts";
import { browserOfFile, scene } from "./scene.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";
import { DEAD, LIST, RETRY } from "./views.ts";

const browser = await browserOfFile();
const ANN = `${LIST}&to=ann`;
const HOLDS = "SELECT note, round(ends_at - created_at) AS seconds FROM dispatch_holds";

test("a hold takes a duration and a note, and its list then offers to end it", async () => {
  await using shown = await scene(browser, ANN);
  const { tab, home } = shown;
  await tab.ask(/^Hold/);
  expect(await tab.text(":focus")).toBe("Close");
  await tab.page.type("[name=for]", "soon\n");
  await tab.shows("soon", "#hold-error");
  expect(home.sql(HOLDS)).toEqual([]);
  await tab.page.click("[name=for]", { count: 3 });
  await tab.page.keyboard.type("2h");
  await tab.shows("--for 2h", "dialog code");
  expect(await tab.text("#hold-error")).toBe("");
  expect(await barriers(tab)).toEqual([]);
  // Enter comes before the preview of the note.
  await tab.page.type("[name=note]", "-n <b>it's</b> jk/\n");
  await tab.shows("Done.", ".report");
  expect(home.sql(HOLDS)).toEqual([{ note: "-n <b>it's</b> jk/", seconds: 7_200 }]);
  await tab.shows("<b>it's</b>", ".problems");
  expect(await tab.text("main [aria-haspopup]")).toBe("End hold…\nChange hold…\nPurge finished…");
  await tab.ask(/^End hold/);
  await tab.confirm();
  await tab.shows(/^Hold…\nPurge finished…$/, "main [aria-haspopup]");
  expect(home.sql(HOLDS)).toEqual([]);
});

test("during an outage, counts link to their lists, and the table names the fixes", async () => {
  using home = await homeIn("busy", 1);
  await using served = await serve(home);
  await using tab = await Tab.open(browser, served.address());
  await tab.showOtherItems();
  const links = await tab.page.$$eval("main a", (all) =>
    all.map(({ innerText, search }) => ({ text: innerText.replace(/\s+/g, " "), search })),
  );
  expect(await tab.text(".totals")).toMatch(/Failed attempts [1-9]/);
  expect(links.filter(({ text }) => text.startsWith("Failed"))).toEqual([]);
  const COUNT = /^(?:Pending |Delivered |Dead-lettered |Expired )?(\d+)/;
  const counts = links.filter(({ text }) => COUNT.test(text));
  expect(counts.length).toBeGreaterThan(10);
  for (const { text, search } of counts) {
    await tab.go(served.address(search));
    const count = COUNT.exec(text)?.[1];
    expect([text, parseInt(await tab.text("#total"), 10)]).toEqual([text, Number(count)]);
  }
  await tab.go(served.address());
  for (const [state, action, command, submit, result] of [
    ["circuit breaker open", "Retry failing", "outbox retry", "Retry 14 messages", /14 messages/],
    ["on hold", "End hold", "outbox resume --to", "End hold", /1 hold ended/],
  ] as const) {
    await tab.shows(state, ".destinations");
    await tab.click(new RegExp(`^${action}`), ".destinations");
    await tab.shows(command, "dialog");
    expect(await tab.text("dialog [type=submit]")).toBe(submit);
    await tab.confirm();
    await tab.shows(result, ".report");
    await tab.shows(new RegExp(`^(?!.*${state})`), ".destinations");
  }
});

test("each problem shows one action, and unfolds the others", async () => {
  using home = await homeIn("busy", 1);
  await using served = await serve(home);
  await using tab = await Tab.open(browser, served.address());
  const actions = () =>
    tab.page.$$eval(".problems > li", (problems) =>
      problems.map((problem) =>
        [...problem.querySelectorAll("button")]
          .filter((button) => button.checkVisibility())
          .map(({ innerText }) => innerText.replace(/\d+/, "N"))
          .join(" "),
      ),
    );
  expect(await tab.text("h1")).toBe("2 problems need attention.");
  expect((await actions()).filter(Boolean)).toEqual(["Retry dead letters…", "Retry failing…"]);
  expect(await tab.text(".other-items")).toBe("8 other items that need no attention");
  expect(await (await tab.page.$(".chart"))?.isIntersectingViewport({ threshold: 1 })).toBe(true);
  await tab.showOtherItems();
  expect(await actions()).toEqual([
    "Retry dead letters…",
    "Retry failing…",
    "Retry dead letters…",
    "Retry dead letters…",
    "Retry expired…",
    "Retry dead letters…",
    "Retry message N now…",
    "End hold…",
    "Retry message N now…",
    "Retry N messages…",
  ]);
  expect(await tab.text(".destinations button + button")).toBe("");
  await tab.unfold();
  expect(await actions()).toContain("Retry failing… Retry message N now… Reset circuit breaker…");
  expect([...(await flaws(tab)), ...(await barriers(tab))]).toEqual([]);
});

test("menus have only possible values", async () => {
  await using shown = await scene(browser, DEAD);
  const { tab } = shown;
  expect(await tab.text(".filters label > span")).toBe(
    "Kind\nDestination\nUpdated\nLast error\nReason",
  );
  expect(await tab.text("[name=reason] option")).toMatch(/^Any(\n[a-z ]+){4}$/);
});

test("a search leads to a destination, a kind or an error", async () => {
  await using shown = await scene(browser);
  const { tab } = shown;
  for (const [text, found] of [
    ["BOB", /^2 messages/m],
    ["ping", /^\d messages/m],
    ["no such mailbox", /^Message 3 /m],
  ] as const) {
    // A search from a list would keep that list's filter.
    await tab.click(/^Overview/, "header");
    await tab.loaded();
    await tab.page.keyboard.type(`/${text}\n`);
    await tab.shows("No messages match in their body or keys");
    await tab.click(new RegExp(`^${text.toLowerCase()}`), ".search-notes li");
    await tab.shows(found, "main :is(h1, h2)");
  }
  await tab.page.goBack();
  await tab.shows("Error of message 1");
  expect([...(await flaws(tab)), ...(await barriers(tab))]).toEqual([]);
});

test("the first row is one key away, and the page says which", async () => {
  await using shown = await scene(browser, LIST);
  const { tab } = shown;
  const { keyboard } = tab.page;
  expect(await tab.text(".keys")).toMatch(/^\/ search j .* k /);
  for (const key of ["Tab", "Enter"] as const) await keyboard.press(key);
  expect(await tab.text(":focus")).toBe("5");
  await tab.click(/^Dead/);
  await tab.shows("3 messages");
  await keyboard.type("jjjk");
  expect(await tab.text(":focus")).toBe("2");
  await keyboard.type("/jk/");
  expect(await tab.page.$eval("input:focus", (box) => box.value)).toBe("jk/");
});

test("short destinations leave their room to the error", async () => {
  await using shown = await scene(browser);
  const { tab, home, served } = shown;
  const error =
    "curl: (7) Failed to connect to hooks.example port 443 after 2 ms: no route to host";
  home.sql(`UPDATE dispatch_outbox SET last_error = '${error}' WHERE seq = 3`);
  await tab.go(served.address(DEAD));
  expect(await tab.page.$eval("td.to", (cell) => cell.clientWidth)).toBeLessThan(100);
  expect(await tab.text("td.brief")).toContain(error);
  const cut = await tab.page.$$eval("td, td .clipped", (all) =>
    all.filter((each) => each.scrollWidth > each.clientWidth).map((each) => each.textContent),
  );
  expect(cut).toEqual([]);
});

test("a new outbox has wide bars, and a retry is reported in words", async () => {
  await using shown = await scene(browser);
  const { tab, served } = shown;
  await tab.shows("Last hour");
  const bar = await tab.page.$eval(".died path", (path) => path.getBoundingClientRect().width);
  expect(bar).toBeGreaterThan(50);
  expect(await tab.page.$$(".gap, .legend")).toHaveLength(0);
  expect(await tab.text()).not.toMatch(/hover|click/i);
  await tab.go(served.address("?id=1"));
  await tab.ask(RETRY);
  await tab.confirm();
  await tab.shows("Attempts 1 before a manual retry, 0 of 1 after it");
  expect(await tab.text(".log")).toMatch(/Retried the message[^{]*$/);
});

test("many open circuit breakers are one card, which expands", async () => {
  const dispatch = { notify_template: ["false"], circuit: { failures: 1 } };
  using home = new Workstation().settings({ dispatch });
  await home.enqueue(...customers("customer-", 40));
  await home.runUnchecked(["run", "--once"]);
  await using served = await serve(home);
  await using tab = await Tab.open(browser, served.address());
  expect(await tab.text(".problems h2")).toEndWith("is open for 40 destinations");
  await tab.unfold();
  await tab.page.waitForSelector(".problems .problems");
  expect(await tab.page.$$(".problems .problems > li")).toHaveLength(40);
  await tab.resize(360);
  expect([...(await flaws(tab)), ...(await barriers(tab))]).toEqual([]);
});
