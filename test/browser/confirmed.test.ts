/** What a confirmed change reaches and what it leaves, on both engines. */
import { describe, expect, test } from "bun:test";
import { ENGINES, homeOn, later } from "../support/engine_home.ts";
import type { Workstation } from "../support/workstation.ts";
import { browserOfFile } from "./scene.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";
import { CANCEL, DEAD, LIST, PURGE, RETRY } from "./views.ts";
import { sample } from "../support/long.ts";

const browser = await browserOfFile();
const PENDING = `${LIST}&status=pending`;

async function show(home: Workstation, query: string) {
  await using stack = new AsyncDisposableStack();
  const served = stack.use(await serve(home));
  const tab = stack.use(await Tab.open(browser, served.address(query)));
  const all = stack.move();
  return { tab, [Symbol.asyncDispose]: () => all.disposeAsync() };
}

describe.each(sample(1, ENGINES))("%s", (engine) => {
  test("a cancel reaches messages that were attempted while its dialog was open", async () => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.enqueue({}, {}, {});
    await using shown = await show(home, PENDING);
    await shown.tab.ask(CANCEL);
    await place.failDue();
    await home.enqueue({});
    await shown.tab.confirm();
    expect(await shown.tab.text(".report")).toContain("3 messages cancelled");
    expect(await home.listField("seq", "--status pending")).toEqual([4]);
  });

  test("a cancel that comes too late for some says how many and why, and not Done", async () => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.enqueue({}, {}, later());
    await using shown = await show(home, PENDING);
    const { tab } = shown;
    await tab.ask(CANCEL);
    await home.drain();
    await tab.page.click("dialog [type=submit]");
    await tab.shows(/2 of 3 messages were left.*now delivered.*1 message cancelled/, "dialog");
    expect(await tab.text("body")).not.toContain("Done");
  });

  test.each([
    ["purge", PURGE],
    ["retry", RETRY],
  ])("a %s leaves a dead letter that was retried and died again", async (verb, button) => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.enqueue({ max_attempts: 1 }, { max_attempts: 1 });
    await place.failDue();
    await using shown = await show(home, DEAD);
    const { tab } = shown;
    await tab.ask(button);
    await home.runLine("retry 1");
    await place.failDue();

    if (verb === "purge") await tab.page.keyboard.type("2");
    await tab.page.click("dialog [type=submit]");
    await tab.shows(/1 of 2 messages was left.*now dead-lettered again/, "dialog");
    expect(await home.listField("seq", "--status dead_letter")).toEqual([1]);
  });

  test.each([
    [PENDING, /^Retry now/, "scheduled for later", 1],
    [DEAD, RETRY, "superseded", 2],
  ])("a retry of %s says what it skips", async (query, button, why, skipped) => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.enqueue(later(), { dedup_key: "k", max_attempts: 1 }, { max_attempts: 1 });
    await place.failDue();
    await home.enqueue({ dedup_key: "k", on_duplicate: "replace" });
    await using shown = await show(home, query);
    await shown.tab.ask(button);
    await shown.tab.shows(`1 message would be skipped: it is ${why}`, "dialog");
    await shown.tab.confirm();
    expect(await shown.tab.text(".report")).toContain("1 message was skipped");
    const retried = await home.listField("seq", "--reason operator_retry");
    expect(retried).toHaveLength(1);
    expect(retried).not.toContain(skipped);
  });

  test.each([
    ["tenant-id=acme", 3, "Waiting messages are deleted too", [4]],
    ["user-id=7", 3, "Waiting messages are deleted too", [4]],
    ["to=ann", 2, "1 unfinished message would be left", [3, 4]],
    ["tenant-id=acme&kind=ping", 2, "1 unfinished message would be left", [3, 4]],
  ])("one purge under All erases %s by the rules of the CLI", async (filter, count, note, left) => {
    await using place = await homeOn(engine);
    const { home } = place;
    const customer = { deliver_to: "ann", tenant_id: "acme", user_id: "7", max_attempts: 1 };
    await home.enqueue(customer);
    await place.failDue();
    await home.enqueue(customer, { ...customer, ...later() }, { deliver_to: "bob" });
    await home.drain();

    await using shown = await show(home, `${LIST}&${filter}`);
    const { tab } = shown;
    expect((await tab.text(".actions button")).match(/Purge/g)).toHaveLength(1);
    await tab.ask(PURGE);
    await tab.shows(note, "dialog");
    await tab.page.keyboard.type(String(count));
    await tab.confirm();
    expect(await home.listField("seq")).toEqual(left);
    expect((await tab.text(".report")).includes("1 unfinished message left")).toBe(count === 2);
  });
});
