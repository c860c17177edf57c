/** `run.watch_alerts` in a real tmux, whose panes show screens that the real agents drew. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { CTRL_END, ReplayDesk } from "../fixtures/tmux/replay_desk.ts";
import { until } from "../support/workstation.ts";
import { sample } from "../support/long.ts";

setDefaultTimeout(180_000);

test.each(sample(1, ["sqlite", "postgres"]))(
  "on %s, a dialog, a hidden conversation and a hang each raise one alert",
  async (engine) => {
    await using schema = engine === "postgres" ? await freshSchema() : null;
    using desk = new ReplayDesk();
    if (schema) desk.edit("# database: ", `database: ${schema.address} # `);
    await desk.show("codex-permission", "a");
    await desk.show("claude-help", "b");
    await desk.show("claude-hang-a", "c");
    await desk.show("gemini-truncated-answered", "d");
    await desk.looksAt(0, 14);
    expect(desk.alerts()).toEqual([]);

    await desk.show("claude-hang-b", "c");
    await desk.looksAt(15, 59, 60, 600);
    expect(desk.alerts().map(({ text }) => text.split("\n").slice(0, -1))).toEqual([
      [
        "Codex in a:0.0 (outbox) has been asking you for 15m",
        "Claude Code in b:0.0 (outbox) has shown no progress for 15m and may have stopped; check its pane",
      ],
      ["Claude Code in c:0.0 (outbox) has been working without visible progress for 1h"],
    ]);
    expect(desk.alerts()[1]).toMatchObject({ reason: "stalled", deliver_to: "c:0.0" });
    expect(["a", "b", "c", "d"].map((name) => desk.read(name)).join("")).toBe("");
  },
);

test("status says for how long, and keeps its exit code", async () => {
  using desk = new ReplayDesk();
  await desk.show("codex-permission");
  await desk.looksAt(0, 20);
  const { code, stdout } = await desk.outboxAt(20, "status");
  expect(stdout).toMatch(/^Some agents are making no progress[^]*none +asking you for 20m/);
  const [agent] = JSON.parse((await desk.outboxAt(20, "status --json")).stdout).agents;
  expect([code, agent.unchanged_seconds]).toEqual([0, 1_200]);
  expect(await desk.outboxAt(20, "status --check")).toMatchObject({ code: 0, stdout: "" });
});

test("each of the two settings raises only its own alerts", async () => {
  const reasons = [];
  for (const missing of ["watch_errors", "watch_alerts", "nothing"]) {
    using desk = new ReplayDesk();
    desk.edit(`${missing}:`, "#");
    await desk.show("codex-permission", "a");
    await desk.looksAt(0);
    await desk.show("codex-blocked", "b");
    await desk.looksAt(20, 40);
    reasons.push(desk.alerts().map(({ reason, text }) => [reason, ...text.match(/\w(?=:0)/g)]));
  }
  expect(reasons).toEqual([[["stalled", "a"]], [["stranded", "b"]], [["stranded", "b", "a"]]]);
});

test("time asleep does not count", async () => {
  using desk = new ReplayDesk();
  await desk.show("codex-permission");
  await desk.looksAt(0);
  desk.sleptS = 8 * 3_600;
  await desk.looksAt(14);
  expect(desk.alerts()).toEqual([]);
  await desk.looksAt(15);
  expect(desk.alerts()).toHaveLength(1);
});

test("typing delays the alert only for the panes that its client shows", async () => {
  using desk = new ReplayDesk();
  for (const name of ["typed", "attached", "behind"]) await desk.show("codex-permission", name);
  desk.run("tmux new-window -t behind cat");
  for (const name of ["typed", "attached", "behind"]) await desk.attach(name);
  await desk.looksAt(0);
  for (const name of ["typed", "behind"]) await desk.typeIn(name);
  await desk.looksAt(10, 15, 24, 25);
  const panes = desk.alerts().map(({ text }) => text.match(/\w+(?=:0)/g));
  expect(panes).toEqual([["attached", "behind"], ["typed"]]);
});

test("a scrolled view gets Ctrl+End after ten minutes, and its limit a ping at once", async () => {
  using desk = new ReplayDesk();
  await desk.show("codex-scrolled-news");
  desk.showAfterKey("codex-default-429");
  desk.run("tmux split-window -d -l 1 -t work 'cat > ~/beside'; tmux resizew -t work -y 38");
  desk.run("tmux resizep -t work:.0 -y 36; tmux set -w -t work synchronize-panes on");
  await desk.show("codex-scrolled-news");
  await desk.looksAt(0, 9);
  expect(desk.read("work")).toBe("");

  await desk.looksAt(10);
  expect([desk.read("work"), desk.pings().length]).toEqual([CTRL_END, 1]);
  expect(desk.run("tmux capture-pane -p -t work:.1").trim()).toBe("");
});

test("a view that stays scrolled gets no second key, but an alert", async () => {
  using desk = new ReplayDesk();
  await desk.show("claude-scrolled-working");
  await desk.looksAt(0);
  await Promise.all([desk.looksAt(10), desk.looksAt(10)]);
  await desk.looksAt(11, 30, 60);
  expect([desk.read("work"), desk.alerts().length]).toEqual([CTRL_END, 1]);
});

test("no key is sent in copy mode or without the setting", async () => {
  using desk = new ReplayDesk();
  await desk.show("claude-scrolled-news");
  desk.run("tmux copy-mode -t work");
  await desk.looksAt(0, 11);
  expect(desk.run("tmux display -p -t work '#{pane_in_mode}'; tmux copy-mode -qt work")).toBe(
    "1\n",
  );
  desk.edit("watch_alerts:", "#!");
  await desk.looksAt(12);
  expect(desk.read("work")).toBe("");

  desk.edit("#!", "watch_alerts:");
  await desk.looksAt(13);
  await until(() => desk.read("work") === CTRL_END);
});
