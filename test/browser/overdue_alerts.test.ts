/** No change in the dashboard disarms or sends a job's overdue alert without saying so. */
import { expect, test } from "bun:test";
import { homeOn, later } from "../support/engine_home.ts";
import { checked, toggle } from "./attempts.ts";
import { barriers } from "./flaws.ts";
import { browserOfFile } from "./scene.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";
import { CANCEL, LIST, PURGE, RETRY } from "./views.ts";

const browser = await browserOfFile();
const PENDING = `${LIST}&status=pending`;
const EXPIRED = `${LIST}&status=expired`;
const SELECT_ALL = "thead [type=checkbox]";
const NAMED = "Message 1 is the armed overdue alert of job backup";

/** Message 1 is the alert of the job `backup`, 2 is due, and 3 is scheduled. */
async function withAlert(query: string, ...lines: readonly string[]) {
  await using stack = new AsyncDisposableStack();
  const { home } = stack.use(await homeOn("sqlite"));
  await home.runUnchecked(["exec", "--name", "backup", "--overdue", "25h", "--", "true"]);
  await home.enqueue({}, later());
  for (const line of lines) await home.runLine(line);

  const served = stack.use(await serve(home));
  const tab = stack.use(await Tab.open(browser, served.address(query)));
  const all = stack.move();
  return { home, tab, [Symbol.asyncDispose]: () => all.disposeAsync() };
}

async function selectAll(tab: Tab): Promise<void> {
  await tab.page.locator(SELECT_ALL).click();
  await tab.painted();
}

test.each([CANCEL, RETRY])("Select all and %p leave only the armed alert", async (button) => {
  await using shown = await withAlert(PENDING);
  const { tab, home } = shown;
  await selectAll(tab);
  expect(await checked(tab)).toBe("3 2");

  await tab.ask(button);
  expect(await tab.text("dialog")).not.toContain("alert");
  await tab.confirm();
  expect(await home.listField("seq", "--scheduled")).toEqual([1]);
});

test("Select all works alike by keyboard, and unchecks an alert that was checked by hand", async () => {
  await using shown = await withAlert(LIST);
  const { tab } = shown;
  await tab.page.focus(SELECT_ALL);
  await tab.page.keyboard.press("Space");
  await tab.painted();
  expect(await checked(tab)).toBe("3 2");

  await toggle(tab, 1);
  expect(await checked(tab)).toBe("3 2 1");
  await selectAll(tab);
  expect(await checked(tab)).toBe("");
});

test("Select all is disabled on a page that has only armed alerts", async () => {
  await using shown = await withAlert(PENDING, "cancel 2 3");
  const { tab } = shown;
  expect(await tab.page.$$(`${SELECT_ALL}:disabled:not(:checked)`)).toHaveLength(1);
  expect(await barriers(tab)).toEqual([]);
});

test("Select all takes an alert that has come due", async () => {
  await using shown = await withAlert(PENDING, "retry 1");
  await selectAll(shown.tab);
  expect(await checked(shown.tab)).toBe("3 2 1");
});

test.each([
  [CANCEL, "would be disarmed"],
  [PURGE, "would be disarmed"],
  [RETRY, "would be sent, although the job may not be overdue"],
])("the dialog of %p names an alert that was checked by hand", async (button, effect) => {
  await using shown = await withAlert(PENDING);
  const { tab, home } = shown;
  await toggle(tab, 1);
  await tab.ask(button);
  expect(await tab.text("dialog")).toContain(`${NAMED}, and ${effect}`);

  await tab.confirm();
  expect(await home.listField("seq", "--scheduled")).toEqual([3]);
});

test("a button on the alert's own page names it too", async () => {
  await using shown = await withAlert("?id=1");
  await shown.tab.ask(CANCEL);
  expect(await shown.tab.text("dialog")).toContain(NAMED);
});

test("after Select all, Retry leaves a disarmed alert out, and Purge takes it", async () => {
  await using shown = await withAlert(EXPIRED, "cancel 1 2 3");
  const { tab, home } = shown;
  await selectAll(tab);
  expect(await tab.text(".actions button")).toBe("Retry (2)…\nPurge (3)…");

  await tab.ask(RETRY);
  await tab.confirm();
  expect(await home.listField("seq", "--status cancelled")).toEqual([1]);
});

test("the dialog of Retry names a disarmed alert that was checked by hand", async () => {
  await using shown = await withAlert(EXPIRED, "cancel 1 2 3");
  const { tab } = shown;
  await toggle(tab, 1);
  await selectAll(tab);
  await tab.ask(/^Retry \(3\)/);
  expect(await tab.text("dialog")).toContain("1 is a disarmed overdue alert of job backup");
});
