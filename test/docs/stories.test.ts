/** Follows the pages that call URLs from top to bottom, and checks where each message ends up. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Webhook } from "standardwebhooks";
import { DEFAULT_PING_TEXT } from "../../src/core/revival.ts";
import { firstWrong } from "./follow.ts";
import { blocksOf } from "./markdown.ts";
import { blockWith, readerOf, textOf } from "./pages.ts";
import type { Reader } from "./reader.ts";

setDefaultTimeout(180_000);

/** Notes each request in a file. It has its own process, because the reader blocks this one. */
const RECEIVER = `const server = Bun.serve({
  hostname: "127.0.0.1",
  port: 0,
  async fetch(request) {
    const { url, headers } = request;
    const note = { path: new URL(url).pathname, headers, body: await request.text() };
    require("node:fs").appendFileSync("requests.jsonl", JSON.stringify(note) + "\\n");
    return Response.json({ ok: true }, { status: note.body === "refuse" ? 422 : 200 });
  },
});
console.log(server.url.origin);`;

const WITHOUT_PACE = "sed -i.old /^..pace:/d ~/.config/outbox/settings.yaml";

const read = (reader: Reader, file: string): string => readFileSync(reader.path(file), "utf8");
const parsed = (lines: string) =>
  lines
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));

function startReceiver(reader: Reader) {
  return Bun.spawn([process.execPath, "-e", RECEIVER], { cwd: reader.home });
}

async function originOf({ stdout }: ReturnType<typeof startReceiver>): Promise<string> {
  return new TextDecoder().decode((await stdout.getReader().read()).value).trim();
}

/**
 * Follows a page, and returns the requests that its hosts got.
 * @param order the numbers of its sections, if they are not followed from top to bottom
 */
async function follow(reader: Reader, page: string, order?: readonly number[]) {
  await using receiver = startReceiver(reader);
  const origin = await originOf(receiver);
  const text = textOf(page)
    .replace("cp -a .config/. backup", "sh failing 2> /dev/null || test $? = 10")
    .replaceAll(/https:\/\/(?:\w+\.example|ntfy\.sh)/g, origin)
    // The README's route is only a part of the settings, and has a test of its own.
    .replace(/^```yaml\ndispatch:[^]*?^```\n/m, "")
    // Each message would wait five seconds for ntfy's `pace`.
    .replace(/^outbox config route ntfy.*\n/m, `$&${WITHOUT_PACE}\n`)
    // Cron runs a minute later.
    .replace(/^outbox enqueue .*heartbeat.*\n/m, "$&outbox run --once\n");
  expect(text).not.toContain("https://");

  const sections = text.split(/^(?=## )/m);
  const reordered = order?.map((at) => sections[at]).join("");
  expect(firstWrong(reader, blocksOf(reordered ?? text))).toBeNull();
  expect(reader.exposed()).toEqual([]);
  return parsed(read(reader, "~/requests.jsonl"));
}

function statuses(reader: Reader, flags = ""): string[] {
  const messages = parsed(reader.sh(`outbox ls --oldest --json ${flags}`).text);
  return messages.map(({ kind, status }) => `${kind} ${status}`);
}

function runCronJob(reader: Reader) {
  const [, job = ""] = /^(?:\* ){5}(.+)$/m.exec(read(reader, "~/crontab.txt")) ?? [];
  return reader.cron(job, {});
}

test.each([
  [0, 1, 2, 3, 4, 5],
  [0, 5, 4, 3, 2, 1],
])("each message of the README arrives once, with section %d and then %d", async (...order) => {
  using reader = readerOf("README.md");
  reader.write("~/answered", "");
  reader.write("~/failing", "echo 'no repository' >&2; exit 10\n");
  const requests = await follow(reader, "README.md", order);
  expect(requests.map(({ headers, body }) => `${headers.title}: ${body}`).toSorted()).toEqual([
    expect.stringMatching(/^Disk: Filesystem/),
    expect.stringMatching(/^backup failed: [^]*\nno repository$/),
    "note: Backup finished",
    expect.stringMatching(/^note: no backup on /),
    "note: still here",
  ]);
  // The reminder, the overdue alert and the ping are not due yet.
  expect(statuses(reader, "--status pending").toSorted()).toEqual([
    "note pending",
    "note pending",
    "revival_ping pending",
  ]);

  // The pings become due after all edits of the settings, and cron's own line sends them.
  const sendPing = () => {
    expect(reader.sh("outbox retry --kind revival_ping --due-before 365d").code).toBe(0);
    expect(runCronJob(reader)).toEqual({ code: 0, text: "" });
  };
  sendPing();
  expect(read(reader, "~/typed.txt")).toBe(`${DEFAULT_PING_TEXT}\n`);
  reader.sh("rm ~/answered ~/typed.txt"); // the agent reaches its limit
  expect(runCronJob(reader)).toEqual({ code: 0, text: "" });
  expect(reader.sh("outbox status")).toMatchObject({ code: 0 });
  sendPing();
  expect(read(reader, "~/typed.txt")).toBe(`${DEFAULT_PING_TEXT}\n`);

  expect(statuses(reader, "--db ~/shop/shop.db")).toEqual(["order_paid delivered"]);
});

test("the README's route takes the message that its comment sends", () => {
  using reader = readerOf("README.md");
  const { text } = blockWith("README.md", "notify_template");
  reader.write("~/.config/outbox/settings.yaml", text);
  expect(reader.sh(/outbox send .*/.exec(text)?.[0] ?? "false")).toEqual({ code: 0, text: "" });
  expect(read(reader, "~/alerts.txt")).toBe("disk is full");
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
    const script = blockWith("README.md", section)
      .text.replace("https://ntfy.sh/TOPIC", `${origin}/builds`)
      .replace(/^outbox enqueue.*/m, "");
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
    { body: "Backup finished" },
    { body: "refuse" },
    { path: "/builds", body: expect.stringContaining("to other was dead-lettered") },
    { path: "/builds", body: expect.stringContaining("work:0.0") },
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
