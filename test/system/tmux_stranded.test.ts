/** A stand-in agent in a real tmux is resumed, or its user is told. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { DEFAULT_PING_TEXT as TEXT } from "../../src/core/revival.ts";
import { quoted } from "../../src/core/text.ts";
import { CRONTAB } from "../docs/reader.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { inHours, notice, QUESTION, WatchedDesk } from "../fixtures/tmux/watched_desk.ts";
import { until } from "../support/workstation.ts";
import { sample } from "../support/long.ts";

setDefaultTimeout(180_000);

const error = (words: string) => `\n\u001b[31m∷ API Error: ${words}\u001b[0m`;
const OVERLOADED = `❯ work\n${error("529 Overloaded")}`;
const LOGGED_OUT = `❯ work\n${error("401 OAuth token has expired")}`;
/** What tmux 3.5a prints beside a server of 3.6a. */
const OTHER = "#!/bin/sh\necho server exited unexpectedly >&2; exit 1\n";

const agentOf = (desk: WatchedDesk) => JSON.parse(desk.run("outbox status --json")).agents[0];
const minutesToPings = (desk: WatchedDesk) =>
  desk.pings("--status pending").map((it) => Math.round((it.next_attempt_at - it.created_at) / 60));

describe.each(sample(1, ["sqlite", "postgres"]))("on %s", (engine) => {
  async function deskOn(stack: AsyncDisposableStack, source?: "ps"): Promise<WatchedDesk> {
    const desk = stack.use(new WatchedDesk("--agents --watch", source).withRecommended());
    if (engine === "postgres")
      desk.edit("# database: ", `database: ${stack.use(await freshSchema()).address} # `);
    return desk;
  }

  test("an overload gets pings with the wake text, and one alert if it lasts", async () => {
    await using stack = new AsyncDisposableStack();
    const desk = await deskOn(stack);
    await desk.start(OVERLOADED);
    desk.run("tmux resize-window -t work -x 120");
    desk.write("~/work.reply", error("529 Overloaded"));
    desk.tick();
    expect([minutesToPings(desk), agentOf(desk).last_woken_at]).toEqual([[5], null]);
    for (const minutes of [5, 10, 20]) {
      desk.sendNow();
      expect([minutesToPings(desk), agentOf(desk).answered]).toEqual([[minutes], false]);
    }
    expect(desk.alerts()).toMatchObject([
      { text: expect.stringContaining("still stops on an error") },
    ]);
    desk.write("~/work.reply", QUESTION);
    desk.sendNow();
    desk.tick();
    expect(desk.read("work")).toBe(`${TEXT}\r`.repeat(4));
    expect(desk.run("outbox status")).toMatch(
      /^All is well[^]*work:0.0 \(outbox\) +\S+ ago, answered +none/,
    );
  });

  test("one alert names all newly stranded agents, at most every five minutes", async () => {
    await using stack = new AsyncDisposableStack();
    const desk = await deskOn(stack);
    for (const name of ["a", "b"]) await desk.start(LOGGED_OUT, name);
    expect(desk.run("for n in 1 2 3; do outbox run --once || echo failed & done; wait")).toBe("");
    desk.tick(); // a look gives up if the database is busy
    await desk.start(LOGGED_OUT, "c");
    await desk.say(`${LOGGED_OUT}\n\n${LOGGED_OUT}`, "a");
    await desk.tickAfter(200);
    expect(desk.alerts()).toHaveLength(1);
    await desk.tickAfter(301);
    await desk.say(`${LOGGED_OUT}\n\n❯ again${QUESTION}\n\n${LOGGED_OUT}`, "b");
    for (const seconds of [900, 1_800]) await desk.tickAfter(seconds);
    const alerts = desk.alerts();
    expect(alerts.map(({ text }) => text.match(/\w(?=:0\.0)/g).join())).toEqual(["a,b", "c", "b"]);
    expect(alerts[0]).toMatchObject({
      title: "2 agents are stranded",
      reason: "stranded",
      text: expect.stringMatching(
        /^Claude Code in a:0.0 \(outbox\) is stranded: .* 401 OAuth token has/,
      ),
    });
    expect(desk.pings()).toEqual([]);
    expect(desk.run("outbox status --check", 1).match(/is stranded/g)).toHaveLength(3);
  });

  test("a forgotten draft raises one alert after 15 minutes, which does not quote it", async () => {
    await using stack = new AsyncDisposableStack();
    const desk = await deskOn(stack);
    await desk.start();
    desk.tick();
    desk.run("tmux send-keys -t work secret");
    desk.sendNow();
    desk.run("outbox hold --kind revival_ping");
    await desk.tickAfter(1_000);
    desk.run("outbox resume --kind revival_ping");
    await desk.tickAfter(800);
    expect(desk.alerts()).toEqual([]);
    // The clock of a server does not move, so there the attempt is overdue.
    for (const seconds of [1_000, 1_001, 1_002, 2_000, 2_001, 3_000]) await desk.tickAfter(seconds);
    expect(desk.alerts()).toMatchObject([{ reason: "stranded", ref: "1" }]);
    expect(JSON.stringify(desk.alerts())).not.toContain("secret");
    expect(desk.read("work")).toBe("secret");
  });

  test("each time that tmux cannot be reached for 15 minutes raises one alert", async () => {
    await using stack = new AsyncDisposableStack();
    const desk = await deskOn(stack, "ps");
    const look = looksAt(desk);
    const counts = [];
    for (const [minute, tmux] of [
      [0, "fails"],
      [14, "works"],
      [20, "fails"],
      [34, "fails"],
      [36, "fails"],
      [200, "fails"],
      [201, "works"],
      [202, "fails"],
      [218, "fails"],
    ] as const) {
      await look(minute, tmux);
      counts.push(desk.alerts().length);
    }
    expect(counts).toEqual([0, 0, 0, 0, 1, 1, 1, 1, 2]);
    expect(desk.alerts()[0]).toMatchObject({
      title: "Agents are not being watched",
      reason: "unwatched",
      text: expect.stringMatching(/for 15 minutes.* another version/),
    });
  });
});

/** Returns a function that runs once at a minute from now, with no tmux but that of `init`. */
function looksAt(desk: WatchedDesk) {
  const working = desk.read("bin/tmux");
  desk.run("ln -s /bin/sh /bin/cat /bin/sed ~/bin");
  desk.env.PATH = desk.path("~/bin");
  return (minute: number, tmux: "works" | "fails") => {
    desk.write("~/bin/tmux", tmux === "works" ? working : OTHER);
    return desk.tickAfter(minute * 60);
  };
}

test("without the settings, a tmux that cannot be reached raises no alert", async () => {
  using desk = new WatchedDesk("--agents --watch", "ps");
  const look = looksAt(desk);
  expect((await look(0, "fails")).stderr).toContain("cannot watch the agents");
  await look(16, "fails");
  expect(desk.alerts()).toEqual([]);
});

test("status reports a failed look of the runner, although its own succeeds", async () => {
  using desk = new WatchedDesk("--agents --watch", "ps").withRecommended();
  const look = looksAt(desk);
  await look(0, "fails");
  expect(desk.run("outbox status --check", 1)).toMatch(/runner's latest look failed: .* version/);
  await look(0, "works");
  expect(desk.run("outbox status --check")).toBe("");
});

test("the looks for another tmux server do not hide an outage", async () => {
  using desk = new WatchedDesk("--agents --watch", "ps").withRecommended();
  using other = new WatchedDesk().withRecommended();
  other.edit("# database: ", `database: ${desk.path("~/shared.db")} # `);
  desk.edit("# database: ", `database: ${desk.path("~/shared.db")} # `);
  const look = looksAt(desk);
  await look(0, "fails");
  other.tick();
  await look(16, "fails");
  expect(desk.alerts()).toMatchObject([{ reason: "unwatched" }]);
});

test.each([1, 12])(
  "a cancelled ping does not cover the next error of the same message of %d words",
  async (count) => {
    using desk = new WatchedDesk().withRecommended();
    const failed = `❯ ${Array(count).fill("refactor").join("\n  ")}\n${error("529 Overloaded")}`;
    await desk.start(failed);
    desk.run("outbox run --once; outbox cancel 1; outbox run --once");
    expect(minutesToPings(desk)).toEqual([]);
    await desk.say(`${failed}\n\n${failed}`);
    desk.tick();
    expect(minutesToPings(desk)).toEqual([5]);
  },
);

test("a cancelled ping covers the messages that failed before it was cancelled", async () => {
  using desk = new WatchedDesk().withRecommended();
  await desk.start(OVERLOADED);
  desk.tick();
  await desk.say(`${OVERLOADED}\n\n${OVERLOADED}`);
  for (const _ of [1, 2]) desk.tick();
  expect(minutesToPings(desk)).toEqual([5]);
  desk.run("outbox cancel --kind revival_ping; outbox run --once");
  expect(minutesToPings(desk)).toEqual([]);
});

test.each([
  [
    "has been cleared",
    " ▐▛███▛█   Claude Code v2.1.358\n▝▜██████▀  Sonnet 5.6 · Claude subscription",
  ],
  ["has worked", "❯ work\n\n✻ Thinking… (esc to interrupt)"],
])("a cancelled ping does not cover the same error after the agent %s", async (_, between) => {
  using desk = new WatchedDesk().withRecommended();
  await desk.start(OVERLOADED);
  desk.run("outbox run --once; outbox cancel 1; outbox run --once");
  for (const screen of [between, OVERLOADED]) {
    await desk.say(screen);
    desk.tick();
  }
  expect(minutesToPings(desk)).toEqual([5]);
});

test("the alert for a ping in a source names that source", async () => {
  using desk = new WatchedDesk().withRecommended();
  desk.edit(/$/, `\nsources: { shop: ${desk.path("~/shop.db")} }\n`);
  await desk.start();
  desk.run("outbox revive work --from-pane --source shop; tmux send-keys -t work draft");
  desk.run("outbox retry shop:1; outbox run --once");
  for (const seconds of [1_000, 1_001]) await desk.tickAfter(seconds);
  expect(desk.alerts()).toMatchObject([{ ref: "shop:1" }]);
});

test("an erasure deletes the alert for a stranded ping of its tenant", async () => {
  using desk = new WatchedDesk().withRecommended();
  await desk.start();
  desk.run("OUTBOX_TENANT_ID=acme outbox revive work --from-pane; tmux send-keys -t work draft");
  desk.sendNow();
  for (const seconds of [1_000, 1_001]) await desk.tickAfter(seconds);
  expect(desk.alerts()).toHaveLength(1);
  desk.run("outbox purge --tenant-id acme");
  expect(desk.alerts()).toEqual([]);
});

test("without the settings, status shows stranded agents, but nothing else changes", async () => {
  using desk = new WatchedDesk();
  await desk.start(LOGGED_OUT, "a");
  await desk.start(OVERLOADED, "b");
  desk.tick();
  const screen = desk.run("outbox status");
  expect(screen).toStartWith("Some agents are stranded.");
  expect(screen.match(/\w(?=:0.0 \(outbox\) is stranded)/g)).toEqual(["a", "b"]);
  expect(desk.run("outbox status --check; outbox ls --json 2> /dev/null")).toBe("");
  expect(JSON.parse(desk.run("outbox status --json")).needs_person).toBe(false);
});

test("a ping that meets an overload gets a follow-up without the settings", async () => {
  using desk = new WatchedDesk();
  await desk.start();
  desk.write("~/work.reply", error("Connection refused (ECONNREFUSED)"));
  desk.tick();
  desk.sendNow();
  expect([desk.read("work"), minutesToPings(desk)]).toEqual([`${TEXT}\r`, [5]]);
});

test("a refusal that repeats a time of three hours ago means tomorrow", async () => {
  using desk = new WatchedDesk();
  const reset = inHours(21);
  desk.write("~/work.reply", notice(reset));
  await desk.start(`❯ work\n${notice(reset)}`);
  await until(() => (desk.tick(), desk.read("work") !== ""));
  desk.tick();
  expect([desk.read("work"), desk.dueTimes()]).toEqual([`${TEXT}\r`, [reset + 60]]);
});

test("a text of its own and a ping by hand do not get the wake text", async () => {
  using desk = new WatchedDesk().withRecommended();
  await desk.start();
  desk.write("~/work.reply", QUESTION);
  desk.run("outbox revive work --from-pane --text mail");
  desk.sendNow();
  desk.run("outbox revive work --reset-epoch now; outbox run --once");
  expect(desk.read("work")).toBe(`mail\r${TEXT}\r`);
});

describe("a cancelled automatic continue", () => {
  const CANCELLED = "\n\n∷ Automatic continue cancelled · /rate-limit-options to wait again";

  test.each(["before", "after"])(
    "%s the first look cancels the ping, until you retry it",
    async (when) => {
      using desk = new WatchedDesk();
      await desk.start();
      if (when === "after") desk.tick();
      await desk.say(desk.limited + CANCELLED);
      desk.tick();
      desk.tick();
      expect([desk.dueTimes(), agentOf(desk).state]).toEqual([[], "cancelled"]);
      desk.write("~/work.reply", QUESTION);
      desk.run("outbox retry 1; outbox run --once");
      expect(desk.read("work")).toBe(`${TEXT}\r`);
    },
  );

  test("stops a ping that no watcher looks after, but not one that you ask for afterwards", async () => {
    using desk = new WatchedDesk("--agents");
    for (const name of ["early", "late"]) await desk.start(desk.limited, name);
    desk.run("outbox revive early --from-pane");
    for (const name of ["early", "late"]) await desk.say(desk.limited + CANCELLED, name);
    desk.run("outbox revive late --from-pane");
    desk.sendNow();
    expect([desk.read("early"), desk.read("late")]).toEqual(["", `${TEXT}\r`]);
  });
});

test("an agent stays the same under a new host name", async () => {
  using desk = new WatchedDesk();
  for (const name of ["cancelled", "due", "ended"]) await desk.start(desk.limited, name);
  desk.tick();
  desk.run("outbox cancel 1; tmux kill-session -t ended");
  desk.write("~/due.reply", QUESTION);
  const renamed = (script: string) => desk.run(`unshare --uts sh -ec 'hostname cafe; ${script}'`);
  renamed("outbox run --once");
  expect(desk.pings()).toHaveLength(3);
  renamed("outbox retry 2 3; outbox run --once");
  expect(desk.pings().map(({ status }) => status)).toEqual(["expired", "delivered", "expired"]);
  expect([desk.read("cancelled"), desk.read("due")]).toEqual(["", `${TEXT}\r`]);
});

describe("with two versions of tmux", () => {
  test.each([
    ["reaches another server", "#!/bin/sh\necho no server running on /tmp/other >&2; exit 1\n"],
    ["does not fit the server", OTHER],
  ])("the one that init saw is preferred to one that %s", async (_, script) => {
    using desk = new WatchedDesk();
    await desk.start();
    desk.write("~/cron/tmux", script);
    const tick = "PATH=~/cron:$PATH outbox run --once";
    expect(desk.run(`${tick}; outbox retry 1 > /dev/null; ${tick}`)).toBe("");
    expect(desk.read("work")).toBe(`${TEXT}\r`);
  });

  test("another one takes over if the one that init saw does not fit the server", async () => {
    using desk = new WatchedDesk("--agents --watch", "ps");
    await desk.start();
    desk.write("~/bin/tmux", OTHER);
    using _ = { [Symbol.dispose]: () => void desk.run("rm ~/bin/tmux") };
    desk.tick();
    desk.sendNow();
    expect(desk.read("work")).toBe(`${TEXT}\r`);
  });

  const UNLOADABLE =
    "tmux: error while loading shared libraries: libevent_core-2.1.so.7: cannot open shared object file: No such file or directory";

  test.each([
    ["lacks a library", `echo '${UNLOADABLE}' >&2; exit 127`],
    ["is a shim whose tool is missing", 'exec mytool exec tmux "$@"'],
    ["hangs", "exec sleep 60"],
  ])("another one takes over if the one that init saw %s", async (_fault, script) => {
    using desk = new WatchedDesk("--agents --watch", "ps");
    await desk.start();
    desk.write("~/bin/tmux", `#!/bin/sh\n${script}\n`);
    using _ = { [Symbol.dispose]: () => void desk.run("rm ~/bin/tmux") };
    desk.write("~/work.reply", QUESTION);
    const tick = "PATH=/usr/bin:$PATH outbox run --once";
    const byHand = "outbox revive work --reset-epoch now --text mail";
    for (const command of [":", "outbox retry 1", byHand])
      expect(desk.run(`${command} > /dev/null 2>&1; ${tick}`)).toBe("");
    expect(desk.read("work")).toBe(`${TEXT}\rmail\r`);
  });

  test("a tmux that cannot start is not taken for a missing server", () => {
    using desk = new WatchedDesk("--agents --watch", "ps");
    desk.write("~/bin/tmux", `#!/bin/sh\necho '${UNLOADABLE}' >&2; exit 127\n`);
    desk.run("ln -s /bin/sh ~/bin/sh");
    const alone = "outbox=$(command -v outbox); PATH=~/bin $outbox";
    expect(desk.run(`${alone} run --once`)).toMatch(/cannot watch .* shared libraries/);
  });

  test("a server that none of them fits is reported", () => {
    using desk = new WatchedDesk("--agents --watch", "ps");
    desk.write("~/bin/tmux", OTHER);
    desk.run("ln -s /bin/sh ~/bin/sh");
    const alone = "outbox=$(command -v outbox); PATH=~/bin $outbox";
    expect(desk.run(`${alone} run --once`)).toContain("server exited unexpectedly");
    expect(desk.run(`${alone} status --check`, 1)).toMatch(/Cannot watch .* another version/);
  });
});

test("init and status name interactive agents outside the server", () => {
  using desk = new WatchedDesk();
  desk.write("~/batch/claude", "setInterval(() => {}, 1000); console.log('working');");
  const script = `
    start() {
      tmux -L $1 -f /dev/null new -d -s $2 -P -F '#{pane_pid}' "$4" > ~/$2.pid
      until tmux -L $1 capture-pane -p -t $2 | grep -q $3; do sleep 0.1; done
    }
    start default work version ${quoted(desk.command("work"))}
    start other away version ${quoted(desk.command("away"))}
    start other batch working ${quoted(`exec ${process.execPath} ~/batch/claude`)}
    outbox run --once
    outbox status
    outbox init --agents --watch`;
  // The namespace hides the agents of other tests, and those of whoever runs this one.
  const alone = "timeout -s KILL 120 unshare --pid --mount-proc --kill-child";
  const screen = desk.run(`${alone} sh -ec ${quoted(script)}`);
  const named = `never woken: Claude Code (PID ${desk.read("away.pid").trim()}).`;
  expect(screen.match(/never woken.*/g)).toEqual([named, named]);
});

test("init and status say that alerts.to is missing", () => {
  using desk = new WatchedDesk();
  const says = () =>
    ["status || :", "init --agents --watch"].map((it) =>
      desk.run(`outbox ${it}`).includes("alerts.to is not set"),
    );
  expect(says()).toEqual([false, false]);
  desk.edit(/^alerts:\n[^]*?\n\n/m, "");
  expect(says()).toEqual([false, false]);
  desk.edit(/^ {2}to: me$/m, "  to: team");
  expect(says()).toEqual([true, true]);
});

test("status advises installing the cron job only until it is installed", () => {
  using desk = new WatchedDesk();
  desk.write("~/bin/crontab", CRONTAB);
  expect(desk.run("outbox status", 1)).toContain("service cron --install");
  desk.run("outbox service cron --install");
  expect(desk.run("outbox status", 1)).toMatch(/^(?![^]*--install).*The cron job is installed/);
});
