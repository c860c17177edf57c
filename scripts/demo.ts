/**
 * Tells the README's outage: a message fails, waits, and arrives once its receiver is back.
 * `npm start` runs it after the build, with dist/outbox in a temporary home directory. It exits
 * non-zero if a result is wrong.
 */
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTerminal } from "./terminal.ts";

const SETTINGS = `dispatch:
  retry_for: 3d
  routes:
    alert:
      notify_template: [tee, -a, nas/alerts.txt]   # runs in your home directory
      stdin: text             # the command reads the message's text
      backoff: { base: 2s }   # wait about 4 s, 8 s, 16 s... for up to three days (retry_for)
`;

const home = realpathSync(mkdtempSync(join(tmpdir(), "outbox-demo-")));
// A minimal environment, so that the demo cannot find the person's own outbox.
const env = {
  PATH: `${join(import.meta.dir, "..", "dist")}:${process.env["PATH"] ?? ""}`,
  HOME: home,
  TZ: process.env["TZ"],
};

try {
  await demo();
} finally {
  rmSync(home, { recursive: true, force: true });
}

async function demo(): Promise<void> {
  mkdirSync(join(home, ".config/outbox"), { recursive: true, mode: 0o700 });
  writeFileSync(join(home, ".config/outbox/settings.yaml"), SETTINGS, { mode: 0o600 });
  console.log("These settings append each alert to a file on a network drive, ~/nas:\n");
  console.log(indent(SETTINGS));
  // In the README, cron is active by now, so enqueue does not ask for a runner.
  await onTerminal("outbox run --once", home, env);

  console.log("The drive is not mounted, so the first attempt fails and the message waits.\n");
  await show(
    "echo 'backup failed' | tail -c 900 | outbox enqueue --kind alert --to ops --text-file - --dedup-key backup --dedup-window 1h",
  );
  await show("outbox run --once");
  await show("outbox ls --failing");
  await expectStatus("pending");

  console.log("\nThe drive comes back, and the next run delivers the message.\n");
  await show("mkdir ~/nas && sleep 5 && outbox run --once && cat ~/nas/alerts.txt");
  await expectStatus("delivered");
  const received = readFileSync(join(home, "nas/alerts.txt"), "utf8");
  if (received !== "backup failed\n") throw new Error("demo: the message did not arrive once");
  console.log("\nThe message survived the outage and arrived once the receiver was back.");
}

/** Runs a command, and prints it with its output. */
async function show(command: string): Promise<void> {
  console.log(indent(`$ ${command}`));
  const { code, text } = await onTerminal(command, home, env);
  process.stdout.write(indent(text));
  if (code !== 0) throw new Error(`demo: ${command} exited with code ${code}`);
}

async function expectStatus(expected: string): Promise<void> {
  const { text } = await onTerminal("outbox ls --json", home, env);
  const { status } = JSON.parse(text) as { readonly status: string };
  if (status !== expected) throw new Error(`demo: the message is ${status}, not ${expected}`);
}

function indent(text: string): string {
  return text.replace(/^(?=.)/gm, "  ");
}
