/** A ping is typed only where work was interrupted. The panes show screens of the real agents. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { DEFAULT_PING_TEXT } from "../../src/core/revival.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { ReplayDesk } from "../fixtures/tmux/replay_desk.ts";
import { until } from "../support/workstation.ts";
import { sample } from "../support/long.ts";

setDefaultTimeout(180_000);

test("the wake text does not replace a reply that Gemini CLI has forgotten", async () => {
  using desk = new ReplayDesk();
  await desk.show("gemini-limit-after-question");
  desk.tick();
  desk.sendNow();
  for (const seconds of [1_000, 1_001]) await desk.tickAfter(seconds);
  expect(desk.read("work")).toBe("");
  expect(desk.alerts()).toMatchObject([{ text: expect.stringMatching(/your reply again$/m) }]);
});

test("the spinner that follows Stop does not cancel the ping", async () => {
  using desk = new ReplayDesk();
  await desk.show("gemini-reply-read-limit");
  desk.showAfterKey("gemini-stopping");
  desk.tick();
  desk.sendNow();
  expect([desk.read("work"), desk.pings()]).toMatchObject(["2", [{ status: "pending" }]]);

  await desk.show("gemini-reply-read-stopped");
  desk.sendNow();
  expect(desk.read("work")).toBe(`2${DEFAULT_PING_TEXT}`);
});

test.each([
  ["the watcher", "claude-default-429", "claude-limit-cleared"],
  ["the watcher", "gemini-empty", "gemini-cleared"],
  ["wake", "codex-default-429", "codex-cleared"],
])("%s cancels the ping for %s after /clear", async (who, stopped, cleared) => {
  using desk = new ReplayDesk();
  await desk.show(stopped);
  desk.tick();
  await desk.show(cleared);
  if (who === "wake") desk.edit("watch_agents: true", "watch_agents: false");
  desk.sendNow();
  expect(desk.run("outbox show 1")).toMatch(/^Message 1 was cancelled .*: you have cleared/);
  expect([desk.read("work"), desk.run("outbox status --check")]).toEqual(["", ""]);
});

test.each(sample(1, ["sqlite", "postgres"]))(
  "on %s, the next look cancels the ping of a closed session, and no other",
  async (engine) => {
    await using schema = engine === "postgres" ? await freshSchema() : null;
    using desk = new ReplayDesk();
    if (schema) desk.edit("# database: ", `database: ${schema.address} # `);
    for (const name of ["a", "b"]) await desk.show("codex-default-429", name);
    desk.run("outbox run --once; outbox revive a --reset-in 1h");
    const afterClosing = async (name: string) => {
      const pid = desk.run(`tmux display -pt ${name}: '#{pane_pid}'; tmux kill-session -t ${name}`);
      await until(() => !/\) [^Z]/.test(desk.runUnchecked(`cat /proc/${pid.trim()}/stat`).text));
      desk.tick();
      return desk.pings().map(({ status }) => status);
    };
    expect(await afterClosing("a")).toEqual(["expired", "pending", "pending"]);
    expect(await afterClosing("b")).toEqual(["expired", "expired", "pending"]);
    expect(desk.alerts()).toEqual([]);
  },
);
