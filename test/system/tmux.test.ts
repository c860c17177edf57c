/** Runs the tmux script of docs/heartbeats.md against a private tmux server. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { quoted } from "../../src/core/text.ts";
import { until } from "../cli/running.ts";
import { blockWith } from "../docs/pages.ts";
import { Reader, ROOT } from "../docs/reader.ts";

setDefaultTimeout(60_000);

const PAGE = "docs/heartbeats.md";

/** Enables bracketed paste like an agent CLI, and records its raw input. */
const AGENT = `stty raw -echo; printf '\\033[?2004hready'; exec cat > "$HOME/$1"`;

const submitted = (text: string): string => `\u001b[200~${text}\u001b[201~\r`;

class Desk extends Reader {
  constructor() {
    super(true);
    for (const part of ["display-message", "~/bin/wake-tmux]"]) {
      const { file, text } = blockWith(PAGE, part);
      this.write(file ?? "", text);
    }
    this.write("~/agent", AGENT);
  }

  run(command: string): string {
    const PATH = `${this.home}/bin:${ROOT}/dist:/usr/bin:/bin`;
    return this.sh(command, { HOME: this.home, TMUX_TMPDIR: this.home, PATH }).text;
  }

  async open(seat: string, command = `sh ~/agent ${seat}`): Promise<void> {
    this.run(`tmux -f /dev/null new-session -d -s ${seat} ${quoted(command)}`);
    await until(() => this.run(`tmux capture-pane -p -t =${seat}:`).trim() !== "");
  }

  /** Sends a ping and returns its row. */
  ping(text?: string): unknown {
    const flag = text === undefined ? "" : quoted(`--text=${text}`);
    this.run(`outbox revive seat-1 --reset-epoch 0 ${flag}; outbox run --once`);
    return JSON.parse(this.run("outbox ls --kind revival_ping --json"));
  }

  read(name: string): string {
    return readFileSync(this.path(`~/${name}`), "utf8");
  }

  async typed(): Promise<string> {
    await until(() => this.read("seat-1").endsWith("\r"));
    return this.read("seat-1");
  }

  override [Symbol.dispose](): void {
    this.run("tmux kill-server");
    super[Symbol.dispose]();
  }
}

test.each([
  ["a final semicolon", "run select 1;"],
  ["JSON", '{"task": 7}'],
  ["shell and tmux syntax", "-l Enter #{pane_id} $HOME 'a' \"b\" %s \\n \\;"],
  ["several lines", "café 漢 😀\n\tsecond line"],
  ["30 kB", "word ".repeat(6_000)],
  ["the default text", undefined],
])("%s arrives unchanged and is submitted once", async (_, text) => {
  using desk = new Desk();
  await desk.open("seat-1");
  expect(desk.ping(text)).toMatchObject({ status: "delivered" });
  expect(await desk.typed()).toBe(submitted(text ?? "go on"));
});

test("Enter follows the paste after a pause", async () => {
  using desk = new Desk();
  await desk.open("seat-1");
  desk.write("~/bin/tmux", '#!/bin/sh\ndate +%s%3N > "$HOME/$1"\nexec /usr/bin/tmux "$@"\n');
  desk.ping();
  expect(Number(desk.read("send-keys")) - Number(desk.read("paste-buffer"))).toBeGreaterThan(400);
});

test("after the reset moves, one ping reaches a wrapped agent in a scrolled pane", async () => {
  using desk = new Desk();
  await desk.open("seat-1", "sh ~/agent seat-1; exec sh");
  await desk.open("seat-10");
  desk.run("tmux set -g mode-keys vi; tmux copy-mode -t =seat-1:");
  desk.run(blockWith(PAGE, "--reset-in 5h").text);
  expect(await desk.typed()).toBe(submitted("read your mail"));
  expect(desk.read("seat-10")).toBe("");
  expect(desk.run("outbox ls --status pending --json 2> /dev/null")).toBe("");
});

test.each([
  ["sh", "exec sh"],
  ["a login shell", "exec bash -c 'exec -a -bash bash --noprofile'"],
  ["a shell with a background job", "set -m; tail --pid=$$ -f /dev/null & exec bash --norc"],
  ["a shell after sleep", "echo waiting; sleep 50; exec sh"],
  ["an agent that exits during the paste", "stty raw; echo ready; head -c 1; exec sh"],
])("%s is a failed attempt, and executes nothing", async (_, command) => {
  using desk = new Desk();
  await desk.open("seat-1", command);
  expect(desk.ping(" touch ~/executed")).toMatchObject({
    status: "pending",
    last_error: expect.stringContaining("only a shell"),
  });
  expect(existsSync(desk.path("~/executed"))).toBe(false);
});

test.each([
  ["no server", "tmux kill-server", "not found"],
  ["only a longer name", "true", "not found"],
  ["disabled input", "tmux new -d -s seat-1 cat; tmux select-pane -d -t =seat-1:", "no input"],
  [
    "a dead pane",
    `tmux set -g remain-on-exit on; tmux new -d -s seat-1 true
     until [ "$(tmux display -p -t =seat-1: '#{pane_dead}')" = 1 ]; do sleep 0.05; done`,
    "no input",
  ],
])("%s is a failed attempt", async (_, setup, error) => {
  using desk = new Desk();
  await desk.open("seat-10");
  desk.run(setup);
  expect(desk.ping()).toMatchObject({
    status: "pending",
    last_error: expect.stringContaining(error),
  });
});

test("text with a control key is rejected", async () => {
  using desk = new Desk();
  await desk.open("seat-1");
  expect(desk.ping("stop\u0003")).toMatchObject({ status: "dead_letter" });
  expect(desk.read("seat-1")).toBe("");
});
