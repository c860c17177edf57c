/** A machine whose host name changes, as that of a laptop does with its network. It needs root. */
import { expect, test } from "bun:test";
import { hostIn, idOf } from "../fixtures/system/hosts.ts";
import { Workstation } from "../support/workstation.ts";

const dispatch = { notify_template: ["true"] };
const schedules = { report: { cron: "0 9 * * *", kind: "k", to: "me" } };
const FAILS = "outbox exec --name backup -- false || true";
const SUCCEEDS = "outbox exec --name backup -- true";

const bodies = (home: Workstation) => home.rows().map(({ payload }) => JSON.parse(payload).body);
const events = (home: Workstation) => bodies(home).map(({ event, host }) => `${event} on ${host}`);

test("a job recovers under a new name, and is listed and forgotten there", async () => {
  using home = new Workstation().settings({ dispatch });
  const laptop = hostIn(home, { id: idOf("1") });
  await laptop("home", FAILS);
  expect(await laptop("cafe", "outbox status")).toContain("backup");
  await laptop("cafe", SUCCEEDS);
  expect(events(home)).toEqual(["failed on home", "recovered on cafe"]);

  const listed = JSON.parse(await laptop("train", "outbox jobs --json"));
  expect(listed).toMatchObject({ state: "ok", host: "cafe", runs: { length: 2 } });
  expect(await laptop("train", "outbox jobs forget backup")).toBe("Forgot job backup.\n");
});

test("a job has one overdue alert, which can be disarmed under any name", async () => {
  using home = new Workstation().settings({ dispatch });
  const laptop = hostIn(home, { id: idOf("1") });
  await laptop("home", "outbox exec --name backup --overdue 1h -- true");
  await laptop("cafe", "outbox exec --name backup --overdue 9h -- true");

  const armed = home.rows().filter(({ status }) => status === "pending");
  const texts = armed.map(({ payload }) => JSON.parse(payload).body.text);
  expect(texts).toEqual([expect.stringContaining("overdue on cafe")]);
  expect(await laptop("train", "outbox jobs forget backup --host home")).toContain("disarmed");
});

test.each([
  ["different machine IDs", { id: idOf("1") }, { id: idOf("2") }],
  ["one image", { id: idOf("1"), staticName: "a" }, { id: idOf("1"), staticName: "b" }],
  ["empty machine IDs", { id: "" }, { id: "" }],
])("hosts with %s share a home, but no job", async (_, one, other) => {
  using home = new Workstation().settings({ dispatch });
  const [a, b] = [hostIn(home, one), hostIn(home, other)];
  await a("a", FAILS);
  await b("b", SUCCEEDS);
  await b("b", FAILS);
  await a("a", SUCCEEDS);
  expect(events(home)).toEqual(["failed on a", "failed on b", "recovered on a"]);
});

test("a killed runner does not count as active after a rename", async () => {
  using home = new Workstation().settings({ dispatch });
  const status = await hostIn(home)(
    "home",
    `outbox enqueue --kind k --to me >/dev/null
    outbox run & until outbox ls | grep -q delivered; do sleep 0.05; done
    until outbox status --json | grep -q \\"running\\"; do sleep 0.05; done
    kill -9 $!; wait $! || true
    hostname cafe; outbox status`,
  );
  expect(status).toContain("was killed");
});

test("after a rename, the inbox waits for a live process, but not for a killed one", async () => {
  using home = new Workstation().settings({ dispatch });
  await home.enqueue({});
  const output = await hostIn(home)(
    "home",
    `mkfifo begun end
    outbox inbox run 1 --consumer c -- sh -c "echo >begun; cat end" >/dev/null 2>&1 & cat begun
    hostname cafe
    outbox inbox run 1 --consumer c -- echo early 2>&1 || true
    kill -9 $!; wait $! || true; echo >end
    outbox inbox run 1 --consumer c -- echo handled`,
  );
  expect(output).toMatch(/already processing .*; try again later\nhandled\n$/);
});

test("status does not miss a schedule that is removed after a rename", async () => {
  using home = new Workstation().settings({ dispatch, schedules });
  const laptop = hostIn(home, { id: idOf("1") });
  expect(await laptop("home", "outbox run --once; outbox schedules")).toContain("report");

  home.settings({ dispatch });
  expect(await laptop("cafe", "outbox run --once; outbox status")).toContain("All is well");
});

test("a schedule follows the time zone of a new network at once", async () => {
  using home = new Workstation().settings({ dispatch, schedules });
  const laptop = hostIn(home, { id: idOf("1") });
  await laptop("home", "TZ=CET-1 outbox run --once");

  const listed = await laptop("cafe", "TZ=EST5 outbox run --once; outbox schedules --json");
  expect(JSON.parse(listed)).toMatchObject({ runner_timezone: "EST5" });
});

/** Two hosts that share only the database and the path of the settings. */
function pairIn(home: Workstation, digits: readonly string[]) {
  return digits.map((digit, index) => {
    const host = hostIn(home, { id: idOf(digit) });
    const env = `export XDG_STATE_HOME=$HOME/state${index} OUTBOX_DB=$HOME/shared.db`;
    return (name, line) => host(name, `${env}; ${line}`);
  });
}

test.each([
  ["once had the same name", ["localhost", "1"], ["localhost", "2"]],
  ["are clones with the same machine ID", ["anna", "1"], ["bert", "1"]],
  ["are clones that once had the same name", ["localhost", "1"], ["localhost", "1"]],
])("hosts that %s leave each other's schedules alone", async (_, first, second) => {
  using home = new Workstation().settings({ dispatch, schedules });
  const [anna, bert] = pairIn(home, [first[1], second[1]]);
  await anna(first[0], SUCCEEDS);
  await bert(second[0], SUCCEEDS);
  await anna("anna", "outbox run --once");

  home.settings({ dispatch });
  expect(await bert("bert", "outbox run --once; outbox schedules 2>&1")).toContain("report");
});

test("a host that gets the old name of another leaves its schedules alone", async () => {
  using home = new Workstation().settings({ dispatch, schedules });
  const [anna, bert] = pairIn(home, ["1", "2"]);
  await anna("dhcp7", "outbox run --once");
  await anna("anna", "outbox run --once");

  home.settings({ dispatch });
  expect(await bert("dhcp7", "outbox run --once; outbox schedules 2>&1")).toContain("report");
});

test("a user who is not in /etc/passwd is named by the environment", async () => {
  using home = new Workstation().settings({ dispatch });
  const mac = hostIn(home);
  await mac("mac", `LOGNAME=ann ${FAILS}`);
  await mac("mac", `USER=bob ${SUCCEEDS}`);
  expect(bodies(home)).toMatchObject([{ user: "ann" }, { user: "bob", event: "recovered" }]);
});
