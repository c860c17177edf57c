/** The library in processes of its own, on Bun and on several versions of Node and SQLite. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { scratch } from "../support/basics.ts";
import { freshDatabase } from "../fixtures/postgres/database.ts";
import { nodePath, OLDEST_NODE, run, sqlitePath } from "./project.ts";

const RESULT = JSON.stringify({
  outcome: "duplicate",
  delivered: 3,
  dead_letter: 1,
  recorded: [true, false],
  left: [{ status: "dead_letter" }],
});

async function tour(client: string): Promise<string> {
  using dir = scratch();
  return await run([process.execPath, "../fixtures/library_tour.ts", dir.file("a.db"), client]);
}

test.each(["strict", "loose"])("a %s bun:sqlite binds names and counts changes", async (mode) => {
  expect(await tour(mode)).toStartWith(RESULT);
});

test("on Bun, backlogs leave no files open", async () => {
  using dir = scratch();
  const script = "../fixtures/watch_descriptors.ts";
  expect(Number(await run([process.execPath, script, dir.file("")]))).toBeLessThan(5);
});

test("SQLite 3.42 applies retention without octet_length", async () => {
  expect(await tour(sqlitePath("3.42.0"))).toStartWith(RESULT);
});

test("SQLite 3.39 is refused with the version that is needed", async () => {
  const output = await tour(sqlitePath("3.39.4")).catch(String);
  expect(output).toMatch(/OutboxError: .* needs SQLite 3\.41 or later/);
  expect(output).not.toContain("report this bug");
});

describe.each([
  ["Bun", process.execPath],
  [`Node ${OLDEST_NODE}`, nodePath(OLDEST_NODE)],
  ["Node", Bun.which("node") ?? "node"], // it runs without PATH
])("a webhook on %s", (_, binary) => {
  const fixture = (name: string): string => join(import.meta.dir, "../fixtures/http", name);

  /** Returns the last error of a message to each URL, or its status. */
  async function send(targets: object[], env: string[] = []): Promise<string[]> {
    await using db = await freshDatabase();
    const insecure = [
      "NODE_TLS_REJECT_UNAUTHORIZED=0",
      "NODE_USE_ENV_PROXY=1",
      "NODE_NO_WARNINGS=1",
    ];
    const program = [binary, "dist/pinned.js", db.address, JSON.stringify(targets)];
    return JSON.parse(await run(["env", "-i", ...insecure, ...env, ...program]));
  }

  function receiver(tls?: Bun.TLSOptions) {
    const requests: Record<string, string>[] = [];
    const fetch = ({ headers }: Request) => Response.json(requests.push(headers.toJSON()));
    const server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch, ...(tls && { tls }) });
    return { port: server.port, requests, [Symbol.dispose]: () => void server.stop(true) };
  }

  test("verifies the host name at the address that it has checked", async () => {
    const [cert, key] = ["server.crt", "server.key"].map((name) => Bun.file(fixture(name)));
    using server = receiver({ cert, key });
    const hosts = ["hook.example", "other.example", "mixed.example"];
    const targets = [...hosts, `hook.example:${server.port}`].map((it) => ({
      url: `https://${it}`,
    }));
    const port = `HTTPS_PORT=${server.port}`;
    expect(await send(targets, [port, `NODE_EXTRA_CA_CERTS=${fixture("server.crt")}`])).toEqual([
      "delivered",
      expect.stringContaining("for another host name"),
      expect.stringContaining("resolves to a private"),
      "delivered",
    ]);
    expect(await send(targets.slice(0, 1), [port])).toEqual([
      expect.stringContaining("is not trusted"),
    ]);
    const named = ["hook.example", `hook.example:${server.port}`];
    expect(server.requests.map(({ host }) => String(host)).toSorted()).toEqual(named);
  });

  test.each(["HTTP_PROXY", "http_proxy", "ALL_PROXY"])("never uses %s", async (name) => {
    using server = receiver();
    using proxy = receiver();
    const targets = [
      { url: `http://hook.example:${server.port}` },
      { url: `http://127.0.0.1:${server.port}`, allow_private: true },
    ];
    const sent = await send(targets, [`${name}=http://127.0.0.1:${proxy.port}`]);
    expect(sent).toEqual(["delivered", "delivered"]);
    expect(proxy.requests).toEqual([]);
  });

  test("sends a header as UTF-8", async () => {
    using server = receiver();
    const url = `http://hook.example:${server.port}`;
    const [fate] = await send([{ url, headers: { name: "é😀" } }]);
    const names = server.requests.map(({ name = "" }) => Buffer.from(name, "latin1").toString());
    expect(fate).toBe("delivered");
    expect(names).toEqual(["é😀"]);
  });
});
