/** Where a schedule's messages go, and which zones an interval can have. */
import { expect } from "bun:test";
import { hostClock } from "../../../src/platform/host.ts";
import { test, testMatrix } from "../../support/matrix.ts";
import { sh, Workstation } from "../../support/workstation.ts";

const command = { notify_template: sh("exit 0") };
const defaults = { kind: "note", to: "me" };
const TEA = { every: "1h", kind: "tea" };
const HOOK = { url: "http://127.0.0.1:1/" };

/** Runs once, a moment after an hour of a fixed day. */
function runAt(host: Workstation, hour: number): Promise<string> {
  host.aheadS = Date.UTC(2040, 0, 1, hour, 0, 1) / 1_000 - hostClock.now();
  return host.runLine("run --once");
}

test("hold --to me holds a reminder that names only its kind", async () => {
  using host = new Workstation().settings({ dispatch: command, defaults, schedules: { s: TEA } });
  await host.runInProcess(["config", "check"], { stdout: /./ });
  await runAt(host, 0);
  await host.runLine("hold --to me");
  await runAt(host, 1);
  expect(host.rows()).toMatchObject([{ deliver_to: "me", status: "pending", attempt: 0 }]);
});

testMatrix(2, [
  ["tea", "its kind has a route", TEA, { dispatch: { routes: { tea: command } } }],
  ["tea", "defaults.to is not set", TEA, { defaults: {} }],
  ["ann", "it has a to", { ...TEA, to: "ann" }, { dispatch: { routes: { tea: command } } }],
  ["tea", "its kind is left to others", TEA, { dispatch: { routes: { tea: null } } }],
  ["tea", "its kind has a URL", TEA, { dispatch: { http: { to: { tea: HOOK, me: HOOK } } } }],
  ["me", "it has no kind", { every: "1h" }, { dispatch: { routes: { note: command } } }],
  ["note", "only defaults.kind is set", { every: "1h" }, { defaults: { kind: "note" } }],
])("a schedule goes to %s if %s", async (to, _, s, settings) => {
  using host = new Workstation();
  host.settings({ dispatch: command, defaults, schedules: { s }, ...settings });
  await host.runLine("schedules run s");
  expect(host.rows()).toMatchObject([{ deliver_to: to }]);
});

testMatrix(1, [true, false])(
  "a new destination neither repeats nor loses an occurrence, with replace: %p",
  async (replace) => {
    const settings = { dispatch: command, schedules: { s: { ...TEA, replace } } };
    using host = new Workstation().settings(settings);
    await runAt(host, 0);
    await host.runLine("hold --all");
    await runAt(host, 1);

    host.settings({ ...settings, defaults });
    await runAt(host, 1);
    await runAt(host, 2);
    expect(host.rows()).toMatchObject([
      { deliver_to: "tea", status: replace ? "expired" : "pending" },
      { deliver_to: "me", status: "pending" },
    ]);
  },
);

testMatrix(2, [
  ["1d", "Europe/Berlin", false],
  ["6h", "Europe/Berlin", true],
  ["1h", "Europe/Berlin", true],
  ["1d", "UTC", true],
  ["1d", "Europe/London", false],
  ["7d", "Etc/UTC", true],
  ["1d", "utc", true],
  ["48h", "Africa/Abidjan", false],
  ["36h", "Europe/Berlin", true],
  ["2h", "Europe/Berlin", true],
  ["1h", "Asia/Kolkata", true],
  ["30m", "Asia/Kolkata", true],
  ["1h", "Australia/Lord_Howe", true],
  ["3h", "America/Sao_Paulo", true],
])("every: %s with the timezone %s is valid: %p", async (every, timezone, isValid) => {
  const schedules = { s: { ...TEA, every, timezone } };
  using host = new Workstation().settings({ dispatch: command, schedules });
  await host.runInProcess(
    ["config", "check"],
    isValid ? { stdout: /./ } : { code: 78, stderr: /schedules\.s .*timezone.*use cron/ },
  );
});
