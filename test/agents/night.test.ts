/** A night with the real agents, and nothing but the two commands of the guide. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { blockWith } from "../docs/pages.ts";
import { CRONTAB } from "../docs/reader.ts";
import { CLAUDE, CODEX, GEMINI } from "./programs.ts";
import { Seat } from "./seat.ts";

setDefaultTimeout(900_000);

const SET_UP = blockWith("docs/heartbeats.md", "--watch").text;
const LOG =
  "You've hit your usage limit · resets 3am\n429 rate limit exceeded, try again in 5 minutes\n";

/** The namespace cannot run a cron daemon, so `tick` runs the installed line as cron would. */
async function night(seat: Seat) {
  writeFileSync(join(seat.home, "bin/crontab"), CRONTAB, { mode: 0o700 });
  await seat.start(false, SET_UP);
  const [, line] =
    /^(?:\* ){5}(.*)/m.exec(readFileSync(join(seat.home, "crontab.txt"), "utf8")) ?? [];
  const cron = ["env", "-i", `HOME=${seat.home}`, "PATH=/usr/bin:/bin", "sh", "-c"];
  const tick = async () => expect(await seat.run(...cron, `exec 2>&1; ${line}`)).toBe("");
  /** Returns how many requests the agent makes until the condition holds. */
  const tickUntil = async (holds: () => Promise<boolean>) => {
    const before = seat.api.requests.length;
    for (await tick(); !(await holds()); await tick()) {
      expect((await seat.pending()).length).toBeLessThanOrEqual(1);
      await Bun.sleep(3_000);
    }
    return seat.api.requests.length - before;
  };
  const waiting = async () => (await seat.pending()).map(({ seq }) => seq).join();
  const untilWaiting = (seqs: string) => tickUntil(async () => (await waiting()) === seqs);
  const limit = async (task: string, forS: number) => {
    const before = seat.api.requests.length;
    Object.assign(seat.api, { mode: "limit", resetsAt: Math.round(Date.now() / 1_000) + forS });
    await seat.keys(task, "Enter");
    await seat.until(() => seat.api.requests.length > before);
  };
  const endings = async () => {
    expect(await seat.run("outbox", "status", "--check")).toBe("");
    const listed = await seat.run("outbox", "ls", "--json");
    return listed.match(/(?<="reason_code":"dispatch\.)[^"]+/g)?.toSorted();
  };
  return { tick, untilWaiting, waiting, limit, endings };
}

describe.each([CLAUDE, CODEX, GEMINI])("$name", (program) => {
  test("is woken once from each limit, and gets no other key", async () => {
    await using seat = new Seat(program);
    const { api } = seat;
    const { tick, untilWaiting, waiting, limit, endings } = await night(seat);

    // A tool prints a rate limit error.
    seat.write("shop/log.txt", LOG);
    Object.assign(api, { mode: "tool", command: "cat log.txt; touch seen" });
    await seat.say("read the log", "1. " + (program === GEMINI ? "Allow" : "Yes"));
    await seat.keys("Enter");
    await seat.shows("All done");
    await tick();
    expect(await waiting()).toBe("");

    // The limit lifts late, and the first ping is refused only after `wake` has stopped looking.
    await limit("first task", 20);
    await untilWaiting("1");
    api.refusalMs = 12_000;
    expect(await untilWaiting("2")).toBe(1);
    Object.assign(api, { mode: "ok", refusalMs: 0, reply: "Shall I force-push?" });
    await seat.run("outbox", "retry", "2"); // skips five minutes
    expect(await untilWaiting("")).toBe(1);
    await seat.shows("force-push");

    // A second limit lifts on time.
    await limit("second task", 20);
    await untilWaiting("3");
    Object.assign(api, { mode: "ok", reply: "Shall I drop the table?" });
    expect(await untilWaiting("")).toBe(1);
    await seat.shows("drop the table");

    // The user resumes it from a third.
    await limit("third task", 7_200);
    await untilWaiting("4");
    Object.assign(api, { mode: "ok", reply: "Shall I deploy?" });
    if (program === CLAUDE) await seat.keys("Escape");
    await seat.keys(...(program === GEMINI ? [] : ["by hand"]), "Enter");
    await seat.shows("deploy");
    await seat.run("outbox", "retry", "4");
    expect(await untilWaiting("")).toBe(0);

    // Gemini CLI resumes from its menu, without a text.
    const pings = api.requests.at(-1)?.filter((text) => text.trim() === "go on");
    expect(pings).toHaveLength(program === GEMINI ? 0 : 3);
    const sent = "delivered.transport_ok";
    expect(await endings()).toEqual([sent, sent, sent, "expired.cancelled"]);
  });
});

test("Claude Code that has resumed by itself gets no answer to its question", async () => {
  await using seat = new Seat(CLAUDE);
  seat.write(".claude/settings.json", {});
  const { untilWaiting, limit, endings } = await night(seat);
  await limit("first task", 20);
  await untilWaiting("1");
  Object.assign(seat.api, { mode: "ok", reply: "Shall I force-push?" });
  while (!(await seat.screen()).includes("force-push")) await Bun.sleep(1_000);
  await seat.run("outbox", "retry", "1");
  expect(await untilWaiting("")).toBe(0);
  expect(await seat.screen()).not.toContain("go on");
  expect(await endings()).toEqual(["expired.cancelled"]);
});

test("Gemini CLI gets the text if Escape has cancelled the request behind its menu", async () => {
  await using seat = new Seat(GEMINI);
  const { untilWaiting, limit } = await night(seat);
  await limit("first task", 7_200);
  await untilWaiting("1");
  await seat.keys("Escape");
  await seat.shows("Request cancelled");
  seat.api.mode = "ok";
  await seat.retry();
  expect(await seat.heard("go on")).toEqual(["go on"]);
});
