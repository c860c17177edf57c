/** A loss raises an alert without any setting for that, if the alert can reach the user. */
import { expect } from "bun:test";
import { rareTest, test } from "../../support/matrix.ts";
import { DISPATCH, Workstation } from "../../support/workstation.ts";

const ME = { defaults: { to: "me" } };
const HOOK = { url: "https://a.example/hook" };

async function alertsTo(home: Workstation): Promise<unknown> {
  const rows = await home.jsonInProcess(["config", "show"]);
  return rows.find(({ name }) => name === "alerts.to")?.value;
}

test("with the settings of init, an expiry raises an alert", async () => {
  using home = new Workstation();
  await home.runLine("init");
  await home.runLine("enqueue --text milk --expires-in 1h");
  home.aheadS = 7_200;
  await home.runLine("run --once");
  expect(home.lines("messages.txt").join()).toContain("expired");
});

test.each([
  [{}, ["me"]],
  [{ alerts: { on: [] } }, []],
])("with defaults.to and %j, a dead letter alerts %j", async (more, destinations) => {
  using home = new Workstation().settings({ ...ME, dispatch: DISPATCH, ...more });
  await home.runLine("enqueue --kind k --to bad");
  await home.runLine("run --once");
  const alerts = home.rows().filter(({ kind }) => kind === "dead_letter");
  expect(alerts.map(({ deliver_to }) => deliver_to)).toEqual(destinations);
});

rareTest.each([
  ["me", { ...ME, dispatch: { http: HOOK } }],
  ["me", { ...ME, dispatch: { http: { to: { me: HOOK } } } }],
  ["me", { ...ME, dispatch: { routes: { dead_letter: DISPATCH } } }],
  ["ops", { ...ME, dispatch: DISPATCH, alerts: { to: "ops" } }],
  [null, { ...ME, dispatch: DISPATCH, alerts: { to: "ops", on: [] } }],
  [null, { dispatch: DISPATCH }],
  [null, { defaults: { to: "customer" }, dispatch: DISPATCH }],
  [null, ME],
  [null, { ...ME, dispatch: { routes: { note: DISPATCH } } }],
  [null, { ...ME, dispatch: { ...DISPATCH, routes: { dead_letter: null } } }],
  [null, { ...ME, dispatch: { http: { to: { team: HOOK } } } }],
  [null, { ...ME, dispatch: { http: { url: "{deliver_to}" } } }],
])("alerts go to %p with %j", async (to, settings) => {
  using home = new Workstation().settings(settings);
  expect(await alertsTo(home)).toBe(to);
});

rareTest("init --agents does not recommend alerts that are turned off", async () => {
  using home = new Workstation().settings({ ...ME, dispatch: DISPATCH, alerts: { on: [] } });
  expect(await home.runLine("init --agents")).not.toMatch(/^alerts:/m);
});
