/** Sets up a seat with the two commands of the guide, and lets its night pass. */
import { expect } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { hostClock } from "../../src/platform/host.ts";
import { blockWith } from "../docs/pages.ts";
import { CRONTAB } from "../docs/reader.ts";
import { inProcess } from "../support/in_process.ts";
import type { Seat } from "./seat.ts";

const SETTINGS = ".config/outbox/settings.yaml";
const SET_UP = blockWith("docs/agents.md", "--watch").text;
/** `init` finds this tmux, which notes what outbox sends. The test's own keys name the session. */
const TMUX = `#!/bin/sh
case $* in *"send-keys -t %"* | *paste-buffer*) echo "$*" >> ~/keys.txt; esac
exec /usr/bin/tmux "$@"
`;

/** The namespace cannot run a cron daemon, so `tick` runs the installed line as cron would. */
export async function night(seat: Seat) {
  writeFileSync(join(seat.home, "bin/crontab"), CRONTAB, { mode: 0o700 });
  writeFileSync(join(seat.home, "bin/tmux"), TMUX, { mode: 0o700 });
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
  /** Runs once with a clock that is ahead. `wake` has the real one. */
  const tickAfter = async (minutes: number) => {
    const machine = () => ({ ...hostClock.machine(), s: hostClock.machine().s + minutes * 60 });
    const clock = { ...hostClock, machine, now: () => hostClock.now() + minutes * 60 };
    const env = { HOME: seat.home, TMUX_TMPDIR: seat.home, PATH: "/usr/bin:/bin" };
    expect((await inProcess(["run", "--once"], { cwd: seat.home, env, clock })).code).toBe(0);
  };
  const read = (name: string) =>
    existsSync(join(seat.home, name)) ? readFileSync(join(seat.home, name), "utf8") : "";
  return {
    tick,
    tickAfter,
    tickUntil,
    untilWaiting,
    waiting,
    limit,
    endings,
    alerts: () => read("messages.txt"),
    sentKeys: () => [...(read("keys.txt").match(/(?<=send-keys -t \S+ )\S+|paste-buffer/g) ?? [])],
    agent: async () => JSON.parse(await seat.run("outbox", "status", "--json")).agents[0],
    wakeText: (text: string) =>
      seat.write(SETTINGS, read(SETTINGS).replace(/# wake_text:.*/, `wake_text: ${text}`)),
    without: (key: string) => seat.write(SETTINGS, read(SETTINGS).replace(`${key}:`, "#")),
    /** What was typed, according to the last request. Agents put their own context into tags. */
    messages: () =>
      (seat.api.requests.at(-1) ?? [])
        .map((text) => text.trim())
        .filter((text) => text !== "" && text.length < 200 && !text.startsWith("<")),
  };
}
