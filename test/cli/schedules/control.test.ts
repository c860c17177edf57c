/** Running and pausing a schedule, and what the list says about it. */
import { Database } from "bun:sqlite";
import { describe, expect } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { hostClock } from "../../../src/platform/host.ts";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { sh, TERMINAL, until, Workstation } from "../../support/workstation.ts";

const HOUR = 3_600;
const dispatch = { notify_template: sh('echo "$OUTBOX_SCHEDULE" >> "$HOME/log"') };
const NINE = { cron: "0 9 * * *", timezone: "UTC", kind: "k" };
const UTC = { env: { TZ: "UTC" } };
const epoch = (time: string): number => Date.parse(`2026-12-${time}Z`) / 1_000;

/**
 * Sets the clock of the host, and types a line. Like cron, it starts a moment after that time,
 * because `run --once` knows its own start only to a millisecond.
 */
function at(
  host: Workstation,
  time: string,
  ...typed: Parameters<Workstation["runLine"]>
): Promise<string> {
  host.aheadS = epoch(time) + 0.01 - hostClock.now();
  return host.runLine(...typed);
}

/** Runs once at this time. Only one run of each process is recorded, so this deletes the last. */
async function tick(host: Workstation, time: string, typing = {}): Promise<void> {
  if (existsSync(host.database)) {
    using db = new Database(host.database);
    db.run("DELETE FROM dispatch_runners");
  }
  await at(host, time, "run --once", typing);
}

async function state(host: Workstation, typing = {}): Promise<Record<string, unknown>> {
  return JSON.parse(await host.runLine("schedules --json", typing));
}

describe("schedules run", () => {
  test("is named by outbox test, which takes a schedule's name for a destination", async () => {
    using place = new Workstation().settings({ dispatch, schedules: { s: { ...NINE, to: "me" } } });
    await place.run(["test", "s"], { stdout: /succeeded/, stderr: /outbox schedules run s\n$/ });
    await place.run(["test", "me"], { stdout: /succeeded/, stderr: "" });
  });

  testMatrix(1, ["SQLite", "PostgreSQL"])(
    "enqueues a paused schedule twice on %s",
    async (engine) => {
      await using schema = engine === "SQLite" ? null : await reusedSchema();
      const s = { ...NINE, to: "me", replace: true, expires_in: "1h", paused: true };
      using host = new Workstation().settings({
        database: schema?.address,
        dispatch,
        schedules: { s },
      });
      const id = await host.runLine("schedules run s");
      const second = JSON.parse(await host.runLine("schedules run s --json"));
      expect(second).toMatchObject({ outcome: "created", status: "pending" });
      expect(await host.listField("id")).toEqual([id, second.id]);
      const shown = JSON.parse(await host.runLine("show 1 --json"));
      expect(shown).toMatchObject({ schedule: "s", deliver_to: "me" });
      expect(shown.expires_at - shown.created_at).toBeCloseTo(HOUR, -1);
      await host.runLine("run --once");
      expect(host.lines("log")).toEqual(["s", "s"]);
      expect(await state(host)).toMatchObject({
        last_at: null,
        last_id: null,
        last_manual_run: { result: "delivered", ref: "2", id: second.id },
      });
      expect(await host.runLine("schedules")).toMatch(/ delivered, .* 2$/m);
    },
  );

  test("neither suppresses nor replaces an occurrence", async () => {
    using host = new Workstation().settings({
      dispatch,
      schedules: { s: { ...NINE, replace: true } },
    });
    await at(host, "28T08:59", "run --once");
    await host.runLine("hold --kind k");
    await at(host, "28T09:00", "schedules run s");
    await host.runLine("run --once");
    const before = await state(host);
    expect(before).toMatchObject({ last_at: epoch("28T09:00"), last_ref: "2" });
    expect(await host.runLine("schedules run s --quiet")).toBe("");
    const last_manual_run = expect.objectContaining({ ref: "3" });
    expect(await state(host)).toEqual({ ...before, last_manual_run });
    expect(await host.listField("status")).toEqual(["pending", "pending", "pending"]);

    // The next occurrence becomes the last result again.
    await at(host, "29T09:00", "run --once");
    expect(await host.runLine("schedules")).toMatch(/ pending, .* 4$/m);
  });

  test("uses the schedule's source, and says if nothing delivers from it", async () => {
    const schedules = { s: { ...NINE, source: "shop" } };
    using host = new Workstation().settings({ dispatch, schedules, sources: { shop: "shop.db" } });
    expect(await host.runLine("schedules run s", { terminal: TERMINAL })).toContain(
      "Message shop:1 is waiting",
    );
    expect(await host.runLine("schedules run s --source default", { code: 1 })).toContain(
      "use --source shop",
    );
    const routes = { other: dispatch };
    host.settings({ dispatch: { routes }, schedules, sources: { shop: "shop.db" } });
    expect(await host.runLine("schedules run s --source shop")).toContain(
      "cannot be delivered yet",
    );
    expect(await host.listField("kind", "--source shop")).toEqual(["k", "k"]);
  });

  test.each([
    ["run standp", 1, "did you mean standup?"],
    ["run nightly", 1, "a library worker or of other settings"],
    ["run bad", 78, "schedules.bad.every"],
    ["run", 2, "requires NAME"],
  ])("refuses %j", async (words, code, why) => {
    const schedules = { standup: NINE, bad: { every: "0s", kind: "k" } };
    using host = new Workstation().settings({ dispatch, schedules });
    expect(await host.runLine(`schedules ${words}`, { code })).toContain(why);
    expect(existsSync(host.database)).toBe(false);
  });
});

describe("paused", () => {
  const settings = (paused: boolean) => ({ dispatch, schedules: { s: { ...NINE, paused } } });

  test("is listed, is no problem, and leaves nothing due", async () => {
    using host = new Workstation().settings(settings(false));
    await at(host, "27T08:00", "run --once");
    await at(host, "27T09:00", "run --once");
    host.settings(settings(true));
    expect(await host.runLine("schedules")).toMatch(/UTC +paused +delivered.* 1$/);
    expect(await at(host, "28T10:00", "status")).toContain("All is well");
    expect(await host.runLine("run --dry-run")).toContain("nothing is due");
    await host.runLine("run --once");
    host.settings(settings(false));
    expect(await at(host, "29T10:00", "run --dry-run")).toContain("nothing is due");
    expect(await state(host)).toMatchObject({
      started: false,
      due_at: null,
      next_at: epoch("30T09:00"),
    });
    await host.runLine("run --once");
    expect(await state(host)).toMatchObject({ started: true, last_at: epoch("27T09:00") });
    expect(host.lines("log")).toHaveLength(1);
  });

  test("is qualified while another runner has the schedule unpaused", async () => {
    using host = new Workstation().settings(settings(true));
    writeFileSync(host.file("other.yaml"), JSON.stringify(settings(false)), { mode: 0o600 });
    await at(host, "28T08:00", "run --once --config other.yaml");
    await at(host, "28T08:01", "run --once");
    expect(await host.runLine("schedules")).toContain("s: another runner had it unpaused");
    await at(host, "28T08:22", "run --once");
    expect(await host.runLine("schedules")).not.toContain("another runner");
  });

  rareTest("is followed by an active runner", async () => {
    const pulse = (paused: boolean) => ({
      dispatch,
      schedules: { s: { every: "1s", kind: "k", paused } },
    });
    using host = new Workstation().settings(pulse(true));
    host.background("run");
    await until(async () => (await state(host)).started === true);
    const { next_at: missed } = await state(host);
    await until(() => hostClock.now() > Number(missed));
    const resumedAt = hostClock.now();
    host.settings(pulse(false));
    await until(() => host.lines("log").length > 0);
    expect(JSON.parse(await host.runLine("show 1 --json")).scheduled_at).toBeGreaterThan(resumedAt);
  });
});

describe("the list", () => {
  rareTest.each([
    ["added", {}, "29T09:00"],
    ["resumed", { s: { ...NINE, paused: true } }, "29T09:00"],
    ["moved", { s: { ...NINE, cron: "0 10 * * *" } }, "29T09:00"],
    ["narrowed", { s: { ...NINE, cron: "0 9,10 * * *" } }, "28T09:00"],
  ])("has the real first time of a schedule that is %s under cron", async (_, before, first) => {
    using host = new Workstation().settings({ dispatch, schedules: before });
    await tick(host, "28T08:59:01");
    host.settings({ dispatch, schedules: { s: NINE } });
    expect(await at(host, "28T08:59:30", "schedules")).toContain("starts at the runner's next run");
    expect(await state(host)).toMatchObject({ next_at: epoch(first) });
    await at(host, "28T09:00:01", "run --once");
    expect(host.lines("log")).toHaveLength(first === "28T09:00" ? 1 : 0);
  });

  rareTest("uses the runner's zone, in which status finds no problem", async () => {
    const s = { cron: "0 9 * * *", kind: "k" };
    using host = new Workstation().settings({ dispatch, schedules: { s } });
    const runner = { env: { TZ: "America/New_York" } };
    // The shell's 9:00 passes first, and the runner's at 14:00.
    for (const time of ["28T08:58", "28T08:59", "28T09:00", "28T09:04", "28T14:00"]) {
      await tick(host, time, runner);
      expect(await host.runLine("status", UTC)).toContain("All is well");
    }
    expect(await host.runLine("schedules", UTC)).toContain("* America/New_York  2026-12-29 14:00");
    host.settings({ dispatch, schedules: { added: s } });
    expect(await host.runLine("schedules", UTC)).toMatch(/added .*New_York +2026-12-29 14:00/);
  });

  rareTest("uses the offset of a rule in the runner's TZ", async () => {
    using host = new Workstation().settings({
      dispatch,
      schedules: { s: { cron: "@daily", kind: "k" } },
    });
    await host.run(["run", "--once"], {}, { env: { TZ: "IST-5:30" } });
    const { next_at, runner_timezone } = await state(host, UTC);
    expect([Number(next_at) % (24 * HOUR), runner_timezone]).toEqual([18.5 * HOUR, "IST-5:30"]);
  });
});
