/**
 * The documents once more, with the python3, the sqlite3 and the curl of this machine.
 * `scripts/system.ts` runs this.
 */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { Database } from "bun:sqlite";
import { readFileSync } from "node:fs";
import { until } from "../cli/running.ts";
import { firstWrong } from "../docs/follow.ts";
import { blocksOf } from "../docs/markdown.ts";
import { blockWith, LOCAL_PAGES, readerOf, textOf } from "../docs/pages.ts";
import { type Reader, ROOT } from "../docs/reader.ts";

setDefaultTimeout(120_000);

test.each(LOCAL_PAGES)(
  "the examples of %s, in order, with python3 and the sqlite3 shell",
  (page) => {
    using reader = readerOf(page, true);
    expect(firstWrong(reader, blocksOf(textOf(page)))).toBeNull();
  },
);

test("what python, JavaScript and the sqlite3 shell enter is delivered", () => {
  using reader = readerOf("docs/sql.md", true);
  expect(firstWrong(reader, blocksOf(textOf("docs/sql.md")))).toBeNull();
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
    // Nobody here has a certificate.
    reader.write(
      "~/bin/post",
      blockWith("docs/transports.md", "--proto").text.replace("=https", "=http"),
    );
    const post = Bun.spawn([reader.path("~/bin/post")], {
      env: { PATH: "/usr/bin:/bin", OUTBOX_DELIVER_TO: `http://127.0.0.1:${server.port}${path}` },
      stdin: new TextEncoder().encode('{"body":{}}\n'),
      stdout: "pipe",
      stderr: "pipe",
    });
    expect({ code: await post.exited, said: await post.stderr.text() }).toEqual({
      code: 0,
      said: "",
    });
    expect(requests.map((request) => request.split("\r\n")[0])).toEqual([`POST ${path} HTTP/1.1`]);
    expect(requests[0]).toEndWith('\r\n\r\n{"body":{}}\n');
  },
);

test("the webhook of the recipes tells apart what a server answers", async () => {
  using reader = readerOf("docs/recipes.md", true);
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
  const { file, text } = blockWith("docs/recipes.md", "retry-after");
  reader.write(file ?? "", text);
  const address = `http://127.0.0.1:${server.port}`;
  const answers = [204, 404, 429, 503, 302].map((status) => `${address}/${status}`);
  const batch = [...answers, "http://127.0.0.1:9/"].map((deliver_to) =>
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

describe("a seat in tmux", () => {
  /** Follows the last part of docs/seats.md with a tmux server of its own. */
  async function inTmux(body: (sh: (command: string) => string, reader: Reader) => unknown) {
    using reader = readerOf("docs/seats.md", true);
    for (const part of ["display-message", "~/bin/wake-tmux]"]) {
      const { file, text } = blockWith("docs/seats.md", part);
      reader.write(file ?? "", text);
    }
    const sh = (command: string): string =>
      reader.sh(`export PATH=${ROOT}/dist:/usr/bin:/bin TMUX_TMPDIR=$HOME\n${command}`).text;
    try {
      await body(sh, reader);
    } finally {
      sh("tmux kill-server");
    }
  }
  const revive = blockWith("docs/seats.md", "chmod +x ~/bin/wake-tmux").text;

  test("is typed to, and no other whose name begins like it", () =>
    inTmux(async (sh, reader) => {
      for (const seat of ["seat-4", "seat-40"])
        sh(`tmux -f /dev/null new-session -d -s ${seat} 'cat > "$HOME/${seat}"'`);
      // A pane that is scrolled back has keys of its own.
      sh("tmux set -g mode-keys vi; tmux copy-mode -t seat-4");
      expect(sh(revive)).toMatch(/^[0-9a-f]{32}\n$/);
      await until(() => readFileSync(reader.path("~/seat-4"), "utf8") === "read your mail\n");
      sh("outbox revive seat-4 --reset-epoch 18:00 --delay 0; outbox run --once");
      await until(() =>
        readFileSync(reader.path("~/seat-4"), "utf8").endsWith("read your mail\ngo on\n"),
      );
      expect(readFileSync(reader.path("~/seat-40"), "utf8")).toBe("");
    }));

  test("is tried again later when nothing runs in it, or when it is not there", () =>
    inTmux(async (sh) => {
      sh("tmux -f /dev/null new-session -d -s seat-10 cat; tmux set -g remain-on-exit on");
      sh("outbox revive seat-1 --reset-epoch 0; outbox run --once");
      sh("tmux new-session -d -s seat-2 true");
      await until(() => sh("tmux display-message -p -t seat-2 '#{pane_dead}'") === "1\n");
      sh("outbox revive seat-2 --reset-epoch 0; outbox run --once");
      const rows = sh("outbox ls --kind revival_ping --json").trimEnd().split("\n");
      expect(rows.map((row) => (JSON.parse(row) as { last_error: string }).last_error)).toEqual([
        expect.stringContaining("nothing runs in the session seat-2"),
        expect.stringContaining("nothing runs in the session seat-1"),
      ]);
    }));
});
