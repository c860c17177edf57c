import { afterAll, describe, expect } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Webhook } from "standardwebhooks";
import type { Outcome } from "../../../../src/core/dispatch.ts";
import type { Network } from "../../../../src/transport/http/network.ts";
import { directory, removeAll, write } from "../../settings/scratch.ts";
import { ID, LOOPBACK, message, receiver, SEND, transport } from "./receiver.ts";
import { rareTest, test } from "../../../support/matrix.ts";

afterAll(removeAll);

const keyOf = (byte: number): string => `whsec_${Buffer.alloc(32, byte).toString("base64")}`;
const send = (http: object, env = {}): Promise<Outcome> =>
  transport(http, env).send(message(), SEND);
const fixture = (name: string): string => join(import.meta.dir, "../../../fixtures/http", name);
const pem = (name: string): string => readFileSync(fixture(name), "utf8");

describe("requests", () => {
  test("carry the stored bytes, signed with every key", async () => {
    using server = receiver();
    const stored = '{"n": 9007199254740993,\n"text":"é😀"}';
    const http = transport({ url: server.url, sign: [keyOf(1), "${OLD}"] }, { OLD: keyOf(2) });
    await http.send(message("me", stored), SEND);
    const { body = "", headers = {} } = server.requests[0] ?? {};
    expect(body).toBe(stored);
    expect(headers).toMatchObject({ "webhook-id": ID, "user-agent": "outbox/test" });
    for (const key of [keyOf(1), keyOf(2)])
      expect(new Webhook(key).verify(body, headers)).toMatchObject({ text: "é😀" });
    expect(() => new Webhook(keyOf(3)).verify(body, headers)).toThrow();
  });

  test("keep message text as text in JSON and headers", async () => {
    using server = receiver();
    const text = '"}, é😀\r\nX-Forged: ${KEY} {id}\0\\';
    const body = { a: ["{text}", 1, null, ""], data: "{body}", key: "${KEY}" };
    const http = transport({ url: server.url, body, headers: { Title: "{text}" } }, { KEY: 'k"' });
    await http.send(message("me", JSON.stringify({ text })), SEND);
    const { body: sent = "", headers = {} } = server.requests[0] ?? {};
    expect(JSON.parse(sent)).toEqual({ a: [text, 1, null, ""], data: { text }, key: 'k"' });
    expect(Buffer.from(headers["title"] ?? "", "latin1").toString()).toBe(
      '"}, é😀 X-Forged: ${KEY} {id} \\',
    );
  });
});

describe("responses", () => {
  const failed = { kind: "failed", retryAfterMs: null };
  test.each([
    [[200, 202, 204, 299], null, { kind: "ok" }],
    [[301, 302, 304, 307, 308, 401, 403, 404, 408, 500, 503], null, failed],
    [[500], "7", failed],
    [[410, 413, 415, 422], null, { kind: "rejected" }],
    [[400], null, { kind: "failed", retryAfterMs: null }],
    [[429], null, { ...failed, throttled: true }],
    [[429, 503], "0", { ...failed, throttled: true }],
    [[302, 403, 500], "7", { ...failed, atLeastMs: 7_000 }],
    [[429, 503], "7", { ...failed, throttled: true, retryAfterMs: 7_000 }],
  ])("%j with Retry-After %j", async (statuses, after, expected) => {
    const headers = { location: "/200", ...(after === null ? {} : { "retry-after": after }) };
    using server = receiver(
      ({ url }) => new Response(null, { status: Number(url.slice(-3)), headers }),
    );
    for (const status of statuses) {
      const outcome = await send({ url: `${server.url}/${status}` });
      expect(outcome).toMatchObject({ ...expected, report: { status } });
      expect("throttled" in outcome).toBe("throttled" in expected);
    }
    expect(server.requests).toHaveLength(statuses.length);
  });

  rareTest.each([
    ["is too long", `\r\n${"x".repeat(9_999)}`, "x".repeat(1_024), false],
    ["never ends", "\r\nxx", "xx", false],
    ["breaks off", "Content-Length: 9\r\n\r\n", "", true],
    ["has a bad chunk", "Transfer-Encoding: chunked\r\n\r\nzz\r\n", "", true],
    [
      "is invalid gzip",
      "Content-Encoding: gzip\r\nContent-Length: 2\r\n\r\nxx",
      "(invalid gzip data)",
      true,
    ],
  ])("a 200 whose body %s is delivered", async (_, rest, head, closes) => {
    using server = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: {
        data: (socket) => void socket[closes ? "end" : "write"](`HTTP/1.1 200 OK\r\n${rest}`),
      },
    });
    const outcome = await send({ url: `http://127.0.0.1:${server.port}` });
    expect(outcome).toMatchObject({ kind: "ok", report: { head } });
  });

  test("a timeout or a shutdown ends the attempt", async () => {
    using server = receiver(() => Promise.withResolvers<Response>().promise);
    const http = transport({ url: server.url });
    expect(await http.send(message(), { ...SEND, timeoutMs: 5 })).toMatchObject({
      error: "timed out after 5ms",
    });
    const stop = new AbortController();
    const sending = http.send(message(), { ...SEND, abort: stop.signal });
    stop.abort();
    expect(await sending).toMatchObject(failed);
  });
});

describe("secrets", () => {
  test("are removed from an echo, wherever the limit cuts it", async () => {
    let padding = 0;
    using server = receiver(({ url, headers }) => {
      const echo = [url.replaceAll("/", "\\/"), encodeURIComponent(url), "QQQQ-token"];
      const text = [...echo, headers.get("authorization"), headers.get("x-key")].join(" ");
      return new Response(".".repeat(padding) + text, { status: 404 });
    });
    const url = `${server.url.replace("//", "//me:QQQQ@")}/QQQQ-path?k=QQQQ%2Bquery`;
    const http = transport({ url, headers: { "X-Key": "Bearer ${T}" } }, { T: "QQQQ-token" });
    for (padding = 820; padding < 1_024; padding += 3)
      expect(JSON.stringify(await http.send(message(), SEND))).not.toMatch(/Q|bWU6/);
    expect(server.requests[0]?.headers["authorization"]).toBe(`Basic ${btoa("me:QQQQ")}`);
  });

  test("a missing one stops only its destination, and a file is read again on change", async () => {
    using server = receiver();
    const file = join(directory(), "url");
    const http = transport({ url: server.url, to: { a: {}, me: { url: { file } } } });
    expect([http.check(), http.checkDestination("a")]).toEqual([null, null]);
    for (const name of ["me", "unlisted"])
      expect(await http.send(message(name), SEND)).toMatchObject({
        kind: "fault",
        destinationOnly: true,
      });
    const urls = [`${server.url}/old`, `${server.url}/newer`];
    for (const url of urls) {
      write(file, `\ufeff${url}\r\n`);
      await http.send(message(), SEND);
    }
    expect(server.requests.map(({ url }) => url)).toEqual(urls);
  });

  test.each([
    ["url", { url: "${UNSET}" }],
    ["url", { url: "${BAD}" }],
    ["url", { url: { file: import.meta.dir } }],
    ["sign", { sign: "whsec_QQQQ" }],
    ["headers.A", { headers: { A: "${BAD}" } }],
    ["tls.ca", { tls: { ca: "${BAD}" } }],
    ["tls.key", { tls: { cert: fixture("client.crt"), key: fixture("server.key") } }],
  ])("a bad %s is named, without its value", (name, http) => {
    const fault = transport({ url: "{deliver_to}", ...http }, { BAD: "QQQQ\nQQQQ" }).check();
    expect(fault).toStartWith(`dispatch.http.${name} `);
    expect(fault).not.toContain("QQQQ");
  });
});

describe("TLS", () => {
  const identity = { cert: pem("server.crt"), key: pem("server.key") };
  const ca = fixture("server.crt");

  test("needs the private CA and the client certificate", async () => {
    const mutual = { ca: pem("client.crt"), requestCert: true, rejectUnauthorized: true };
    using server = receiver(undefined, { ...identity, ...mutual });
    const client = { cert: { file: fixture("client.crt") }, key: pem("client.key") };
    const kinds: string[] = [];
    for (const tls of [{ ca, ...client }, { ca }, client])
      kinds.push((await send({ url: server.url, tls })).kind);
    expect(kinds).toEqual(["ok", "failed", "failed"]);
  });

  test("verifies the host name when connecting by address", async () => {
    using server = receiver(undefined, identity);
    const network: Network = {
      resolve: () => Promise.resolve(["11.0.0.1"]),
      fetch: (_, init) => LOOPBACK.fetch(server.url, init),
    };
    const http = transport({ url: "{deliver_to}", tls: { ca } }, {}, network);
    expect((await http.send(message("https://hook.example"), SEND)).kind).toBe("ok");
    expect((await http.send(message("https://other.example"), SEND)).kind).toBe("failed");
    expect(server.requests).toMatchObject([{ headers: { host: "hook.example" } }]);
  });
});
