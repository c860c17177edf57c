/** The clock, the name servers and the system's resolver are fakes. */
import { expect, test } from "bun:test";
import { setImmediate } from "node:timers/promises";
import { hostClock } from "../../../../src/platform/host.ts";
import { NameLookups } from "../../../../src/transport/http/lookup.ts";
import { searchIn } from "../../../../src/transport/http/name_system.ts";

/** @param respond the delay of a query in milliseconds, or its error */
function world(
  respond: (name: string, family: number, server: number) => number | string = () => 0,
  threads = 2,
) {
  let nowMs = 0;
  const timers: { atMs: number; wake: () => void }[] = [];
  const sleep = (ms: number) =>
    new Promise<void>((wake) => (ms === 0 ? wake() : timers.push({ atMs: nowMs + ms, wake })));
  const asked: string[] = [];
  const queried: string[] = [];
  const query = async (name: string, family: number, server: number) => {
    queried.push(name);
    const response = name.startsWith("dead") ? Infinity : respond(name, family, server);
    if (typeof response === "string") throw Object.assign(new Error(name), { code: response });
    await sleep(response);
  };
  const system = {
    threads: () => threads,
    isOnHost: (name: string) => name === "listed.example",
    searched: (name: string, hasFailed: boolean) =>
      hasFailed || name.endsWith(".prod") ? [`${name}.svc`] : [],
    openQueries: () =>
      [0, 1].map((server) => (name: string, family: number) => query(name, family, server)),
    async lookup(name: string, family: number) {
      asked.push(family === 0 ? name : `${name} ${family}`);
      if (name.startsWith("slow") && family === 0) await sleep(5_000);
      if (name.includes("six") && family === 4) throw new Error("the host has no IPv4");
      if (!name.startsWith("dead")) return [name];
      await sleep(10_000);
      throw new Error("no answer");
    },
  };
  const lookups = new NameLookups(system, { ...hostClock, monotonicMs: () => nowMs, sleep });
  return {
    lookups,
    system,
    asked,
    queried,
    resolve: (name: string, { signal } = new AbortController()) =>
      lookups.resolve(name, signal).catch(String),
    async advance(ms: number) {
      await setImmediate();
      for (let passed = 0; passed < ms; passed += 100) {
        nowMs += 100;
        for (const { atMs, wake } of timers) if (atMs <= nowMs) wake();
        await setImmediate();
      }
    },
  };
}

test("silent names take one thread, one after the other", async () => {
  const it = world();
  const dead = ["dead1.example", "dead1.example", "dead2.example"].map((name) => it.resolve(name));
  await it.advance(9_900);
  expect(await it.resolve("ok.example")).toEqual(["ok.example"]);
  expect(it.asked).toEqual(["dead1.example", "ok.example"]);
  await it.advance(10_100);
  expect(await Promise.all(dead)).toEqual(dead.map(() => "Error: no answer"));
});

test.each([
  [900, true],
  [1_100, true],
  ["ENOTFOUND", true],
  ["ECONNREFUSED", true],
  ["ESERVFAIL", false],
  [Infinity, false],
])("after the response %p, a name passes a silent one: %p", async (response, passes) => {
  const it = world(() => response);
  void it.resolve("dead.example");
  await it.advance(1_000);
  const found = it.resolve("a.example");
  await it.advance(5_000);
  expect(it.asked.includes("a.example")).toBe(passes);
  await it.advance(5_000);
  expect(await found).toEqual(["a.example"]);
});

test.each([
  [Infinity, "ECONNREFUSED", false],
  ["ECONNREFUSED", Infinity, false],
  ["EREFUSED", "ESERVFAIL", false],
  ["ESERVFAIL", 0, true],
  ["EREFUSED", "ENOTFOUND", true],
  [Infinity, 0, true],
])("if two servers respond with %p and %p, a name passes: %p", async (first, second, passes) => {
  const it = world((_name, _family, server) => (server === 0 ? first : second));
  for (const name of ["dead.example", "a.example"]) void it.resolve(name);
  await it.advance(5_000);
  expect(it.asked.includes("a.example")).toBe(passes);
});

test.each<[string, (name: string, family: number) => boolean]>([
  ["its IPv6 query", (_, family) => family === 6],
  ["the query without a search domain", (name) => name === "a.example"],
])("a name passes a silent one if only %s fails", async (_, fails) => {
  const it = world((name, family) => (fails(name, family) ? "ESERVFAIL" : 0));
  for (const name of ["dead.example", "a.example"]) void it.resolve(name);
  await it.advance(5_000);
  expect(it.asked).toContain("a.example");
});

test.each([
  [0, [0]],
  [Infinity, [0, 1]],
])("if the first server responds after %p ms, a name is sent to %p", async (first, expected) => {
  const servers = new Set<number>();
  const it = world((_name, _family, server) => {
    servers.add(server);
    return server === 0 ? first : 0;
  });
  for (const name of ["dead.example", "slow.example"]) void it.resolve(name);
  await it.advance(400);
  expect([...servers]).toEqual([0]);
  await it.advance(200);
  expect([...servers]).toEqual(expected);
});

test.each([
  [{ a: 2_500, b: 1_500, c: 0 }, ["c", "b", "a"]],
  [{ a: 900, b: 500, c: 0 }, ["a", "b", "c"]],
])("names whose probes took %j ms get the reserved thread as %j", async (delays, order) => {
  const it = world((name) => delays[name.replace(".example", "")] ?? 0);
  for (const name of ["dead", "slow", "a", "b", "c"]) void it.resolve(`${name}.example`);
  await it.advance(6_000);
  expect(it.asked).toEqual(["dead", "slow", ...order].map((name) => `${name}.example`));
});

test("a company's names under .local need a probe", async () => {
  const it = world();
  for (const name of ["dead1.corp.local", "dead2.corp.local", "a.example"]) void it.resolve(name);
  await it.advance(1_000);
  expect(it.asked).toEqual(["dead1.corp.local", "a.example"]);
});

test("a local name does not wait for a server that ignores IPv6", async () => {
  const it = world((_, family) => (family === 4 ? 0 : Infinity));
  void it.resolve("slow");
  await it.advance(4_000);
  expect(it.asked).toEqual(["slow", "slow 4"]);
});

test.each<[string, () => Promise<string[]>, string]>([
  ["answers", () => Promise.resolve(["moved"]), "moved"],
  ["fails", () => Promise.reject(new Error("no answer")), "a.example"],
  ["hangs", () => new Promise(() => {}), "a.example"],
])("a doubted name has an address if its next lookup %s", async (_, lookup, address) => {
  const it = world();
  await it.resolve("a.example");
  it.lookups.doubt("a.example");
  it.system.lookup = lookup;
  const found = it.resolve("a.example");
  await it.advance(1_000);
  expect([await found, await it.resolve("a.example")]).toEqual([[address], [address]]);
});

test("a name passes silent ones after a late answer, or after a lost query", async () => {
  let delayMs = Infinity;
  const it = world((name) => (name === "late.example" ? 1_500 : delayMs));
  for (const name of ["dead1", "dead2", "late", "lost"]) void it.resolve(`${name}.example`);
  await it.advance(400);
  delayMs = 0;
  await it.advance(11_000);
  expect(it.asked).toEqual(["dead1", "lost", "late", "dead2"].map((name) => `${name}.example`));
});

test.each([1, 2, 8])("of %d threads, all but one take names without a probe", (threads) => {
  const it = world(() => Infinity, threads);
  for (let at = 0; at < 10; at++) void it.resolve(`slow${at}.example`);
  expect(it.asked).toHaveLength(Math.max(1, threads - 1));
});

test("a lookup that the system answers at once sends no query", async () => {
  const it = world();
  await it.resolve("a.example");
  await it.advance(1_000);
  expect(it.queried).toEqual([]);
});

test("a name without an answer to its probe keeps its turn among names that have one", async () => {
  const it = world((name) => (name === "vpn.example" ? Infinity : 0));
  for (const name of ["slow1", "slow2", "vpn", "slow3", "slow4"])
    void it.resolve(`${name}.example`);
  await it.advance(5_000);
  expect(it.asked).toContain("vpn.example");
});

test.each([
  [0, Infinity, ["slow.example", "slow.example 4"]],
  [0, 2_100, ["slow.example", "slow.example 4"]],
  [0, 1_900, ["slow.example"]],
  [3_000, 3_100, ["slow.example"]],
  [Infinity, 0, ["slow.example"]],
])("if IPv4 takes %p ms and IPv6 %p, the system is asked for %p", async (ipv4, ipv6, asked) => {
  const it = world((_, family) => (family === 4 ? ipv4 : ipv6));
  void it.resolve("slow.example");
  await it.advance(4_000);
  expect(it.asked).toEqual(asked);
});

test("the failure of a lookup for IPv4 alone does not count", async () => {
  const it = world((_, family) => (family === 4 ? 0 : Infinity));
  const [, found] = [it.resolve("dead.example"), it.resolve("six.example")];
  await it.advance(10_000);
  expect(await found).toEqual(["six.example"]);
  expect(it.asked).toEqual(["dead.example", "six.example 4", "six.example"]);
});

test.each([
  [0, true],
  ["ENOTFOUND", false],
])("after the response %p in a search domain, a name passes: %p", async (response, passes) => {
  const it = world((name) => (name === "api.prod.svc" ? response : Infinity));
  for (const name of ["dead.example", "api.prod"]) void it.resolve(name);
  await it.advance(1_000);
  expect(it.asked.includes("api.prod")).toBe(passes);
});

test.each([
  ["", {}, [], 1],
  ["search a b.\n# search c\noptions edns0 ndots:5", {}, ["a", "b."], 5],
  ["search a\ndomain b\noptions ndots:5 ndots:2", {}, ["b"], 2],
  ["search .\noptions ndots:0", {}, [], 0],
  ["search a\noptions ndots:5", { LOCALDOMAIN: "b c", RES_OPTIONS: "ndots:3" }, ["b", "c"], 3],
])("resolv.conf with %p and the variables %j", (text, env, domains, ndots) => {
  expect(searchIn(text, env)).toEqual({ domains, ndots });
});

test("names of the hosts file or the local network pass a silent one without a query", async () => {
  const it = world();
  void it.resolve("dead.example");
  for (const name of ["listed.example", "billing", "ha.local"])
    expect(await it.resolve(name)).toEqual([name]);
  expect(it.queried).toEqual([]);
});

test("a name leaves the queue with its last request", async () => {
  const it = world();
  const leaving = new AbortController();
  for (const name of ["dead1", "dead2", "dead3"]) void it.resolve(`${name}.example`, leaving);
  void it.resolve("dead3.example");
  await it.advance(2_000);
  leaving.abort();
  it.queried.length = 0;
  await it.advance(30_000);
  expect(it.asked).toEqual(["dead1.example", "dead3.example"]);
  expect(it.queried).not.toContain("dead2.example");
});

test("an answer is kept for 30 seconds", async () => {
  const it = world();
  const counts = [];
  for (const ms of [0, 29_900, 100]) {
    await it.advance(ms);
    await it.resolve("a.example");
    counts.push(it.asked.length);
  }
  expect(counts).toEqual([1, 1, 2]);
});

test("the cache keeps the latest 10,000 names", async () => {
  const it = world();
  for (let at = 0; at <= 10_000; at++) await it.resolve(`n${at}`);
  for (const name of ["n1", "n0"]) await it.resolve(name);
  expect(it.asked.slice(10_001)).toEqual(["n0"]);
});
