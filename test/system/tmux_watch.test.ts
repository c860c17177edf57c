/** A runner watches stand-in agents in a real tmux. `npm run test:agents` has the real agents. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { Tmux } from "../../src/agents/tmux/client.ts";
import { DEFAULT_PING_TEXT as TEXT } from "../../src/core/revival.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { SOURCES } from "../fixtures/tmux/desk.ts";
import { inHours, notice, QUESTION, WatchedDesk } from "../fixtures/tmux/watched_desk.ts";
import { BINARY } from "../support/home.ts";
import { until } from "../support/workstation.ts";
import { sample } from "../support/long.ts";

setDefaultTimeout(180_000);

describe.each(sample(1, ["sqlite", "postgres"]))("on %s", (engine) => {
  async function deskOn(stack: AsyncDisposableStack): Promise<WatchedDesk> {
    const desk = stack.use(new WatchedDesk());
    if (engine === "postgres")
      desk.edit("# database: ", `database: ${stack.use(await freshSchema()).address} # `);
    return desk;
  }

  test("a limit has one ping, also with several runners and grouped or renamed sessions", async () => {
    await using stack = new AsyncDisposableStack();
    const desk = await deskOn(stack);
    await desk.start("❯ work\n  ⎿  Usage limit reached. Try again in 2h.");
    desk.run("tmux new -d -t work -s view");
    const together = "for n in 1 2 3 4; do outbox run --once || echo failed & done; wait";
    expect(desk.run(together)).toBe("");
    desk.run("tmux rename -t work a; tmux rename -t view b; outbox revive a --from-pane");
    expect(desk.run("outbox run --once --db ~/other.db; outbox ls --db ~/other.db")).not.toContain(
      "ping",
    );
    desk.tick();
    expect(desk.pings()).toHaveLength(1);
    desk.write("~/work.reply", QUESTION);
    desk.sendNow();
    desk.tick();
    expect([desk.read("work"), desk.pings()]).toMatchObject([
      `${TEXT}\r`,
      [{ status: "delivered" }],
    ]);
  });

  test("a limit that does not lift is tried ever more rarely, and reported once", async () => {
    await using stack = new AsyncDisposableStack();
    const desk = await deskOn(stack);
    const passed = notice(inHours(-0.5));
    desk.tick(); // creates the database, which a hold needs
    desk.write("~/work.reply", passed);
    await desk.start(`❯ work\n${passed}`);
    desk.run("outbox hold --all; outbox run --once; outbox resume --all");
    for (const minutes of [5, 10, 20, 40]) {
      desk.sendNow();
      desk.tick();
      const waits = desk.pings("--status pending").map((it) => it.next_attempt_at - it.created_at);
      expect(waits.map((waitS) => Math.round(waitS / 60))).toEqual([minutes]);
      const problems = desk.run("outbox status --check", minutes >= 20 ? 1 : 0);
      expect(/still at its limit/.test(problems)).toBe(minutes >= 20);
    }
    const sentence = "Claude Code in work:0.0 (outbox) is still at its limit after 3 pings";
    expect(desk.read("messages.txt")).toBe(`${sentence}. Details: outbox status\n`);
    expect(desk.alerts()).toMatchObject([
      { title: "An agent is still at its limit", deliver_to: "work:.%0" },
    ]);
    expect(desk.run("outbox status --check", 1)).toContain(sentence.replace("3 pings", "4 pings"));
    await desk.say(desk.read("work.said") + QUESTION);
    desk.tick();
    expect([desk.dueTimes(), desk.run("outbox status --check")]).toEqual([[], ""]);
  });
});

test.each([...SOURCES])("with %s, only an agent at its limit gets a ping", async (source) => {
  using desk = new WatchedDesk(undefined, source);
  await desk.start(desk.limited + "\n  ◻ A task".repeat(90));
  await desk.start(desk.limited + QUESTION, "resumed");
  await desk.open("pager", "tail -n 200 -f ~/work.said");
  desk.tick();
  const [next_attempt_at, expires_at] = [desk.reset + 60, desk.reset + 60 + 86_400];
  expect(desk.pings()).toMatchObject([{ deliver_to: "work:.%0", next_attempt_at, expires_at }]);
  const listed =
    /Claude Code +resumed:0.0 \(outbox\) +none.*\nClaude Code +work:0.0 \(outbox\) +at .*\(in \dh/;
  expect(desk.run("outbox status")).toMatch(listed);
  expect(JSON.parse(desk.run("outbox status --json")).agents).toMatchObject([
    { pane: "resumed:0.0", agent: "Claude Code", state: "no_limit", next_ping_at: null },
    { pane: "work:0.0", state: "limited", next_ping_at: next_attempt_at },
  ]);
});

test("nothing is watched until init adds the setting, and then only the named sessions", async () => {
  using desk = new WatchedDesk("--agents");
  for (const name of ["work", "work2"]) await desk.start(desk.limited, name);
  expect(desk.run("outbox init --agents --watch")).toMatch(/left unchanged[^]*watch_agents: true/);
  desk.tick();
  expect(desk.pings()).toEqual([]);
  expect(desk.run("outbox init --agents --watch --add")).toMatch(
    /unattended[^]*work2:0.0 \(outbox\) +at /,
  );
  desk.edit("# watch_sessions", "watch_sessions");
  desk.tick();
  expect(desk.pings()).toMatchObject([{ deliver_to: "work:.%0" }]);
});

test("init --watch --add replaces another outbox in the script, which may not look again", () => {
  using desk = new WatchedDesk("--agents");
  const script = ".config/outbox/wake-tmux";
  const original = desk.read(script);
  desk.run(`sed -i 's|^outbox=.*|outbox=/bin/true|' ~/${script}`);
  expect(desk.run("outbox init --agents --watch")).toContain("runs /bin/true");
  expect(desk.run("outbox init --agents --watch --add")).toContain("instead of /bin/true");
  expect(desk.read(script)).toBe(original);
});

test("a ping in another database stands for its own limit only", async () => {
  using desk = new WatchedDesk();
  await desk.start();
  desk.run("outbox run --once --db ~/other.db; outbox run --once");
  const [{ next_ping_at }] = JSON.parse(desk.run("outbox status --json")).agents;
  expect([next_ping_at, desk.dueTimes()]).toEqual([desk.reset + 60, []]);
  await desk.say(`${desk.limited}${QUESTION}\n\n❯ no\n${notice(desk.reset + 3_600)}`);
  desk.tick();
  expect(desk.dueTimes()).toEqual([desk.reset + 3_660]);
});

test("a poll from cron is silent beside the watcher", async () => {
  using desk = new WatchedDesk();
  await desk.start();
  desk.tick();
  expect(desk.run("outbox revive work --from-pane --replace --quiet")).toBe("");
  expect(desk.pings()).toHaveLength(1);
});

test("a slow refusal gets another ping", async () => {
  using desk = new WatchedDesk();
  await desk.start();
  desk.write("~/work.reply", "\n✽ Thinking…");
  desk.tick();
  desk.sendNow();
  desk.tick();
  expect(desk.pings()).toMatchObject([{ status: "delivered" }]);
  await desk.say(`${desk.limited}\n\n❯ ${TEXT}\n${notice(desk.reset)}`);
  desk.tick();
  expect(desk.dueTimes()).toEqual([desk.reset + 60]);
});

test("the ping follows a reset that moves, and gives way to the follow-up of a ping by hand", async () => {
  using desk = new WatchedDesk();
  await desk.start();
  desk.tick();
  await desk.say(`${desk.limited}\n\n❯ please\n${notice(desk.reset + 3_600)}`);
  desk.tick();
  expect(desk.dueTimes()).toEqual([desk.reset + 3_660]);
  desk.write("~/work.reply", notice(desk.reset));
  desk.run("outbox revive work --reset-in 0; outbox run --once");
  desk.tick();
  expect(desk.dueTimes()).toEqual([desk.reset + 60]);
});

test("a cancelled ping stays cancelled until the next limit, also after a purge", async () => {
  using desk = new WatchedDesk();
  await desk.start();
  for (const line of ["true", "outbox cancel 1", "outbox purge 1"])
    desk.run(`${line}; outbox run --once`);
  await desk.say(`${desk.limited}\n\n❯ please\n${notice(desk.reset)}`);
  desk.tick();
  expect(desk.pings()).toEqual([]);
  expect(desk.run("outbox status")).toMatch(/work:0.0 \(outbox\) +cancelled/);
  await desk.say(`${desk.limited}${QUESTION}\n\n❯ no\n${notice(desk.reset + 3_600)}`);
  desk.tick();
  expect(desk.dueTimes()).toEqual([desk.reset + 3_660]);
});

test.each([
  [14, ["pending"]],
  [70, ["expired", "pending"]],
])("after %d hours of sleep, a ping is due without an alert", async (hours, statuses) => {
  using desk = new WatchedDesk();
  await desk.start();
  desk.run("outbox run --once; outbox hold --kind revival_ping");
  desk.run("outbox enqueue --text awake --delay 13h");
  await desk.tickAfter(hours * 3_600);
  expect(desk.read("messages.txt")).toBe("awake\n");
  expect(desk.pings().map(({ status }) => status)).toEqual(statuses);
  expect(desk.pings().at(-1).expires_at).toBeGreaterThan(inHours(hours));
  expect(desk.dueTimes().map((at) => at <= inHours(hours) + 60)).toEqual([true]);
  expect(desk.run("outbox ls")).not.toContain("dead_letter");
});

test.each([
  ["Asia/Tokyo", 9],
  [":/usr/share/zoneinfo/Pacific/Honolulu", -10],
  ["IST-5:30", 5.5],
])("a time without a zone is in the agent's TZ %s", async (TZ, hours) => {
  using desk = new WatchedDesk();
  for (const name of ["work", "polled"])
    await desk.start(`❯ work\n${notice(desk.reset + hours * 3_600, "")}`, name, `TZ=${TZ}`);
  desk.run("export TZ=America/Bogota; outbox revive polled --from-pane; outbox run --once");
  expect(desk.dueTimes()).toEqual([desk.reset + 60, desk.reset + 60]);
});

test("without a server a run is silent, and beside a hung one it delivers", async () => {
  using desk = new WatchedDesk();
  desk.tick();
  await desk.start();
  const server = Number(desk.run("tmux display -p '#{pid}'"));
  process.kill(server, "SIGSTOP");
  using _ = { [Symbol.dispose]: () => void process.kill(server, "SIGCONT") };
  expect(desk.run("outbox enqueue --quiet --text hi; outbox run --once")).toContain("not answer");
  expect(desk.read("messages.txt")).toBe("hi\n");
  desk.tick();
  expect(desk.run("outbox status --check", 1)).toContain("Cannot watch the agents");
  for (const command of ["wake work < /dev/null", "revive work --from-pane"])
    expect(desk.run(`outbox ${command}`, 1)).toContain("tmux did not answer within 5s");
});

test("a look at many panes skips those that have closed", async () => {
  using desk = new WatchedDesk();
  await desk.start();
  const panes = Array.from({ length: 200 }, (_, at) => ([0, 40, 199].includes(at) ? "%9" : "%0"));
  const all = await Array.fromAsync(new Tmux(desk.env).captureAll(panes));
  expect(all.map(([id, { rows }]) => id + rows[0])).toEqual(Array(197).fill("%0❯ fix the build"));
});

test("status and init say what each agent is doing, and a failed one gets no ping", async () => {
  using desk = new WatchedDesk();
  await desk.start("❯ work\n\n\u001b[31m∷ Oops,\n  it broke.\u001b[0m", "a");
  await desk.start("     the end of some output", "b");
  desk.tick();
  for (const command of ["status", "init --agents --watch"])
    expect(desk.run(`outbox ${command}`)).toMatch(
      /a:0.0 \(outbox\) +none +failed: Oops,\n.* cannot tell\n/,
    );
  expect(JSON.parse(desk.run("outbox status --json")).agents).toMatchObject([
    { state: "no_limit", activity: "failed", error: "Oops," },
    { state: "no_limit", activity: "unknown", error: null },
  ]);
  expect(desk.pings()).toEqual([]);
});

test("a service keeps looking", async () => {
  using desk = new WatchedDesk();
  desk.tick(); // creates the database, which `ls` needs
  await desk.start();
  await using _ = Bun.spawn([BINARY, "run"], { env: desk.env, stderr: "ignore" });
  await until(() => desk.pings().length === 1);
  await desk.start(desk.limited, "later");
  while (desk.pings().length < 2) await Bun.sleep(1_000);
  expect(desk.dueTimes()).toEqual([desk.reset + 60, desk.reset + 60]);
});
