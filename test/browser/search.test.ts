/** Finding messages, and changing the selected ones. */
import { expect, test } from "bun:test";
import { asUser } from "../fixtures/postgres/connecting.ts";
import { freshRole, freshSchema } from "../fixtures/postgres/database.ts";
import { DISPATCH, Workstation } from "../support/workstation.ts";
import { barriers, flaws } from "./flaws.ts";
import { browserOfFile, scene, seqsIn } from "./scene.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";
import { DEAD, LIST } from "./views.ts";

const browser = await browserOfFile();
const CONTROLS = "main :is([aria-haspopup=dialog], [type=checkbox])";
const ORDER = { body: { text: "Order 305\n<b>4 items</b>" }, correlation_id: "cart:7" };

test("the search box finds text and keys, even if they look like IDs", async () => {
  await using shown = await scene(browser);
  const { tab, home } = shown;
  await home.enqueue(ORDER);
  for (const text of ["order 305", "305", "cart:7", "<b>"]) {
    await tab.page.type("[type=search]", `${text}\n`);
    await tab.shows(text, ".chip");
    await tab.shows(/^6$/, "tbody .ref");
    await tab.page.goBack();
    await tab.shows("Destinations");
  }
  await tab.page.type("[type=search]", "4\n");
  await tab.shows("Message 4", "h1");
  await tab.click(/^Search for/);
  expect(await tab.text("td.preview")).toContain("<b>4 items</b>");
  await tab.click(/^6$/);
  expect(await tab.page.$eval(".multiline pre", (pre) => pre.innerText)).toBe(ORDER.body.text);
  await tab.page.type("[type=search]", "%\n");
  await tab.shows("No messages match");
});

test("a searched list has bulk buttons, and with checked rows changes only those", async () => {
  await using shown = await scene(browser);
  const { tab, home, served } = shown;
  await home.enqueue(ORDER, ORDER);
  await tab.go(served.address(`${LIST}&status=pending&search=order`));
  expect(await tab.text("main [aria-haspopup]")).toMatch(/Retry now.*Cancel/s);
  await tab.page.click("thead input");
  await home.enqueue(ORDER);
  await tab.shows("1 newer");
  expect([...(await flaws(tab)), ...(await barriers(tab))]).toEqual([]);
  await tab.ask(/^Cancel \(2\)/);
  await tab.confirm();
  expect(seqsIn(home, "pending")).toEqual([4, 5, 8]);
});

test("a search under All has a button for each status that it finds", async () => {
  await using shown = await scene(browser);
  const { tab, home, served } = shown;
  await home.enqueue({ ...ORDER, max_attempts: 1 });
  await home.runUnchecked(["run", "--once"]);
  await home.enqueue(ORDER);
  await tab.go(served.address(`${LIST}&search=order`));
  await tab.ask(/^Cancel/);
  await tab.confirm();
  expect(seqsIn(home, "expired")).toEqual([7]);
  await tab.shows(/^Retry dead letters…\sPurge finished…$/, ".summary [aria-haspopup]");
  await tab.ask(/^Retry/);
  await tab.confirm();
  expect(seqsIn(home, "pending")).toEqual([4, 5, 6]);
});

test("on a phone, rows stay in place when fewer buttons replace those of the filter", async () => {
  await using shown = await scene(browser);
  const { tab, home, served } = shown;
  await home.enqueue(ORDER);
  await home.runUnchecked(["run", "--once"]);
  await tab.go(served.address(`${LIST}&error=mailbox`));
  await tab.resize(360);
  await tab.shows(/Retry failing.*Purge finished/s);
  const top = () => tab.page.$eval("table", (table) => table.offsetTop);
  const before = await top();
  await tab.page.click("[aria-label='Select message 2']");
  await tab.shows("1 selected");
  expect(await top()).toBe(before);
});

test("a search without matches leads to the error filter, which selects what to change", async () => {
  await using shown = await scene(browser, `${LIST}&to=ann&search=MAILBOX`);
  const { tab, home } = shown;
  await tab.shows("No messages match");
  await tab.click(/^Search the last errors/);
  await tab.shows("2 messages", "#total");
  expect(await tab.page.$eval("input[name=error]", ({ value }) => value)).toBe("MAILBOX");
  expect([...(await flaws(tab)), ...(await barriers(tab))]).toEqual([]);
  await tab.ask(/^Retry/);
  await tab.confirm();
  expect(seqsIn(home, "dead_letter")).toEqual([3]);
  await tab.page.type("input[name=error]", "%\n");
  await tab.shows("No messages match");
});

test.each([
  ["no row has details", "&status=delivered"],
  ["other rows have errors", ""],
  ["its details are short", "&to=later"],
])("a body uses the room that details leave when %s", async (_, query) => {
  await using shown = await scene(browser);
  const { tab, home, served } = shown;
  const body = { text: "Order 305 has left the warehouse and will arrive on Friday" };
  await home.enqueue({ deliver_to: "later", body, not_before: "in 1h" });
  await home.settings({ dispatch: DISPATCH }).enqueue({ deliver_to: "me", body });
  await home.runUnchecked(["run", "--once"]);
  await tab.go(served.address(LIST + query));
  await tab.resize(1440);
  await tab.shows(body.text, "td.preview");
  const isCut = await tab.page.$eval("td.preview > *", (it) => it.scrollWidth > it.clientWidth);
  expect(isCut).toBe(false);
});

test("rows are checked by keyboard, and unchecked once they have changed", async () => {
  await using shown = await scene(browser, LIST);
  const { tab, home } = shown;
  await tab.page.focus("[aria-label='Select message 3']");
  await tab.page.keyboard.type(" jj ");
  await tab.ask(/^Retry \(2\)/);
  await tab.confirm();
  expect(seqsIn(home, "dead_letter")).toEqual([2]);
  await tab.shows(/^$/, "#selected");
  await tab.page.click("[aria-label='Select message 2']");
  await tab.ask(/^Purge \(1\)/);
  await tab.confirm();
  expect(home.rows().map(({ seq }) => seq)).toEqual([1, 3, 4, 5]);
});

test.each([
  ["look", false],
  ["run", true],
])("a PostgreSQL role with %s access has buttons and checkboxes: %p", async (right, mayChange) => {
  await using schema = await freshSchema();
  using host = new Workstation().settings({ dispatch: DISPATCH });
  const role = await freshRole();
  await host.runLine(`migrate --db ${schema.address} --grant ${role} ${right}`);
  await host.runLine(`enqueue --db ${schema.address} --kind k --to bad --text hello`);
  await host.runUnchecked(["run", "--once", "--db", schema.address]);
  await using served = await serve(host, "--db", asUser(role, schema.address));
  for (const query of ["", DEAD, `${LIST}&search=hello`, "?id=1"]) {
    await using tab = await Tab.open(browser, served.address(query));
    await tab.shows(query === "" ? "1 rejected" : "hello");
    expect((await tab.page.$(CONTROLS)) !== null).toBe(mayChange);
    expect(await tab.text(".read-only")).toMatch(mayChange ? /^$/ : /database role/);
  }
});
