/** Placing, shortening and ending holds, and the times that the server writes into sentences. */
import { describe, expect, test } from "bun:test";
import { yearsAhead } from "../support/clocks.ts";
import type { Workstation } from "../support/workstation.ts";
import { ENGINES, office } from "./office.ts";
import { browserOfFile } from "./scene.ts";
import { LIST } from "./views.ts";
import { sample } from "../support/long.ts";

const browser = await browserOfFile();
const ANN = `${LIST}&to=ann`;
const INCIDENT = { note: "incident", ends_at: null };

async function holdsIn(home: Workstation, source = "default") {
  const { stdout } = await home.runUnchecked(["hold", "--json", "--source", source]);
  const lines = stdout.split("\n").filter(Boolean);
  return lines.map((line) => JSON.parse(line) as { created_at: number; ends_at: number | null });
}

describe.each(sample(1, ENGINES))("on %s", (engine) => {
  test("a hold shortens another only after its dialog has said so", async () => {
    await using shown = await office(browser, engine);
    const { tab, home } = shown;
    await shown.open(ANN);
    await tab.ask(/^Hold/);
    await home.runLine("hold --to ann --note incident");

    // Enter comes before the preview of the duration.
    await tab.page.type("[name=for]", "1h");
    await tab.page.$eval("dialog form", (form) => form.requestSubmit());
    await tab.shows(/This shortens the hold by \S+ \(incident\), which has no end/, "dialog");
    expect(await holdsIn(home)).toMatchObject([INCIDENT]);
    expect(await tab.text("dialog code")).toBe("outbox hold --to ann --for 1h --force");

    await tab.confirm();
    expect(await holdsIn(home)).toMatchObject([{ ends_at: expect.any(Number) }]);
  });

  test("a held list can change its hold, for example to one without an end", async () => {
    await using shown = await office(browser, engine);
    await shown.home.runLine("hold --to ann --for 1h");
    await shown.open(ANN);
    await shown.tab.ask(/^Change hold/);
    await shown.tab.confirm();
    expect(await holdsIn(shown.home)).toMatchObject([{ ends_at: null }]);
  });

  test.each([
    ["the list", ANN, "main", "shop"],
    ["the table of destinations", "", ".destinations", "shop"],
    ["the problems", "", ".other-items", "shop"],
    ["a message", "?id=shop:1", "main", "default"],
  ])("End hold in %s ends the hold beside it", async (_, query, within, left) => {
    await using shown = await office(browser, engine, { hasShop: true });
    const { tab, home } = shown;
    await shown.open(ANN);
    await tab.ask(/^Hold/);
    await tab.confirm();
    expect(await holdsIn(home, "shop")).toHaveLength(1);

    await shown.open(query);
    if (within === ".other-items") await tab.showOtherItems();
    await tab.click(/^(End hold|Resume)/, within);
    await tab.shows("1 hold will end", "dialog h2");
    await tab.confirm();
    expect(await home.jsonInProcess(["hold"])).toMatchObject([{ source: left }]);
  });

  test("times in sentences are in the browser's zone, and schedules keep theirs", async () => {
    await using shown = await office(browser, engine);
    const { tab, home } = shown;
    const nextRun = async () => {
      await tab.page.waitForSelector(".schedules time");
      return tab.page.$eval(".schedules time", (time) => time.dateTime);
    };
    const schedules = { yearly: { cron: "0 9 1 7 *", kind: "k", to: "ann" } };
    home.settings({ ...shown.settings, schedules });
    await home.runUnchecked(["run", "--once"]);
    await shown.open("");
    const onServer = await nextRun();

    await tab.page.emulateTimezone("Asia/Kathmandu");
    const minuteOf = (at: number) => new Date((at + 20_700) * 1_000).toISOString().slice(11, 16);
    await shown.open(ANN);
    await tab.ask(/^Hold/);
    await tab.page.type("[name=for]", "2h\n");
    await tab.shows("Done.", ".report");
    const [hold] = await holdsIn(home);
    expect(await tab.text(".report")).toMatch(
      new RegExp(`until \\S+ ${minuteOf(hold?.ends_at ?? 0)}:\\d\\d \\+05:45`),
    );

    for (const query of [ANN, "?id=1", ""]) {
      await shown.open(query);
      if (query === "") await tab.showOtherItems();
      await tab.shows(new RegExp(`hold since (\\S+ )?${minuteOf(hold?.created_at ?? 0)}`));
    }
    expect(await nextRun()).toBe(onServer);

    const reset = Date.parse(`${yearsAhead(1)}-06-01T12:00Z`) / 1_000;
    const body = JSON.stringify({ reset_epoch: reset });
    await home.runLine(`enqueue --kind revival_ping --to seat --body ${body}`);
    await shown.open(`${LIST}&to=seat`);
    expect(await tab.text("td.preview")).toMatch(/^reset at .* 17:45:00$/);
  });
});
