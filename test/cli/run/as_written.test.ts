/** A request has the numbers of the settings as they are written, or `config check` warns. */
import { expect, test } from "bun:test";
import { receiver } from "../../unit/transport/http/receiver.ts";
import { Workstation } from "../../support/workstation.ts";

test.each([
  [
    "form: { To: +15550100123, zip: 01234, n: -007, x: +1.50 }",
    "To=%2B15550100123&zip=01234&n=-007&x=%2B1.50",
    [],
  ],
  [
    "to: { me: { form: { a: &a 000000000000000000001, b: *a } } }",
    "a=000000000000000000001&b=000000000000000000001",
    [],
  ],
  [
    "form: { a: 0xFF0000, b: 1e3, c: 0.5, d: 0 }",
    "a=16711680&b=1000&c=0.5&d=0",
    ["form.a", "form.b"],
  ],
  [
    "body: { a: 00420, b: [1, 1712345678.123400] }",
    '{"a":"00420","b":[1,1712345678.1234]}',
    ["body.b[1]"],
  ],
  [
    "body: [{ to: [+15550100, { zip: 01234 }], headers: { n: 2 }, plain: [0, 0.5, -0.5, -7, 100] }]",
    '[{"to":["+15550100",{"zip":"01234"}],"headers":{"n":2},"plain":[0,0.5,-0.5,-7,100]}]',
    [],
  ],
  [
    "to: { me: { body: { a: &a { to: +15550100 }, b: *a, c: { <<: *a } } } }",
    '{"a":{"to":"+15550100"},"b":{"to":"+15550100"},"c":{"to":"+15550100"}}',
    [],
  ],
])("%s", async (written, sent, warned) => {
  using server = receiver();
  using place = new Workstation().settingsText(
    `dispatch:\n  http:\n    url: ${server.url}\n    ${written}\nschedules:\n  s: { every: 1d, kind: k, to: me, body: { n: 1.10 } }\n`,
  );
  await place.enqueue({ deliver_to: "me" });
  await place.runInProcess(["run", "--once"]);
  expect(server.requests.map(({ body }) => body)).toEqual([sent]);
  const lines = [...warned, "schedules.s.body.n"].map(
    (name) => `.*${name.replace("[", "\\[")} is a number .*\n`,
  );
  await place.runInProcess(["config", "check"], {
    stdout: /./,
    stderr: RegExp(`^${lines.join("")}$`),
  });
});

test("a schedule's body keeps a leading + or zero", async () => {
  const body = "{ to: +15550100, at: [{ zip: 01234 }], n: 7 }";
  using place = new Workstation().settingsText(
    `dispatch: { notify_template: [cat] }\nschedules:\n  s: { every: 1d, kind: k, to: me, body: ${body} }\n`,
  );
  await place.runInProcess(["config", "check"], { stdout: /ok/ });
  await place.runLine("schedules run s");
  expect(JSON.parse(place.row(1).payload).body).toEqual({
    to: "+15550100",
    at: [{ zip: "01234" }],
    n: 7,
  });
});
