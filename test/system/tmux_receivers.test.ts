/** `outbox wake` types only for a program that takes the text, whatever else runs in the pane. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync } from "node:fs";
import { DEFAULT_PING_TEXT as TEXT } from "../../src/core/revival.ts";
import { quoted } from "../../src/core/text.ts";
import { until } from "../support/workstation.ts";
import { agent, Desk, SOURCES, submitted } from "../fixtures/tmux/desk.ts";

setDefaultTimeout(180_000);

const python = (code: string): string => `python3 -u -c ${quoted(`import os, pty, time\n${code}`)}`;
/** Runs Python under another name. */
const named = (name: string, code: string): string =>
  `ln -s /usr/bin/python3 ${quoted(name)}; PATH=.:$PATH ${python(code).replace("python3", quoted(name))}`;
const KIRO = "zsh (kiro-cli-term)";
const SERVING = "print('Listening'); time.sleep(300)";
const SERVER = python(SERVING);
const CHAT = "while True: print(input('Your message: '), file=open('heard', 'a'))";
const BUSY = "print('Wor' + 'king')\nwhile not os.path.exists('free'): time.sleep(0.05)";
const screenOf = (desk: Desk, pane = "=seat-1:"): string =>
  desk.run(`tmux capture-pane -p -t ${pane}`);

describe.each([...SOURCES])("through %s", (source) => {
  test.each([
    ["a wrapped shell", `PS1='❯ ' ${python("pty.spawn('sh')")}`, "only a shell"],
    ["a shell in one group with a server", `${SERVER} & exec sh`, "only a shell"],
    ["a shell after an agent, beside a server", `${SERVER} & true; exec zsh -f`, "only a shell"],
    ["a shell beside an agent's server", `${named("opencode", SERVING)} & exec sh`, "only a shell"],
    ["a shell without job control", `${SERVER} & sh +m; :`, "only a shell"],
    ["a shell below a wrapper with its name", named(KIRO, "pty.spawn('sh')"), "only a shell"],
    [
      "a shell behind script",
      `${SERVER} & script -qc sh /dev/null`,
      "start the agent without script",
    ],
    ["an agent behind script", `script -qc ${quoted(agent("a"))} /dev/null`, "without script"],
    ["an agent in a nested tmux", `TMUX= tmux new ${quoted(agent("a"))}`, "without tmux,"],
    ["vim", "vim -u NONE", "vim would receive"],
    ["an agent's editor", python("os.system('vim -u NONE')"), "vim would receive"],
    ["a wrapped editor", python("pty.spawn(['vim', '-u', 'NONE'])"), "vim would receive"],
  ])("%s gets no key", async (_, command, error) => {
    using desk = new Desk(source);
    await desk.open("seat-1", command);
    await until(() => screenOf(desk).replace("Listening", "").trim() !== "");
    expect(desk.attempt()).toContain(error);
    expect(screenOf(desk)).not.toContain("Automatic");
  });

  test.each([
    [
      "a wrapper that is named like a shell",
      named(KIRO, `pty.spawn(['sh', '-c', ${JSON.stringify(python(CHAT))}])`),
    ],
    ["su before it", `su root -c ${quoted(python(CHAT))}`],
    ["a script before it", `echo ${quoted(`${python(CHAT)}; :`)} > start; bash --norc start`],
    ["a wrapper", python(`pty.spawn(['sh', '-c', ${JSON.stringify(python(CHAT))}])`)],
    [
      "background shells",
      python(`import readline
tools = [os.popen('sleep 60; :'), os.popen('exec sh', 'w')]
if pty.fork()[0] == 0: os.execlp('sh', 'sh')
${CHAT}`),
    ],
  ])("an agent with %s is woken", async (_, command) => {
    using desk = new Desk(source);
    await desk.open("seat-1", `cd; ${command}`);
    expect(desk.attempt()).toBe("");
    expect(desk.read("heard")).toBe(`${TEXT}\n`);
  });

  test.each([
    ["bash", ".bashrc", "exec 7< <(JOB); PS1='ready> '"],
    ["bash", ".bashrc", "JOB <&0 & PS1='ready> '"],
    ["zsh", ".zshrc", "exec 7< <(JOB < /dev/tty); PS1='ready> '"],
    ["zsh", ".zshrc", "set +m; JOB < /dev/tty & PS1='ready> '"],
    ["fish", ".config/fish/config.fish", "JOB &\nfunction fish_prompt; echo 'ready> '; end"],
    ["dash", ".shrc", "set +m; JOB < /dev/tty & PS1='ready> '"],
  ])("%s gets no key beside a helper from %s: %j", async (shell, file, text) => {
    using desk = new Desk(source);
    desk.write(`~/${file}`, text.replace("JOB", python("open('helps', 'w'); time.sleep(300)")));
    await desk.open("seat-1", `cd; ENV=~/.shrc exec ${shell}`);
    await desk.shows("ready>");
    await until(() => existsSync(desk.path("~/helps")));
    expect(desk.attempt()).toContain("only a shell");
    expect(screenOf(desk)).not.toContain("Automatic");
  });

  test("a server beside a shell gets nothing, and loses against a known agent", async () => {
    using desk = new Desk(source);
    await desk.open("seat-1", "exec sh");
    const server = await desk.add("new-window -t seat-1:", SERVER);
    expect(desk.attempt()).toContain("no agent is waiting for input");
    // Its rules span a pane of this width, like those of Claude Code.
    await desk.add("split-window -h -l 40 -t seat-1:0", agent("seat-1"));
    expect(desk.attempt()).toBe("");
    expect(await desk.typed()).toBe(submitted(TEXT));
    expect(screenOf(desk, server)).not.toContain("Automatic");
  });

  test("cat beside a shell is woken", async () => {
    using desk = new Desk(source);
    await desk.open("seat-1", "exec sh");
    await desk.add("new-window -t seat-1:", "echo ready; exec cat > ~/heard");
    // Only /proc tells it from a server, which reads nothing.
    if (source === "ps") expect(desk.attempt()).toContain("if seat-1:1.0 runs one, name that pane");
    const seat = source === "ps" ? "seat-1:1.0" : "seat-1";
    expect([desk.attempt(seat), desk.read("heard")]).toEqual(["", `${TEXT}\n`]);
  });

  test("an unread line is typed once, and is a success once it has been read", async () => {
    using desk = new Desk(source);
    await desk.open("seat-1", `cd; ${python(`${BUSY}\n${CHAT}`)}`);
    for (const _ of [1, 2]) expect(desk.attempt()).toContain("is unread");
    desk.write("~/free", "");
    await until(() => existsSync(desk.path("~/heard")));
    expect([desk.attempt(), desk.read("heard")]).toEqual(["", `${TEXT}\n`]);
  });

  test("an unread line is not left for the shell that started the program", async () => {
    using desk = new Desk(source);
    desk.write("~/bin/Automatic", "#!/bin/sh\ntouch ~/executed\n");
    desk.write("~/bin/build", `#!/bin/sh\ncd; exec ${python(BUSY)}\n`);
    await desk.open("seat-1", "exec sh");
    desk.run("tmux send-keys -t =seat-1: build Enter");
    await desk.shows("Working");
    for (const _ of [1, 2]) expect(desk.attempt()).toContain("not reading");
    // Without /proc, each attempt must type to find out whether the program reads.
    expect(screenOf(desk).match(/Automatic/g)).toHaveLength(source === "ps" ? 2 : 1);
    desk.run("tmux send-keys -t =seat-1: 'touch ~/ended' Enter; touch ~/free");
    await until(() => existsSync(desk.path("~/ended")));
    expect(existsSync(desk.path("~/executed"))).toBe(false);
  });

  test("text that output has buried is not joined with that of the retry", async () => {
    using desk = new Desk(source);
    await desk.open("seat-1", `cd; ${python(`${BUSY}; os.write(1, b'Step\\n')\n${CHAT}`)}`);
    expect(desk.attempt()).toContain("not reading");
    desk.write("~/free", "");
    await desk.shows("Your message");
    expect([desk.attempt(), desk.read("heard")]).toEqual(["", `${TEXT}\n`]);
  });

  test.each([
    ["was withdrawn", BUSY],
    ["was buried by output", `${BUSY}; os.write(1, b'Step\\n')`],
  ])("a ping that %s is typed again for a program without a prompt", async (_, work) => {
    using desk = new Desk(source);
    const reads = "open('reads', 'w'); print(input(), file=open('heard', 'a')); time.sleep(300)";
    await desk.open("seat-1", `cd; ${python(`${work}\n${reads}`)}; exec sh`);
    expect(desk.attempt()).toContain("not reading");
    desk.write("~/free", "");
    await until(() => existsSync(desk.path("~/reads")));
    expect([desk.attempt(), desk.read("heard")]).toEqual(["", `${TEXT}\n`]);
  });

  test("a line-based program gets the same text twice from two pings", async () => {
    using desk = new Desk(source);
    await desk.open("seat-1", "echo ready; exec cat > ~/seat-1");
    expect([desk.attempt(), desk.attempt()]).toEqual(["", ""]);
    await until(() => desk.read("seat-1") === `${TEXT}\n${TEXT}\n`);
  });

  test.each([
    ["sh", "exec sh"],
    ["a login shell", "exec bash -c 'exec -a -bash bash --noprofile'"],
    ["a shell with a background job", "set -m; tail --pid=$$ -f /dev/null & exec bash --norc"],
    ["a shell after sleep", "echo waiting; sleep 50; exec sh"],
    ["an agent that exits during the paste", "stty raw; echo ready; head -c 1; exec sh"],
  ])("%s is a failed attempt, and executes nothing", async (_, command) => {
    using desk = new Desk(source);
    await desk.open("seat-1", command);
    expect(desk.ping(" touch ~/executed")).toMatchObject({
      status: "pending",
      last_error: expect.stringContaining("only a shell"),
    });
    expect(existsSync(desk.path("~/executed"))).toBe(false);
  });
});

// Only /proc tells such a program from a helper.
test.each([
  ["bash", ".bashrc", "CHAT"],
  ["bash", ".bashrc", "(CHAT; :)"],
  ["zsh", ".zshrc", "set +m; CHAT"],
  ["fish", ".config/fish/config.fish", "CHAT"],
  ["dash", ".shrc", "set +m; CHAT"],
])("a program for which %s waits in %s is woken: %s", async (shell, file, text) => {
  using desk = new Desk();
  desk.write(`~/${file}`, text.replace("CHAT", python(CHAT)));
  await desk.open("seat-1", `cd; ENV=~/.shrc exec ${shell}`);
  await desk.shows("Your message");
  expect([desk.attempt(), desk.read("heard")]).toEqual(["", `${TEXT}\n`]);
});
