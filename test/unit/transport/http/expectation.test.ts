import { expect } from "bun:test";
import { brotliCompressSync, gzipSync } from "node:zlib";
import type { Outcome } from "../../../../src/core/dispatch.ts";
import { message, receiver, SEND, transport } from "./receiver.ts";
import { rareTest, test } from "../../../support/matrix.ts";

const OK = { expect: { ok: true } };
const MIB = 1_048_576;

/** Returns `ok`, or the kind and the error. The transport stores 1 KiB of a response. */
async function resultOf(response: Response, http: object = OK, send = SEND): Promise<string> {
  using server = receiver(() => response);
  return summaryOf(await transport({ url: server.url, ...http }).send(message(), send));
}

function summaryOf(outcome: Outcome): string {
  return outcome.kind === "ok" ? "ok" : `${outcome.kind} ${outcome.error}`;
}

test.each([
  ['{"ok":true}', '{"warning":"x","ok":true}', true],
  ['{"ok":true}', '{"ok":false}', false],
  ['{"ok":true}', '{"ok":"true"}', false],
  ['{"ok":true}', '{"data":{"ok":true}}', false],
  ['{"ok":true}', '[{"ok":true}]', false],
  ['{"ok":true}', "null", false],
  ['{"code":0}', '{"code":0.0}', true],
  ...['"0"', "false", "null", "[]", '""'].map((code) => ['{"code":0}', `{"code":${code}}`, false]),
  ['{"a":{"b":"é"}}', '{"a":{"c":1,"b":"\\u00e9"}}', true],
  ['{"a":{"b":"é"}}', '{"a":null}', false],
  ['{"a":{}}', '{"a":[]}', false],
  ['{"error":null}', '{"error":null}', true],
  ['{"error":null}', "{}", false],
  ['{"errors":[]}', '{"errors":[]}', true],
  ['{"errors":[]}', '{"errors":["x"]}', false],
  ['{"a":[{"b":1},2]}', '{"a":[{"b":1,"c":1},2]}', true],
  ['{"a":[1,2]}', '{"a":[2,1]}', false],
  ['{"a":[1]}', '{"a":{"0":1,"length":1}}', false],
  ['{"a":{"length":0}}', '{"a":[]}', false],
  ['{"__proto__":{}}', "{}", false],
  ['{"__proto__":{"a":1}}', '{"__proto__":{"a":1}}', true],
] as [string, string, boolean][])("expect %s and the response %s: %p", async (json, body, isOk) => {
  expect(await resultOf(new Response(body), { expect: JSON.parse(json) })).toBe(
    isOk ? "ok" : `failed HTTP 200: the response does not match http.expect: ${body}`,
  );
});

test.each([
  [200, '\ufeff{"ok":true}', "ok"],
  [200, "<p>Sign in", "failed HTTP 200: the response is not JSON: <p>Sign in"],
  [200, "", "failed HTTP 200: the response is empty"],
  [204, null, "failed HTTP 204: the response is empty"],
  [200, "[".repeat(MIB), `failed HTTP 200: the response is not JSON: ${"[".repeat(200)}…`],
  [409, '{"ok":true}', "ok"],
  [409, "{}", "failed HTTP 409: the response does not match http.expect: {}"],
  [500, '{"ok":true}', 'failed HTTP 500: {"ok":true}'],
  [400, '{"ok":false}', 'failed HTTP 400: {"ok":false}'],
  [307, "", expect.stringMatching(/^failed HTTP 307: redirect/)],
])("status %d (%#)", async (status, body, result) => {
  const response = new Response(body, { status, headers: { location: "/b" } });
  expect(await resultOf(response, { ...OK, success_statuses: [409] })).toEqual(result);
});

test.each([
  ["identity", (text: string) => Buffer.from(text)],
  ["gzip", (text: string) => gzipSync(text, { level: 0 })],
  ["br", (text: string) => brotliCompressSync(text)],
])("1 MiB is read in the encoding %s, and no more", async (encoding, encode) => {
  const response = (bytes: number): Response =>
    new Response(encode(`{"a":"${"x".repeat(bytes - 18)}","ok":true}`), {
      headers: { "content-encoding": encoding },
    });
  expect(await resultOf(response(MIB))).toBe("ok");
  expect(await resultOf(response(MIB + 1))).toMatch(/^failed HTTP 200: .* than 1 MiB: \{"a":"x/);
});

/** Sends the first part at once, and the rest when it is ready. */
function streamed(first: string, rest: Promise<string> = new Promise(() => {})): Response {
  return new Response(async function* () {
    yield first;
    yield await rest;
  });
}

rareTest.concurrent("a body gets more than the second that it has without expect", async () => {
  const rest = Bun.sleep(1_200).then(() => "true}");
  expect(await resultOf(streamed('{"ok":', rest))).toBe("ok");
});

rareTest.concurrent.each([
  ['{"ok":', 'failed HTTP 200: the response is incomplete (timed out after 1s): {"ok":'],
  ['{"ok":true}', "ok"],
])("a body that stalls after %s ends with the timeout", async (first, result) => {
  expect(await resultOf(streamed(first), OK, { ...SEND, timeoutMs: 1_000 })).toBe(result);
});

test("secrets are hidden in the quote, also where it is cut, but not from the comparison", async () => {
  const http = { headers: { Key: "QQQQ+token" }, expect: { key: "QQQQ+token" } };
  expect(await resultOf(Response.json({ key: "QQQQ+token" }), http)).toBe("ok");
  for (const length of [0, 190, 1_010, 1_014]) {
    using server = receiver(() => new Response(`{"a":"${".".repeat(length)}QQQQ\\u002Btoken"}`));
    const outcome = await transport({ url: server.url, ...http }).send(message(), SEND);
    expect(summaryOf(outcome)).toStartWith("failed HTTP 200");
    expect(JSON.stringify(outcome)).not.toContain("Q");
  }
});

test("a destination's expect replaces the shared one", async () => {
  using server = receiver(() => Response.json({ errcode: 0 }));
  const to = { shared: {}, own: { expect: { errcode: 0 } } };
  const http = transport({ url: server.url, ...OK, to });
  expect((await http.send(message("shared"), SEND)).kind).toBe("failed");
  expect((await http.send(message("own"), SEND)).kind).toBe("ok");
});

const SAYS_NO = expect.stringMatching(/^failed HTTP 200: the response says "ok": false: /);
const HAS_ERRCODE = expect.stringMatching(
  /^failed HTTP 200: the response has an error in "errcode"/,
);
const NO_DEVICES = '{"info":"no active devices to send to","status":1}';

test.each([
  ['{"ok":false,"error":"bad token"}', SAYS_NO],
  ['\ufeff {\n "data": {"a": ["}"]},\n "ok": false\n}', SAYS_NO],
  [`{"data":"${"x".repeat(100_000)}","ok":false}`, SAYS_NO],
  [`{"ok":false,"data":"${"x".repeat(2 * MIB)}"}`, SAYS_NO],
  ['{"ok":false,"err', SAYS_NO],
  ['{"ok":false', SAYS_NO],
  [NO_DEVICES, `failed HTTP 200: Pushover has no active device for the user: ${NO_DEVICES}`],
  ['{"errcode":310000,"errmsg":"keywords not in content"}', HAS_ERRCODE],
  ['{"data":{}, "errcode": -1}', HAS_ERRCODE],
  ['{"errcode":93000', HAS_ERRCODE],
  ['{"errcode":0,"errmsg":"ok"}', "ok"],
  ['{"errcode":200,"errmsg":"ok"}', "ok"],
  ['{"errcode":"0"}', "ok"],
  ['{"errcode":"E42"}', "ok"],
  ['{"errcode":null,"data":{"errcode":1}}', "ok"],
  ['{"status":1,"request":"no active devices"}', "ok"],
  ['{"status":1,"info":"queued"}', "ok"],
  ['{"info":"no active devices"}', "ok"],
  ['{"data":{"ok":false},"text":"\\"ok\\":false"}', "ok"],
  ['[{"ok":false}]', "ok"],
  ['{"ok":"false"}', "ok"],
  ['{"ok":0,"success":false,"error":"x"}', "ok"],
  ['{"\\x":1}', "ok"],
])("without expect, only a known refusal fails a 200 (%#)", async (body, result) => {
  expect(await resultOf(new Response(body), {})).toEqual(result);
});

test.each([201, 202, 207])("a %d may return a record that looks like a refusal", async (status) => {
  for (const record of ['{"id":7,"ok":false}', '{"id":7,"errcode":5}', NO_DEVICES])
    expect(await resultOf(new Response(record, { status }), {})).toBe("ok");
  expect(await resultOf(Response.json({ ok: false }, { status }))).toContain("http.expect");
});

test("expect overrules an errcode", async () => {
  const response = (): Response => Response.json({ errcode: 1, saved: true });
  expect(await resultOf(response(), { expect: { saved: true } })).toBe("ok");
  expect(await resultOf(response(), { expect: { errcode: 0 } })).toContain("http.expect");
});

test("expect and success_statuses overrule a false ok, but not a missing device", async () => {
  const refusal = (status: number): Response => Response.json({ ok: false, id: 1 }, { status });
  expect(await resultOf(refusal(200), { expect: { id: 1 } })).toBe("ok");
  expect(await resultOf(refusal(409), { success_statuses: [409] })).toBe("ok");
  expect(await resultOf(new Response(NO_DEVICES), { expect: { status: 1 } })).toContain("device");
});

rareTest.concurrent("a slow JSON response is awaited, because it may be a refusal", async () => {
  const response = streamed(
    '{"ok":',
    Bun.sleep(1_200).then(() => "false}"),
  );
  response.headers.set("content-type", "application/json");
  expect(await resultOf(response, {})).toEqual(SAYS_NO);
});
