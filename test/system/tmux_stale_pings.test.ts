/** `wake` looks again before it types a ping of `revive --from-pane`. No watcher helps it here. */
import { expect, test } from "bun:test";
import { DEFAULT_PING_TEXT as TEXT } from "../../src/core/revival.ts";
import { notice, QUESTION, WatchedDesk } from "../fixtures/tmux/watched_desk.ts";
import { inProcess } from "../support/in_process.ts";
import { until } from "../support/workstation.ts";

async function limited(): Promise<WatchedDesk> {
  const desk = new WatchedDesk("--agents");
  await desk.start();
  desk.run("outbox revive work --from-pane");
  return desk;
}

async function endAgent(desk: WatchedDesk, how: string): Promise<void> {
  const pid = desk.run("tmux display -p -t work '#{pane_pid}'").trim();
  desk.run(`tmux ${how}`);
  await until(() => !/\) [^Z]/.test(desk.runUnchecked(`cat /proc/${pid}/stat`).text));
}

test.each<[string, (desk: WatchedDesk) => Promise<void>]>([
  ["has answered", (desk) => desk.say(desk.limited + QUESTION)],
  ["has answered", (desk) => desk.say(`${QUESTION}\n\n❯ no\n${notice(desk.reset + 3_600)}`)],
  ["is working", (desk) => desk.say(`${desk.limited}\n\n✽ Thinking…`)],
  ["has ended", (desk) => endAgent(desk, "kill-server")],
  ["has ended or been replaced", (desk) => endAgent(desk, `respawnp -k "${desk.command()}"`)],
])("if the agent %s, the ping ends without a key, an alert or a problem", async (why, change) => {
  using desk = await limited();
  await change(desk);
  desk.sendNow();
  const shown = desk.run("outbox show 1");
  expect(shown).toMatch(new RegExp(`^Message 1 was cancelled .*: the agent ${why}`));
  expect(shown).not.toContain("runner lost");
  expect([desk.read("work"), desk.run("outbox status --check")]).toEqual(["", ""]);
  expect(desk.run("outbox ls")).not.toContain("dead_letter");
});

test("the follow-up of such a ping is conditional too", async () => {
  using desk = await limited();
  desk.write("~/work.reply", notice(desk.reset));
  desk.sendNow();
  await desk.say(desk.read("work.said") + QUESTION);
  desk.sendNow();
  expect(desk.pings()).toMatchObject([{ status: "delivered" }, { status: "expired" }]);
  expect(desk.read("work")).toBe(`${TEXT}\r`);
});

test("an agent that resumes during the paste gets no Enter, and the text is erased", async () => {
  using desk = await limited();
  desk.write("~/work.race", QUESTION);
  desk.sendNow();
  await until(() => desk.read("work").length === 2 * TEXT.length + 1);
  expect(desk.read("work")).toBe(TEXT + "\u007f".repeat(TEXT.length + 1));
  expect(desk.pings()).toMatchObject([{ status: "expired" }]);
});

test("a notice that has merely gone does not end the ping", async () => {
  using desk = await limited();
  await desk.say("");
  desk.sendNow();
  const failed = { status: "pending", last_error: expect.stringContaining("cannot tell") };
  expect([desk.read("work"), desk.pings()]).toMatchObject(["", [failed]]);
  await desk.say("❯ fix the build");
  desk.sendNow();
  expect([desk.read("work"), desk.pings()]).toMatchObject([`${TEXT}\r`, [{ status: "delivered" }]]);
});

test("a ping from another tmux server wakes no stranger", async () => {
  using desk = new WatchedDesk("--agents");
  await desk.start();
  desk.write("~/other.said", desk.limited);
  desk.run(`tmux -L other -f /dev/null new -d -s work "${desk.command("other")}"`);
  using _ = { [Symbol.dispose]: () => void desk.run("tmux -L other kill-server") };
  await until(() => desk.run("tmux -L other capture-pane -p").includes("version"));
  desk.run("TMUX=$(tmux -L other display -p '#{socket_path}') outbox revive work --from-pane");
  desk.sendNow();
  const failed = { last_error: expect.stringContaining("another tmux server") };
  expect([desk.read("work"), desk.pings()]).toMatchObject(["", [failed]]);
});

test("a ping by hand is unconditional", async () => {
  using desk = new WatchedDesk();
  await desk.start(desk.limited + QUESTION);
  desk.run("outbox revive work --reset-in 0; outbox run --once");
  expect(desk.read("work")).toBe(`${TEXT}\r`);
});

test("on a terminal, revive says when a ping is due, and which seat would not be found", async () => {
  using desk = new WatchedDesk();
  await desk.start();
  const options = { cwd: desk.home, env: desk.env, terminal: { stderr: true } };
  const { code, stderr } = await inProcess(["revive", "work", "wrok", "--reset-in", "5h"], options);
  expect([code, stderr.match(/tmux \w+: not found/g)]).toEqual([0, ["tmux wrok: not found"]]);
  expect(stderr).toMatch(/The ping to work is due at .*\(in [45]h/);
  expect(desk.run("outbox revive wrok --quiet --reset-in 1h --text 'read your mail'")).toBe("");
  const listed = desk.run("outbox ls");
  expect(listed).toMatch(/reset at \d{4}-/);
  expect(listed).toContain("read your mail");
  expect(listed).not.toContain("{");
});
