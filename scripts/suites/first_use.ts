/**
 * `npm run test:first-use`: what a new user does to wake an agent, on Linux or macOS. It runs
 * `init --agents`, `revive` and the line of `service cron`, and a stand-in agent must receive the
 * text. It has its own home directory and tmux server, and leaves the user's crontab alone.
 */
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { quoted } from "../../src/core/text.ts";
import { ensureRequirements } from "./requirements.ts";
import { conclude } from "./steps.ts";

const root = join(import.meta.dir, "../..");
const AGENT = [process.execPath, join(root, "test/fixtures/tmux/agent.ts"), "keys"];
const TEXT = "read your mail";
/** The text as a bracketed paste, followed by Enter. */
const SUBMITTED = `\u001b[200~${TEXT}\u001b[201~\r`;
const TIMEOUT_MS = 60_000;

ensureRequirements("test:first-use");
// The temporary directory of macOS has too long a path for the socket of tmux.
const home = realpathSync(mkdtempSync("/tmp/outbox-first-use-"));
const keys = join(home, "keys");
/** What cron gives a job. TMUX_TMPDIR keeps every command away from the user's own tmux server. */
const CRON = { HOME: home, PATH: "/usr/bin:/bin", SHELL: "/bin/sh", TMUX_TMPDIR: home };
const TERMINAL = {
  ...CRON,
  PATH: [join(root, "dist"), dirname(Bun.which("tmux") ?? ""), CRON.PATH].join(":"),
};

try {
  await firstUse();
  conclude([{ tally: { passed: 1, failed: 0 } }]);
} catch (error) {
  conclude([{ tally: { passed: 0, failed: 1 }, failedTests: [String(error)] }]);
} finally {
  Bun.spawnSync(["tmux", "kill-server"], { env: TERMINAL });
  rmSync(home, { recursive: true, force: true });
}

async function firstUse(): Promise<void> {
  sh("outbox init --agents --agent agent.ts");
  const entry = /^\* \* \* \* \* (.+)$/m.exec(sh("outbox service cron"))?.[1];
  if (entry === undefined) throw new Error("outbox service cron printed no crontab entry");

  sh(`tmux -f /dev/null new-session -d -s work ${AGENT.map(quoted).join(" ")}`);
  const hasPrompt = (): boolean =>
    Bun.spawnSync(["tmux", "capture-pane", "-p", "-t", "work:0"], {
      env: TERMINAL,
    }).stdout.includes("❯");
  await until("the agent shows its prompt", hasPrompt);

  sh(`outbox revive work:0 --replace --reset-epoch now --text ${quoted(TEXT)}`);
  const mail = sh(entry, CRON);
  if (mail !== "") throw new Error(`cron would mail this output: ${mail}`);
  const { status, last_error } = JSON.parse(sh("outbox ls --json")) as Record<string, unknown>;
  if (status !== "delivered")
    throw new Error(`the ping is ${String(status)}: ${String(last_error)}`);

  const typed = (): string => (existsSync(keys) ? readFileSync(keys, "utf8") : "");
  await until("the agent receives Enter", () => typed().endsWith("\r"));
  if (typed() !== SUBMITTED) throw new Error(`the agent received ${JSON.stringify(typed())}`);
  console.log(`The agent received "${TEXT}" once.`);
}

/** Runs a command that must succeed. Prints it with its output, and returns that output. */
function sh(command: string, env: Record<string, string> = TERMINAL): string {
  console.log(`$ ${command}`);
  const options = { cwd: home, env, timeout: TIMEOUT_MS };
  const { exitCode, stdout } = Bun.spawnSync(["/bin/sh", "-c", `exec 2>&1; ${command}`], options);
  process.stdout.write(stdout);
  if (exitCode !== 0) throw new Error(`${command} exited with code ${exitCode}`);
  return stdout.toString();
}

async function until(what: string, isTrue: () => boolean): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!isTrue()) {
    if (performance.now() > deadline) throw new Error(`timed out waiting until ${what}`);
    await Bun.sleep(50);
  }
}
