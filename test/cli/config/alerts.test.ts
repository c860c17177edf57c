/** `config check` warns if alerts depend on the URL whose failure they should report. */
import { expect, test } from "bun:test";
import { Workstation } from "../../support/workstation.ts";

const via = (url: string) => ({ http: { url } });
const [A, B] = [via("https://a.example/hook"), via("https://b.example/hook")];
const COMMAND = { notify_template: ["true"] };

async function warns(settings: object): Promise<boolean> {
  using place = new Workstation().settings(settings);
  const [{ warnings } = {}] = await place.jsonInProcess(["config", "check"]);
  return /:\d+: alerts\.to: .*only URL.*dispatch\.routes\.dead_letter/.test(String(warnings));
}

test.each([
  [true, A],
  [true, via("https://a.example/{deliver_to}")],
  [true, { ...A, routes: { dead_letter: via("https://A.example:443/hook") } }],
  [true, { ...A, routes: { ping: COMMAND, other: null } }],
  [true, { http: { to: { me: A.http, team: A.http } } }],
  [true, { ...A, routes: { sms: COMMAND, k: { fallback: { kind: "sms" } } } }],
  [false, COMMAND],
  [false, { ...A, routes: { dead_letter: COMMAND } }],
  [false, { ...A, routes: { dead_letter: B } }],
  [false, { ...A, routes: { dead_letter: null } }],
  [false, { ...COMMAND, routes: { dead_letter: A } }],
  [false, { ...A, fallback: { kind: "sms" }, routes: { sms: COMMAND } }],
  [false, { http: { to: { me: A.http, team: B.http } } }],
])("the warning is %p for %j", async (expected, dispatch) => {
  expect(await warns({ dispatch, alerts: { to: "me" } })).toBe(expected);
});

test("there is no warning without alerts, or if each message names its own URL", async () => {
  expect(await warns({ dispatch: A })).toBe(false);
  expect(await warns({ dispatch: via("{deliver_to}"), alerts: { to: A.http.url } })).toBe(false);
});
