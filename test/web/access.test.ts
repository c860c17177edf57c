/** Who gets an answer from `outbox web`. */
import { afterAll, expect, test } from "bun:test";
import { SAFE_HEADERS } from "../../src/web/access.ts";
import { Workstation } from "../support/workstation.ts";
import { Serving } from "./serving.ts";

const host = new Workstation();
await host.runLine("enqueue --kind note --to confidential");
const web = await Serving.start(host);
afterAll(async () => {
  await web.stop();
  host[Symbol.dispose]();
});

const html = await (await web.ask("")).text();
const FILES = ["", ...html.matchAll(/(?:src|href)="\.\/([^"]*)"/g).map(([, name = ""]) => name)];
const PREVIEW = "api/preview?verb=cancel&id=1";
const DATA = [
  PREVIEW,
  "api/events",
  "api/overview",
  "api/messages",
  "api/message?id=1",
  "api/rows?id=1",
];
const POST = { method: "POST" };

test("the files of the page need no token and hold no data", async () => {
  expect(FILES.length).toBeGreaterThan(1);
  for (const path of FILES) {
    const response = await web.ask(path, { authorization: null, origin: null });
    expect(response.status).toBe(200);
    expect(await response.text()).not.toMatch(new RegExp(`confidential|${web.token}`));
  }
});

test("every response has the content policy, and none has a cookie or lets other sites read it", async () => {
  const answers = await Promise.all([
    ...[...FILES, ...DATA, "nothing", "api/preview"].map((path) => web.ask(path)),
    web.ask(PREVIEW, { authorization: null }),
    web.ask(PREVIEW, { origin: "http://evil.example" }, { method: "OPTIONS" }),
    web.ask("", { host: "evil.example" }),
  ]);
  for (const { headers, body } of answers) {
    await body?.cancel();
    expect(headers.toJSON()).toMatchObject(SAFE_HEADERS);
    expect(headers.get("content-security-policy")).toStartWith("default-src 'none'; ");
    expect(headers.get("content-security-policy")).not.toMatch(/unsafe|\*|:/);
    expect(headers.get("cache-control")).toBe("no-store");
    expect(headers.get("referrer-policy")).toBe("no-referrer");
    expect([...headers.keys()].join(" ")).not.toMatch(/cookie|access-control/);
  }
});

test.each(["evil.example:80", "localhost.evil.example", "127.0.0.1.evil.example", "a@localhost"])(
  "the host %s gets nothing, not even a file",
  async (name) => {
    for (const path of [...FILES, ...DATA])
      expect(await web.status(path, { host: name, origin: `http://${name}` })).toBe(421);
  },
);

test.each(["localhost:9", "127.0.0.1:9", "[::1]:9"])("a tunnel may end at %s", async (name) => {
  expect(await web.status(PREVIEW, { host: name, origin: `http://${name}` })).toBe(200);
});

test("another origin gets nothing, and a change needs an origin", async () => {
  const change = `api/change?plan=${(await web.preview("verb=cancel&id=1")).plan}`;
  for (const origin of ["http://127.0.0.1:9", "http://evil.example", "null"]) {
    for (const path of [...FILES, ...DATA]) expect(await web.status(path, { origin })).toBe(403);
    expect(await web.status(change, { origin }, POST)).toBe(403);
  }
  expect(await web.status(change, { origin: null }, POST)).toBe(403);
  expect(await web.status(change, { authorization: null }, POST)).toBe(401);
  expect(await web.status(change)).toBe(404);
  expect(await web.status(PREVIEW, { origin: null, "sec-fetch-site": "same-site" })).toBe(403);
  expect(host.row(1).status).toBe("pending");
});

test.each(DATA)("%s takes the token as a header, and in no other way", async (path) => {
  const { token } = web;
  const answers = await Promise.all([
    ...[null, "Bearer", `Bearer ${token}0`, `Bearer ${token.slice(0, -1)}`].map((authorization) =>
      web.ask(path, { authorization }),
    ),
    web.ask(path, { authorization: null, cookie: `token=${token}` }),
    web.ask(`${path}${path.includes("?") ? "&" : "?"}token=${token}`, { authorization: null }),
  ]);
  for (const answer of answers)
    expect([answer.status, await answer.json()]).toEqual([
      401,
      { error: expect.stringContaining("invalid token") },
    ]);
});

test("the token is new at each start, and is printed once", async () => {
  await using other = await Serving.start(host);
  expect(other.address).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/#[0-9a-f]{32}$/);
  expect(await other.status(PREVIEW, { authorization: `Bearer ${web.token}` })).toBe(401);
  expect(await other.stop()).toEqual({ code: 0, stdout: `${other.address}\n`, stderr: "" });
});

test.each(["..%2f..%2fetc/passwd", "app.tsx", "constructor"])("%s is no file", async (path) => {
  expect(await web.status(path)).toBe(404);
});

test("a large body is refused", async () => {
  const init = { ...POST, body: "x".repeat(5_000), keepalive: false };
  expect(await web.status("api/change", {}, init)).toBe(413);
});

test.each([
  ["verb=run", 'verb "run"'],
  ["verb=run&schedule=a&db=other.db", "nothing else"],
  ["verb=constructor", "unknown verb"],
  ["verb=purge", "filter or --all"],
  ["verb=purge&source=default", "filter or --all"],
  ["verb=hold", "requires --to"],
  ["verb=hold&all&for=0", "--for"],
  ["verb=purge&all&db=other.db", 'not accept "db"'],
  ["verb=purge&all&config=other.yaml", 'not accept "config"'],
  ["verb=purge&all&force", 'not accept "force"'],
  ["verb=purge&all=no", 'all cannot be "no"'],
  ["verb=hold&to=a&to=b", "once"],
  ["verb=hold&all&to=a", "cannot be combined"],
  ["verb=purge&all&constructor=1", 'not accept "constructor"'],
  ["verb=purge&all&__proto__=1", 'not accept "__proto__"'],
  ["verb=purge&to=", 'to cannot be ""'],
  ["verb=purge&to=a%00", "to cannot be"],
  ["verb=purge&id=--all", "invalid message ID"],
  ["verb=purge&id=--db=other:1", "invalid message ID"],
  ["verb=purge&id=1&to=a", "combined with a filter"],
  ["verb=purge&id=shop:1", 'source "shop"'],
  ["verb=retry&status=delivered", "--status delivered"],
])("%s is refused", async (query, why) => {
  const response = await web.ask(`api/preview?${query}`);
  expect(await response.json()).toEqual({ error: expect.stringContaining(why) });
  expect(response.status).toBe(400);
});

test("--read-only shows the command, and refuses on the server", async () => {
  await using wall = await Serving.start(host, ["--read-only"]);
  const shown = { command: "outbox purge 1", isReadOnly: true, plan: null };
  expect(await wall.preview("verb=purge&id=1")).toMatchObject(shown);
  expect(await wall.status("api/change?plan=null", {}, POST)).toBe(403);
});

test("a proxy may pass on its name and its path, or not", async () => {
  const flags = ["--socket", host.file("web.sock"), "--origin", "https://example.org/ops/outbox"];
  await using proxied = await Serving.start(host, flags);
  expect(proxied.address).toBe("https://example.org/ops/outbox/");
  const headers = { host: "example.org", origin: "https://example.org", authorization: null };
  for (const path of [...FILES, PREVIEW]) {
    expect(await proxied.status(`ops/outbox/${path}`, headers)).toBe(200);
    expect(await proxied.status(path, { ...headers, host: "localhost" })).toBe(200);
    expect(await proxied.status(path, { ...headers, origin: "http://example.org" })).toBe(403);
    expect(await proxied.status(path, { ...headers, host: "evil.example" })).toBe(421);
  }
  const moved = await proxied.ask("ops/outbox?id=1", headers);
  expect(moved.headers.get("location")).toBe("/ops/outbox/?id=1");
});
