/** After `outbox init --agents`, a ping reaches an agent and no other program. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync } from "node:fs";
import { DEFAULT_PING_TEXT as TEXT } from "../../src/core/revival.ts";
import { quoted } from "../../src/core/text.ts";
import { ROOT } from "../docs/reader.ts";
import { Desk, SOURCES, submitted } from "../fixtures/tmux/desk.ts";
import { claude } from "../fixtures/tmux/screens.ts";
import { until } from "../support/workstation.ts";

setDefaultTimeout(180_000);

const CHAT = "while True: print(input('ready> '), file=open('heard', 'a'))\n";
const LONG = "an-agent-with-a-long-name";
const STAND_IN = `#!${process.execPath}\nimport "${ROOT}/test/fixtures/tmux/agent.ts";\n`;
const FILES = {
  "bin/claude": STAND_IN,
  "My Tools/gemini": STAND_IN,
  "bin/lookalike": STAND_IN,
  [`bin/${LONG}`]: `#!/usr/bin/python3\n${CHAT}`,
  "bot.py": CHAT,
  "deploy.py": CHAT,
  "pi.py": CHAT,
  "plain/qwen": CHAT,
  "claude/deploy.py": CHAT,
  "claude notes/deploy.py": CHAT,
  "tools/bot.py": "import subprocess, sys; subprocess.run(sys.argv[1:])",
  "idle/codex": "import time; time.sleep(300)",
  "bin/codex": "#!/bin/sh\nprintf 'ready> '; read -r answer\n",
  "relay.py": `import pty, sys; pty.spawn(['sh', '-c', 'stty cols 40; exec "$@"', 'sh', *sys.argv[1:]])`,
  "batch.py": `import subprocess; subprocess.Popen(['python3', 'idle/codex'])\n${CHAT}`,
  "piped.py": `import subprocess as s; it = s.Popen(['python3', 'bot.py'], stdin=-1, stdout=-1)\n${CHAT}`,
  box: `${claude("\u001b7")}\nready>\u001b8`,
};

describe.each([...SOURCES])("through %s", (source) => {
  async function open(command: string, text: string): Promise<Desk> {
    const desk = new Desk(source, `--agents --agent bot --agent ${LONG}`);
    for (const [name, content] of Object.entries(FILES)) desk.write(`~/${name}`, content);
    await desk.add("new-session -s seat-1 -x 40", `cd; chmod +x bin/* My*/*; ${command}`);
    await desk.shows(text);
    return desk;
  }

  test.each([
    ["sqlite3 -cmd '.prompt ready>' pi", "sqlite3 is not a known agent"],
    ["python3 deploy.py claude", "deploy.py is not"],
    ["python3 claude/deploy.py", "deploy.py is not"],
    ["python3 ~/'claude notes/deploy.py'", "deploy.py is not"],
    ["python3 -X bot deploy.py", "deploy.py is not"],
    ["python3 -c 'import deploy' bot", "python3 is not"],
    ["python3 pi.py", "pi.py is not"],
    ["printf 'ready> '; python3 idle/codex", "codex is not waiting for input"],
    ["stty -icanon -isig; cat box; exec cat", "cat is not"],
    ["python3 idle/codex & python3 deploy.py", "deploy.py is not"],
    ["python3 tools/bot.py python3 deploy.py", "deploy.py is not"],
    ["python3 tools/bot.py sh bin/codex", "sh is not"],
    ["python3 relay.py python3 deploy.py", "relay.py is not"],
    ["cp relay.py bot.py; python3 bot.py python3 deploy.py", "deploy.py is not"],
    ["python3 batch.py", "codex"],
    ["python3 piped.py", "piped.py is not"],
    ["stty -isig; python3 batch.py", "batch.py is not"],
    ["codex", "only a shell"],
  ])("%s gets no key", async (command, error) => {
    using desk = await open(command, "ready>");
    expect(desk.attempt()).toContain(error);
    expect(desk.run("tmux capture-pane -p -t =seat-1:")).not.toContain("Automatic");
  });

  test.each([
    "claude seat-1",
    "~/'My Tools/gemini' seat-1",
    "python3 relay.py claude seat-1",
    "tail -f /dev/null & exec claude seat-1",
  ])("%s is woken", async (command) => {
    using desk = await open(command, "shortcuts");
    expect(desk.attempt()).toBe("");
    expect(await desk.typed()).toBe(submitted(TEXT));
  });

  test.each([LONG, "python3 -u -m bot", "timeout --foreground 300 python3 bot.py; :"])(
    "%s is woken by the name that the user gave",
    async (command) => {
      using desk = await open(command, "ready>");
      expect([desk.attempt(), desk.read("heard")]).toEqual(["", `${TEXT}\n`]);
    },
  );

  test("one of the six is recognized by its name, whatever its prompt looks like", async () => {
    using desk = await open("python3 plain/qwen", "ready>");
    expect([desk.attempt(), desk.read("heard")]).toEqual(["", `${TEXT}\n`]);
  });

  test("an agent's box is not enough, until the command in the refusal is run", async () => {
    using desk = await open("lookalike seat-1", "shortcuts");
    const fix = /allow it with: (.*)/.exec(desk.attempt())?.[1] ?? "";
    expect([fix, desk.read("seat-1")]).toEqual([
      "outbox init --agents --add --agent lookalike",
      "",
    ]);
    desk.run(fix);
    expect([desk.attempt(), await desk.typed()]).toEqual(["", submitted(TEXT)]);
  });

  test("a suspended agent is not enough", async () => {
    using desk = await open("PS1=shell: exec bash --norc", "shell:");
    const type = (line: string): string =>
      desk.run(`tmux send-keys -t =seat-1: ${quoted(line)} Enter`);
    type("python3 bot.py");
    await desk.shows("ready>");
    desk.run("tmux send-keys -t =seat-1: C-z");
    await desk.shows("Stopped");
    type("sqlite3");
    await desk.shows("sqlite>");
    expect(desk.attempt()).toContain("sqlite3 is not a known agent");
  });

  test("in a session, the agent gets the ping, and no window does once it has ended", async () => {
    using desk = await open("sqlite3", "sqlite>");
    await desk.add("new-window -t seat-1:", "exec sh");
    const pane = await desk.add("new-window -t seat-1:", "cd; exec python3 bot.py");
    expect([desk.attempt(), desk.read("heard")]).toEqual(["", `${TEXT}\n`]);
    desk.run(`tmux kill-pane -t ${pane}`);
    expect(desk.ping()).toMatchObject({
      status: "pending",
      last_error: expect.stringMatching(
        /in seat-1:0.0, sqlite3 is not .*init --agents --add --agent sqlite3$/,
      ),
    });
  });
});

// Only /proc tells whether a parent is waiting for its child.
test.each([
  ["bash -c 'python3 bot.py <&0 & read -p name: a'", "bash is not"],
  ["bash -c '(python3 bot.py <&0 & read -p name: a); :'", "bash is not"],
  ["bash -c 'python3 bot.py & read -p name: a'", "bot.py is not reading the terminal"],
])("%s gets no key", async (command, error) => {
  using desk = new Desk("/proc", "--agents --agent bot");
  desk.write("~/bot.py", "import time; open('started', 'w'); time.sleep(300)");
  await desk.open("seat-1", `cd; ${command}`);
  await until(() => existsSync(desk.path("~/started")));
  expect(desk.attempt()).toContain(error);
});
