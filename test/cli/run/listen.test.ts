/** `run --listen` and `web --host`. */
import { expect } from "bun:test";
import { mkdirSync } from "node:fs";
import { HealthMonitor } from "../../../src/app/delivery/health.ts";
import { parseListen } from "../../../src/cli/args/endpoint.ts";
import { OutboxError } from "../../../src/core/errors.ts";
import { checkSite } from "../../../src/web/access.ts";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { Serving } from "../../web/serving.ts";
import { startListening } from "../listening.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

testMatrix(1, ["SQLite", "PostgreSQL"])(
  "%s: a failing receiver shows only in metrics",
  async (engine) => {
    await using server = engine === "SQLite" ? null : await reusedSchema();
    using place = new Workstation().settings({
      ...(server && { database: server.address }),
      dispatch: { notify_template: sh("cat; exit 1"), max_attempts: 1, circuit: { failures: 1 } },
    });
    await place.enqueue(
      { kind: "late", deliver_to: "https://a.example/secret", body: { text: "secret" } },
      { kind: "prompt" },
    );
    const backdate =
      "dispatch_outbox SET next_attempt_at = next_attempt_at - 400 WHERE kind = 'late'";
    if (server === null) place.sql(`UPDATE ${backdate}`);
    else await server.db.run(`UPDATE outbox.${backdate}`);
    const runner = await startListening(place);
    await until(async () =>
      (await place.jsonInProcess(["ls"])).every(({ status }) => status === "dead_letter"),
    );
    const page = await (await runner.get("/metrics")).text();
    const bucket = 'outbox_delivery_lag_seconds_bucket{source="default"';
    expect(page.split("\n")).toContainValues([
      `${bucket},kind="late",le="300"} 0`,
      `${bucket},kind="late",le="900"} 1`,
      `${bucket},kind="prompt",le="300"} 1`,
      'outbox_dispatch_lag_seconds_count{source="default"} 2',
      'outbox_needs_attention{source="default"} 1',
    ]);
    expect(page).toMatch(/_sum\{source="default",kind="late"\} 4\d\d/);
    expect(page).not.toContain("secret");
    await place.runInProcess(["status", "--prometheus"], { stdout: page });
    expect((await runner.get("/healthz")).status).toBe(200);
    expect(runner.url.hostname).toBe("127.0.0.1");
    expect((await runner.get("/metrics", { headers: { host: "a.example" } })).status).toBe(421);
    expect((await runner.get("/metrics", { method: "POST" })).status).toBe(405);
    expect((await runner.get("/api/messages")).status).toBe(404);
    runner.kill("SIGTERM");
    expect(await runner.exited).toBe(0);
  },
);

rareTest("health follows each database, and metrics survive invalid settings", async () => {
  using place = new Workstation().settings({ sources: { shop: "~/disk/shop.db" } });
  await place.enqueue({ not_before: "2099-01-01T00:00:00Z" });
  // A foreign trigger starts the watchdog inside the thread that reads the metrics.
  place.sql("CREATE TRIGGER theirs AFTER INSERT ON dispatch_holds BEGIN SELECT 1; END");
  const runner = await startListening(place, "127.0.0.2:0");
  await until(() => runner.readStderr().includes("shop.db"));
  const health = await runner.get("/healthz", { headers: { host: "outbox.example" } });
  expect(health.status).toBe(503);
  expect(await health.text()).toContain('{"source":"shop","reachable":false}');
  expect(await (await runner.get("/metrics")).text()).toContain('source_up{source="shop"} 0');
  mkdirSync(place.file("disk"), { mode: 0o700 });
  await runner.untilHealth(200);
  await place.runInProcess(["run", "--listen", runner.url.host], {
    code: 75,
    stderr: /in use.*--listen/,
  });
  place.settingsText("{");
  expect((await (await runner.get("/metrics")).text()).split("\n")).toContainValues([
    'outbox_source_up{source="shop"} 1',
    'outbox_needs_attention{source="shop"} 1',
  ]);
});

test("a long lock and a stalled loop are unhealthy, and a short lock is not", () => {
  let nowMs = 0;
  const monitor = new HealthMonitor({ monotonicMs: () => nowMs });
  const isHealthyAt = (ms: number): boolean => {
    nowMs = ms;
    return monitor.check().healthy;
  };
  expect(isHealthyAt(0)).toBe(false);
  const current = { error: new OutboxError("busy", "locked"), sinceMs: 0 };
  monitor.heartbeat([{ name: "a", outage: { hasAnswered: true, current } }]);
  expect([4_000, 6_000].map(isHealthyAt)).toEqual([true, false]);
  monitor.heartbeat([{ name: "a", outage: { hasAnswered: true, current: null } }]);
  expect([35_000, 37_000].map(isHealthyAt)).toEqual([true, false]);
  for (const unansweredMs of [9_000, 10_000]) {
    monitor.heartbeat([{ name: "a", outage: { hasAnswered: true, current: null }, unansweredMs }]);
    expect(monitor.check().healthy).toBe(unansweredMs < 10_000);
  }
});

test("--listen takes a port with an optional host, on a continuous runner", async () => {
  const hosts = ["80", "LocalHost:80", "[0::1]:80"].map((text) => parseListen(text).host);
  expect(hosts).toEqual([undefined, "localhost", "[::1]"]);
  for (const text of ["", ":80", "0:80", "a", "65536", "::1:80", "a b:80", "u@a:80", "http://a:80"])
    expect(() => parseListen(text)).toThrow("--listen");
  using place = new Workstation();
  for (const flag of ["--once", "--dry-run"])
    await place.runInProcess(["run", flag, "--listen", "0"], { code: 2, stderr: /--listen/ });
});

test("web --host still requires the token, its own host and its own origin", async () => {
  using place = new Workstation();
  await using web = await Serving.start(place, ["--host", "127.0.0.2"]);
  expect(web.origin).toStartWith("http://127.0.0.2:");
  expect(await web.status("api/overview")).toBe(200);
  expect(await web.status("api/overview", { authorization: null })).toBe(401);
  expect(await web.status("api/overview", { origin: "http://a.example" })).toBe(403);
  for (const host of ["a.example", "127.0.0.3", "127.0.0.2.a.example"])
    expect(await web.status("api/overview", { host, origin: null })).toBe(421);
});

test.each(["0.0.0.0", "[::]"])("on %s, the dashboard accepts IP addresses but no names", (all) => {
  const access = { token: "", origin: null, host: all };
  const check = (host: string) => () =>
    checkSite(new Request("http://localhost", { headers: { host } }), access);
  for (const host of ["192.0.2.1:80", "[2001:db8::1]"]) expect(check(host)).not.toThrow();
  for (const host of ["a.example", "192.0.2.1.a.example", ""]) expect(check(host)).toThrow("host");
});

test("zsh completion escapes the colon in HOST:PORT, which separates its fields", async () => {
  using place = new Workstation();
  await place.runInProcess(["completion", "zsh"], { stdout: /--listen=.*:\[HOST\\:\]PORT: '/ });
});
