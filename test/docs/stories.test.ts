/** Follows the pages that call URLs from top to bottom, and checks where each message ends up. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Webhook } from "standardwebhooks";
import { firstWrong } from "./follow.ts";
import { blocksOf } from "./markdown.ts";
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
    return Response.json({ ok: true });
  },
});
console.log(server.url.origin);`;

const read = (reader: Reader, file: string): string => readFileSync(reader.path(file), "utf8");
const parsed = (lines: string) =>
  lines
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));

/** Follows a page, and returns the requests that its `.example` hosts got. */
async function follow(reader: Reader, page: string, skipped = "") {
  await using receiver = Bun.spawn([process.execPath, "-e", RECEIVER], { cwd: reader.home });
  const origin = new TextDecoder().decode((await receiver.stdout.getReader().read()).value).trim();
  const text = textOf(page)
    .replace(skipped, "")
    .replaceAll(/https:\/\/\w+\.example/g, origin);
  expect(firstWrong(reader, blocksOf(text))).toBeNull();
  expect(reader.exposed()).toEqual([]);
  return parsed(read(reader, "~/requests.jsonl"));
}

function statuses(reader: Reader, flags = ""): string[] {
  const messages = parsed(reader.sh(`outbox ls --oldest --json ${flags}`).text);
  return messages.map(({ kind, status }) => `${kind} ${status}`);
}

test("each message of the README arrives once, where the README says", async () => {
  using reader = readerOf("README.md");
  const requests = await follow(reader, "README.md");
  expect(statuses(reader)).toEqual([
    "heartbeat delivered",
    "alert delivered",
    "revival_ping pending",
    "chat delivered",
    "bill acked",
  ]);
  expect(requests).toMatchObject([{ path: "/hook", body: '{"text":"[chat] v2 is live"}' }]);
  expect(reader.sh("outbox status")).toMatchObject({ code: 0 });

  // The ping becomes due after all edits of the settings, and cron's own line sends it.
  expect(reader.sh("outbox retry --kind revival_ping --status pending").code).toBe(0);
  const [, job = ""] = /^(?:\* ){5}(.+)$/m.exec(read(reader, "~/crontab.txt")) ?? [];
  expect(reader.cron(job, {})).toEqual({ code: 0, text: "" });
  const files = ["~/messages.txt", "~/typed.txt", "~/nas/alerts.txt", "~/bills.txt"];
  expect(files.map((file) => read(reader, file))).toEqual([
    "still here\n",
    "go on\n",
    "disk is full\n",
    "paid\n",
  ]);

  expect(statuses(reader, "--db ~/shop/shop.db")).toEqual(["order_paid delivered"]);
  expect(reader.sh("cd ~/shop && node shop.mjs").text).toBe("invoice for order 7\n");
});

test("the README works for a reader who skips the tmux step", async () => {
  using reader = readerOf("README.md");
  await follow(reader, "README.md", blockWith("README.md", "init --tmux").text);
  expect(statuses(reader)).toEqual([
    "heartbeat delivered",
    "alert delivered",
    "chat delivered",
    "bill acked",
  ]);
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
