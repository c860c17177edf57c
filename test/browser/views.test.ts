/** Every view is accessible, fits its window, and keeps to itself. */
import { expect, test } from "bun:test";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { homeIn, STATES } from "../fixtures/web/week.ts";
import { Workstation } from "../support/workstation.ts";
import { barriers, flaws } from "./flaws.ts";
import { browserOfFile, scene } from "./scene.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";
import { openView, VIEWS } from "./views.ts";
import { everyOther, sample } from "../support/long.ts";

const browser = await browserOfFile();

test.each([...STATES])(
  "no view has a flaw in the state %s",
  async (state) => {
    using home = await homeIn(state, 1);
    await using served = await serve(home);
    const found: string[] = [];
    for (const view of everyOther(VIEWS[state])) {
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

test("jobs are listed without a flaw, the worst first, and decide the headline", async () => {
  using home = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  const odd = `<img src=x>${"long-".repeat(30)}`;
  await home.sh(`outbox exec --name certs --overdue 25h -- true; outbox run --once`);
  await using served = await serve(home);
  await using tab = await Tab.open(browser, served.address(""));
  await tab.shows("All is well");
  await tab.shows("certs", ".jobs");

  await home.sh(
    `for n in 0 0 0 0 0 0 0 0 23 23; do outbox exec --name '${odd}' -- sh -c "exit $n"; done`,
  );
  await tab.shows("Some jobs are failing.", "h1");
  await home.sh("outbox exec --name backup --overdue 1ms -- true; outbox run --once");
  await tab.shows("Some jobs are overdue.", "h1");

  const rows = await tab.page.$$eval(".jobs tbody tr", (all) =>
    all.map((row) => [0, 1, 5].map((at) => row.cells[at]?.textContent)),
  );
  expect(rows).toEqual([
    ["backup", "overdue", "✓"],
    [odd, "failing", "✓✓✓✓✓✓✓✓✗✗exit 23"],
    ["certs", "ok", "✓"],
  ]);
  await tab.page.setViewport({ width: 720, height: 800 });
  const cutOff = await tab.page.$$eval(".jobs td", (cells) =>
    cells.filter((it) => it.scrollWidth > it.clientWidth).map((it) => it.textContent),
  );
  expect(cutOff).toEqual([]);
  expect(await tab.text("section h2")).toStartWith("Jobs");
  expect([...(await flaws(tab)), ...(await barriers(tab))]).toEqual([]);
});

test.each(sample(1, ["SQLite", "PostgreSQL"]))(
  "a job shows that its alert was cancelled, and that it is running: %s",
  async (engine) => {
    await using schema = engine === "SQLite" ? undefined : await freshSchema();
    const dispatch = { notify_template: ["true"] };
    using home = new Workstation().settings({ database: schema?.address, dispatch });
    await home.sh("outbox exec --name certs --overdue 25h -- true; outbox run --once");
    await using served = await serve(home);
    await using tab = await Tab.open(browser, served.address(""));
    await tab.shows("1d", ".jobs");

    await home.runLine("cancel 1");
    await tab.shows("disarmed", ".jobs");
    expect(await tab.text(".jobs")).not.toContain("1d");

    const job = "while kill -0 $PPID; do sleep 0.1; done";
    home.background("exec", "--name", "certs", "--", "sh", "-c", job);
    await tab.shows("running for", ".jobs");
    expect([...(await flaws(tab)), ...(await barriers(tab))]).toEqual([]);
  },
);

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
