/** `outbox enqueue`: stores one message or a batch. Prints each id after the commit. */
import { defineCommand } from "citty";
import { enqueue } from "../../app/enqueue.ts";
import { lenientSettings } from "../../app/settings.ts";
import { invariant, OutboxError } from "../../core/errors.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { ACK_FLAG, ENQUEUE_OUTPUT, NETWORK_FS } from "../args/flags.ts";
import { requestsOf } from "../args/request.ts";
import { duration } from "../args/values.ts";
import { printEndings, printEnqueued, refuseDuplicate } from "../screens/enqueued.ts";
import type { Io } from "../terminal/io.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "enqueue",
    group: "Send",
    description: "Store one message, or a batch, for delivery",
    usage: "enqueue --kind KIND --to DEST [flags]",
    details: [
      "Prints the id once the message is safe on disk. With a deduplication key that is already known, prints the id of the first message and changes nothing, unless --on-duplicate or --dedup-window says otherwise.",
      "With --now it then runs the command itself. What keeps it from that is told, and what comes of it, where it fails; neither changes the exit code, because runners see to the message as to any other.",
    ],
    excludes: [
      ["quiet", "json"],
      ["body", "body-file", "text", "text-file"],
      ["max-attempts", "retry-for"],
      ["expires-in", "expires-at"],
      ["delay", "not-before"],
      ["now", "batch"],
    ],
    examples: [
      {
        line: "outbox enqueue --kind build --to me --text 'main is red'",
        description: "Say something",
      },
      {
        line: "outbox enqueue --kind backup --to me --dedup-key backup:2026-12-24",
        description: "Once a day, however often it is called",
      },
      {
        line: "outbox enqueue --kind report --to team --body-file - --retry-for 3d",
        description: "Body from stdin, tried for three days",
      },
      {
        line: "outbox enqueue --kind step --to me --ordering-key job-7 --now",
        description: "After the earlier ones of job-7; at once, if there are none",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78, 130, 143],
  },
  args: {
    kind: {
      type: "string",
      valueHint: "KIND",
      description: "What it is about; selects a route",
      group: "Message",
    },
    to: {
      type: "string",
      valueHint: "DEST",
      description: "Where it goes; handed to your command as it is",
      group: "Message",
    },
    body: {
      type: "string",
      valueHint: "JSON",
      description: "Body, a JSON object",
      group: "Message",
    },
    "body-file": {
      type: "string",
      valueHint: "FILE",
      description: "Body from a file, - for stdin",
      group: "Message",
    },
    text: {
      type: "string",
      valueHint: "TEXT",
      description: 'Body {"text": TEXT}',
      group: "Message",
      allowEmpty: true,
    },
    "text-file": {
      type: "string",
      valueHint: "FILE",
      description: "The same from a file, - for stdin",
      group: "Message",
    },
    "emitter-role": {
      type: "string",
      valueHint: "ROLE",
      description: "Role of the sender, kept in the envelope",
      group: "Message",
    },
    "session-id": {
      type: "string",
      valueHint: "ID",
      description: "Session that it belongs to",
      group: "Message",
    },
    "schedule-run-id": {
      type: "string",
      valueHint: "ID",
      description: "Scheduled run that it belongs to",
      group: "Message",
    },
    batch: {
      type: "string",
      valueHint: "FILE",
      description: "Many messages: JSON objects or an array, - for stdin; all or none",
      group: "Message",
    },
    "dedup-key": {
      type: "string",
      valueHint: "KEY",
      description: "Idempotency key: a repeat returns the existing message's ID",
      group: "Once",
    },
    "on-duplicate": {
      type: "string",
      valueHint: "keep|fail|replace",
      description:
        "For a known key: print the existing ID (keep), exit 1 (fail), or supersede the older message (replace)",
      group: "Once",
    },
    "dedup-window": {
      type: "string",
      valueHint: "D",
      description: "Count a message as a duplicate only for this long after it was enqueued",
      group: "Once",
    },
    "ordering-key": {
      type: "string",
      valueHint: "KEY",
      description: "Send messages of one key one after the other, oldest first",
      group: "Order",
    },
    now: {
      type: "boolean",
      description: "Send it at once, from this process, where nothing is in its way",
      group: "Order",
    },
    ack: ACK_FLAG,
    "max-attempts": {
      type: "string",
      valueHint: "N",
      description: "Send at most this often",
      group: "Bounds",
    },
    "retry-for": {
      type: "string",
      valueHint: "D",
      description: "As many attempts as trying for this long needs",
      group: "Bounds",
    },
    "expires-in": {
      type: "string",
      valueHint: "D",
      description: "Do not send once this long has passed",
      group: "Time",
    },
    "expires-at": {
      type: "string",
      valueHint: "T",
      description: "Do not send at or after this time",
      group: "Time",
    },
    delay: { type: "string", valueHint: "D", description: "Send after this long", group: "Time" },
    "not-before": {
      type: "string",
      valueHint: "T",
      description: "Send from this time on",
      group: "Time",
    },
    "tenant-id": {
      type: "string",
      valueHint: "ID",
      description: "Tenant for whom it is sent, else $OUTBOX_TENANT_ID",
      group: "Origin",
    },
    "user-id": {
      type: "string",
      valueHint: "ID",
      description: "User for whom it is sent, else $OUTBOX_USER_ID",
      group: "Origin",
    },
    "user-roles": {
      type: "string",
      valueHint: "LIST",
      description: "Roles of that user, by commas, else $OUTBOX_USER_ROLES",
      group: "Origin",
    },
    "correlation-id": {
      type: "string",
      valueHint: "ID",
      description: "What it is a part of, else $OUTBOX_CORRELATION_ID",
      group: "Origin",
    },
    ...ENQUEUE_OUTPUT,
    ...NETWORK_FS,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const onDuplicate = args.text("on-duplicate") ?? "keep";
  if (!["keep", "fail", "replace"].includes(onDuplicate))
    throw new OutboxError(
      "usage",
      `--on-duplicate "${onDuplicate}" is unknown`,
      "write keep, fail or replace",
    );
  const mustBeNew = onDuplicate === "fail";
  const windowMs = duration(args, "dedup-window");
  const context = contextOf(args, io);
  const loaded = await lenientSettings(context);
  const { settings } = loaded;
  if ((windowMs ?? 0) > (settings.retention.deliveredMs || Infinity))
    context.warn(
      "--dedup-window ends early when the message is deleted; raise retention.delivered to match",
    );
  const { requests, lines } = await requestsOf(args, io, settings);
  const output = { args, io, settings };
  if (args.on("now")) {
    const [request] = requests;
    invariant(request !== undefined, "without a batch there is one message");
    const { submitNow } = await import("../screens/enqueue_now.ts");
    return submitNow(request, loaded, output);
  }
  const allowNetworkFs = args.on("allow-network-fs");
  const result = await enqueue(context, settings, { requests, mustBeNew, allowNetworkFs });
  const at = result.conflictAt;
  if (at === null) return printEnqueued(result, output);
  await printEndings(result, output);
  const [request, answer] = [requests[at], result.answers[0]];
  invariant(request !== undefined && answer !== undefined, "a conflict names its request");
  if (lines === null) refuseDuplicate(request, answer, io);
  const earlier = requests.slice(0, at).findIndex((each) => each.dedup_key === request.dedup_key);
  const owner =
    earlier === -1
      ? `is taken by ${answer.id} (${answer.status})`
      : `is that of line ${lines[earlier]}`;
  throw new OutboxError(
    "no",
    `batch line ${lines[at]}: the dedup key "${request.dedup_key}" ${owner}; nothing was stored`,
    "leave --on-duplicate fail out to get the first id of a known key",
  );
}
