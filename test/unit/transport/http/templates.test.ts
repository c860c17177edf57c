/** What the settings and a message become on the wire. */
import { afterAll, describe, expect } from "bun:test";
import * as fc from "fast-check";
import { join } from "node:path";
import { cutMiddle, sizeOf } from "../../../../src/core/cut.ts";
import { directory, removeAll, write } from "../../settings/scratch.ts";
import { ID, message, receiver, SEND, transport } from "./receiver.ts";
import { rareTest, test } from "../../../support/matrix.ts";

const server = receiver();
afterAll(() => {
  server[Symbol.dispose]();
  removeAll();
});

/** @returns the request that arrived; throws the error of a message that was not delivered */
async function sent(http: object, body: object | string, env = {}) {
  const json = typeof body === "string" ? body : JSON.stringify(body);
  const outcome = await transport({ url: server.url, ...http }, env).send(
    message("me", json),
    SEND,
  );
  const request = server.requests.pop();
  if (outcome.kind !== "ok" || request === undefined)
    throw new Error(`${request ? "sent" : outcome.kind}: ${"error" in outcome && outcome.error}`);
  const title = Buffer.from(request.headers["title"] ?? "", "latin1").toString();
  return { ...request, title, path: request.url.slice(server.url.length) };
}

const PIECES = [
  ...Array.from("\"\\/&=+%?#@:.;' \r\n\0aé中😀\ud800\u2028"),
  "{id}",
  "${KEY}",
  "$&",
  "%2e",
  "..",
  "e\u0301",
  "🇩🇪",
  "👩‍👩‍👧",
];
const texts = fc.oneof(
  fc.string({ unit: fc.constantFrom(...PIECES), maxLength: 30 }),
  fc.string({ unit: "binary" }),
);

describe("any text stays text", () => {
  const value = "<${KEY}|{text}|{body.text}>";
  const env = { KEY: "{kind}&" };
  const filled = (text: string): string => `<{kind}&|${text}|${text}>`;
  const forAnyText = (check: (text: string) => Promise<void>) =>
    fc.assert(fc.property(texts, check));

  test("in JSON and a header", () =>
    forAnyText(async (text) => {
      const http = { body: { a: [value], b: 1 }, headers: { Title: value } };
      const { body, title } = await sent(http, { text }, env);
      expect(JSON.parse(body)).toEqual({ a: [filled(text)], b: 1 });
      expect(title).toBe(filled(text.toWellFormed()).replace(/\p{Cc}+/gu, " "));
    }));

  test("in a form", () =>
    forAnyText(async (text) => {
      const form = { "a&": value, b: "x y=", c: 1.5, d: false, e: "" };
      const { body, headers } = await sent({ form }, { text }, env);
      expect(headers["content-type"]).toBe("application/x-www-form-urlencoded");
      const fields = body.split("&").map((field) => field.replaceAll("+", " ").split("="));
      expect(fields.map((field) => field.map(decodeURIComponent))).toEqual([
        ["a&", filled(text.toWellFormed())],
        ["b", "x y="],
        ["c", "1.5"],
        ["d", "false"],
        ["e", ""],
      ]);
    }));

  test("in a URL, unless it would change the path", () =>
    forAnyText(async (text) => {
      const sending = sent({ url: `${server.url}/a/{text}/b?q={text}&r=1` }, { text });
      if (text === "" || text.split(/[/\\]/).some((each) => each === "." || each === ".."))
        return expect(sending).rejects.toThrow(/^rejected: \{text\} .* path/);
      const { pathname, searchParams } = new URL((await sending).url);
      const kept = text.toWellFormed();
      expect(pathname.split("/").map(decodeURIComponent)).toEqual(["", "a", kept, "b"]);
      expect([...searchParams].flat()).toEqual(["q", kept, "r", "1"]);
    }));
});

describe("a field of the body", () => {
  const stored = String.raw`{"n": 9007199254740993, "s": "old", "s": "a\"b", "z": null, "e": [ ],
    "list": [ 1.0 , {"k\u00e9y": [true, "],"]} , "x" ], "map": {"0": 7, "@t": 8}}`;
  test.each([
    ["n", "9007199254740993", "9007199254740993"],
    ["s", String.raw`"a\"b"`, 'a"b'],
    ["z", "null", "null"],
    ["list.0", "1.0", "1.0"],
    ["list.1.kéy", '[true, "],"]', '[true,"],"]'],
    ["list.2", '"x"', "x"],
    ["map.0", "7", "7"],
    ["map.@t", "8", "8"],
    ...["no", "no.a", "e.0", "s.0", "n.a", "list.3", "list.00", "list.-1", "list.length"]
      .concat("constructor", "__proto__")
      .map((path) => [path, "null", ""]),
  ])("{body.%s} is %s", async (path, json, text) => {
    const field = `{body.${path}}`;
    const http = { body: { whole: field, inside: `<${field}>` }, headers: { Title: field } };
    const { body, title, headers } = await sent(http, stored);
    expect(body).toBe(`{"whole":${json},"inside":${JSON.stringify(`<${text}>`)}}`);
    expect([title, "title" in headers]).toEqual([text, text !== ""]);
  });

  test("is found in any JSON, however it is spaced", () =>
    fc.assert(
      fc.property(fc.array(fc.jsonValue()), fc.nat(5), fc.nat(2), async (list, at, indent) => {
        const json = JSON.stringify({ list }, null, indent);
        const { body } = await sent({ body: { v: `{body.list.${at}}` } }, json);
        expect(JSON.stringify(JSON.parse(body))).toBe(JSON.stringify({ v: list[at] ?? null }));
      }),
    ));
});

test("only text written in the settings has placeholders", async () => {
  const file = write(join(directory(), "url"), `${server.url}/?{id}\n`);
  const values = ["${V}", "$${text} {kind}", "{x} {created_at}", "{body}"];
  const http = { url: { secret_file: file }, body: { values } };
  const { path, body } = await sent(http, {}, { V: "{text}" });
  expect(path).toBe("/?{id}");
  expect(JSON.parse(body)).toEqual({
    values: ["{text}", "${text} k", "{x} 1970-01-01T00:00:00.000Z", {}],
  });
});

describe("max_text", () => {
  const limits = fc.record({ size: fc.integer({ min: 10, max: 40 }), isBytes: fc.boolean() });

  rareTest("cuts the middle, wherever the text goes", () =>
    fc.assert(
      fc.property(texts, limits, async (given, { size, isBytes }) => {
        const text = given.toWellFormed();
        const unit = isBytes ? "bytes" : "characters";
        const expected = (around: string) =>
          around + cutMiddle(text, { size: size - 2 * sizeOf(around, unit), unit }) + around;
        const max_text = isBytes ? `${size}B` : size;
        const url = `${server.url}/?a=1&q=%C3%A9{text}é&b=2`;
        const http = { max_text, url, headers: { Title: "é{text}é" }, body: { a: "é{text}é" } };
        const request = await sent(http, { text });
        expect(JSON.parse(request.body)).toEqual({ a: expected("é") });
        expect(new URL(request.url).searchParams.get("q")).toBe(expected("é"));
        expect(request.title).toBe(expected("é").replace(/\p{Cc}+/gu, " "));
        const form = await sent({ max_text, form: { a: "é{text}é" } }, { text });
        expect(new URLSearchParams(form.body).get("a")).toBe(expected("é"));
        expect((await sent({ max_text, body: "text" }, { text })).body).toBe(expected(""));
      }),
    ),
  );

  test.each([
    ["{text}", "0123456789", "0123456789"],
    ["{text}", "0123456789a", "01234…789a"],
    ["{text}|{text}", "0123456789", "01…9|01…9"],
    ["{body.text}", "0123456789a", "0123456789a"],
    ["{body.long}: {text}", "hi", "abcdefghi…"],
    ["{text}: {body.long}", "hi", "hi: abcde…"],
    ["{text}: ${KEY}", "hi", "hi…"],
    ["{text}", `a${"\u0301".repeat(99)}`, "…"],
    ["{text}", undefined, '{"lon…jk"}'],
  ])("10 makes %s with %j into %j", async (a, text, expected) => {
    const stored = { text, long: "abcdefghijk" };
    const { body } = await sent({ max_text: 10, body: { a } }, stored, { KEY: "SECRETSECRET" });
    expect(JSON.parse(body)).toEqual({ a: expected });
  });

  test("splits an endless cluster, but no code point", async () => {
    const text = `a${"\u{1d165}".repeat(200)}`;
    const { body } = await sent({ max_text: 201, body: "text" }, { text });
    expect(body).toBe(`${text.slice(0, 99)}…${text.slice(-100)}`);
  });

  test("and form under `to` replace the settings beside it", async () => {
    const to = { me: { max_text: 3, form: { a: "{text}" } } };
    const { body } = await sent({ max_text: 5, body: "text", to }, { text: "abcdef" });
    expect(body).toBe("a=a%E2%80%A6f");
    const reverse = { form: { a: 1 }, to: { me: { body: "text" } } };
    expect((await sent(reverse, { text: "abc" })).body).toBe("abc");
  });
});

describe("a URL", () => {
  test("can have variables and placeholders, and another method", async () => {
    using own = receiver(({ method }) => new Response(method));
    for (const method of ["PUT", "PATCH"]) {
      const http = transport({ method, url: "${BASE}/bot${T}/{id}" }, { BASE: own.url, T: "1:a" });
      expect(await http.send(message(), SEND)).toMatchObject({ report: { head: method } });
      expect(own.requests.pop()?.url).toBe(`${own.url}/bot1:a/${ID}`);
    }
  });

  test.each([
    ["/a/.{text}/b", "."],
    ["/a/{text}%2E", "."],
    ["/a/{text}{text}?q", "."],
    ["/a\\{text}\\b", ".."],
    ["/a/{text}#b", ".."],
    ["/a/topic{text}", ""],
    ["/a/{body.missing}", "x"],
  ])("%s rejects %j", (path, text) =>
    expect(sent({ url: server.url + path }, { text })).rejects.toThrow(/^rejected: .* path/),
  );

  test.each(["${BASE}{text}", "${BASE}:{text}/", "${BASE}@{text}/", "${BASE}/#{text}"])(
    "%s makes messages wait",
    (url) =>
      expect(sent({ url }, { text: "0" }, { BASE: server.url })).rejects.toThrow(
        /^fault: dispatch.http.url can have placeholders only in its path and query/,
      ),
  );

  test.each([
    ["the URL", { url: `${server.url}/?q={text}` }],
    ["the header title", { headers: { Title: "[{text}]" } }],
    ["the header title", { headers: { Title: "{body.text}" } }],
  ])("%s has a limit", (what, http) =>
    expect(sent(http, { text: "é".repeat(8_200) })).rejects.toThrow(
      new RegExp(`^rejected: ${what} would have \\d+ bytes.*max_text`),
    ),
  );
});

test.each([
  [(key: object) => ({ body: { a: [key] } }), '{"a":["new \\"1"]}'],
  [(key: object) => ({ form: { a: key } }), "a=new+%221"],
])("a secret file in a body is awaited, trimmed and read again: %#", async (settings, expected) => {
  const secret_file = join(directory(), "key");
  const http = transport({ url: server.url, ...settings({ secret_file }) });
  expect(await http.send(message(), SEND)).toMatchObject({ kind: "fault" });
  for (const text of ["old", ' new "1\n']) {
    write(secret_file, text);
    await http.send(message(), SEND);
  }
  expect(server.requests.splice(0).at(-1)?.body).toBe(expected);
  expect(http.preview(message())).toHaveProperty("body", expect.stringContaining(secret_file));
});

const PLAIN = "text/plain; charset=utf-8";

test.each([
  [{ body: [{ a: "{text}" }, 1] }, "application/json", '[{"a":"\\"<é>&"},1]'],
  [{ body: "[{kind}] {text} ${V}\n" }, PLAIN, '[k] "<é>& {id}\n'],
  [{ body: "at {created_at}" }, PLAIN, "at 1970-01-01T00:00:00.000Z"],
  [{ body: "[{kind}] {text}", max_text: 6 }, PLAIN, '[k] "…'],
  [{ body: "{text}" }, PLAIN, '"<é>&'],
  [{ body: "{body.text}" }, PLAIN, '"<é>&'],
  [{ body: "{body.absent}" }, PLAIN, ""],
  [{ body: "{body}" }, "application/json", '{"text":"\\"<é>&"}'],
  ...["text/xml; charset=utf-8", "application/soap+xml", "text/html"].map((type) => [
    { body: '<a b="{kind}">{text}</a>', headers: { "Content-Type": type } },
    type,
    '<a b="k">&quot;&lt;é&gt;&amp;</a>',
  ]),
  [
    { body: "<a>{text}</a>", headers: { "Content-Type": "text/plain" } },
    "text/plain",
    '<a>"<é>&</a>',
  ],
] as [object, string, string][])("%j is sent as %s", async (settings, type, body) => {
  using own = receiver();
  const http = transport({ url: own.url, ...settings }, { V: "{id}" });
  await http.send(message("me", JSON.stringify({ text: '"<é>&' })), SEND);
  expect(own.requests).toMatchObject([{ headers: { "content-type": type }, body }]);
});

test("a variable in a text body is a secret", async () => {
  using own = receiver(() => new Response("bad key QQQQ"));
  const http = transport({ url: own.url, body: "${KEY} {text}" }, { KEY: "QQQQ" });
  expect(await http.send(message(), SEND)).toMatchObject({ report: { head: "bad key [hidden]" } });
  expect(http.preview(message())).toMatchObject({ body: "${KEY} hi" });
});

test.each([
  ["<a>{text}</a>", "\u001b[1;31mred\u001b[0m\0\uffff\t", "<a>red\ufffd\ufffd\t</a>"],
  [
    "<a><![CDATA[{text} ${V}]]>{text}</a>",
    "R&D [ok]",
    "<a><![CDATA[R&D [ok] <$&]]>R&amp;D [ok]</a>",
  ],
  ["<a><![CDATA[{text}>]]></a>", "]]>]]", "<a><![CDATA[]]]]><![CDATA[>]]]]><![CDATA[>]]></a>"],
  ["<a><!-- <![CDATA[ {text}-->{text}</a>", "<--", "<a><!-- <![CDATA[ &lt;- - -->&lt;--</a>"],
  ["<a>${V}${UNSET:-&amp;}$${V}{text}</a>", "<![CDATA[", "<a>&lt;$&amp;&amp;${V}&lt;![CDATA[</a>"],
])("%s stays well-formed with %j", async (body, text, xml) => {
  const http = { body, headers: { "Content-Type": "text/xml" } };
  expect((await sent(http, { text }, { V: "<$&" })).body).toBe(xml);
});

test("HTML has no CDATA, so a value is escaped there too", async () => {
  const http = { body: "<![CDATA[{text}]]>", headers: { "Content-Type": "text/html" } };
  expect((await sent(http, { text: "><b>" })).body).toBe("<![CDATA[&gt;&lt;b&gt;]]>");
});

test.each([
  [{ body: "login ${TOK} says {text}" }, "login ${TOK} says hi"],
  [{ body: { a: "${TOK}:${TOK} too" } }, '{"a":"${TOK}:${TOK} too"}'],
  [{ form: { a: "a&b ${TOK} {text}" } }, "a=a%26b+${TOK}+hi"],
])("the preview of %j masks only the variable", (http, body) => {
  const route = transport({ url: server.url, ...http }, { TOK: "s3cr3t-token" });
  expect(route.preview(message())).toMatchObject({ body });
});
