/** Runs `outbox wake`, through the script of `outbox init --tmux`, against a private tmux server. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { blockWith } from "../docs/pages.ts";
import { DEFAULT_PING_TEXT as TEXT } from "../../src/core/revival.ts";
import { agent, Desk, pasted, SCRIPT, submitted } from "../fixtures/tmux/desk.ts";
import { LIMIT_MENU, PERMISSION } from "../fixtures/tmux/screens.ts";

// Each ping takes five seconds, in which the agent may answer with a limit notice.
setDefaultTimeout(360_000);

const PAGE = "docs/agents.md";
const ESCAPE = "\u001b";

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
  expect(await desk.typed()).toBe(submitted(text ?? TEXT));
});

test("Enter follows the paste after a pause", async () => {
  using desk = new Desk();
  await desk.open("seat-1");
  desk.write(
    "~/bin/tmux",
    '#!/bin/sh\nfor word; do case $word in paste-buffer|send-keys) date +%s%3N > "$HOME/$word"; esac; done\nexec /usr/bin/tmux "$@"\n',
  );
  desk.ping();
  expect(Number(desk.read("send-keys")) - Number(desk.read("paste-buffer"))).toBeGreaterThan(400);
});

test("after the reset moves, one ping reaches a wrapped agent in a scrolled pane", async () => {
  using desk = new Desk();
  await desk.open("seat-1", `${agent("seat-1")}; exec sh`);
  await desk.open("seat-10");
  desk.run("tmux set -g mode-keys vi; tmux copy-mode -t =seat-1:");
  desk.run(blockWith(PAGE, "--reset-in 5h").text.replaceAll("work:0", "seat-1"));
  expect(await desk.typed()).toBe(submitted("read your mail"));
  expect(desk.read("seat-10")).toBe("");
  expect(desk.run("outbox ls --status pending --json 2> /dev/null")).toBe("");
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

test("the script passes ShellCheck", () => {
  using desk = new Desk();
  expect(desk.run(`shellcheck --norc ${SCRIPT}`)).toBe("");
});

test.each([80, 24])("a limit menu is dismissed in a pane of %d columns", async (columns) => {
  using desk = new Desk();
  desk.write("~/seat-1.dialog", LIMIT_MENU);
  await desk.add(`new-session -s seat-1 -x ${columns}`, agent("seat-1"));
  const text = "read the failing test and fix its cause";
  expect(desk.ping(text)).toMatchObject({ status: "delivered" });
  expect(await desk.typed()).toBe(ESCAPE + submitted(text));
});

test("a limit menu that stays open gets one Escape and nothing else", async () => {
  using desk = new Desk();
  desk.write("~/seat-1.dialog", LIMIT_MENU);
  desk.write("~/seat-1.frozen", "");
  await desk.open("seat-1");
  expect(desk.attempt()).toContain("Escape did not close");
  expect(desk.read("seat-1")).toBe(ESCAPE);
});

test("a permission prompt gets no key, status quotes it, and the ping follows the answer", async () => {
  using desk = new Desk();
  desk.write("~/seat-1.dialog", `You've hit your limit · resets 2pm\n${PERMISSION}`);
  await desk.open("seat-1");
  expect(desk.ping()).toMatchObject({ status: "pending" });
  expect(desk.read("seat-1")).toBe("");
  expect(desk.run("outbox status")).toContain("Do you want to proceed?");
  desk.run("rm ~/seat-1.dialog");
  await desk.shows("shortcuts");
  expect(desk.attempt()).toBe("");
  expect(await desk.typed()).toBe(submitted(TEXT));
});

test("an agent that is slow to show the text gets it once, and Enter only afterwards", async () => {
  using desk = new Desk();
  desk.write("~/seat-1.frozen", "");
  await desk.open("seat-1");
  for (const _ of [1, 2]) expect(desk.attempt()).toContain("did not appear");
  expect(desk.read("seat-1")).toBe(pasted(TEXT));
  desk.run("rm ~/seat-1.frozen");
  await desk.shows("Automatic message");
  expect(desk.attempt()).toBe("");
  expect(await desk.typed()).toBe(submitted(TEXT));
});

test("a question that opens during the paste gets no Enter", async () => {
  using desk = new Desk();
  desk.write("~/seat-1.next", PERMISSION);
  await desk.open("seat-1");
  expect(desk.attempt()).toContain("a question is waiting");
  expect(desk.read("seat-1")).toBe(pasted(TEXT));
  desk.run("rm ~/seat-1.dialog");
  await desk.shows("Automatic message");
  expect(desk.attempt()).toBe("");
  expect(await desk.typed()).toBe(submitted(TEXT));
});

test("a draft is not submitted", async () => {
  using desk = new Desk();
  await desk.open("seat-1");
  desk.run("tmux send-keys -t =seat-1: 'delete all'");
  await desk.shows("delete all");
  expect(desk.attempt()).toContain("not sent: ❯ delete all");
  expect(desk.read("seat-1")).toBe("delete all");
});

test("two names for one pane do not type at the same time", async () => {
  using desk = new Desk();
  await desk.open("seat-1");
  const wake = (seat: string): string => `echo a | OUTBOX_DELIVER_TO=${seat} ${SCRIPT} &`;
  const pasting = "until [ -s ~/seat-1 ]; do sleep 0.01; done;";
  desk.write("~/seat-1.frozen", "");
  expect(desk.run(`${wake("seat-1")} ${pasting} ${wake("%0")} wait`)).toContain("another ping");
  expect(desk.read("seat-1")).toBe(pasted("a"));
});

test("each target reaches its own pane or none, even with synchronize-panes", async () => {
  using desk = new Desk();
  await desk.add("new-session -s work -n api", agent("a"));
  await desk.add("new-window -t work:1 -n web.ui", agent("b"));
  await desk.add("split-window -t work:1", agent("c"));
  await desk.add("new-session -s solo -n twin", "exec sh");
  await desk.add("split-window -t solo:", agent("d"));
  await desk.add("new-window -t solo:1 -n twin", "echo log; exec tail -f /dev/null");
  desk.run(
    "tmux new -d -s copy -t work; tmux select-window -t work:1; tmux set -g synchronize-panes on",
  );
  const none = "wor work:a work:7 work:0.3 w* work:* work:+ :0 . 0 %9 %00 @9 $9 solo:.%0 tail";
  for (const seat of none.split(" ")) expect(desk.attempt(seat)).toContain(`${seat}: not found`);
  for (const seat of ["work", "work:", "$0", "work:1", "@1", "web.ui"])
    expect(desk.attempt(seat)).toMatch(/several agents match; name one: .*:1\.0 .*:1\.1\n/);
  expect(desk.attempt("solo:0.0")).toContain("only a shell");
  const seats = {
    a: ["work:0", "work:api", "=work:=api", "api", "@0", "$0:0"],
    b: ["work:1.0", "work:web.ui.0"],
    c: ["%2", "work:.%2", "@1.1"],
    d: ["solo", "$1", "twin"],
  };
  for (const seat of Object.values(seats).flat()) expect(desk.attempt(seat)).toBe("");
  for (const [name, { length }] of Object.entries(seats))
    expect(await desk.typed(name)).toBe(submitted(TEXT).repeat(length));
  expect(desk.run("tmux display -p -t %2 '#{pane_synchronized}'")).toBe("1\n");
});
