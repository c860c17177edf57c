/** HTTP routes through the command line. Every URL and proxy is a server that the test started. */
import { expect, setDefaultTimeout } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attemptsOf } from "../../../src/diagnostics/attempt_report.ts";
import { proxyFor } from "../../../src/transport/http/network.ts";
import { receiver } from "../../unit/transport/http/receiver.ts";
import { inProcess } from "../../support/in_process.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const ANY = { stdout: /^/, stderr: /^/ };
/** Only a proxy can accept this URL: the kernel refuses TCP to a multicast address. */
const ELSEWHERE = "http://224.0.0.1/hook";

rareTest(
  "{created_at} is replaced inside a text of a request, and as a whole argument",
  async () => {
    using server = receiver();
    const values = ["{created_at}", "at {created_at}"];
    const http = { url: server.url, headers: { "X-At": "{created_at}" }, body: { values } };
    const notify_template = ["sh", "-c", 'printf "%s\\n" "$@" > args', "sh", "{created_at}"];
    using place = new Workstation().settings({
      dispatch: { http, routes: { command: { notify_template } } },
    });
    for (const kind of ["http", "command"])
      await place.runUnchecked(["enqueue", "--now", "--to=me", `--kind=${kind}`]);
    const [sent, run] = place
      .rows()
      .map((row) => new Date(Math.round(row.created_at * 1e3)).toJSON());
    expect(server.requests.map(({ headers, body }) => [headers["x-at"], body])).toEqual([
      [sent ?? "", JSON.stringify({ values: [sent, `at ${sent}`] })],
    ]);
    expect(place.lines("args")).toEqual([run ?? ""]);
  },
);

test("show has the response, and no output or stored row has a secret", async () => {
  using server = receiver(
    ({ url, headers }) => new Response(`denied ${url} ${headers.get("a")}`, { status: 401 }),
  );
  const http = { url: `${server.url}/SECRET`, headers: { A: "${A}" }, body: { key: "${A}" } };
  using place = new Workstation().settings({ dispatch: { http } });
  await place.enqueue({});
  const env = place.env({ A: "SECRET-token", BUN_CONFIG_VERBOSE_FETCH: "curl" });
  const outputs: unknown[] = [await place.runUnchecked(["run", "--once"], { env })];
  place.ageWaits();
  for (const line of ["test me", "test me --json", "config show", "run --dry-run", "service cron"])
    outputs.push(await inProcess(line.split(" "), { cwd: place.home, env }));
  expect(JSON.stringify([outputs, place.rows(), place.history()])).not.toContain("SECRET");
  expect(await place.runInProcess(["show", "1"], ANY)).toMatch(/attempt 1: HTTP 401 .*\n.*denied/);
});

rareTest("a secret that is echoed with escapes reaches no output and no stored row", async () => {
  const echo = "SECRET\\u002Ba/b= SECRET&#43;a&#x2F;b&equals; SECRET%2ba/b%3D";
  using server = receiver(() => new Response(echo, { status: 401 }));
  const http = { url: server.url, headers: { Authorization: "Bearer SECRET+a/b=" } };
  using place = new Workstation().settings({ dispatch: { http } });
  await place.enqueue({});
  const outputs: unknown[] = [];
  for (const line of ["run --once", "show 1", "show 1 --json", "test me", "test me --json"])
    outputs.push(await inProcess(line.split(" "), { cwd: place.home, env: place.env() }));
  expect(place.row(1).last_error).toBe("HTTP 401: [hidden] [hidden] [hidden]");
  expect(JSON.stringify([outputs, place.rows(), place.history()])).not.toContain("SECRET");
});

rareTest(
  "test --body and a dry run show the request, and the stored message stays whole",
  async () => {
    using server = receiver();
    const form = { key: { file: "key" }, n: "{body.n}", text: "{text}" };
    const http = { url: server.url, method: "PUT", form, max_text: 3 };
    using place = new Workstation().settings({ dispatch: { http } });
    writeFileSync(place.file(".config/outbox/key"), "SECRET", { mode: 0o600 });
    const body = '--body={"n":9007199254740993,"text":"abcd"}';
    const shown = await place.runInProcess(["test", "me", body], { stdout: /method +PUT/ });
    expect(shown).toMatch(/key=file \S+key&n=9007199254740993&text=a%E2%80%A6d/);
    await place.runInProcess(["test", "me", "--body=[]"], { code: 65, stderr: /not an object/ });
    await place.runInProcess(["test", "me", body, "--text=a"], { code: 2, stderr: /--text/ });
    await place.runInProcess(["enqueue", "--kind=k", "--to=me", body], ANY);
    await place.runInProcess(["run", "--dry-run"], { ...ANY, stdout: /HTTP PUT/ });
    await place.run(["run", "--once"]);
    const expected = "key=SECRET&n=9007199254740993&text=a%E2%80%A6d";
    expect(server.requests.map((request) => request.body)).toEqual([expected, expected]);
    expect(place.row(1).payload).toContain('"abcd"');
  },
);

rareTest("status follows the runner's environment, not the shell's", async () => {
  using server = receiver();
  using place = new Workstation().settings({ dispatch: { http: { url: "${HOOK}" } } });
  const env = { HOOK: server.url };
  await place.enqueue({});
  await place.runInProcess(["config", "check"], { ...ANY, stderr: /HOOK/ });
  await place.runInProcess(["service", "cron"], { ...ANY, stderr: /HOOK/ });
  await place.run(["run", "--once"], { code: 78, stderr: /HOOK/ });
  expect(place.row(1).attempt).toBe(0);
  await place.runInProcess(["status"], { code: 1, stdout: /HOOK/ }, { env });
  await place.run(["run", "--once"], ANY, { env });
  await place.enqueue({});
  expect(await place.runInProcess(["status"], ANY)).not.toContain("HOOK");
});

rareTest("a broken destination stops no other, as the dry run predicts", async () => {
  using server = receiver();
  const to = { good: { url: server.url }, bad: { url: { file: "absent" } } };
  using place = new Workstation().settings({ dispatch: { http: { to } } });
  await place.enqueue({ deliver_to: "bad" }, { deliver_to: "good" });
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "typo"], { ...ANY, stderr: /typo/ });
  await place.runInProcess(["config", "check"], { code: 1, stderr: /absent/ });
  const fault = { code: 78, stderr: /absent/ };
  expect(await place.jsonInProcess(["run", "--dry-run"], fault)).toMatchObject([
    { deliver_to: "good" },
  ]);
  await place.run(["run", "--once"], fault);
  expect(place.rows().map(({ attempt }) => attempt)).toEqual([0, 1, 0]);
  await place.runInProcess(["status"], { code: 1, stdout: /absent/ });
  writeFileSync(place.file(".config/outbox/absent"), server.url);
  await place.runUnchecked(["run", "--once"]);
  await place.enqueue({ deliver_to: "bad" });
  expect(await place.runInProcess(["status"], { ...ANY, code: 1 })).not.toContain("absent");
});

test.each([
  ['{"data":{},"errcode":"-1"}', /errcode.*expect under http/],
  ['{"errcode":200,"errmsg":"ok"}', /^$/],
  ["\n<!-- a -->\n<!DOCTYPE html><title>Sign in</title>", /HTML page.*expect/],
  ['{"errcode":0,"data":{"ok":false,"errcode":1},"text":"<html>"}', /^$/],
  ['<?xml version="1.0"?><result>ok</result>', /^$/],
])("test warns about a 200 that looks like a refusal (%#)", async (body, stderr) => {
  using server = receiver(() => new Response(body));
  using place = new Workstation().settings({ dispatch: { http: { url: server.url } } });
  await place.runInProcess(["test", "me"], { stdout: /succeeded: HTTP 200/, stderr });
});

rareTest.each([
  ["X-Api-Key", true],
  ["Idempotency-Key", false],
])("whether the header %s counts as a secret that any URL would get", async (name, isSecret) => {
  const http = { url: "{deliver_to}", headers: { [name]: "shop-{id}" } };
  using place = new Workstation().settings({ dispatch: { http } });
  expect((await place.runLine("config check")).includes("sent to any URL")).toBe(isSecret);
});

test("an errcode fails a test in a 200, and only warns in a 201", async () => {
  const statuses = [200, 201];
  using server = receiver(() => Response.json({ errcode: 310_000 }, { status: statuses.shift() }));
  using place = new Workstation().settings({ dispatch: { http: { url: server.url } } });
  await place.runInProcess(["test", "me"], { code: 1, stdout: /failed: HTTP 200: .*310000/ });
  await place.runInProcess(["test", "me"], { stdout: /succeeded: HTTP 201/, stderr: /errcode/ });
});

test("a 200 that says no fails a test and an attempt, even if no output is stored", async () => {
  using server = receiver(() => new Response('{"ok":false,"error":"channel_not_found"}'));
  const settings = { dispatch: { http: { url: server.url } }, limits: { output: 0 } };
  using place = new Workstation().settings(settings);
  await place.runInProcess(["test", "me"], { code: 1, stdout: /failed: HTTP 200: .*"ok": false/ });
  await place.enqueue({ kind: "chat" });
  await place.runInProcess(["run", "--once"], ANY);
  expect(place.rows()).toMatchObject([{ status: "pending", attempt: 1 }]);
});

test("a response that fails expect is retried, opens the circuit and leads to the fallback", async () => {
  using server = receiver(() => Response.json({ ok: false, error: "invalid_auth" }));
  const chat = { http: { url: server.url, expect: { ok: true } }, fallback: { kind: "spare" } };
  const spare = { http: { url: `${server.url}/spare`, expect: { ok: false } } };
  const dispatch = { circuit: { failures: 2 }, routes: { chat, spare } };
  using place = new Workstation().settings({ dispatch });
  const stdout = /^Test delivery failed: HTTP 200: .*http.expect.*invalid_auth/;
  await place.runInProcess(["test", "me", "--kind=chat"], { code: 1, stdout });
  await place.runInProcess(["test", "me", "--kind=spare"], { stdout: /succeeded/ });
  await place.enqueue({ kind: "chat" }, { kind: "chat", max_attempts: 1 });
  await place.runInProcess(["run", "--once"], ANY);
  expect(place.rows().map(({ status }) => status)).toEqual(["pending", "dead_letter", "delivered"]);
  await place.runInProcess(["status"], { code: 1, stdout: /circuit[^]*invalid_auth/i });
});

test("proxy variables apply, and a SOCKS proxy is not bypassed", async () => {
  using proxy = receiver();
  using place = new Workstation().settings({ dispatch: { http: { url: ELSEWHERE } } });
  const ALL_PROXY = proxy.url.replace("http", "socks5");
  await place.run(["test", "me"], ANY, { env: { HTTP_PROXY: proxy.url } });
  await place.run(["test", "me"], { code: 1, stdout: /SOCKS/ }, { env: { ALL_PROXY } });
  const env = { HTTP_PROXY: proxy.url, NO_PROXY: new URL(ELSEWHERE).hostname };
  await place.run(["test", "me"], { code: 1, stdout: /^Test delivery failed/ }, { env });
  expect(proxy.requests).toHaveLength(1);
});

test.each(["127.0.0.1", "localhost", "127.1"])("a request to %s skips the proxy", async (host) => {
  using server = receiver();
  using proxy = receiver();
  const url = server.url.replace("127.0.0.1", host);
  using place = new Workstation().settings({ dispatch: { http: { url } } });
  await place.run(["test", "me"], ANY, { env: { HTTP_PROXY: proxy.url, ALL_PROXY: proxy.url } });
  expect([proxy.requests.length, server.requests.length]).toEqual([0, 1]);
});

test.each([
  ...["127.9.8.7", "[::1]", "[::ffff:127.0.0.1]", "0.0.0.0", "[::]"].map((host) => [host, false]),
  ...["LOCALHOST.", "app.localhost"].map((host) => [host, false]),
  ...["128.0.0.1", "127.a.example", "localhost.example", "mylocalhost"].map((host) => [host, true]),
])("a request to %s uses the proxy: %p", (host, isUsed) => {
  const proxy = "http://proxy.example/";
  expect(proxyFor(new URL(`https://${host}/`), { HTTPS_PROXY: proxy })).toBe(isUsed && proxy);
});

test.each([
  ["http://me:50%off", "me:50%off"],
  ["me:100%", "me:100%"],
  ["http://me:a%40b", "me:a@b"],
])("a proxy at %s@HOST gets the login %s", async (written, sent) => {
  using proxy = receiver();
  using place = new Workstation().settings({ dispatch: { http: { url: ELSEWHERE } } });
  const env = { HTTP_PROXY: `${written}@${new URL(proxy.url).host}` };
  await place.run(["test", "me"], ANY, { env });
  expect(proxy.requests[0]?.headers["proxy-authorization"]).toBe(`Basic ${btoa(sent)}`);
});

test("the environment can add a root certificate but cannot disable verification", async () => {
  const name = join(import.meta.dir, "../../fixtures/http/server");
  using server = receiver(undefined, {
    cert: readFileSync(`${name}.crt`),
    key: readFileSync(`${name}.key`),
  });
  using place = new Workstation().settings({ dispatch: { http: { url: server.url } } });
  const env = { NODE_TLS_REJECT_UNAUTHORIZED: "0" };
  await place.run(["test", "me"], { code: 1, stdout: /tls\.ca/ }, { env });
  await place.run(["test", "me"], ANY, { env: { NODE_EXTRA_CA_CERTS: `${name}.crt` } });
});

rareTest(
  "an attempt that ends with a status of success_statuses is shown as a success",
  async () => {
    using server = receiver(() => new Response(null, { status: 302, headers: { location: "/" } }));
    const routes = { listed: { http: { url: server.url, success_statuses: [302] } } };
    using place = new Workstation().settings({ dispatch: { http: { url: server.url }, routes } });
    for (const kind of ["listed", "other"]) await place.enqueue({ kind });
    await place.runUnchecked(["run", "--once"]);
    const results = [];
    for (const seq of ["1", "2"]) {
      const { history } = JSON.parse(await place.run(["show", seq, "--json"], ANY));
      results.push(...attemptsOf(history, false).map(({ result }) => result));
    }
    expect(results).toMatchObject([
      { text: "HTTP 302", isSuccess: true },
      { text: "HTTP 302", isSuccess: false },
    ]);
  },
);
