/** Runs the tests of requests and responses again, through the adapter of the library. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { hostNetwork } from "../../../../src/transport/http/network.ts";
import { nodeNetwork } from "../../../../src/transport/http/node_network.ts";
import { message, receiver, SEND, transport, useAdapter } from "./receiver.ts";

afterAll(() => useAdapter(hostNetwork));

describe.each(["send", "responses", "expectation", "templates"])("node:http: %s", (name) => {
  beforeAll(() => useAdapter(nodeNetwork));
  require(`./${name}.test.ts?node`);
});

describe.each([
  ["fetch", hostNetwork],
  ["node:http", nodeNetwork],
])("%s", (_, adapter) => {
  beforeAll(() => useAdapter(adapter));

  function answering(response: string) {
    const server = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: { data: (socket) => void socket.write(response) },
    });
    const http = transport({ url: `http://127.0.0.1:${server.port}` });
    return {
      send: () => http.send(message(), SEND),
      [Symbol.dispose]: () => server.stop(true),
    };
  }

  test.each([
    ["an upgrade", "101 Yes\r\nConnection: upgrade\r\nUpgrade: x", "failed"],
    ["a status above 599", "999 No\r\nContent-Length: 0", "failed"],
    ["a 100 before the status", "100 Go\r\n\r\nHTTP/1.1 204 OK", "ok"],
    ["long headers", `204 OK\r\nX-Long: ${"x".repeat(40_000)}`, "ok"],
  ])("%s ends the attempt before its timeout", async (_, head, kind) => {
    using server = answering(`HTTP/1.1 ${head}\r\n\r\n`);
    const outcome = await server.send();
    expect(outcome.kind).toBe(kind);
    expect(JSON.stringify(outcome)).not.toContain("timed out");
  });

  test("the header Authorization replaces the URL's login", async () => {
    using server = receiver();
    const url = server.url.replace("//", "//me:secret@");
    await transport({ url, headers: { Authorization: "Bearer 7" } }).send(message(), SEND);
    expect(server.requests[0]?.headers["authorization"]).toBe("Bearer 7");
  });
});

test("node:http sends a stray % in the URL's password as it is", async () => {
  useAdapter(nodeNetwork);
  using server = receiver();
  await transport({ url: server.url.replace("//", "//me:5%zz@") }).send(message(), SEND);
  expect(server.requests[0]?.headers["authorization"]).toBe(`Basic ${btoa("me:5%zz")}`);
});
