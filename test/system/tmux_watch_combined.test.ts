/** Conditional pings beside pings by hand, fallbacks and sources. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { inHours, notice, QUESTION, WatchedDesk } from "../fixtures/tmux/watched_desk.ts";
import { until } from "../support/workstation.ts";
import { sample } from "../support/long.ts";

setDefaultTimeout(180_000);

const BY_HAND = "outbox revive work --reset-in 0 --text mail; outbox run --once";

const agentsOf = (desk) => JSON.parse(desk.run("outbox status --json | head -n 1")).agents;

test("refused pings by hand leave one ping, whose waits grow until one alert", async () => {
  using desk = new WatchedDesk();
  desk.write("~/work.reply", notice(inHours(-0.5)));
  await desk.start(QUESTION);
  desk.run(BY_HAND);
  for (const minutes of [10, 20]) {
    desk.sendNow();
    const waits = desk.pings("--status pending").map((it) => it.next_attempt_at - it.created_at);
    expect(waits.map((waitS) => Math.round(waitS / 60))).toEqual([minutes]);
  }
  const due = desk.dueTimes();
  desk.run(BY_HAND);
  desk.tick();
  expect([desk.dueTimes(), desk.read("work")]).toEqual([due, "mail\r".repeat(4)]);
  expect(desk.run("outbox status --check", 1)).toContain("still at its limit");
  expect(desk.read("messages.txt")).toMatch(
    /^Claude Code in work:0.0 \(outbox\) .* after 3 pings.*\n$/,
  );
});

test("after a refused ping by hand, the watcher's ping keeps its seat and expiry", async () => {
  using desk = new WatchedDesk();
  desk.write("~/work.reply", notice(desk.reset));
  await desk.start();
  desk.tick();
  const [{ deliver_to, next_attempt_at, expires_at }] = desk.pings();
  desk.run(`export OUTBOX_TENANT_ID=shop; ${BY_HAND}`);
  expect(desk.pings("--status pending")).toMatchObject([
    { deliver_to, next_attempt_at, expires_at, tenant_id: "shop" },
  ]);
});

test.each([
  ["watch_agents: true", "mail\r"],
  ["watch_agents: true\n  watch_sessions: [work]", "mail\r"],
  ["watch_agents: true\n  watch_sessions: [other]", "mail\rmail\r"],
  ["watch_agents: false", "mail\rmail\r"],
])("with %j, an agent that refuses a ping by hand and resumes gets %j", async (setting, typed) => {
  using desk = new WatchedDesk();
  desk.edit("watch_agents: true", setting);
  desk.write("~/work.reply", notice(desk.reset));
  await desk.start();
  desk.run(BY_HAND);
  await desk.say(desk.read("work.said") + QUESTION);
  desk.sendNow();
  expect(desk.read("work")).toBe(typed);
});

test.each([
  ["boss", "", "take over\r"],
  ["work", "", "take over\r"],
  ["work", QUESTION, ""],
])("a fallback to %s, with %j below the notice, types %j", async (to, later, typed) => {
  using desk = new WatchedDesk("--agents");
  const route = `{ notify_template: ["false"], fallback: { kind: tmux, to: ${to}, after: 1s } }`;
  desk.edit("    revival_ping:\n", `    revival_ping: ${route}\n    tmux:\n`);
  const limited = `❯ work\n${notice(inHours(-0.5))}`;
  await desk.start(limited);
  await desk.start(QUESTION, "boss");
  desk.run("outbox revive work --from-pane --text 'take over'");
  await desk.say(limited + later);
  const copies = "outbox run --once; outbox ls --kind tmux --json";
  await until(() => /"status":"(?:delivered|expired)"/.test(desk.run(copies)));
  expect([desk.read(to), desk.read("work") + desk.read("boss")]).toEqual([typed, typed]);
});

describe.each(sample(1, ["postgres", "sqlite"]))("a ping in a source on %s", (engine) => {
  async function deskOn(stack: AsyncDisposableStack): Promise<WatchedDesk> {
    const desk = stack.use(new WatchedDesk());
    const path = engine === "sqlite" ? desk.path("~/b.db") : stack.use(await freshSchema()).address;
    desk.edit("# sources: ", `sources: { b: "${path}" } # `);
    await desk.start();
    desk.run("outbox revive work --from-pane --source b; outbox run --once");
    return desk;
  }

  test("stays cancelled", async () => {
    await using stack = new AsyncDisposableStack();
    const desk = await deskOn(stack);
    desk.run("outbox cancel b:1; outbox hold --all --source default");
    expect(agentsOf(desk)).toMatchObject([{ state: "cancelled", next_ping_at: null }]);
    await desk.tickAfter(3 * 3_600);
    expect(desk.dueTimes()).toEqual([]);
  });

  test("is withdrawn when the agent answers", async () => {
    await using stack = new AsyncDisposableStack();
    const desk = await deskOn(stack);
    expect(desk.dueTimes()).toEqual([desk.reset + 60]);
    await desk.say(desk.limited + QUESTION);
    desk.tick();
    expect(desk.dueTimes()).toEqual([]);
  });
});

test("the main database takes over from a source that cannot be opened", async () => {
  using desk = new WatchedDesk();
  desk.edit("# sources: ", `sources: { b: "${desk.path("~/b.db")}" } # `);
  await desk.start();
  desk.run("outbox run --once --db ~/b.db; rm ~/b.db*; mkdir ~/b.db");
  desk.run("outbox run --once", 74);
  expect(desk.pings("--source default")).toEqual([]);
  desk.run("outbox hold --all --source default");
  await desk.tickAfter(3 * 3_600, 74);
  expect(desk.pings("--source default")).toMatchObject([{ status: "pending" }]);
});
