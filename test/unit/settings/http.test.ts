import { afterAll, expect, test } from "bun:test";
import { join } from "node:path";
import { advice } from "../../../src/settings/advice.ts";
import { effectiveSettings } from "../../../src/settings/effective.ts";
import { readSettings } from "../../../src/settings/load.ts";
import { endpointsOf, policyFor } from "../../../src/settings/settings.ts";
import { careful, directory, problems, removeAll, UID, write } from "./scratch.ts";

afterAll(removeAll);

const URL = 'url: "https://a.example"';

test.each([
  ["", "https://a.example/SECRET"],
  ["", "{}"],
  [".url", "{ url: a.example/SECRET }"],
  [".url", '{ url: "file:///SECRET" }'],
  [".url", '{ url: "https://{deliver_to}.example/SECRET" }'],
  [".url", "{ url: { path: SECRET } }"],
  ['."url…"', "{ url:https://a.example/SECRET }"],
  [".method", `{ ${URL}, method: GET }`],
  [".headers.Host", `{ ${URL}, headers: { Host: SECRET } }`],
  [".headers.A", `{ ${URL}, headers: { A: "Bearer $TOKEN" } }`],
  [".body", `{ ${URL}, body: SECRET }`],
  ...["null", "1", '"${SECRET}"', '"a=SECRET&b={text}"', '"a={text}"', '"<a>SECRET{text}</a>"']
    .concat(`'{ "SECRET": "{text}" }'`, `'[{"SECRET":"{text}"}]'`, `'["SECRET","{text}"]'`)
    .map((body) => [".body", `{ ${URL}, body: ${body} }`]),
  ...["application/json", "application/x-www-form-urlencoded", "multipart/form-data"].map(
    (type) => [".body", `{ ${URL}, body: "SECRET {text}", headers: { content-type: ${type} } }`],
  ),
  [".body.a", `{ ${URL}, body: { a: 9007199254740993 } }`],
  ...["{kind}://a/", "https://{id}@a/", "https://a:{id}/", "https://a{id}/", "{deliver_to}/a"]
    .concat("https://{id}/${T}", "https://a/#{id}", "https://a/%2{id}", "https://{body.a}/")
    .map((url) => [".url", `{ url: "${url}SECRET" }`]),
  ...["0", "1", "2.5", "-1", '"2000"', "3B", "4KB", "1GiB", "true", "[1]"].map((limit) => [
    ".max_text",
    `{ ${URL}, max_text: ${limit} }`,
  ]),
  [".form", `{ ${URL}, form: {} }`],
  [".form", `{ ${URL}, form: { a: SECRET }, body: text }`],
  [".form", `{ ${URL}, form: { a: SECRET }, body: text, to: { a: { body: text } } }`],
  [".to.a.form", `{ ${URL}, to: { a: { form: { a: SECRET }, body: text } } }`],
  ...["[SECRET]", "{ b: SECRET }", "null", "{text}", ".inf"].map((value) => [
    ".form.a",
    `{ ${URL}, form: { a: ${value} } }`,
  ]),
  [".success_statuses[0]", `{ ${URL}, success_statuses: [429] }`],
  [".success_statuses", `{ ${URL}, success_statuses: [410] }`],
  [".success_statuses", `{ ${URL}, success_statuses: [302], permanent_statuses: [302] }`],
  ...["{}", "null", "SECRET", "200", "[SECRET]"].map((value) => [
    ".expect",
    `{ ${URL}, expect: ${value} }`,
  ]),
  ['.expect."ok…"', `{ ${URL}, expect: { ok:true } }`],
  ...['"${SECRET}"', ".nan", "9007199254740993"].map((value) => [
    ".to.a.expect.b.c",
    `{ ${URL}, to: { a: { expect: { b: { c: ${value} } } } } }`,
  ]),
  [".sign", `{ ${URL}, sign: [] }`],
  [".tls", `{ ${URL}, tls: { key: SECRET } }`],
  [".to.a", "{ to: { a: { sign: SECRET } } }"],
])("http%s is reported without its value in %s", (name, http) => {
  const found = problems(`dispatch:\n  http: ${http}`);
  expect(found).toEqual([expect.stringContaining(` dispatch.http${name} `)]);
  expect(found.join()).not.toContain("SECRET");
});

test.each(["expect: &a { b: *a }", "body: &a [*a]"])("%s is reported as circular", (http) => {
  const found = problems(`dispatch: { http: { ${URL}, ${http} } }`);
  expect(found).toContainEqual(expect.stringContaining("circular"));
});

function warnings(dispatch: string): string[] {
  const explained = careful(`dispatch: ${dispatch}`);
  return advice(explained, explained.lineOf).map(({ message }) => message);
}

const FORM_TYPE = "headers: { Content-Type: application/x-www-form-urlencoded }";

test.each([
  ["body: { a: { file: SECRET } }", /body.a is sent as JSON.*secret_file/],
  ["body: { secret_file: SECRET }", /body is sent as JSON.*secret_file/],
  ["body: { a: { secretfile: SECRET } }", /body.a is sent as JSON.*secret_file/],
  ["body: { a: { secret-file: SECRET } }", /body.a is sent as JSON.*secret_file/],
  ["body: { a: { secretFile: SECRET } }", /body.a is sent as JSON.*secret_file/],
  [`body: { a: SECRET }, ${FORM_TYPE}`, /Content-Type names a form.*use form/],
  ["form: { a: 1 }, headers: { Content-Type: application/json }", /does not match form/],
  ['body: { a: "SECRET {text} {txet}" }', /body.a sends \{txet\} literally; did you mean \{text\}/],
  ['body: "{text} {txet}"', /body sends \{txet\} literally/],
  [
    'body: "SECRET,{text}", headers: { Content-Type: text/csv }',
    /not escaped for its Content-Type/,
  ],
  ['body: "<a>{text}</a>", headers: { Content-Type: { file: a } }', /not escaped for its Content/],
  ['body: { a: "{text} {price}" }', /\{body.price\} for a field/],
  ['body: { a: "{body.items[0]}", b: "{text}" }', /write a path as/],
  ['body: { a: "{body.a b}", b: "{text}" }', /write a path as/],
  ['body: { a: "{body.}", b: "{text}" }', /write a path as/],
  ['body: { a: "{{text}}" }', /outer braces/],
  ['body: { "{kind}": 1 }', /placeholder in a key/],
  [`form: { a: '{"b":"{text}"}' }`, /not escaped as JSON/],
  ["max_text: 9, to: { a: {}, b: {} }", /http.max_text has no effect/],
  ["body: text, to: { a: { max_text: 9, body: body } }", /to.a.max_text has no effect/],
])("%s gets one warning", (http, warning) => {
  const found = warnings(`{ http: { ${URL}, ${http} }, routes: { a: {} } }`);
  expect(found).toEqual([expect.stringMatching(warning)]);
  expect(found.join()).not.toContain("SECRET");
});

test.each([
  'body: { a: "{created_at} {body.a.0} ${text} {}", b: { secret_file: k }, c: { file: "{id}" } }',
  'body: { a: { secret: "${KEY}" }, b: { secret_id: x }, c: { secret_key: x } }',
  `body: text, ${FORM_TYPE}`,
  `body: "{body.form}", ${FORM_TYPE}`,
  'body: "[{kind}] {text}", max_text: 9',
  'body: "<{kind}> {text}"',
  'max_text: 9, to: { a: {}, b: { headers: { A: "a {text}" } }, c: {} }',
])("%s gets no warning", (http) => {
  expect(warnings(`{ http: { ${URL}, ${http} } }`)).toEqual([]);
});

test("a command gets a warning for a field of the body", () => {
  expect(warnings('{ notify_template: [a, "-t={body.title}"] }')).toEqual([
    expect.stringContaining("passes {body.title} literally"),
  ]);
});

test("config show lists the settings without their secrets", () => {
  const http = `url: "https://a.example/SECRET/{id}", method: PUT, form: { a: SECRET },
    max_text: 4096B, success_statuses: [302], headers: { A: "[{kind}] {body.a}SECRET" }`;
  const shown = effectiveSettings(careful(`dispatch: { http: { ${http} } }`), null);
  const values = shown.map(({ name, value }) => [name.replace("dispatch.http.", ""), value]);
  expect(Object.fromEntries(values)).toMatchObject({
    url: "https://a.example/…",
    method: "PUT",
    headers: ["a: [{kind}] {body.a}[hidden]"],
    body: null,
    form: "a mapping",
    max_text: "4KiB",
    success_statuses: [302],
  });
});

test.each([
  ["expect: { a: { b: 0 } }", "expect", '{"a":{"b":0}}'],
  ["body: [SECRET]", "body", "a JSON list"],
  ['body: "SECRET {text}"', "body", "a text with placeholders"],
])("config show describes %s", (http, key, value) => {
  const shown = effectiveSettings(careful(`dispatch: { http: { ${URL}, ${http} } }`), null);
  expect(shown).toContainEqual({ name: `dispatch.http.${key}`, value, from: "F:1" });
});

test.each(["2", "1.10", "007", "2e3", "-0", "+1", "0x1F", ".inf", "12345678901234567890"])(
  "the number %s in a header stays as it is written",
  async (number) => {
    const shared = `{ ${URL}, headers: { A: ${number} } }`;
    const aliased = `{ ${URL}, to: { a: { headers: &h { A: &n ${number} } }, b: { headers: *h },
      c: { headers: { A: *n } }, d: { headers: { <<: *h } } } }`;
    for (const dispatch of [`http: ${shared}`, `routes: { k: { http: ${aliased} } }`]) {
      const config = write(join(directory(), "settings.yaml"), `dispatch: { ${dispatch} }`);
      const { settings } = await readSettings({ config, env: {}, uid: UID });
      const values = endpointsOf(settings).map(({ headers }) => headers[0]?.[1]);
      const length = dispatch.includes("&") ? 4 : 1;
      expect(values).toMatchObject(Array.from({ length }, () => ({ text: number })));
    }
  },
);

test("a number that a header shares with the body is still a number there", () => {
  const http = `{ ${URL}, body: { headers: &h { A: 1.10 } }, headers: *h }`;
  const [endpoint] = endpointsOf(careful(`dispatch: { http: ${http} }`).settings);
  expect(endpoint?.headers).toMatchObject([["a", { text: "1.10" }]]);
  expect(endpoint?.body).toContainEqual("1.1");
});

test("a section has one transport, which a route inherits or replaces", () => {
  expect(problems(`dispatch: { http: { ${URL} }, notify_template: [a] }`)).toHaveLength(1);
  const routes = "{ a: { notify_template: [a], pace: 0, per_destination: 2 }, b: {} }";
  const { settings } = careful(`dispatch: { http: { ${URL} }, pace: 1s, routes: ${routes} }`);
  const [own, ...inherited] = ["a", "b", "c"].map((kind) => policyFor(settings, kind));
  expect(own).toMatchObject({ notify_template: ["a"], pace: 0, per_destination: 2 });
  expect(own?.http).toBeUndefined();
  for (const policy of inherited)
    expect([policy?.http?.size, policy?.pace]).toEqual([1, undefined]);
});
