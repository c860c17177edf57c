/** The examples of docs/dashboard.md, with a real nginx and a real ssh. Only ports and paths differ. */
import { expect, test } from "bun:test";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { BINARY } from "../support/home.ts";
import { until, type Workstation } from "../support/workstation.ts";
import { blocksOf } from "../docs/markdown.ts";
import { blockWith, BROWSER_PAGE, textOf } from "../docs/pages.ts";
import { beginAttempts, checked, GATED, toggle } from "./attempts.ts";
import { program } from "./programs.ts";
import { browserOfFile, seqsIn, smallHome } from "./scene.ts";
import { type Served, serveBy } from "./served.ts";
import { Tab } from "./tab.ts";
import { LIST, RETRY } from "./views.ts";

const browser = await browserOfFile();

const example = (text: string): string => blockWith(BROWSER_PAGE, text).text;
const EXAMPLES = {
  open: example("--open"),
  port: example("web --port"),
  ssh: example("ssh -N"),
  socket: example("--socket"),
  nginx: example("proxy_pass"),
  proxiedPort: example("web --origin"),
  readOnly: example("--read-only"),
};

test("the page has no other examples", () => {
  expect(blocksOf(textOf(BROWSER_PAGE)).map(({ text }) => text)).toEqual(Object.values(EXAMPLES));
});

test("--open leads a browser to the page", async () => {
  using home = await smallHome();
  writeFileSync(home.file("browser"), '#!/bin/sh\necho "$1" > ~/opened\n', { mode: 0o700 });
  await using _ = await serveLine(home, `env BROWSER="$HOME/browser" ${EXAMPLES.open}`);
  await until(() => home.lines("opened").length > 0);
  await using tab = await Tab.open(browser, `file://${home.lines("opened")[0]}`);
  await tab.shows("3 dead letters");
});

test("the page works over ssh, on another port", async () => {
  using home = await smallHome();
  await using served = await serveLine(home, EXAMPLES.port.replace("8417", "0"));
  const address = new URL(served.address("?id=1"));
  const port = freePort();
  await home.sh("ssh-keygen -q -t ed25519 -N '' -f key");
  // The sshd talks through a pipe and knows only this key. As root, it needs an empty directory.
  if (!existsSync("/run/sshd")) mkdirSync("/run/sshd", { mode: 0o755 });
  const key = home.file("key");
  const sshd = `${program("openssh-server")} -i -f /dev/null -h ${key} -o StrictModes=no`;
  writeFileSync(
    home.file("ssh.conf"),
    `ProxyCommand ${sshd} -o AuthorizedKeysFile=${key}.pub
     IdentityFile ${key}
     IdentitiesOnly yes
     BatchMode yes
     StrictHostKeyChecking no
     UserKnownHostsFile /dev/null`,
  );
  const line = EXAMPLES.ssh.replace(/9417(.*)8417/, (_, host) => `${port}${host}${address.port}`);
  await using _ = await listening(home, line.replace("ssh", "ssh -F ssh.conf"), port);
  address.port = port;
  await using tab = await Tab.open(browser, address.href);
  await stepsInAndFollows(tab, home);
});

test.each(["", "/tools/outbox"])("nginx serves the socket at %p for a password", async (path) => {
  using home = await smallHome();
  const port = freePort();
  const line = EXAMPLES.socket.replace(".example", `.example:${port}${path}`);
  await using served = await serveLine(home, line);
  await using _ = await nginx(home, EXAMPLES.nginx.replace("/ {", `${path}/ {`), port);
  const tls = { rejectUnauthorized: false };
  expect((await fetch(`https://127.0.0.1:${port}${path}/api/overview`, { tls })).status).toBe(401);
  await using tab = new Tab(await browser.newPage());
  await tab.page.authenticate({ username: "ops", password: "secret" });
  await tab.go(served.address("?id=1"));
  await stepsInAndFollows(tab, home);
  await served.stop();
  await tab.page.waitForSelector(".banner[role=alert]");
});

test("behind nginx, checked rows outlast an attempt and a restart, and are cancelled", async () => {
  using home = await smallHome();
  await home.settings({ dispatch: GATED }).enqueue({ deliver_to: "ann" }, { deliver_to: "bob" });
  const port = freePort();
  const line = EXAMPLES.socket.replace(".example", `.example:${port}/outbox`);
  await using served = await serveLine(home, line);
  await using _ = await nginx(home, EXAMPLES.nginx.replace("/ {", "/outbox/ {"), port);
  await using tab = new Tab(await browser.newPage());
  await tab.page.authenticate({ username: "ops", password: "secret" });
  await tab.go(served.address(`${LIST}&status=pending`));
  await toggle(tab, 6, 7);

  const end = await beginAttempts(home, 2);
  await tab.shows("Delivering 2", ".statuses");
  expect(await checked(tab)).toBe("7 6");

  // Meanwhile nginx answers with its own error page.
  await served.stop();
  await tab.shows("Disconnected", "[role=alert]");
  await end(1);
  await using restarted = await serveLine(home, line);
  expect(restarted.address()).toBe(served.address());
  await tab.shows("Pending 4", ".statuses");

  await tab.ask(/^Cancel \(2\)/);
  await tab.confirm();
  expect(seqsIn(home, "pending")).toEqual([4, 5]);
  await tab.shows(/^5\n4$/, "tbody .ref");
});

test("nginx serves a port for the token", async () => {
  using home = await smallHome();
  const [port, own] = [freePort(), freePort()];
  const line = EXAMPLES.proxiedPort.replace("8417", own).replace(".example", `.example:${port}`);
  await using served = await serveLine(home, line);
  const pass = /`(proxy_pass .*?)`/.exec(textOf(BROWSER_PAGE))?.[1] ?? "";
  const server = EXAMPLES.nginx.replace(/proxy_pass.*/, pass.replace("8417", own));
  await using _ = await nginx(home, server.replaceAll(/auth_basic.*/g, ""), port);
  await using tab = await Tab.open(browser, served.address("?id=1"));
  await stepsInAndFollows(tab, home);
});

test("a wall screen offers no change, and its server refuses one", async () => {
  using home = await smallHome();
  await using served = await serveLine(home, EXAMPLES.readOnly);
  await using tab = await Tab.open(browser, served.address("?id=1"));
  await tab.shows("no such mailbox");
  expect(await tab.text("button:enabled")).not.toContain("…");
  const refusal = await tab.page.evaluate(async (token) => {
    const headers = { authorization: `Bearer ${token}` };
    return (await fetch("api/change?plan=1", { method: "POST", headers })).text();
  }, served.address().split("#")[1]);
  expect(refusal).toContain("read-only");
});

async function stepsInAndFollows(tab: Tab, home: Workstation): Promise<void> {
  await tab.ask(RETRY);
  await tab.confirm();
  expect(seqsIn(home, "dead_letter")).toEqual([2, 3]);
  await home.runUnchecked(["cancel", "1"]);
  await tab.shows(/cancelled/i, "h1");
  expect(tab.complaints).toEqual([]);
}

function serveLine(home: Workstation, line: string): Promise<Served> {
  return serveBy(home, ["sh", "-c", `exec ${line.replace("outbox web", '"$0" web')}`, BINARY]);
}

async function nginx(home: Workstation, server: string, port: string): Promise<AsyncDisposable> {
  await home.sh(`echo "ops:$(openssl passwd -apr1 secret)" > outbox.passwords
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=outbox.example \
      -keyout outbox.key -out outbox.crt`);
  const modules = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
  writeFileSync(
    home.file("nginx.conf"),
    `user root; daemon off; pid nginx.pid; events {}
     http {
       access_log off;
       ${modules.map((name) => `${name}_temp_path ${name};`).join(" ")}
       ${server.replace("443", `127.0.0.1:${port}`).replace("/home/me", home.home)}
     }`,
  );
  return listening(home, `${program("nginx")} -e stderr -p "$HOME" -c nginx.conf`, port);
}

/** Starts a line of sh, and waits until its port answers. */
async function listening(home: Workstation, line: string, port: string): Promise<AsyncDisposable> {
  const child = Bun.spawn(["sh", "-c", `exec ${line}`], {
    cwd: home.home,
    env: home.env(),
    stderr: "pipe",
  });
  await until(async () => {
    if (child.exitCode !== null)
      throw new Error(`${line}: ${await new Response(child.stderr).text()}`);
    return (await fetch(`http://127.0.0.1:${port}/`).catch(() => null)) !== null;
  });
  return child;
}

function freePort(): string {
  using probe = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => undefined } });
  return String(probe.port);
}
