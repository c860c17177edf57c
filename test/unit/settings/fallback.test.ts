import { expect, test } from "bun:test";
import { effectiveSettings } from "../../../src/settings/effective.ts";
import { careful, explained } from "./scratch.ts";

const SLACK = "http: { url: { file: slack.url } }";
const settings = (alert: string, sms: string, fallback = "{ kind: sms }") =>
  `dispatch:\n  routes:\n    alert: { ${alert}, fallback: ${fallback} }\n    sms: { ${sms} }\n`;

test("a fallback waits five minutes and keeps the destination by default", () => {
  const read = careful(settings(SLACK, "notify_template: [sms]"));
  expect(read.settings.dispatch.routes.get("alert")?.fallback).toEqual({
    kind: "sms",
    to: null,
    after: 300_000,
    sharesTransport: false,
  });
  expect(effectiveSettings(read, null)).toContainEqual({
    name: "dispatch.routes.alert.fallback.kind",
    value: "sms",
    from: "F:3",
  });
});

const TO_PHONE = "{ kind: sms, to: phone }";
const TELEGRAM = `http: { url: "https://t.example/x", body: { chat_id: "{deliver_to}" } }`;
const ROOM = `http: { url: "https://m.example/{deliver_to}/{id}" }`;
const FORM = `http: { url: "https://p.example", form: { user: "@{deliver_to}" } }`;
const BY_ID = `http: { url: "https://m.example/{id}", form: { a: "{body.deliver_to}" } }`;

test.each([
  [settings(ROOM, ROOM), "or set fallback.to"],
  [settings(BY_ID, BY_ID, TO_PHONE), "same receiver"],
  [settings(SLACK, "notify_template: [sms]", "{ kind: alert }"), "same receiver"],
  [settings(SLACK, SLACK), "same receiver"],
  [settings(SLACK, SLACK, TO_PHONE), "same receiver"],
  [settings(SLACK, "http: { url: { file: ./slack.url }, body: text }"), "same receiver"],
  [settings(`http: { url: "\${HOOK}" }`, `http: { url: "\${HOOK}" }`), "same receiver"],
  [settings(TELEGRAM, TELEGRAM), "or set fallback.to"],
  [settings("notify_template: [a]", "notify_template: [a]"), "or set fallback.to"],
  [settings(SLACK, "notify_template: [sms]", "{ kind: smss }"), "no route; did you mean sms?"],
  [settings(SLACK, "timeout: 5s"), "which has no route"],
  [settings(SLACK, "http: { to: { a: { url: 'https://a.example' } } }", TO_PHONE), "not listed"],
  [settings(SLACK, "notify_template: [sms]", "{ to: phone }"), "needs a kind"],
  [settings(SLACK, "notify_template: [sms]", "{ kind: sms, afer: 1m }"), "did you mean after?"],
  [settings(SLACK, "notify_template: [sms]", "{ kind: sms, after: 0 }"), "must be at least"],
  [settings(SLACK, "notify_template: [sms]", "{ kind: ' ' }"), "is blank"],
  [settings(SLACK, "notify_template: [sms]", "sms"), "must be a mapping"],
  ["dispatch:\n  notify_template: [a]\n  fallback: { kind: sms }\n", "same receiver"],
])("refuses %s", (text, why) => {
  const message = explained(text).wrong?.message ?? "";
  expect(message).toContain(why);
  expect(message).toStartWith("F:3:");
});

test.each([
  settings(TELEGRAM, TELEGRAM, TO_PHONE),
  settings(ROOM, ROOM, TO_PHONE),
  settings(FORM, FORM, TO_PHONE),
  settings('http: { url: "${UNSET}/a/{id}" }', 'http: { url: "${UNSET}/b/{id}" }'),
  settings("notify_template: [a]", "notify_template: [a]", TO_PHONE),
  settings("notify_template: [a]", "notify_template: [a], env: { VIA: sms }"),
  "dispatch: { routes: { alert: { notify_template: [a], fallback: { kind: sms } }, sms: null } }",
])("accepts %s", (text) => {
  expect(careful(text).settings.dispatch.routes.get("alert")?.fallback?.kind).toBe("sms");
});

test("routes inherit dispatch.fallback, except those that it leads to", () => {
  const { dispatch } = careful(`dispatch:
  notify_template: [mail]
  fallback: { kind: sms, after: 1m }
  routes:
    sms: { notify_template: [sms] }
    text: { notify_template: [sms] }
    chat: { ${SLACK} }
    quiet: { fallback: null }
`).settings;
  const policies = [["", dispatch.default] as const, ...dispatch.routes];
  expect(policies.filter(([, each]) => each?.fallback).map(([kind]) => kind)).toEqual(["", "chat"]);
});
