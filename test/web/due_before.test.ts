/** A list with `due-before` in its URL has the counts and the buttons of pending messages. */
import { expect, test } from "bun:test";
import { stepsFor } from "../../src/web/page/steps.ts";
import { type FilterParameters, queryOf, withStatus } from "../../src/web/page/url.ts";
import { Workstation } from "../support/workstation.ts";
import { Looking } from "./looking.ts";
import { Serving } from "./serving.ts";

const TOMORROW: FilterParameters = [["due-before", "1d"]];

/** 1 is due in an hour and 2 in a week. 3 is cancelled. */
async function reminders(): Promise<Workstation> {
  const host = new Workstation();
  for (const delay of ["1h", "7d", "1h"])
    await host.runLine(`enqueue --kind k --to me --delay ${delay}`);
  await host.runLine("cancel 3");
  return host;
}

test("each tab leads to as many messages as it counts", async () => {
  using host = await reminders();
  const page = new Looking(host);
  const { rows, total, counts } = await page.messages(queryOf(TOMORROW));
  expect([rows.map(({ ref }) => ref), total.count]).toEqual([["1"], 1]);
  for (const status of ["pending", "expired"])
    expect((await page.messages(queryOf(withStatus(TOMORROW, status)))).total).toEqual({
      count: counts[status]?.count ?? -1,
      isMore: false,
    });
});

test("Cancel keeps to the filter, and its command has the time of the preview", async () => {
  using host = await reminders();
  await using web = await Serving.start(host);
  const steps = stepsFor(TOMORROW);
  expect(steps.map(({ label }) => label)).toEqual(["Retry now", "Cancel"]);
  const preview = await web.preview(queryOf([["verb", "cancel"], ...(steps[1]?.params ?? [])]));
  expect(preview.command).toMatch(/ --due-before \S+Z/);
  await web.change(preview);
  expect(await host.listField("status")).toEqual(["expired", "pending", "expired"]);
});

test("a change refuses `before` in the future, as the command does", async () => {
  using host = await reminders();
  await using web = await Serving.start(host);
  const query = "verb=cancel&scheduled&before=in+1d";
  await expect(web.preview(query)).rejects.toThrow(/--before is in the future.*--due-before/);
  expect(await web.preview(`${query}&since=1d`)).toMatchObject({ plan: expect.any(String) });
});
