/** The script of docs/scripts.md that reports a failure and its recovery. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { blockWith } from "../docs/pages.ts";
import { Workstation } from "../support/workstation.ts";
import { deliver } from "./recipe.ts";

setDefaultTimeout(60_000);

/** A home whose route fails while the file `broken` exists. The test sets the script's clock. */
function monitored() {
  const notify_template = ["sh", "-c", "test ! -e broken && awk 1 >> got"];
  const home = new Workstation().settings({ dispatch: { notify_template, stdin: "text" } });
  writeFileSync(home.file("monitor"), blockWith("docs/scripts.md", "# ~/bin/monitor").text);
  mkdirSync(home.file("bin"));
  writeFileSync(home.file("bin/date"), '#!/bin/sh\necho "$NOW"\n', { mode: 0o700 });
  const check = async (result: boolean, now = 1_000, grace = ""): Promise<void> => {
    const line = `PATH=$HOME/bin:$PATH NOW=${now} GRACE=${grace} sh monitor 'my site' ${result}`;
    expect(await home.sh(line)).toEqual({ code: 0, stdout: "", stderr: "" });
  };
  const told = async (): Promise<string> => {
    await deliver(home);
    return home.lines("got").join().replaceAll("my site is ", "");
  };
  return { home, check, told, [Symbol.dispose]: () => home[Symbol.dispose]() };
}

test.concurrent(
  "down, up and down in one second end on down, after a failed attempt too",
  async () => {
    using site = monitored();
    const { home, check, told } = site;
    await check(true);
    await check(false);
    expect(await told()).toBe("down");
    await home.sh("touch broken");
    await check(true);
    expect(await told()).toBe("down");
    await home.sh("rm broken");
    await check(false);
    expect(await told()).toBe("down");
    home.ageWaits();
    await told();
    expect(await told()).toBe("down,up,down");
  },
);

test.concurrent("an outage gets one reminder an hour", async () => {
  using site = monitored();
  const { home, check, told } = site;
  const checkAfter = async (minutes: number): Promise<string> => {
    home.sql(`UPDATE dispatch_outbox SET created_at = created_at - ${minutes * 60}`);
    await check(false);
    return told();
  };
  await check(false);
  // The database guards the time at which a message was created.
  const guards = "SELECT name FROM sqlite_schema WHERE sql LIKE '%are written once%'";
  for (const { name } of home.sql<{ name: string }>(guards)) home.sql(`DROP TRIGGER ${name}`);
  expect(await checkAfter(40)).toBe("down");
  expect(await checkAfter(21)).toBe("down,down");
  expect(await checkAfter(40)).toBe("down,down");
});

test.concurrent("an outage within the grace period is not reported, nor is its end", async () => {
  using site = monitored();
  const { check, told } = site;
  await check(false, 1_000, "300");
  await check(false, 1_299, "300");
  await check(true, 1_300, "300");
  await check(false, 1_400, "300");
  await check(false, 1_700, "300");
  await check(true, 1_800, "300");
  await check(true, 1_900, "300");
  await told();
  expect(await told()).toBe("down,up");
});

test.concurrent("cancel does not free a dedup key", async () => {
  using home = new Workstation();
  const enqueue = "enqueue --kind k --to me --dedup-key down --delay 1h --json";
  await home.runLine(enqueue);
  await home.runLine("cancel --dedup-key down");
  expect(await home.runLine(enqueue)).toContain('"outcome":"duplicate"');
});

test.concurrent("a mistake in the call is not taken for success", async () => {
  using site = monitored();
  const { home, told } = site;
  writeFileSync(home.file("wrap"), blockWith("docs/scripts.md", "# ~/bin/report-failure").text);
  for (const script of ["monitor", "wrap"])
    expect(await home.sh(`sh ${script} false`)).toMatchObject({
      stderr: expect.stringContaining("usage"),
    });
  await home.sh("GRACE=5m sh monitor 'my site' false");
  expect(await told()).toBe("down");
});
