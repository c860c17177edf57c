/** `enqueue` and `revive`: commands that submit messages. */
// The code of `enqueue` is loaded with the program. Loaded separately, it would start 5 % later,
// and every other command needs most of it too.
import * as enqueueCommand from "../commands/enqueue.ts";
import { JSON_FLAG, NETWORK_FS } from "./flags.ts";
import type { CommandSpec, FlagSpec } from "./spec.ts";

const GROUP = "Send";

const ACK = {
  kind: "boolean",
  about: "Send again until the receiver acknowledges",
  group: "Bounds",
} as const satisfies FlagSpec;

const ANSWER = {
  quiet: { kind: "boolean", about: "Print no id: cron would mail it. Warnings are printed" },
  ...JSON_FLAG,
} as const satisfies Record<string, FlagSpec>;

const enqueue: CommandSpec = {
  name: "enqueue",
  group: GROUP,
  summary: "Store one message, or a batch, for delivery",
  usage: "enqueue --kind KIND --to DEST [flags]",
  about: [
    "Prints the id once the message is safe on disk. With a deduplication key that is already known, prints the id of the first message and changes nothing, unless --on-duplicate or --dedup-window says otherwise.",
    "With --now it then runs the command itself. What keeps it from that is told, and what comes of it, where it fails; neither changes the exit code, because runners see to the message as to any other.",
  ],
  words: [],
  flags: {
    kind: {
      kind: "string",
      value: "KIND",
      about: "What it is about; selects a route",
      group: "Message",
    },
    to: {
      kind: "string",
      value: "DEST",
      about: "Where it goes; handed to your command as it is",
      group: "Message",
    },
    body: { kind: "string", value: "JSON", about: "Body, a JSON object", group: "Message" },
    "body-file": {
      kind: "string",
      value: "FILE",
      about: "Body from a file, - for stdin",
      group: "Message",
    },
    text: {
      kind: "string",
      value: "TEXT",
      about: 'Body {"text": TEXT}',
      group: "Message",
      mayBeEmpty: true,
    },
    "text-file": {
      kind: "string",
      value: "FILE",
      about: "The same from a file, - for stdin",
      group: "Message",
    },
    "emitter-role": {
      kind: "string",
      value: "ROLE",
      about: "Role of the sender, kept in the envelope",
      group: "Message",
    },
    "session-id": {
      kind: "string",
      value: "ID",
      about: "Session that it belongs to",
      group: "Message",
    },
    "schedule-run-id": {
      kind: "string",
      value: "ID",
      about: "Scheduled run that it belongs to",
      group: "Message",
    },
    batch: {
      kind: "string",
      value: "FILE",
      about: "Many messages: JSON objects or an array, - for stdin; all or none",
      group: "Message",
    },
    "dedup-key": {
      kind: "string",
      value: "KEY",
      about: "Idempotency key: a repeat returns the existing message's ID",
      group: "Once",
    },
    "on-duplicate": {
      kind: "string",
      value: "keep|fail|replace",
      about:
        "For a known key: print the existing ID (keep), exit 1 (fail), or supersede the older message (replace)",
      group: "Once",
    },
    "dedup-window": {
      kind: "string",
      value: "D",
      about: "Count a message as a duplicate only for this long after it was enqueued",
      group: "Once",
    },
    "ordering-key": {
      kind: "string",
      value: "KEY",
      about: "Send messages of one key one after the other, oldest first",
      group: "Order",
    },
    now: {
      kind: "boolean",
      about: "Send it at once, from this process, where nothing is in its way",
      group: "Order",
    },
    ack: ACK,
    "max-attempts": {
      kind: "string",
      value: "N",
      about: "Send at most this often",
      group: "Bounds",
    },
    "retry-for": {
      kind: "string",
      value: "D",
      about: "As many attempts as trying for this long needs",
      group: "Bounds",
    },
    "expires-in": {
      kind: "string",
      value: "D",
      about: "Do not send once this long has passed",
      group: "Time",
    },
    "expires-at": {
      kind: "string",
      value: "T",
      about: "Do not send at or after this time",
      group: "Time",
    },
    delay: { kind: "string", value: "D", about: "Send after this long", group: "Time" },
    "not-before": { kind: "string", value: "T", about: "Send from this time on", group: "Time" },
    "tenant-id": {
      kind: "string",
      value: "ID",
      about: "Tenant for whom it is sent, else $OUTBOX_TENANT_ID",
      group: "Origin",
    },
    "user-id": {
      kind: "string",
      value: "ID",
      about: "User for whom it is sent, else $OUTBOX_USER_ID",
      group: "Origin",
    },
    "user-roles": {
      kind: "string",
      value: "LIST",
      about: "Roles of that user, by commas, else $OUTBOX_USER_ROLES",
      group: "Origin",
    },
    "correlation-id": {
      kind: "string",
      value: "ID",
      about: "What it is a part of, else $OUTBOX_CORRELATION_ID",
      group: "Origin",
    },
    ...ANSWER,
    ...NETWORK_FS,
  },
  excludes: [
    ["quiet", "json"],
    ["body", "body-file", "text", "text-file"],
    ["max-attempts", "retry-for"],
    ["expires-in", "expires-at"],
    ["delay", "not-before"],
    ["now", "batch"],
  ],
  examples: [
    { line: "outbox enqueue --kind build --to me --text 'main is red'", about: "Say something" },
    {
      line: "outbox enqueue --kind backup --to me --dedup-key backup:2026-12-24",
      about: "Once a day, however often it is called",
    },
    {
      line: "outbox enqueue --kind report --to team --body-file - --retry-for 3d",
      about: "Body from stdin, tried for three days",
    },
    {
      line: "outbox enqueue --kind step --to me --ordering-key job-7 --now",
      about: "After the earlier ones of job-7; at once, if there are none",
    },
  ],
  exits: [1, 65, 74, 75, 77, 78, 130, 143],
  load: async () => enqueueCommand,
};

const revive: CommandSpec = {
  name: "revive",
  group: GROUP,
  summary: "Store one heartbeat for each seat",
  usage: "revive SEAT... --reset-epoch T [flags]",
  about: [
    "One revival_ping a seat, sent when its limit is lifted, once for each such time: calling it again changes nothing. Prints one id a seat, in the order given.",
    "Its origin is that of the environment: $OUTBOX_TENANT_ID, $OUTBOX_USER_ID, $OUTBOX_USER_ROLES, $OUTBOX_CORRELATION_ID.",
  ],
  words: [
    { name: "SEAT", about: "Destination to keep alive", min: 1, max: Number.POSITIVE_INFINITY },
  ],
  flags: {
    "reset-epoch": {
      kind: "string",
      value: "T",
      about:
        "When the limit is lifted; 0 if not known: sent at once, but only once while it is kept",
    },
    "reset-in": {
      kind: "string",
      value: "D",
      about: "Time until the reset, instead of --reset-epoch",
    },
    replace: {
      kind: "boolean",
      about: "Withdraw the seat's other waiting pings: its reset time has moved",
    },
    text: {
      kind: "string",
      value: "TEXT",
      about: "What the seat is told; one that is stored already keeps its text",
      mayBeEmpty: true,
    },
    ttl: {
      kind: "string",
      value: "D",
      about: "Do not send once this long has passed since then (1h)",
      group: "Time",
    },
    delay: {
      kind: "string",
      value: "D",
      about: "Send after this long, and not at the reset; 0: at once",
      group: "Time",
    },
    "not-before": {
      kind: "string",
      value: "T",
      about: "Send from this time on, and not at the reset",
      group: "Time",
    },
    ack: ACK,
    "max-attempts": {
      kind: "string",
      value: "N",
      about: "Send at most this often",
      group: "Bounds",
    },
    ...ANSWER,
    ...NETWORK_FS,
  },
  excludes: [
    ["quiet", "json"],
    ["delay", "not-before"],
    ["reset-epoch", "reset-in"],
  ],
  examples: [
    {
      line: "outbox revive seat-1 seat-2 --reset-epoch 18:00",
      about: "Two seats whose limit is lifted at six",
    },
    {
      line: "outbox revive seat-1 --reset-epoch 1767225600 --text 'go on'",
      about: "The time as an agent says it, and a word for it",
    },
    {
      line: "outbox revive seat-1 --reset-in 5h --replace",
      about: "Move the seat's ping to five hours from now",
    },
  ],
  exits: [65, 74, 75, 77, 78],
  load: () => import("../commands/revive.ts"),
};

export const ENQUEUE: readonly CommandSpec[] = [enqueue, revive];
