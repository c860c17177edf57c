/** How `outbox web` starts and ends. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { listen } from "../../src/web/listen.ts";
import { type Background, until, Workstation } from "../support/workstation.ts";
import { Serving } from "./serving.ts";

/** Starts the built program on `web.sock`, and waits until it answers. */
async function startExecutable(host: Workstation): Promise<Background> {
  const child = host.background("web", "--socket", "web.sock");
  const unix = host.file("web.sock");
  await until(() =>
    fetch("http://localhost/", { unix }).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  return child;
}

test("the executable contains the page, and Ctrl-C ends it while a page listens", async () => {
  using host = new Workstation();
  const unix = host.file("web.sock");
  const child = await startExecutable(host);
  expect(statSync(unix).mode & 0o777).toBe(0o600);
  const get = (path: string) => fetch(`http://localhost/${path}`, { unix });
  const types: string[] = [];
  for (const [, link = ""] of (await (await get("")).text()).matchAll(/(?:src|href)="(.*?)"/g)) {
    const { status, headers } = await get(link);
    expect([link, status]).toEqual([expect.stringMatching(/^\.\//), 200]);
    types.push(headers.get("content-type") ?? "");
  }
  expect(types).toContain("text/javascript;charset=utf-8");
  const events = (await get("api/events")).text().catch(() => "");
  child.kill("SIGINT");
  expect(await child.exited).toBe(0);
  await events;
  expect(existsSync(unix)).toBe(false);
  expect(existsSync(host.database)).toBe(false);
});

test("the executable places a hold in a thread, even beside an application's triggers", async () => {
  using host = new Workstation();
  await host.runLine("enqueue --kind note --to me");
  host.sql("CREATE TRIGGER theirs AFTER INSERT ON dispatch_holds BEGIN SELECT 1; END");
  const unix = host.file("web.sock");
  await startExecutable(host);
  const origin = "http://localhost";
  const ask = async (method: string, path: string): Promise<unknown> =>
    (await fetch(`${origin}/api/${path}`, { unix, method, headers: { origin } })).json();
  const { plan } = (await ask("GET", "preview?verb=hold&to=me")) as { plan: string };
  expect(await ask("POST", `change?plan=${plan}`)).toEqual({
    isDone: true,
    says: [expect.stringMatching(/to me .*until resumed/)],
  });
});

test("a socket is taken over only from a killed server of the same user", async () => {
  using host = new Workstation();
  const socket = host.file("web.sock");
  const child = await startExecutable(host);
  expect(await host.runLine("web --socket web.sock", { code: 75 })).toMatch(
    /web\.sock: .*in use.*--socket/,
  );
  child.kill("SIGKILL");
  await child.exited;
  const asOther = listen({ socket }, statSync(socket).uid + 1, async () => new Response());
  expect(await asOther.catch(String)).toEndWith("another user");
  await using web = await Serving.start(host, ["--socket", socket]);
  expect(await web.status("")).toBe(200);
});

test("it listens on 127.0.0.1 alone, and shares its port with nobody", async () => {
  using host = new Workstation();
  using server = await listen({ port: 0 }, 0, async () => new Response());
  expect(server.hostname).toBe("127.0.0.1");
  expect(await host.runLine(`web --port ${server.port}`, { code: 75 })).toMatch(
    new RegExp(`port ${server.port}: .*in use.*--port`),
  );
});

test.each([
  ["--port 65536", 2, "from 0 to 65535"],
  ["--port 1 --socket s", 2, "cannot be combined"],
  ["--socket s --open", 2, "--open"],
  [`--socket ${"s".repeat(104)}`, 2, "103 bytes"],
  ["--socket precious", 74, "not a socket"],
  ["--socket nowhere/s", 74, "no such file or directory"],
  ["--origin example.org", 2, "--origin"],
  ["--origin ftp://example.org", 2, "--origin"],
  ["--origin https://example.org/?a", 2, "--origin"],
  ["--source shop", 2, "shop"],
])("web %s is refused", async (flags, code, why) => {
  using host = new Workstation();
  writeFileSync(host.file("precious"), "kept\n");
  expect(await host.runLine(`web ${flags}`, { code })).toContain(why);
  expect(host.lines("precious")).toEqual(["kept"]);
});

test("--open gives the browser a private file, and not the token", async () => {
  using host = new Workstation();
  writeFileSync(host.file("browser"), '#!/bin/sh\necho "$*" > "$HOME/argv"\n', { mode: 0o700 });
  const env = { BROWSER: host.file("browser"), TMPDIR: host.home };
  await using web = await Serving.start(host, ["--open"], env);
  await until(() => host.lines("argv").length > 0);
  const [file = ""] = host.lines("argv");
  expect(file).not.toContain(web.token);
  expect(readFileSync(file, "utf8")).toContain(`url=${web.address}"`);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  await web.stop();
  expect(existsSync(dirname(file))).toBe(false);
});

test("--open without a browser says so, and the page is served", async () => {
  using host = new Workstation();
  await using web = await Serving.start(host, ["--open"], { PATH: host.home });
  expect(await web.status("")).toBe(200);
  expect((await web.stop())?.stderr).toMatch(/^outbox: cannot open a browser: .*\n$/);
});

test("settings that name no database are a problem on the page, until they are fixed", async () => {
  using host = new Workstation();
  const file = host.file("own.yaml");
  writeFileSync(file, "database: [", { mode: 0o600 });
  await using web = await Serving.start(host, ["--config", file]);
  expect(await (await web.ask("api/overview")).text()).toContain("Invalid settings");
  writeFileSync(file, "{}");
  expect(await (await web.ask("api/overview")).json()).toMatchObject({ state: "fresh" });
  expect((await web.stop())?.stderr).toContain("invalid YAML");
});

test("a port in Host that cannot exist is the mistake of the caller", async () => {
  using host = new Workstation();
  await using web = await Serving.start(host);
  expect(await web.status("", { host: "localhost:99999", origin: null })).toBe(400);
});
