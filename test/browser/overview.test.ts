/** The overview shows what jobs and schedules have just done. */
import { describe, expect, test } from "bun:test";
import { ENGINES, homeOn } from "../support/engine_home.ts";
import { barriers, flaws } from "./flaws.ts";
import { browserOfFile } from "./scene.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";
import { sample } from "../support/long.ts";

const browser = await browserOfFile();
const UNTIL_KILLED = ["sh", "-c", "while kill -0 $PPID; do sleep 0.1; done"];

describe.each(sample(1, ENGINES))("on %s", (engine) => {
  test("a job is listed during its first run, and not if it reports elsewhere", async () => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.sh("outbox exec --name elsewhere --db other.db -- true");
    await using served = await serve(home);
    await using tab = await Tab.open(browser, served.address());
    home.background("exec", "--name", "backup", "--", ...UNTIL_KILLED);
    await tab.shows(/^backup unknown never running for \S+$/, ".jobs tbody tr");

    await home.runUnchecked(["exec", "--name", "typo", "--config", "missing.yaml", "--", "false"]);
    await tab.shows("typo failing", ".jobs");
  });

  test.each([390, 1440])("a job is disarmed at %d px, also once it is overdue", async (width) => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.sh("outbox exec --name certs --overdue 25h -- true");
    await home.runLine("cancel 1");
    await using served = await serve(home);
    await using tab = await Tab.open(browser, served.address());
    await tab.resize(width);
    await tab.shows(/certs ok .*disarmed/, ".jobs");

    await home.sh(`outbox exec --name sync --overdue 1s -- true; outbox cancel 2
      outbox exec --name told --overdue 1s -- true`);
    await tab.shows(/sync overdue.*told overdue/, ".jobs");
    expect(await tab.text(".jobs tbody tr")).toMatch(/^sync .*disarmed.*\ntold (?!.*disarmed)/);
    expect([...(await flaws(tab)), ...(await barriers(tab))]).toEqual([]);
  });

  test("Run now becomes the last result of a schedule", async () => {
    const schedules = { standup: { cron: "0 9 * * *", kind: "reminder", paused: true } };
    await using place = await homeOn(engine, { schedules });
    await using served = await serve(place.home);
    await using tab = await Tab.open(browser, served.address());
    await tab.ask(/^Run now/);
    await tab.confirm();
    await tab.shows(/^pending/, ".schedules a");
    await place.home.drain();
    await tab.click(/^delivered/, ".schedules");
    expect(new URL(tab.page.url()).search).toBe("?id=1");
  });
});
