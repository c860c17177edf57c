/** Follows the pages that call URLs from top to bottom, and checks where each message ends up. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Webhook } from "standardwebhooks";
import { RECOMMENDED_WAKE_TEXT } from "../../src/core/revival.ts";
import { firstWrong } from "./follow.ts";
import { type Block, blocksOf, stepsOf } from "./markdown.ts";
import { blockWith, readerOf, textOf } from "./pages.ts";
import type { Reader } from "./reader.ts";

setDefaultTimeout(60_000);

/** Notes each request in a file. It has its own process, because the reader blocks this one. */
const RECEIVER = `const server = Bun.serve({
  hostname: "127.0.0.1",
  port: 0,
  async fetch(request) {
    const { url, headers } = request;
    const note = { path: new URL(url).pathname, headers, body: await request.text() };
    require("node:fs").appendFileSync("requests.jsonl", JSON.stringify(note) + "\\n");
    return Response.json({ ok: true }, { status: note.body === "refuse" ? 400 : 200 });
  },
});
console.log(server.url.origin);`;

const read = (reader: Reader, file: string): string => readFileSync(reader.path(file), "utf8");
const parsed = (lines: string) =>
  lines
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));

/** The README shows its outage with the route of `npm start`, which the reader does not have. */
const ALERT_ROUTE = `    # Add below the line "routes:"
    alert: { notify_template: [tee, -a, nas/alerts.txt], stdin: text, backoff: { base: 2s } }
`;

function startReceiver(reader: Reader) {
  return Bun.spawn([process.execPath, "-e", RECEIVER], { cwd: reader.home });
}

async function originOf({ stdout }: ReturnType<typeof startReceiver>): Promise<string> {
  return new TextDecoder().decode((await stdout.getReader().read()).value).trim();
}

/** Follows a page, and returns the requests that its hosts got. */
async function follow(reader: Reader, page: string) {
  await using receiver = startReceiver(reader);
  const origin = await originOf(receiver);
  const text = textOf(page)
    // Here the README's outage follows its push, whereas `npm start` has a new database.
    .replace(" 1  pending", " 3  pending")
    .replace("1 delivered.\n", "1 delivered. Next due in 1d3h.\n")
    .replace("cp -a .config/. backup", "sh failing 2> /dev/null || test $? = 10")
    .replace(', sign: "whsec_', ", allow_private: true$&")
    .replaceAll(/https:\/\/(?:\w+\.example|ntfy\.sh)/g, origin);
  expect(text).not.toContain("https://");
  // The route comes first, so config route has to keep it working. Cron runs a minute later.
  const blocks = blocksOf(text).flatMap((block) =>
    block.text.includes("init --agents")
      ? [block, routeBlock(block), { ...block, text: "outbox run --once" }]
      : [block],
  );
  expect(firstWrong(reader, blocks)).toBeNull();
  expect(reader.exposed()).toEqual([]);
  return parsed(read(reader, "~/requests.jsonl"));
}

function routeBlock(after: Block): Block {
  return { ...after, language: "yaml", text: ALERT_ROUTE };
}

function statuses(reader: Reader, flags = ""): string[] {
  const messages = parsed(reader.sh(`outbox ls --oldest --json ${flags}`).text);
  return messages.map(({ kind, status }) => `${kind} ${status}`);
}

function runCronJob(reader: Reader) {
  const [, job = ""] = /^(?:\* ){5}(.+)$/m.exec(read(reader, "~/crontab.txt")) ?? [];
  return reader.cron(job, {});
}

test("each message of the README arrives once, where the README says", async () => {
  using reader = readerOf("README.md");
  reader.write("~/answered", "");
  reader.write("~/failing", "echo 'no repository' >&2; exit 10\n");
  const [push, ...requests] = await follow(reader, "README.md");
  expect(push).toMatchObject({ path: "/TOPIC", headers: { title: "backup failed" } });
  expect(push.body).toEndWith("\nno repository");
  reader.sh("rm ~/answered"); // the agent reaches its limit
  expect(runCronJob(reader)).toEqual({ code: 0, text: "" });
  expect(statuses(reader)).toEqual([
    "note delivered",
    "note pending",
    "alert delivered",
    "revival_ping pending",
  ]);
  expect(reader.sh("outbox status")).toMatchObject({ code: 0 });

  // The ping becomes due after all edits of the settings, and cron's own line sends it.
  expect(reader.sh("outbox retry --kind revival_ping --status pending").code).toBe(0);
  expect(runCronJob(reader)).toEqual({ code: 0, text: "" });
  expect(read(reader, "~/typed.txt")).toBe(`${RECOMMENDED_WAKE_TEXT}\n`);
  expect(read(reader, "~/nas/alerts.txt")).toBe("backup failed\n");

  expect(statuses(reader, "--db ~/shop/shop.db")).toEqual(["order_paid delivered"]);
  expect(requests).toMatchObject([{ path: "/hook" }]);
  const [key = ""] = /whsec_\w+/.exec(textOf("README.md")) ?? [];
  expect(new Webhook(key).verify(requests[0].body, requests[0].headers)).toEqual({ order: 7 });
});

test("cron alone takes the README's alert through the outage, and a repeat adds nothing", () => {
  using reader = readerOf("README.md");
  reader.write("~/answered", "");
  const setUp = blockWith("README.md", "init --agents");
  expect(firstWrong(reader, [setUp, routeBlock(setUp)])).toBeNull();
  const [enqueue] = stepsOf(blockWith("README.md", "outbox ls").text);
  expect(reader.sh(enqueue?.command ?? "false").code).toBe(0);
  expect(runCronJob(reader).code).toBe(0);
  expect(statuses(reader, "--failing")).toEqual(["alert pending"]);

  expect(reader.sh(`mkdir ~/nas; sleep 5; ${enqueue?.command}`).code).toBe(0);
  expect(runCronJob(reader).code).toBe(0);
  expect(statuses(reader)).toEqual(["alert delivered"]);
  expect(read(reader, "~/nas/alerts.txt")).toBe("backup failed\n");
});

test.each([
  ["init --agents", "config route"],
  ["config route", "init --agents"],
])("after the README's %s and then %s, alerts reach the phone", async (...sections) => {
  using reader = readerOf("README.md");
  await using receiver = startReceiver(reader);
  const origin = await originOf(receiver);
  reader.write("~/answered", "");
  for (const section of sections) {
    const script = blockWith("README.md", section).text.replace("https://ntfy.sh", origin);
    expect(script).not.toContain("https://");
    expect(reader.sh(script)).toMatchObject({ code: 0 });
  }

  // A message is rejected, and the agent stops on an error that no ping can fix.
  expect(reader.sh("outbox enqueue --to other --text refuse --now; rm ~/answered").code).toBe(0);
  const tmux = read(reader, "~/stand-ins/tmux");
  const error = "● API Error: 401 Invalid API key · Please run /login";
  reader.write("~/stand-ins/tmux", tmux.replace("Usage limit reached. Try again in 2h.", error));
  expect(runCronJob(reader).code).toBe(0);

  expect(statuses(reader, "--kind dead_letter")).toEqual(Array(2).fill("dead_letter delivered"));
  expect(parsed(read(reader, "~/requests.jsonl"))).toMatchObject([
    { body: "refuse" },
    { path: "/TOPIC", body: expect.stringContaining("to other was dead-lettered") },
    { path: "/TOPIC", body: expect.stringContaining("work:0.0") },
  ]);
});

test("the cron guide's second monitor gets no ping while the only route is broken", () => {
  using reader = readerOf("docs/cron.md");
  const [job = ""] = /outbox status.*/.exec(blockWith("docs/cron.md", "status --check").text) ?? [];
  const pings = () => reader.sh(job.replace("/usr/bin/curl", "echo")).text.includes("ping.example");
  const send = "outbox enqueue --kind k --to me --now; outbox run --once\n";
  expect(reader.sh(`outbox init; ${send}`).code).toBe(0);
  expect(pings()).toBe(true);
  expect(reader.sh(`rm ~/messages.txt; mkdir ~/messages.txt; ${send.repeat(5)}`).code).toBe(0);
  expect(pings()).toBe(false);
});

test("each message of the webhook guide reaches its URL, with its token or signature", async () => {
  using reader = readerOf("docs/webhooks.md");
  const [tested, plain, shaped, ...orders] = await follow(reader, "docs/webhooks.md");
  expect([tested, plain, shaped, ...orders]).toMatchObject([
    { path: "/hooks/outbox" },
    { path: "/hooks/outbox", body: '{"text":"v2 is live"}' },
    {
      path: "/api/post",
      headers: { authorization: "Bearer TOKEN" },
      body: '{"channel":"ops","text":"[deploy] v3 is live"}',
    },
    { path: "/crm/in" },
    { path: "/erp/in" },
  ]);
  for (const { path, headers, body } of orders) {
    const key = read(reader, `~/.config/outbox/${path.split("/")[1]}.key`).trim();
    expect(new Webhook(key).verify(body, headers)).toEqual({ order: 7 });
  }
  expect(statuses(reader, "--status delivered")).toHaveLength(4);
});
