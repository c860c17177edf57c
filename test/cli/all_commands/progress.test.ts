/** The progress line, and the counts that commands report to it. */
import { Database } from "bun:sqlite";
import { expect, setDefaultTimeout, test } from "bun:test";
import { runCommandLine } from "../../../src/cli/command_line.ts";
import type { ShowProgress } from "../../../src/cli/terminal/io.ts";
import { freshSchema } from "../../fixtures/postgres/database.ts";
import { ioIn } from "../../support/in_process.ts";
import { BINARY } from "../../support/home.ts";
import { until, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

test.each(["default", "server"])("each long command reports its progress in %s", async (source) => {
  await using server = await freshSchema();
  const settings = { sources: { server: server.address }, dispatch: { notify_template: ["true"] } };
  using place = new Workstation().settings(settings);
  await place.drain();
  const io = ioIn({
    cwd: place.home,
    env: place.env(),
    stdin: "{}{}{}",
    terminal: { stderr: true },
  });
  for (const [line, expected] of [
    ["enqueue --kind k --to d --batch -", /3\/3$/],
    ["cancel --all", / 3$/],
    ["retry 1 2", / 2$/],
    [`move 1 --into ${source === "server" ? "default" : "server"}`, / 1$/],
    ["run --once", / 1 sent/],
    ["purge --all", / 2$/],
    ["migrate", /./],
  ] as const) {
    const texts: string[] = [];
    const progress = async (first = ""): Promise<ShowProgress> => {
      texts.push(first);
      return (text) => void texts.push(text);
    };
    const code = await runCommandLine([...line.split(" "), "--source", source], {
      ...io,
      progress,
    });
    expect([line, code, texts.at(-1)]).toEqual([line, 0, expect.stringMatching(expected)]);
  }
});

test("the line appears while SQLite blocks, only on a terminal, and is erased before the result", async () => {
  using place = new Workstation();
  await place.enqueue({}, {});
  using db = new Database(place.database);
  db.run("BEGIN IMMEDIATE");
  const env = place.env({ TERM: "xterm" });
  const piped = place.runUnchecked(["cancel", "1"], { env });
  let screen = "";
  await using terminal = new Bun.Terminal({
    data: (_, bytes) => void (screen += Buffer.from(bytes).toString()),
  });
  await using child = Bun.spawn([BINARY, "cancel", "2", "--json"], { env, terminal });
  await until(() => /\([1-9]\d*s\)/.test(screen));
  db.run("COMMIT");
  expect(await child.exited).toBe(0);
  await until(() => screen.includes("\n"));
  expect(screen).not.toContain("(0");
  expect(screen).toEndWith('\r\u001b[K{"changed":1,"refused":0}\r\n');
  expect(await piped).toMatchObject({ code: 0, stderr: "" });
});

test("purge --json counts by status", async () => {
  using place = new Workstation();
  await place.enqueue({}, {}, {});
  await place.jsonInProcess(["cancel", "1"]);
  const statuses = {
    pending: 2,
    delivering: 0,
    delivered: 0,
    acked: 0,
    dead_letter: 0,
    expired: 1,
  };
  for (const line of ["purge 1 2 3 --dry-run", "purge --status pending --status expired"])
    expect(await place.jsonInProcess(line.split(" "))).toEqual([
      { changed: 3, refused: 0, statuses },
    ]);
});
