/** What only a browser can show: other sites, the token, and stored text that means harm. */
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { HOSTILE } from "../fixtures/web/traffic.ts";
import { homeIn } from "../fixtures/web/week.ts";
import type { Preview } from "../../src/web/change_shapes.ts";
import { barriers } from "./flaws.ts";
import { addDead, browserOfFile, scene, seqsIn } from "./scene.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";
import { CANCEL, DEAD, LIST, openView, RETRY } from "./views.ts";

const browser = await browserOfFile();
const HIDDEN = /[\u0007\u001b\u202e]/;

test("a foreign host name that resolves to the loopback gets neither the page nor its script", async () => {
  await using shown = await scene(browser);
  const { page } = shown.tab;
  const script = await page.$eval("script", ({ src }) => src);
  for (const address of [shown.served.address(), script])
    expect((await page.goto(address.replace("127.0.0.1", "evil.example")))?.status()).toBe(421);
});

test("a site on another port can neither read, change nor frame the page", async () => {
  await using shown = await scene(browser);
  const { origin, hash } = new URL(shown.served.address());
  // The site even knows the token and a plan.
  const headers = { authorization: `Bearer ${hash.slice(1)}` };
  const preview = await fetch(`${origin}/api/preview?verb=purge&id=1`, { headers });
  const change = `${origin}/api/change?plan=${((await preview.json()) as Preview).plan}`;
  const html = `<iframe src="${origin}/${hash}"></iframe>
    <form method="post" action="${change}"><button>win</button></form>`;
  const heard: (string | null)[] = [];
  using site = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: (request) => {
      heard.push(request.headers.get("cookie"), request.headers.get("referer"));
      return new Response(html, { headers: { "content-type": "text/html", connection: "close" } });
    },
  });
  const { page } = shown.tab;
  await Promise.all([page.waitForNavigation(), page.evaluate(`location = "${site.url.href}"`)]);
  expect(heard.slice(0, 2)).toEqual([null, null]);
  expect(page.frames()[1]?.url()).toStartWith("chrome-error:");
  const tried = await page.evaluate(
    ({ origin, change, headers }) =>
      Promise.allSettled([
        fetch(`${origin}/api/overview`, { headers }),
        fetch(change, { method: "POST", headers }),
      ]),
    { origin, change, headers },
  );
  expect(tried.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  const [posted] = await Promise.all([page.waitForNavigation(), page.click("button")]);
  expect(posted?.status()).toBe(403);
  expect(seqsIn(shown.home, "dead_letter")).toEqual([1, 2, 3]);
  await fetch(change, { method: "POST", headers: { ...headers, origin } });
  expect(seqsIn(shown.home, "dead_letter")).toEqual([2, 3]);
});

test("the token is removed from the URL, survives a reload, and is in no cookie or query", async () => {
  await using shown = await scene(browser, "?id=1");
  const { tab, served } = shown;
  const [address = "", token = ""] = served.address("?id=1").split("#");
  expect(tab.page.url()).toBe(address);
  await tab.page.reload();
  await tab.shows("no such mailbox");
  expect(await browser.cookies()).toEqual([]);
  expect(await tab.page.evaluate(() => JSON.stringify(localStorage))).not.toContain(token);
  expect(tab.requests.map((url) => url.split("#")[0]).join()).not.toContain(token);
  expect(await tab.page.content()).not.toContain(token);
});

test("a link with another anchor leaves the tab its token", async () => {
  await using shown = await scene(browser);
  const { page } = shown.tab;
  await page.evaluate('location.hash = "top"');
  await page.waitForFunction(() => location.hash === "");
  const kept = await page.evaluate(() => Object.values(sessionStorage).join());
  expect(shown.served.address()).toEndWith(`#${kept}`);
});

test("a new tab gets the token from an open one", async () => {
  await using shown = await scene(browser, "?id=1");
  await using second = await Tab.open(browser, shown.tab.page.url());
  await second.shows("no such mailbox");
});

test.each(["", `#${"0".repeat(32)}`])("with the token %p a stranger sees no data", async (hash) => {
  await using shown = await scene(browser, "?id=1");
  const profile = await browser.createBrowserContext();
  await using tab = await Tab.open(profile, shown.tab.page.url() + hash);
  await tab.shows("token required", "h1");
  expect(await tab.page.content()).not.toContain("mailbox");
  expect(await barriers(tab)).toEqual([]);
  // Only the part after the # differs, so the browser does not load the page again.
  await tab.go(shown.served.address("?id=1"));
  await tab.shows("no such mailbox");
});

test("stored markup stays text in every view", async () => {
  using home = await homeIn("busy", 0.1);
  await using served = await serve(home);
  const { kind, deliver_to, ordering_key, dedup_key } = HOSTILE;
  const inside = ["body", "output"].map((field) => `<script>alert('${field}')</script>`);
  const views = [
    { name: "overview", texts: [deliver_to] },
    { name: "list", query: `${LIST}&status=pending`, texts: [kind, deliver_to, "gnp.exe"] },
    { name: "address", query: `${LIST}&to=<marquee>%E2%80%AE`, texts: ["<marquee>"] },
    { name: "message", kind, texts: [kind, deliver_to, ordering_key, dedup_key, ...inside] },
    { name: "dialog", kind, button: CANCEL, texts: [deliver_to] },
  ];
  for (const view of views) {
    await using tab = await openView(browser, { home, served }, view);
    const all = await tab.page.$eval("html", (html) => html.textContent);
    for (const text of view.texts) expect(all).toContain(text);
    expect(all).not.toMatch(HIDDEN);
    const planted = "script:not([src]), img, iframe, marquee, [onmouseover]";
    expect(await tab.page.$$eval(planted, (found) => found.length)).toBe(0);
    expect(tab.complaints).toEqual([]);
  }
});

test("the browser would refuse markup even from the page's own script", async () => {
  await using shown = await scene(browser);
  const tried = shown.tab.page.$eval("main", (main) => (main.innerHTML = "<b>bold</b>"));
  expect(await tried.catch(String)).toContain("TrustedHTML");
});

test("text from right to left is set apart from its neighbours", async () => {
  await using shown = await scene(browser);
  await addDead(shown.home, "משרד");
  for (const query of [DEAD, "?id=6", ""]) {
    await shown.tab.go(shown.served.address(query));
    await shown.tab.shows("משרד", "bdi");
  }
});

test.each(["-x'; touch owned; '$(touch owned)", "a\u202e\u001b[2Jb"])(
  "the copied command does in a shell what the dialog says, for destination %#",
  async (to) => {
    await using shown = await scene(browser);
    const { home, tab, served } = shown;
    await addDead(home, to);
    await tab.go(served.address(`${DEAD}&to=${encodeURIComponent(to)}`));
    await browser
      .defaultBrowserContext()
      .overridePermissions(tab.page.url(), ["clipboard-read", "clipboard-sanitized-write"]);
    await tab.ask(RETRY);
    await tab.click(/^Copy/, "dialog");
    await tab.shows("Copied", "dialog");
    const copied = await tab.page.evaluate(() => navigator.clipboard.readText());
    expect(copied).not.toMatch(HIDDEN);
    await Bun.write(home.file("pasted"), copied);
    expect(await home.sh("bash pasted")).toMatchObject({ code: 0 });
    expect(seqsIn(home, "pending")).toEqual([4, 5, 6]);
    expect(existsSync(home.file("owned"))).toBe(false);
  },
);

test("a URL cannot select another database or other settings", async () => {
  await using shown = await scene(browser, `${DEAD}&db=other.db&config=other.yaml`);
  await shown.tab.ask(RETRY);
  await shown.tab.shows("3 messages", "dialog h2");
  expect(await shown.tab.text("dialog")).not.toContain("other.");
});

test("an acknowledgement token is hidden, also where a command has printed it", async () => {
  await using shown = await scene(browser);
  const { home, tab, served } = shown;
  await home.settings({ dispatch: { notify_template: ["cat"] } }).enqueue({ ack_required: true });
  await home.drain();
  await tab.go(served.address("?id=6"));
  expect(await tab.page.content()).toContain("ack_token");
  expect(await tab.page.content()).not.toContain(home.row(6).ack_token ?? "");
});
