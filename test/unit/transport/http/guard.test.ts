/** The resolver and the sender are fakes, so nothing here can open a connection. */
import { expect, test } from "bun:test";
import { isPublicAddress } from "../../../../src/transport/http/address.ts";
import type { Network } from "../../../../src/transport/http/network.ts";
import { message, SEND, transport } from "./receiver.ts";

const ANY_URL = { url: "{deliver_to}" };
const words = (text: string): string[] => text.split(/\s+/);

function fake(addresses: string[], ...errors: string[]): Network & { sent: object[] } {
  const sent: object[] = [];
  return {
    sent,
    resolve: () => Promise.resolve(addresses),
    async fetch(url, init) {
      sent.push({ url, ...init });
      const code = errors.shift();
      if (code !== undefined) throw Object.assign(new Error(url), { code });
      return new Response("");
    },
  };
}

test("only globally routable addresses are public", () => {
  const reserved = words(`0.0.0.0 10.255.255.255 100.64.0.0 100.127.255.255 127.9.9.9 169.254.0.1
    172.16.0.0 172.31.255.255 192.0.0.8 192.168.1.1 198.19.0.1 203.0.113.1 224.0.0.1 255.255.255.255
    :: ::1 ::ffff:7f00:1 ::ffff:10.0.0.1 ::7f00:1 64:ff9b::a00:1 64:ff9b:1::1 fc00::1 fd00::1 fe80::1
    fec0::1 ff02::1 2001::1 2001:db8::1 2002:7f00:1:: 2600::1%eth0 name 1.2.3 011.0.0.1`);
  const routable = words(`9.255.255.255 11.0.0.0 100.63.255.255 100.128.0.0 172.15.255.255
    172.32.0.0 223.255.255.255 2001:200::1 2600::1 64:ff9b::b00:1`);
  expect([...reserved, ...routable].filter(isPublicAddress)).toEqual(routable);
});

test.each([
  ...words(`http://0x7f.1/ http://2130706433/ http://[::ffff:127.0.0.1]/ http://a.example@10.0.0.1/
    https://mixed.example/ file:///a data:,a s3://a/b a.example/in http:///a http://`),
  "http://11.0.0.1/a\nb",
])("%j is dead-lettered without a request", async (url) => {
  const network = fake(["11.0.0.1", "10.0.0.1"]);
  const outcome = await transport(ANY_URL, {}, network).send(message(url), SEND);
  expect(outcome).toMatchObject({ kind: "rejected", report: null });
  expect(network.sent).toEqual([]);
});

test("connects to the checked addresses in turn, under the host's name and without a proxy", async () => {
  const network = fake(["2600::1", "11.0.0.1"], "ECONNREFUSED");
  const http = transport(ANY_URL, { HTTPS_PROXY: "http://proxy.example" }, network);
  expect((await http.send(message("https://a.example:8443/in?q"), SEND)).kind).toBe("ok");
  const headers = { host: "a.example:8443" };
  const pinned = { headers, tls: { serverName: "a.example" }, proxy: false };
  expect(network.sent).toMatchObject([
    { url: "https://[2600::1]:8443/in?q", ...pinned },
    { url: "https://11.0.0.1:8443/in?q", ...pinned },
  ]);
});

test("a reset is not repeated within the attempt, and only the first is retried early", async () => {
  const network = fake(["11.0.0.1", "11.0.0.2"], "ECONNRESET", "ECONNRESET");
  const http = transport(ANY_URL, {}, network);
  const first = message("http://a.example/");
  expect(await http.send(first, SEND)).toMatchObject({ kind: "failed", retryAfterMs: 1_000 });
  expect(await http.send({ ...first, attempt: 2 }, SEND)).toMatchObject({ retryAfterMs: null });
  expect(network.sent).toMatchObject([{ url: "http://11.0.0.1/" }, { url: "http://11.0.0.2/" }]);
});

test("a lookup that fails, finds nothing or hangs is retried", async () => {
  const resolvers: Network["resolve"][] = [
    () => Promise.reject(new Error("offline")),
    () => Promise.resolve([]),
    () => Promise.withResolvers<string[]>().promise,
  ];
  for (const resolve of resolvers) {
    const http = transport(ANY_URL, {}, { ...fake([]), resolve });
    const outcome = await http.send(message("http://a.example"), { ...SEND, timeoutMs: 5 });
    expect(outcome.kind).toBe("failed");
  }
});

test("allow_private permits any address but no other scheme", async () => {
  const http = transport({ ...ANY_URL, allow_private: true }, {}, fake([]));
  expect((await http.send(message("http://10.0.0.1"), SEND)).kind).toBe("ok");
  expect((await http.send(message("file:///a"), SEND)).kind).toBe("rejected");
});
