/** `run` and `test`: commands that start the user's own command. */
import { JSON_FLAG, NETWORK_FS } from "./flags.ts";
import type { CommandSpec } from "./spec.ts";

const run: CommandSpec = {
  name: "run",
  group: "Send",
  summary: "Deliver what is due: for ever, or once",
  usage: "run [--once] [--dry-run]",
  about: [
    "Runs your command for each message that is due and records what came of it. Runners may overlap; a message has one at a time. SIGTERM and SIGINT let running commands finish.",
    "--dry-run only reads, also beside a runner: it lists what would be sent or ended if every command succeeded, and exits as --once would; where there is no database it makes none, exit 1. On PostgreSQL it claims at most 1000 messages and rolls that back, while all runners wait.",
  ],
  words: [],
  flags: {
    once: { kind: "boolean", about: "Deliver what is due now, then exit" },
    "dry-run": { kind: "boolean", about: "Say what --once would send or end now, change nothing" },
    json: {
      kind: "boolean",
      about: "With --once: print the counts as JSON; with --dry-run: one object a message",
    },
    ...NETWORK_FS,
  },
  examples: [
    { line: "outbox run", about: "As a service" },
    { line: "outbox run --once", about: "From cron, each minute" },
    { line: "outbox run --dry-run", about: "What would go out now, and what keeps the rest" },
  ],
  exits: [1, 65, 74, 75, 77, 78, 130, 143],
  load: () => import("../commands/run.ts"),
};

const test: CommandSpec = {
  name: "test",
  group: "Send",
  summary: "Run your command once with a test message",
  usage: "test DEST [--kind KIND] [--text TEXT]",
  about: [
    "Shows what the command was given and what it answered. Exit 0 if it took the message, 1 if not.",
    "Nothing is stored: an `outbox ack` or `outbox inbox run` within the command does not find the message. The command has the environment of this shell; under cron or systemd it has that of the runner.",
  ],
  words: [{ name: "DEST", about: "Where the test message goes", min: 1, max: 1 }],
  flags: {
    kind: { kind: "string", value: "KIND", about: "Its kind, which selects a route (test)" },
    text: { kind: "string", value: "TEXT", about: "Its text", mayBeEmpty: true },
    ...JSON_FLAG,
  },
  examples: [
    { line: "outbox test me", about: "Does it work?" },
    { line: "outbox test seat-1 --kind revival_ping", about: "With the command of that kind" },
  ],
  exits: [1, 65, 77, 78, 130, 143],
  load: () => import("../commands/test.ts"),
};

export const RUN: readonly CommandSpec[] = [run, test];
