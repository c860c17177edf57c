/** HTTP routes that release a25a2cf accepts, and a server that records their raw requests. */
import { expect } from "bun:test";
import { copyFileSync, writeFileSync } from "node:fs";
import { Webhook } from "standardwebhooks";
import { Workstation } from "../support/workstation.ts";
import { runWith, succeed } from "./releases.ts";

const KEY = `whsec_${Buffer.alloc(32, 1).toString("base64")}`;
const FIELDS = "payload deliver_to kind id attempt ack_token body text dedup_key correlation_id";
const WHOLE = Object.fromEntries(FIELDS.split(" ").map((name) => [name, `{${name}}`]));
const LITERAL = ["at {created}", "a {txet}", "{{x}}", "{body[0]}", "$${text}", " ${V} ", " é "];

function routesTo(url: string): Record<string, object> {
  return {
    default: { url },
    text: { url: `${url}/a b/é/../{x-y}/%2e?q={}#f`, body: "text" },
    payload: { url: `${url.replace("//", "//me:pw@")}/\${V}`, body: "payload", sign: KEY },
    whole: { url: { file: "url" }, headers: WHOLE, body: WHOLE },
    literal: {
      url,
      headers: { ...Object.fromEntries(LITERAL.entries()), File: { file: "url" } },
      body: {
        a: LITERAL,
        "{kind}": [1.5, true, null, "", {}, []],
        b: { file: "url" },
        c: "{text}",
      },
    },
    form: {
      url,
      headers: { "Content-Type": "application/x-www-form-urlencoded", "User-Agent": "{kind}" },
      body: { a: "{text}" },
    },
    listed: { body: "text", to: { [url]: { url, body: { a: "{text}" } } } },
    named: { url: "{deliver_to}", allow_private: true },
  };
}

const BODIES = [
  "{}",
  '{ "n": 9007199254740993,\n "text": 1 }',
  JSON.stringify({ text: '"é😀\r\n\0 {id} ${V} $& \\' }),
  JSON.stringify({ text: "long ".repeat(5_000) }),
];

/** Lets each binary deliver a copy of one database. Returns their requests, in order. */
export async function requestsOf(old: string, current: string): Promise<string[][]> {
  const requests: string[] = [];
  using server = Bun.listen<string>({
    hostname: "127.0.0.1",
    port: 0,
    data: "",
    socket: {
      data(socket, chunk) {
        const raw = (socket.data += chunk.toString("latin1"));
        const length = Number(/^content-length: (\d+)/im.exec(raw)?.[1]);
        if (!raw.includes("\r\n\r\n") || raw.length < raw.indexOf("\r\n\r\n") + 4 + length) return;
        requests.push(raw);
        socket.end("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n");
      },
    },
  });
  const url = `http://127.0.0.1:${server.port}`;
  const entries = Object.entries(routesTo(url));
  const routes = Object.fromEntries(entries.map(([kind, http]) => [kind, { http }]));
  using place = new Workstation().settings({ dispatch: { routes } });
  writeFileSync(place.file(".config/outbox/url"), `${url}/{id}?{text}\n`);
  const run = (binary: string) => runWith(binary, place, { V: "{kind}" });
  for (const [kind] of entries)
    for (const body of BODIES)
      await run(old)(["enqueue", "--db=0.db", `--kind=${kind}`, `--to=${url}`, `--body=${body}`]);
  copyFileSync(place.file("0.db"), place.file("1.db"));
  const results: string[][] = [];
  for (const [at, binary] of [old, current].entries()) {
    await succeed(run(binary), `run --once --db=${at}.db`);
    expect(requests).toHaveLength(entries.length * BODIES.length);
    results.push(requests.splice(0).map(withoutTimeOrVersion).toSorted());
  }
  return results;
}

/** The signature covers the time, so it is verified instead of compared. */
function withoutTimeOrVersion(raw: string): string {
  const headers = [...raw.matchAll(/^(webhook-\w+): (.*)/gm)].map(([, name, value]) => [
    name,
    value,
  ]);
  const body = Buffer.from(raw.slice(raw.indexOf("\r\n\r\n") + 4), "latin1");
  if (raw.includes("webhook-signature")) new Webhook(KEY).verify(body, Object.fromEntries(headers));
  return raw.replace(
    /^(webhook-timestamp: |webhook-signature: v1,|user-agent: outbox\/).*/gim,
    "$1",
  );
}
