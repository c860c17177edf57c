/** A real agent in tmux, with a home, an outbox and a mock API of its own. */
import { mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { Dispatch } from "../../src/core/dispatch.ts";
import { MockApi } from "./mock_api.ts";
import type { Program } from "./programs.ts";

const ROOT = join(import.meta.dir, "../..");

const interfaces = readFileSync("/proc/net/dev", "utf8").match(/\S+(?=:)/g);
if (interfaces?.join() !== "lo" || process.env["TEST_NODE"] === undefined)
  throw new Error("agents need a network namespace with only loopback; use npm run test:agents");

export class Seat implements AsyncDisposable {
  readonly home = mkdtempSync(join(tmpdir(), "h"));
  readonly project = join(this.home, "shop");
  readonly api: MockApi;
  readonly #program: Program;
  readonly #env: Record<string, string>;

  constructor(program: Program) {
    const { home } = this;
    this.#program = program;
    this.api = new MockApi(program.api);
    this.#env = {
      ...program.env(this.api.url),
      ...Object.fromEntries(["HOME", "TMPDIR", "TMUX_TMPDIR"].map((name) => [name, home])),
      CLAUDE_CODE_TMPDIR: home,
      PATH: `${home}/bin:/usr/bin:/bin`,
      EDITOR: "vim",
      SHELL: "/bin/sh",
      LANG: "C.UTF-8",
      TZ: "UTC",
      DO_NOT_TRACK: "1",
    };
    const files = { ...program.files(this.api.url, this.project), "shop/PLAN.md": "Test.\n" };
    for (const [name, content] of Object.entries(files)) this.write(name, content);
    mkdirSync(join(home, "bin"), { recursive: true });
    symlinkSync(
      join(import.meta.dir, "node_modules", program.path),
      join(home, "bin", program.name),
    );
    symlinkSync(process.env["TEST_NODE"] ?? "", join(home, "bin/node"));
    symlinkSync(join(ROOT, "dist/outbox"), join(home, "bin/outbox"));
  }

  /** @param isTinted whether the terminal has true colour and tells its background, as most do */
  async start(isTinted = false, setUp = "outbox init --agents"): Promise<this> {
    const { name, flags = "", host = String, ready } = this.#program;
    this.write("tmux.conf", isTinted ? "set -g window-style fg=#000000,bg=#ffffff\n" : "");
    await this.run("sh", "-ec", setUp);
    const command = `exec env ${isTinted ? "COLORTERM=truecolor" : ""} ${host(`${name} ${flags}`)}`;
    const session = [
      "new",
      "-d",
      "-s",
      "work",
      "-x",
      "120",
      "-y",
      "36",
      "-c",
      this.project,
      command,
    ];
    await this.run("tmux", "-u", "-f", join(this.home, "tmux.conf"), ...session);
    await this.shows(ready);
    await Bun.sleep(2_000);
    return this;
  }

  write(name: string, content: string | object): void {
    mkdirSync(dirname(join(this.home, name)), { recursive: true, mode: 0o700 });
    const text = typeof content === "string" ? content : JSON.stringify(content);
    writeFileSync(join(this.home, name), text, { mode: 0o600 });
  }

  /** Returns stdout. The mock API keeps answering meanwhile. */
  async run(...argv: string[]): Promise<string> {
    const child = Bun.spawn(argv, { cwd: this.home, env: this.#env, stderr: "ignore" });
    return (await Promise.all([child.stdout.text(), child.exited]))[0];
  }

  async keys(...keys: string[]): Promise<void> {
    for (const key of keys) {
      await this.run("tmux", "send-keys", "-t", "work", key);
      await Bun.sleep(700);
    }
  }

  screen(): Promise<string> {
    return this.run("tmux", "-u", "capture-pane", "-p", "-t", "work");
  }

  shows(text: string): Promise<void> {
    return this.until(async () => (await this.screen()).includes(text));
  }

  async until(holds: () => boolean | Promise<boolean>): Promise<void> {
    for (const end = Date.now() + 90_000; !(await holds()); await Bun.sleep(200))
      if (Date.now() > end) throw new Error(`never true: ${String(holds)}\n${await this.screen()}`);
  }

  /** Has the user send a message, and waits until the agent shows this text. */
  async say(text: string, answer: string): Promise<void> {
    await this.keys(text, "Enter");
    await this.shows(answer);
    await Bun.sleep(1_000);
  }

  /** Sends a ping through the outbox, and returns the message after its first attempt. */
  async ping(text: string, seat = "work"): Promise<Pick<Dispatch, "status" | "last_error">> {
    const flags = ["--reset-epoch", `@${Date.now() / 1_000}`, "--replace", `--text=${text}`];
    const id = (await this.run("outbox", "revive", seat, ...flags)).trim();
    await this.run("outbox", "run", "--once");
    const { status, last_error } = JSON.parse(
      await this.run("outbox", "show", id, "--json"),
    ) as Dispatch;
    return { status, last_error };
  }

  /** Delays `wake` after Enter until the pane shows this text, however busy the machine is. */
  answersAtOnce(text: string): void {
    const script = `#!/bin/sh
/usr/bin/tmux "$@" || exit
case $* in *" Enter ; "*)
  until /usr/bin/tmux capture-pane -p -t work | grep -q '${text}'; do sleep 0.2; done
esac`;
    writeFileSync(join(this.home, "bin/tmux"), script, { mode: 0o700 });
  }

  /** Makes the waiting pings due, and attempts them. */
  async retry(): Promise<void> {
    const ids = (await this.pending()).map(({ id }) => id);
    await this.run("outbox", "retry", ...ids);
    await this.run("outbox", "run", "--once");
  }

  async pending(): Promise<Dispatch[]> {
    const lines = await this.run(
      "outbox",
      "ls",
      "--status",
      "pending",
      "--kind",
      "revival_ping",
      "--json",
    );
    return lines
      .split("\n")
      .filter(Boolean)
      .map((line) => JSON.parse(line) as Dispatch);
  }

  /** Waits for the API to get a message with this text, and returns all those that have it. */
  async heard(text: string): Promise<string[]> {
    const found = (): string[] =>
      (this.api.requests.at(-1) ?? [])
        .filter((each) => each.includes(text))
        .map((each) => each.trim());
    await this.until(() => found().length > 0);
    return found();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.run("tmux", "kill-server");
    this.api[Symbol.dispose]();
  }
}
