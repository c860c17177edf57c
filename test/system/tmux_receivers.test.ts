/** `outbox wake` types only for a program that takes the text, whatever else runs in the pane. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { existsSync } from "node:fs";
import { quoted } from "../../src/core/text.ts";
import { until } from "../cli/running.ts";
import { agent, Desk, submitted } from "../fixtures/tmux/desk.ts";

setDefaultTimeout(180_000);

const python = (code: string): string => `python3 -u -c ${quoted(`import os, pty, time\n${code}`)}`;
const SERVER = python("print('Listening'); time.sleep(300)");
const CHAT = "while True: print(input('Your message: '), file=open('heard', 'a'))";
const BUSY = "print('Wor' + 'king')\nwhile not os.path.exists('free'): time.sleep(0.05)";
const screenOf = (desk: Desk, pane = "=seat-1:"): string =>
  desk.run(`tmux capture-pane -p -t ${pane}`);

test.each([
  ["a wrapped shell", `PS1='❯ ' ${python("pty.spawn('sh')")}`, "only a shell"],
  ["a shell in one group with a server", `${SERVER} & exec sh`, "only a shell"],
  ["vim", "vim -u NONE", "vim would receive"],
  ["an agent's editor", python("os.system('vim -u NONE')"), "vim would receive"],
  ["a wrapped editor", python("pty.spawn(['vim', '-u', 'NONE'])"), "vim would receive"],
])("%s gets no key", async (_, command, error) => {
  using desk = new Desk();
  await desk.open("seat-1", command);
  expect(desk.attempt()).toContain(error);
  expect(screenOf(desk)).not.toContain("go on");
});

test.each([
  ["a wrapper", python(`pty.spawn(['sh', '-c', ${JSON.stringify(python(CHAT))}])`)],
  [
    "background shells",
    python(`import readline
tools = [os.popen('sleep 60; :'), os.popen('exec sh', 'w')]
if pty.fork()[0] == 0: os.execlp('sh', 'sh')
${CHAT}`),
  ],
])("an agent with %s is woken, also with BusyBox's ps", async (_, command) => {
  using desk = new Desk();
  desk.write("~/bin/ps", '#!/bin/sh\nexec busybox ps "$@"\n');
  await desk.open("seat-1", `cd; ${command}`);
  expect(desk.attempt()).toBe("");
  expect(desk.read("heard")).toBe("go on\n");
});

test("a server beside a shell gets nothing, and loses against a known agent", async () => {
  using desk = new Desk();
  await desk.open("seat-1", "exec sh");
  const server = await desk.add("new-window -t seat-1:", SERVER);
  expect(desk.attempt()).toContain("no agent is waiting for input");
  // Its rules span a pane of this width, like those of Claude Code.
  await desk.add("split-window -h -l 40 -t seat-1:0", agent("seat-1"));
  expect(desk.attempt()).toBe("");
  expect(await desk.typed()).toBe(submitted("go on"));
  expect(screenOf(desk, server)).not.toContain("go on");
});

test("cat beside a shell is woken", async () => {
  using desk = new Desk();
  await desk.open("seat-1", "exec sh");
  await desk.add("new-window -t seat-1:", "echo ready; exec cat > ~/heard");
  expect([desk.attempt(), desk.read("heard")]).toEqual(["", "go on\n"]);
});

test("an unread line is typed once, and is a success once it has been read", async () => {
  using desk = new Desk();
  await desk.open("seat-1", `cd; ${python(`${BUSY}\n${CHAT}`)}`);
  for (const _ of [1, 2]) expect(desk.attempt()).toContain("is unread");
  desk.write("~/free", "");
  await until(() => existsSync(desk.path("~/heard")));
  expect([desk.attempt(), desk.read("heard")]).toEqual(["", "go on\n"]);
});

test("an unread line is not left for the shell that started the program", async () => {
  using desk = new Desk();
  desk.write("~/bin/go", "#!/bin/sh\ntouch ~/executed\n");
  desk.write("~/bin/build", `#!/bin/sh\ncd; exec ${python(BUSY)}\n`);
  await desk.open("seat-1", "exec sh");
  desk.run("tmux send-keys -t =seat-1: build Enter");
  await desk.shows("Working");
  for (const _ of [1, 2]) expect(desk.attempt()).toContain("not reading");
  expect(screenOf(desk).match(/go on/g)).toHaveLength(1);
  desk.run("tmux send-keys -t =seat-1: 'touch ~/ended' Enter; touch ~/free");
  await until(() => existsSync(desk.path("~/ended")));
  expect(existsSync(desk.path("~/executed"))).toBe(false);
});

test("text that output has buried is not joined with that of the retry", async () => {
  using desk = new Desk();
  await desk.open("seat-1", `cd; ${python(`${BUSY}; os.write(1, b'Step\\n')\n${CHAT}`)}`);
  expect(desk.attempt()).toContain("not reading");
  desk.write("~/free", "");
  await desk.shows("Your message");
  expect([desk.attempt(), desk.read("heard")]).toEqual(["", "go on\n"]);
});
