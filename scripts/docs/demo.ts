/**
 * Shows an outage: a message fails, waits, and arrives once its receiver is back.
 * `npm start` runs it after the build, with dist/outbox in a temporary home directory. It exits
 * non-zero if a result is wrong.
 */
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTerminal } from "./terminal.ts";

const SETTINGS = `# ~/demo/outbox.yaml
database: outbox.db       # beside this file
dispatch:
  notify_template: [tee, -a, demo/nas/alerts.txt]   # any command, run in your home directory
  stdin: text             # the command reads the message's text, and exit code 0 means delivered
  retry_for: 3d
  backoff: { base: 2s }   # each failure doubles this: wait about 4 s, 8 s, 16 s and so on
`;
const CONFIG = "--config ~/demo/outbox.yaml";

const home = realpathSync(mkdtempSync(join(tmpdir(), "outbox-demo-")));
// A minimal environment, so that the demo cannot find the person's own outbox.
const env = {
  PATH: `${join(import.meta.dir, "../..", "dist")}:${process.env["PATH"] ?? ""}`,
  HOME: home,
  TZ: process.env["TZ"],
};

try {
  await demo();
} finally {
  rmSync(home, { recursive: true, force: true });
}

async function demo(): Promise<void> {
  mkdirSync(join(home, "demo"), { mode: 0o700 });
  writeFileSync(join(home, "demo/outbox.yaml"), SETTINGS, { mode: 0o600 });
  console.log("These settings append each message to a file on a network drive:\n");
  console.log(indent(SETTINGS));

  console.log("The drive is not mounted, so the first attempt fails and the message waits.\n");
  await show(`outbox send ${CONFIG} 'disk is full'`);
  await show(`outbox ls ${CONFIG}`);
  await expectStatus("pending");

  console.log("\nThe drive comes back, and the next run delivers the message.\n");
  await show(
    `mkdir ~/demo/nas && sleep 5 && outbox run --once ${CONFIG} && cat ~/demo/nas/alerts.txt && echo`,
  );
  await expectStatus("delivered");
  const received = readFileSync(join(home, "demo/nas/alerts.txt"), "utf8");
  if (received !== "disk is full") throw new Error("demo: the message did not arrive once");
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
  const { text } = await onTerminal(`outbox ls --json ${CONFIG}`, home, env);
  const { status } = JSON.parse(text) as { readonly status: string };
  if (status !== expected) throw new Error(`demo: the message is ${status}, not ${expected}`);
}

function indent(text: string): string {
  return text.replace(/^(?=.)/gm, "  ");
}
