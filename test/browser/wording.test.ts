/** The page advises and offers only what it can do, and counts what it knows. */
import { describe, expect, test } from "bun:test";
import { lastPageOf } from "../../src/web/page/words.ts";
import { ENGINES, homeOn } from "../support/engine_home.ts";
import { attempt, beginAttempts, GATED, toggle } from "./attempts.ts";
import { browserOfFile, scene } from "./scene.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";
import { DEAD, LIST, PURGE, RETRY } from "./views.ts";
import { sample } from "../support/long.ts";

const browser = await browserOfFile();
const NOTES = "dialog .blocked";

describe.each(sample(1, ENGINES))("on %s", (engine) => {
  test("a message that is claimed while its dialog is open gets no advice to force", async () => {
    await using place = await homeOn(engine, { dispatch: GATED });
    const { home } = place;
    await home.enqueue({});
    await using served = await serve(home);
    const pending = served.address(`${LIST}&status=pending`);

    for (const isChecked of [true, false]) {
      await using tab = await Tab.open(browser, pending);
      if (isChecked) await toggle(tab, 1);
      await tab.ask(/^Cancel/);
      const end = await beginAttempts(home, 1);
      await tab.page.click("dialog [type=submit]");
      await tab.shows("claimed by a runner", "dialog [role=alert]");
      expect(await tab.text("dialog")).toMatch(/^(?!.*(--|outbox show)).*try again/);
      await end(1);
      await home.runLine("retry 1");
    }
  });

  test("the erasure of a tenant whose only message is being sent stops that message", async () => {
    await using place = await homeOn(engine, { dispatch: GATED });
    const { home } = place;
    await home.enqueue({ tenant_id: "acme" });
    const end = await beginAttempts(home, 1);
    await using served = await serve(home);
    await using tab = await Tab.open(browser, served.address(`${LIST}&tenant-id=acme`));
    await tab.ask(PURGE);
    expect(await tab.text("dialog")).not.toContain("0 messages");
    await tab.click(/^Stop further attempts/, "dialog");
    await tab.shows("purge again", "dialog [role=alert]");
    await end(1);
    expect(await home.listField("status")).not.toContain("pending");
  });
});

test("a checked message that is being sent gets no advice to force", async () => {
  await using place = await homeOn("sqlite", { dispatch: GATED });
  await place.home.enqueue({});
  await using served = await serve(place.home);
  await using tab = await Tab.open(browser, served.address(LIST));
  await toggle(tab, 1);
  await beginAttempts(place.home, 1);
  await tab.shows("Delivering 1", ".statuses");
  for (const button of [/^Retry \(1/, /^Cancel \(1/, /^Purge \(1/]) {
    await tab.ask(button);
    expect(await tab.text(NOTES)).toMatch(/^(?!.*--).*claimed by a runner.*try again/);
    await tab.page.keyboard.press("Escape");
    await tab.dialogClosed();
  }
});

test("a dead letter past its expiry is retried as the page advises", async () => {
  await using place = await homeOn("sqlite", { dispatch: GATED });
  const { home } = place;
  await home.enqueue({ max_attempts: 1, expires_at: "in 1h" });
  await attempt(home, 1, 1);
  home.sql("UPDATE dispatch_outbox SET expires_at = created_at");
  await using served = await serve(home);
  await using tab = await Tab.open(browser, served.address(DEAD));
  for (const isChecked of [false, true]) {
    if (isChecked) await toggle(tab, 1);
    await tab.ask(RETRY);
    expect(await tab.text(NOTES)).toMatch(/^(?!.*--).*expiry has passed; open the message/);
    await tab.page.keyboard.press("Escape");
    await tab.dialogClosed();
  }

  await tab.click(/^1$/, "tbody");
  await tab.ask(RETRY);
  await tab.confirm();
  expect(home.row(1).status).toBe("pending");
});

test("a mistake in a field names no flag, and a blank filter is none", async () => {
  await using shown = await scene(browser, `${LIST}&to=ann`);
  const { tab } = shown;
  await tab.ask(/^Hold/);
  await tab.page.type("input[name=for]", "0");
  await tab.shows(/^Duration must be greater than 0/, "#hold-error");
  await tab.page.keyboard.press("Escape");
  await tab.dialogClosed();

  await tab.page.type("input[name=error]", " \n");
  await tab.painted();
  expect(new URL(tab.page.url()).search).toBe(`${LIST}&to=ann`);
});

test("the last page of a search does not promise more messages", async () => {
  await using shown = await scene(browser);
  const { tab, home, served } = shown;
  await home.enqueue(...Array.from({ length: 97 }, () => ({ body: { text: "needle" } })));
  await tab.go(served.address(`${LIST}&search=needle`));
  expect(await tab.text("#total")).toStartWith("At least");
  // On a slow machine, the pages of a search are shorter.
  while ((await tab.text(".pages")).includes("Search older")) await tab.click(/^Search older/);
  expect(await tab.text("#total")).toBe(lastPageOf((await tab.page.$$("tbody tr")).length));

  // An exact count stays.
  await tab.go(served.address(`${LIST}&to=seat-1`));
  await tab.click(/^Older/);
  expect(await tab.text("#total")).toBe("97 messages");
});
