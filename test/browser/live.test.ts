/** The page follows its databases while somebody looks, and says when it cannot. */
import { expect, test } from "bun:test";
import { until, Workstation } from "../support/workstation.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { Relay } from "../fixtures/postgres/relay.ts";
import { barriers, flaws } from "./flaws.ts";
import { addDead, browserOfFile, REFUSING, scene, seqsIn, smallHome } from "./scene.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";
import { DEAD, RETRY } from "./views.ts";

const browser = await browserOfFile();

test("the page of a fresh install shows the first message by itself", async () => {
  using home = new Workstation();
  await using served = await serve(home);
  await using tab = await Tab.open(browser, served.address());
  await tab.shows("outbox init");
  await home.enqueue({});
  await tab.shows("1 message is waiting");
});

test("new messages wait behind a button, so that no row moves", async () => {
  await using shown = await scene(browser, DEAD);
  const { tab, home } = shown;
  const top = () => tab.page.$eval("tbody", (rows) => rows.getBoundingClientRect().top);
  const before = await top();
  await addDead(home, "ann", "bob");
  await tab.shows("2 newer");
  expect([await tab.text("tbody th"), await top()]).toEqual(["3\n2\n1", before]);
  await tab.click(/^2 newer/);
  await tab.shows("7\n6\n3\n2\n1", "tbody th");
});

test("a hidden tab sends no requests, and catches up when it is visible again", async () => {
  await using shown = await scene(browser);
  const { tab, home, served } = shown;
  const ended: string[] = [];
  tab.page.on("requestfailed", (request) => ended.push(request.url()));
  await using front = await Tab.open(browser, served.address());
  expect(await tab.page.evaluate(() => document.hidden)).toBe(true);
  await until(() => ended.some((url) => url.endsWith("api/events")));
  tab.requests.length = 0;
  for (const count of [4, 5]) {
    await addDead(home, "ann");
    await front.shows(`${count} dead letters`);
  }
  expect(tab.requests).toEqual([]);
  await tab.page.bringToFront();
  await tab.shows("5 dead letters");
});

test("the dashboard keeps its content while the server is down, and reconnects to the next server", async () => {
  await using shown = await scene(browser);
  const { tab, home, served } = shown;
  expect(await tab.text("button:enabled")).toContain("…");
  await served.stop();
  await tab.shows("Disconnected", "[role=alert]");
  expect(await tab.text()).toContain("3 dead letters");
  expect(await tab.text("button:enabled")).not.toContain("…");
  expect(await barriers(tab)).toEqual([]);
  await using next = await serve(home, "--port", new URL(served.address()).port);
  await tab.shows("token required");
  await using _ = await Tab.open(browser, next.address());
  await tab.page.bringToFront();
  await tab.shows("3 dead letters");
});

test("a PostgreSQL source beside a SQLite one is shown, changed, and reported when it is down", async () => {
  await using team = await freshSchema();
  using relay = await Relay.to(team.address);
  using home = await smallHome();
  home.settings({ dispatch: REFUSING, sources: { team: relay.address } });
  await using served = await serve(home);
  await using tab = await Tab.open(browser, served.address(`${DEAD}&to=ann`));
  await home.sh(`outbox enqueue --source team --kind ping --to ann --max-attempts 1
    outbox run --once`);
  await tab.click(/^1 newer/);
  await tab.click(/^team:1$/);
  await tab.shows("Attempts");
  expect(await flaws(tab)).toEqual([]);
  await tab.go(served.address(`${DEAD}&to=ann`));
  await tab.ask(RETRY);
  expect(await tab.text("dialog h2")).toStartWith("3 messages");
  await tab.confirm();
  expect(seqsIn(home, "dead_letter")).toEqual([3]);
  expect(await home.json(["ls", "--source=team"])).toMatchObject([{ status: "pending" }]);
  await tab.click(/^Overview/, "header");
  relay[Symbol.dispose]();
  await tab.shows("Source team is unavailable", ".problems > li");
  await tab.shows("1 dead letter");
});
