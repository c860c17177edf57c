/**
 * Shows a message from enqueue to delivery: `npm start` runs it after the build. It uses
 * dist/outbox in a temporary directory and prints each command with its output. It exits non-zero
 * if a result is wrong.
 */
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const outbox = join(import.meta.dir, "..", "dist", "outbox");
const dir = mkdtempSync(join(tmpdir(), "outbox-demo-"));

const SETTINGS = `database: ./outbox.db
dispatch:
  notify_template: [./deliver, "{deliver_to}"]   # reads the message from stdin
  routes:
    pager_alert: { notify_template: [./fail, "{deliver_to}"] }
`;
/** A working command. Its exit 0 means that it took the message. */
const DELIVER = `#!/bin/sh
{ printf '%s <- ' "$1"; cat; echo; } >>"$(dirname "$0")/delivered.txt"
`;
const FAIL = `#!/bin/sh
echo "no route to $1" >&2
exit 1
`;

try {
  process.exitCode = demo();
} finally {
  rmSync(dir, { recursive: true, force: true });
}

function demo(): number {
  write("settings.yaml", SETTINGS, 0o600);
  write("deliver", DELIVER, 0o700);
  write("fail", FAIL, 0o700);
  say("These settings deliver to a file, except for pager_alert, which always fails:\n");
  say(indent(SETTINGS));

  const heartbeat = [
    "enqueue",
    "--kind",
    "heartbeat",
    "--to",
    "seat-1",
    "--text",
    "still here",
    "--dedup-key",
    "heartbeat:seat-1:09h",
  ];
  const first = show(heartbeat);
  say("Enqueueing is idempotent: the same dedup key returns the existing ID.\n");
  const again = show(heartbeat);
  const alert = show([
    "enqueue",
    "--kind",
    "pager_alert",
    "--to",
    "seat-2",
    "--text",
    "disk is full",
    "--dedup-key",
    "alert:disk:09h",
  ]);
  show(["run", "--once"]);
  show(["ls"]);

  const delivered = existsSync(join(dir, "delivered.txt"))
    ? readFileSync(join(dir, "delivered.txt"), "utf8")
    : "";
  say(`The delivery command received:\n\n${indent(delivered)}`);
  say("The alert failed. A later `outbox run` retries it after a backoff delay.\n");

  const rows = new Map(ask(["ls", "--json"]).map((row) => [row["id"], row]));
  return report([
    ["the duplicate returns the existing ID", /^[0-9a-f]{32}$/.test(first) && again === first],
    ["two messages are stored", rows.size === 2],
    ["the heartbeat is delivered", rows.get(first)?.["status"] === "delivered"],
    [
      "its command received it once",
      delivered.split("still here").length === 2 && delivered.startsWith("seat-1 <- {"),
    ],
    [
      "the alert is waiting for its second attempt",
      rows.get(alert)?.["status"] === "pending" && rows.get(alert)?.["attempt"] === 1,
    ],
  ]);
}

/** Runs a command, prints it with its output, and returns its stdout. */
function show(args: readonly string[]): string {
  say(`$ outbox ${args.map(quoted).join(" ")}`);
  const { stdout, stderr, exitCode } = run(args);
  say(indent(stdout + stderr));
  if (exitCode !== 0) throw new Error(`demo: outbox ${args[0]} exited with code ${exitCode}`);
  return stdout.trim();
}

function ask(args: readonly string[]): Readonly<Record<string, unknown>>[] {
  const lines = run(args).stdout.trim().split("\n");
  return lines.filter((line) => line !== "").map((line) => JSON.parse(line));
}

function run(args: readonly string[]): { stdout: string; stderr: string; exitCode: number } {
  // A minimal environment, so that the demo cannot find the person's own outbox.
  const env = {
    PATH: process.env["PATH"] ?? "",
    HOME: dir,
    TZ: process.env["TZ"] ?? "",
    OUTBOX_CONFIG: join(dir, "settings.yaml"),
  };
  const done = Bun.spawnSync([outbox, ...args], {
    cwd: dir,
    env,
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
  });
  return {
    stdout: done.stdout.toString(),
    stderr: done.stderr.toString(),
    exitCode: done.exitCode,
  };
}

function report(expected: readonly (readonly [sentence: string, holds: boolean])[]): number {
  const wrong = expected.filter(([, holds]) => !holds);
  for (const [sentence] of wrong) console.error(`demo: check failed: ${sentence}`);
  return wrong.length === 0 ? 0 : 1;
}

function write(name: string, text: string, mode: number): void {
  writeFileSync(join(dir, name), text);
  // The program refuses files that others may write, and the person's umask may allow that.
  chmodSync(join(dir, name), mode);
}

function say(text: string): void {
  console.log(text);
}

function indent(text: string): string {
  return text.replace(/^(?=.)/gm, "  ");
}

function quoted(word: string): string {
  return /^[\w:./-]+$/.test(word) ? word : `'${word}'`;
}
