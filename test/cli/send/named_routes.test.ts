/** A single `--to` selects the route of that name. */
import { expect } from "bun:test";
import { rareTest, testMatrix } from "../../support/matrix.ts";
import { TERMINAL, Workstation } from "../../support/workstation.ts";

const noting = (name: string, ...more: string[]) => ({
  notify_template: ["sh", "-c", `echo ${name} >> got`, ...more],
});
const URL = "http://127.0.0.1:1/hook";

function station(more: object = {}): Workstation {
  return new Workstation().settings({
    defaults: { kind: "memo", to: "me" },
    dispatch: {
      ...noting("default"),
      routes: {
        slack: noting("slack"),
        hook: { http: { url: URL, body: "payload" } },
        slow: { timeout: "1m" },
        theirs: null,
        mail: noting("mail", "{deliver_to}"),
        seat: noting("$OUTBOX_DELIVER_TO"),
        chat: { http: { url: URL, body: { chat: "{deliver_to}" } } },
        any: { http: { url: "{deliver_to}" } },
        listed: { http: { to: { listed: { url: URL } } } },
        note: noting("note"),
        dead_letter: noting("alerts"),
        revival_ping: noting("pings"),
        ...more,
      },
    },
  });
}

testMatrix(4, [
  ["send --to slack hi"],
  ["enqueue --now --to slack --text hi"],
  ["exec --to slack --always -- true"],
  ["test slack"],
  ["send --to slack --to slack hi"],
])("%s takes the route slack", async (line) => {
  using home = station();
  expect(await home.sh(`outbox ${line}`)).toMatchObject({ code: 0, stderr: "" });
  expect(home.lines("got")).toEqual(["slack"]);
});

rareTest.each([
  ["--to hook", "hook", false],
  ["--to slack --kind other", "other", false],
  ...["slow", "note", "dead_letter", "revival_ping", "Slack"].map((name) => [
    `--to ${name}`,
    "memo",
    false,
  ]),
  ...["mail", "seat", "chat", "any", "listed", "theirs", "me,slack"].map((name) => [
    `--to ${name}`,
    "memo",
    true,
  ]),
  ["--to slack --to me", "memo", true],
])("%s gives the kind %s", async (flags, kind, warns) => {
  using home = station();
  const warned = async (line: string, terminal = {}) =>
    (await home.runLine(`${line} ${flags}`, { terminal })).includes("does not select the route");
  const enqueue = "enqueue --delay 1h --text hi";
  const warnings = [
    await warned("send --in 1h hi"),
    await warned(enqueue, TERMINAL),
    await warned(enqueue),
  ];
  expect(warnings).toEqual([warns, warns, false]);
  expect(new Set(await home.listField("kind"))).toEqual(new Set([kind]));
});

rareTest("a destination that the default kind's route lists keeps that route", async () => {
  using home = station({ memo: { http: { to: { slack: { url: URL } } } } });
  expect(await home.runLine("send --in 1h --to slack hi")).toBe("");
  expect(home.rows()).toMatchObject([{ kind: "memo", deliver_to: "slack" }]);
});

rareTest("enqueue needs no default kind for it, and a batch selects no route", async () => {
  using home = new Workstation().settings({ dispatch: { routes: { slack: noting("slack") } } });
  await home.runLine("enqueue --to slack");
  await home.runLine("enqueue --to slack --batch -", { stdin: "{}", code: 65 });
  expect(home.rows()).toMatchObject([{ kind: "slack", deliver_to: "slack" }]);
});

rareTest.each([
  ["in that route", "dispatch:\n  routes:\n    slack: { notify_tmplate: [a] }\n"],
  ["in the syntax", "dispatch:\n  routes:\n    slack: { notify_template: [a }\n"],
])("a typo %s does not send its messages elsewhere", async (_, broken) => {
  using home = station();
  await home.runLine("run --once");
  home.settingsText(broken);
  for (const line of ["send --to slack hi", "enqueue --to slack", "exec --to slack -- false"])
    await home.sh(`outbox ${line}`);
  expect(home.rows().map(({ kind }) => kind)).toEqual(["slack", "slack", "slack"]);
});

rareTest("neither does a typo in a route that was never valid", async () => {
  using home = new Workstation().settings({
    dispatch: { routes: { slack: { notify_tmplate: ["a"] } } },
  });
  await home.runLine("send --to slack hi");
  expect(home.rows()).toMatchObject([{ kind: "slack" }]);
});

const USUAL = "dispatch:\n  routes:\n    note:\n      http:\n        to:\n          ops: {}\n";

rareTest.each([
  ["broken YAML", `${USUAL}    # a comment\n\n    "log": { notify_template: [tee }\n`],
  ["a second dispatch", `${USUAL}dispatch:\n  routes:\n    log:\n      notify_template: [tee]\n`],
  ["a second routes", `${USUAL}  routes: # mine\n    log:\n      notify_template: [tee]\n`],
])("nor does %s around a new route, and a destination stays one", async (_, broken) => {
  using home = new Workstation();
  await home.runLine("init");
  await home.runLine("run --once");
  home.settingsText(broken);
  for (const name of ["log", "ops", "http", "me"]) await home.runLine(`send --to ${name} hi`);
  expect(home.rows().map(({ kind }) => kind)).toEqual(["log", "note", "note", "note"]);
});

rareTest("on a terminal, send points out a misspelled route", async () => {
  using home = station();
  expect(await home.runLine("send --to slak hi")).toBe("");
  const send = (name: string) => home.runLine(`send --to ${name} hi`, { terminal: TERMINAL });
  expect(await send("slak")).toContain("no route is named slak; did you mean --to slack?");
  expect(await send("slack")).toBe("Message 3 was sent to slack through the route slack (sh).");
});
