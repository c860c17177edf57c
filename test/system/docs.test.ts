/**
 * The documents once more, with the python3, the sqlite3 and the curl of this machine.
 * `scripts/system.ts` runs this.
 */
import { expect, setDefaultTimeout, test } from "bun:test";
import { Database } from "bun:sqlite";
import { TRANSPORTS } from "../../src/cli/screens/help_topics.ts";
import { firstWrong } from "../docs/follow.ts";
import { blocksOf } from "../docs/markdown.ts";
import { blockWith, LOCAL_PAGES, readerOf, textOf } from "../docs/pages.ts";
import { Reader, ROOT } from "../docs/reader.ts";

setDefaultTimeout(120_000);

const POST = blockWith("docs/transports.md", "/dev/fd/3").text;
const SETTINGS = blockWith("docs/transports.md", "notify_template").text;

test.each(LOCAL_PAGES)(
  "the examples of %s, in order, with python3 and the sqlite3 shell",
  (page) => {
    using reader = readerOf(page, true);
    expect(firstWrong(reader, blocksOf(textOf(page)))).toBeNull();
  },
);

test("what python, JavaScript and the sqlite3 shell enter is delivered", () => {
  using reader = readerOf("docs/sql.md", true);
  const blocks = blocksOf(textOf("docs/sql.md")).filter(({ text }) => !text.includes("DROP TABLE"));
  expect(firstWrong(reader, blocks)).toBeNull();
  using db = new Database(reader.path("~/shop/shop.db"), { readonly: true });
  const entered = db.query<{ body: string; status: string }, []>(
    "SELECT json(e.body) AS body, o.status FROM dispatch_enqueue e JOIN dispatch_outbox o USING (id) ORDER BY o.seq",
  );
  expect(entered.all()).toEqual(
    [8, 10, 9].map((order) => ({ body: `{"order":${order}}`, status: "delivered" })),
  );
});

test.each(["/a[1-3]?x={a,b}", "/q\\x", "/$(id)`id`$HOME"])(
  "the command for web addresses posts once, to exactly %s",
  async (path) => {
    using reader = readerOf("docs/transports.md", true);
    const requests: string[] = [];
    using server = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: {
        data(socket, bytes) {
          requests.push(bytes.toString());
          socket.end("HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
        },
      },
    });
    reader.write("~/bin/post", POST);
    const post = Bun.spawn([reader.path("~/bin/post")], {
      env: { PATH: "/usr/bin:/bin", OUTBOX_DELIVER_TO: `http://127.0.0.1:${server.port}${path}` },
      stdin: new TextEncoder().encode('{"body":{}}\n'),
      stdout: "pipe",
      stderr: "pipe",
    });
    expect({ code: await post.exited, said: await post.stderr.text() }).toEqual({
      code: 0,
      said: "HTTP 200 \n",
    });
    expect(requests.map((request) => request.split("\r\n")[0])).toEqual([`POST ${path} HTTP/1.1`]);
    expect(requests[0]).toEndWith('\r\n\r\n{"body":{}}\n');
  },
);

test("the webhook of the recipes tells apart what a server answers", async () => {
  using reader = readerOf("docs/transports.md", true);
  const bodies: string[] = [];
  using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    async fetch(request) {
      bodies.push(await request.text());
      const status = Number(new URL(request.url).pathname.slice(1));
      return new Response("", { status, headers: status === 429 ? { "Retry-After": "600" } : {} });
    },
  });
  reader.write("~/bin/post", POST);
  reader.write("~/.config/outbox/settings.yaml", SETTINGS);
  const address = `http://127.0.0.1:${server.port}`;
  const answers = [204, 404, 429, 503, 302].map((status) => `${address}/${status}`);
  using hangsUp = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      data(socket) {
        socket.end();
      },
    },
  });
  const batch = [...answers, `http://127.0.0.1:${hangsUp.port}/`].map((deliver_to) =>
    JSON.stringify({ kind: "hook", deliver_to, body: { build: 7 } }),
  );
  const path = `PATH=${ROOT}/dist:/usr/bin:/bin`;
  reader.write("~/batch", `${batch.join("\n")}\n`);
  expect(reader.sh("outbox enqueue --quiet --batch ~/batch").text).toBe("");
  // It is served by this process, which must not wait for the runner.
  await Bun.spawn(["/bin/sh", "-c", `${path} outbox run --once`], {
    env: { HOME: reader.home },
    stdio: ["ignore", "ignore", "ignore"],
  }).exited;
  const rows = reader.sh("outbox ls --kind hook --oldest --json").text.trimEnd().split("\n");
  const seen = rows.map((row) => {
    const { status, next_attempt_at, updated_at } = JSON.parse(row) as Record<string, number>;
    return [status, Math.round((next_attempt_at ?? 0) - (updated_at ?? 0)) >= 590];
  });
  expect(seen.map(([status]) => status as unknown)).toEqual([
    "delivered",
    "dead_letter",
    "pending",
    "pending",
    "pending",
    "pending",
  ]);
  expect(seen.slice(2).map(([, isLong]) => isLong)).toEqual([true, false, false, false]);
  expect(bodies).toEqual(answers.map(() => '{"build":7}'));
});

test.each([
  ["the delivery guide", SETTINGS],
  ["help transport", TRANSPORTS[0]?.[1] ?? ""],
])("in %s only a 2xx over HTTP is a delivery", async (_, settings) => {
  using reader = new Reader(true);
  using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) =>
      new Response(null, { status: Number(url.slice(-3)), headers: { Location: "/200" } }),
  });
  reader.write("~/file", "text");
  reader.write("~/bin/post", POST);
  reader.write("~/.config/outbox/settings.yaml", settings);
  const urls = [200, 204, 301, 304, 307, 404, 500].map((status) => `${server.url.href}${status}`);
  const delivered: string[] = [];
  for (const url of [...urls, `file://${reader.path("~/file")}`]) {
    const child = Bun.spawn([`${ROOT}/dist/outbox`, "test", url], {
      env: { HOME: reader.home, PATH: "/usr/bin:/bin" },
      stdio: ["ignore", "ignore", "ignore"],
    });
    if ((await child.exited) === 0) delivered.push(url);
  }
  expect(delivered).toEqual(urls.slice(0, 2));
});
